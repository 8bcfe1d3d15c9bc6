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

std::set<NodeId> Placement::find_willing(const Input& input) const {
  const PlacementFacts& facts = member_.facts;
  const cluster::Borrower* data_node = facts.report_of(input.situation.noted.replica.node);
  if (!facts.served || !data_node || !member_.settings.cluster.spreads_leaders) return {};
  std::set<NodeId> willing = find_willing_leaders(facts.reports, facts.brokers, *facts.served, data_node->setup);
  std::erase_if(willing, [&](NodeId node) {
    const auto* life = member_.incarnations.find_unfenced(member_.incarnations.current(node));
    return !life || life->is_condemned || (input.is_stopping && node == input.situation.catalog.replica.node);
  });
  return willing;
}

std::optional<cluster::Loans> Placement::next_assignments(const Input& input) {
  const PlacementFacts& facts = member_.facts;
  const Situation& now = input.situation;
  const cluster::Loans& loans = *facts.assignments;
  if (!facts.served) return std::nullopt;
  const std::set<NodeId> willing = find_willing(input);
  Fitness fitness =
      fitness_watch_.judge(now, facts.reports, willing, loans, input.now_ms,
                           std::min(FitnessWatch::kClientsDialWithinMs, member_.settings.cluster.spread_after_ms));
  fitness.state_shards = state_shards_;
  fitness.sets = set_watch_.judge(
      {now, loans, facts.reports, fitness.reached, willing, fitness.is_settled, input.keeps_apart, state_shards_},
      input.now_ms);
  fitness.sets.coordinators = coordinators_;
  fitness.sets.does_data_node_serve = fitness.does_data_node_serve;
  fitness.may_even_out = input.now_ms - assignments_changed_ms_ >= kBetweenBatchesMs;
  cluster::Pins pins = facts.pins;
  hold_back_pins(pins, loans, facts.reports, fitness, now.noted.replica.node);
  cluster::Loans next = balance(loans, pins, fitness, epoch_of_index(member_.state.applied_index + 1));
  if (next.changes == loans.changes) return std::nullopt;
  return next;
}

void Placement::update_plan(const Input& input) {
  is_plan_stale_ = false;
  const cluster::Wishes& wishes = input.situation.wishes;
  moves_ = plan(input, wishes);
  const bool has_requests = !wishes.orders.empty() || !wishes.replicas.empty();
  moves_after_rebalance_ = has_requests ? plan(input, {.drained = wishes.drained}) : moves_;
  // With replica sets a plan has many steps.
  plan_at_ms_ = input.now_ms + kBetweenPlansMs * (member_.facts.assignments->apart.empty() ? 1 : 10);
}

void Placement::add_plan_to(cluster::MemberStatus& status) const {
  status.moves = moves_;
  status.moves_after_rebalance = moves_after_rebalance_;
}

cluster::MovePlan Placement::plan(const Input& input, const cluster::Wishes& wishes) const {
  constexpr std::int64_t kLongAfterMs = 1'000'000'000;
  const cluster::Loans& loans = *member_.facts.assignments;
  Situation now = input.situation;
  now.wishes = wishes;
  Fitness fitness{.is_settled = true, .state_shards = state_shards_};
  fitness.voters = keepers_in_the_end(now);
  if (fitness.voters.empty() || fitness.state_shards == 0) return cluster::make_move_plan();
  if (fitness.voters.size() < 3) fitness.voters = now.noted.copies;  // The second of two has no vote.
  const std::set<NodeId> willing = find_willing(input);
  for (const NodeId node : fitness.voters)
    if (willing.contains(node) && is_welcome_to_lead(now, node)) fitness.may_get.insert(node);
  fitness.may_keep = fitness.may_get;
  for (const auto& [shard, order] : wishes.orders) fitness.preferred[shard] = order.front();
  const SetWatch::Seen seen{now,     loans, member_.facts.reports, willing,
                            willing, true,  input.keeps_apart,     state_shards_};
  SetWatch watch;
  watch.judge(seen, 0);
  fitness.sets = watch.judge(seen, kLongAfterMs);
  fitness.sets.stalled.clear();
  fitness.sets.coordinators = coordinators_;
  fitness.sets.keepers = fitness.voters;
  return cluster::make_move_plan(
      plan_moves(loans, std::move(fitness), now.noted, static_cast<std::uint32_t>(member_.state.shards)));
}

}  // namespace braid::member
