// Braid, Apache-2.0.
#include "actors/member/placement.hpp"

#include <algorithm>

#include "actors/member/first_commands.hpp"
#include "model/internal_topics.hpp"

namespace braid::member {
namespace {

constexpr std::int64_t kBetweenBatchesMs = 250, kBetweenPlansMs = 100;

}  // namespace

void Placement::follow_topics(const CatalogChange& change) {
  for (const TopicRef& topic : change.upserts) {
    if (topic->name == kQueuesTopic) state_shards_ = static_cast<std::uint32_t>(topic->partitions.size());
    if (topic->name != kOffsetsTopic) continue;
    for (const PartitionPlacement& partition : topic->partitions) coordinators_.insert(partition.shard);
  }
}

void Placement::follow_facts(std::int64_t now_ms) {
  if (std::exchange(assignments_, member_.facts.assignments) != member_.facts.assignments)
    assignments_changed_ms_ = now_ms;
  is_plan_stale_ = true;
}

void Placement::forget_observations() {
  fitness_watch_ = {};
  set_watch_ = {};
}

Candidates Placement::find_candidates(const Input& input) const {
  const PlacementFacts& facts = member_.facts;
  const Situation& now = input.situation;
  Candidates candidates{{}, find_willing_leaders(facts.reports, facts.brokers, now.noted.copies, now.service_leader)};
  for (const cluster::Borrower& each : facts.reports) {
    const auto* life = member_.incarnations.find_unfenced(member_.incarnations.current(each.node));
    const bool is_stopping = input.is_stopping && each.node == now.catalog.replica.node;
    if (each.is_able && each.generation == now.noted.generation && life && !life->is_condemned && !is_stopping)
      candidates.able.insert(each.node);
    else
      candidates.willing.erase(each.node);
    if (each.has_failed_lately && candidates.willing.erase(each.node) > 0) candidates.suspect.insert(each.node);
  }
  return candidates;
}

/// Fewer than three voters tolerate no failure, so nothing is gained by spreading the leaders.
bool Placement::gathers(const std::set<NodeId>& voters) const {
  return !member_.settings.cluster.spreads_leaders || voters.size() < 3;
}

std::optional<cluster::Loans> Placement::next_assignments(const Input& input) {
  const PlacementFacts& facts = member_.facts;
  const Situation& now = input.situation;
  cluster::Loans loans = *facts.assignments;
  loans.shards.resize(member_.state.shards);
  const Candidates candidates = find_candidates(input);
  Fitness fitness = fitness_watch_.judge(now, facts.reports, candidates, loans, input.now_ms);
  fitness.state_shards = state_shards_;
  fitness.gathers = gathers(now.noted.copies);
  // The leaders of a new cluster spread first, because that takes only a moment.
  const bool may_set_apart = fitness.is_settled && loans.changes > 0;
  fitness.sets = set_watch_.judge(
      {now, loans, facts.reports, fitness.reached, candidates.willing, may_set_apart, input.keeps_apart, state_shards_},
      input.now_ms);
  fitness.sets.coordinators = coordinators_;
  fitness.may_even_out = input.now_ms - assignments_changed_ms_ >= kBetweenBatchesMs;
  cluster::Loans next = balance(loans, fitness, epoch_of_index(member_.state.applied_index + 1));
  if (next == loans) return std::nullopt;
  return next;
}

std::function<Placement::Plans()> Placement::begin_plans(const Input& input) {
  is_plan_stale_ = false;
  is_planning_ = true;
  const cluster::Wishes& wishes = input.situation.wishes;
  const bool has_requests = !wishes.orders.empty() || !wishes.replicas.empty();
  return [plan = prepare_plan(input, wishes),
          rebalance = has_requests ? prepare_plan(input, {.drained = wishes.drained}) : nullptr] {
    const cluster::MovePlan moves = plan();
    return Plans{moves, rebalance ? rebalance() : moves};
  };
}

void Placement::finish_plans(Plans plans, std::int64_t now_ms) {
  is_planning_ = false;
  plans_ = std::move(plans);
  // With replica sets a plan has many steps.
  plan_at_ms_ = now_ms + kBetweenPlansMs * (member_.facts.assignments->apart.empty() ? 1 : 10);
}

void Placement::add_plan_to(cluster::MemberStatus& status) const {
  status.moves = plans_.moves;
  status.moves_after_rebalance = plans_.moves_after_rebalance;
}

std::function<cluster::MovePlan()> Placement::prepare_plan(const Input& input, const cluster::Wishes& wishes) const {
  constexpr std::int64_t kLongAfterMs = 1'000'000'000;
  const cluster::Loans& loans = *member_.facts.assignments;
  Situation now = input.situation;
  now.wishes = wishes;
  Fitness fitness{.is_settled = true, .state_shards = state_shards_};
  fitness.voters = keepers_in_the_end(now);
  if (fitness.voters.empty() || fitness.state_shards == 0 || loans.shards.empty())
    return [] { return cluster::make_move_plan(); };
  if (fitness.voters.size() < 3) fitness.voters = now.noted.copies;  // The second of two has no vote.
  const std::set<NodeId> willing = find_candidates(input).willing;
  for (const NodeId node : fitness.voters)
    if (willing.contains(node) && is_welcome_to_lead(now, node)) fitness.may_get.insert(node);
  fitness.may_keep = fitness.may_get;
  fitness.gathers = gathers(fitness.voters);
  fitness.keeps_service_shard = fitness.may_keep.contains(now.service_leader);
  for (const NodeId node : fitness.may_get) fitness.last_resorts.emplace_back(node, 0);
  for (const auto& [shard, order] : wishes.orders) fitness.preferred[shard] = order.front();
  const SetWatch::Seen seen{now,     loans, member_.facts.reports, willing,
                            willing, true,  input.keeps_apart,     state_shards_};
  SetWatch watch;
  watch.judge(seen, 0);
  fitness.sets = watch.judge(seen, kLongAfterMs);
  fitness.sets.stalled.clear();
  fitness.sets.coordinators = coordinators_;
  fitness.sets.keepers = fitness.voters;
  return [assignments = member_.facts.assignments, fitness = std::move(fitness), noted = now.noted] {
    return cluster::make_move_plan(plan_moves(*assignments, fitness, noted));
  };
}

}  // namespace braid::member
