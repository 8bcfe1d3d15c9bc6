// Braid, Apache-2.0.
#include "actors/member/kafka_dues.hpp"

#include <algorithm>

#include "actors/log/lending.hpp"
#include "cluster/lacks_listeners.hpp"
#include "runtime/log.hpp"

namespace braid::member {
namespace {

constexpr std::int64_t kDistrustDiskMs = 30'000;
constexpr std::int64_t kBetweenBatchesMs = 250, kBetweenPlansMs = 100;

void log_sets(const cluster::Loans& before, const cluster::Loans& loans) {
  std::size_t recalled = 0, founded = 0;
  for (const auto& [shard, set] : loans.apart) {
    const cluster::ReplicaSet* was = before.set_of(shard);
    recalled += was && set.is_recalled && !was->is_recalled;
    founded += was && set.found.voters.empty() && !was->found.voters.empty();
  }
  if (recalled > 0)
    log::warning("cluster",
                 "the data node needs {} shards that have their own replica sets: they are copied to its replica set",
                 recalled);
  if (founded > 0)
    log::error("damage",
               "{} shards with their own replica sets are recreated, because a majority of their replicas was removed: "
               "records that the remaining replica lacks are lost",
               founded);
}

}  // namespace

void KafkaDues::follow_facts() {
  known_.brokers = member_.facts.brokers();
  known_.served = member_.facts.kafka();
  const auto before = std::exchange(known_.loans, std::make_shared<const cluster::Loans>(member_.facts.loans()));
  log_sets(*before, *known_.loans);
  if (*before != *known_.loans) loans_changed_ms_ = member_.loop.now_ms();
  are_plans_stale_ = true;
  known_.has_loans = !known_.loans->borrowers().empty();
  known_.borrowers = member_.facts.borrowers();
  known_.of_loans = followers_of_loans(*known_.loans, known_.borrowers);
  known_.with_copies.clear();
  for (const cluster::Borrower& each : known_.borrowers)
    if (each.has_copies) known_.with_copies.insert(each.node);
}

void KafkaDues::note_endpoints(std::optional<cluster::KafkaEndpoints> endpoints) {
  // The member may start a node anew while that is getting its residents, and hear of them afterwards.
  if (endpoints && endpoints->epoch.value != 0 && member_.options.duty != cluster::Duty::data) return;
  if (!endpoints) is_stopping_ = false;  // that was the node before
  endpoints_ = std::move(endpoints);
}

void KafkaDues::note_stepped_down() {
  if (endpoints_) endpoints_->epoch = LeaderEpoch{0};
}

void KafkaDues::note_failed_disk() {
  disk_trusted_from_ms_ = member_.loop.now_ms() + kDistrustDiskMs;
}

void KafkaDues::look() {
  if (member_.options.duty != cluster::Duty::data) {  // what these have seen is of another time
    lender_ = {};
    set_watch_ = {};
  }
  if (!member_.noted || member_.loop.now_ms() < plan_at_ms_ || !std::exchange(are_plans_stale_, false)) return;
  const cluster::Wishes wishes = member_.situation().wishes;
  moves_ = plan(wishes);
  const bool has_requests = !wishes.orders.empty() || !wishes.replicas.empty();
  moves_after_rebalance_ = has_requests ? plan({.drained = wishes.drained}) : moves_;
  // With replica sets a plan has many steps.
  plan_at_ms_ = member_.loop.now_ms() + kBetweenPlansMs * (known_.loans->apart.empty() ? 1 : 10);
}

cluster::MovePlan KafkaDues::plan(const cluster::Wishes& wishes) const {
  constexpr std::int64_t kLongAfterMs = 1'000'000'000;
  Situation now = member_.situation();
  now.wishes = wishes;
  Fitness fitness{.is_settled = true, .state_shards = member_.options.link->pins().state_shards()};
  fitness.voters = keepers_in_the_end(now);
  if (fitness.voters.empty() || fitness.state_shards == 0) return cluster::make_move_plan();
  if (fitness.voters.size() < 3) fitness.voters = now.noted.copies;  // The second of two has no vote.
  const std::set<NodeId> willing = find_willing();
  for (const NodeId node : fitness.voters)
    if (willing.contains(node) && is_welcome_to_lead(now, node)) fitness.may_get.insert(node);
  fitness.may_keep = fitness.may_get;
  for (const auto& [shard, order] : wishes.orders) fitness.preferred[shard] = order.front();
  const SetWatch::Seen seen{now,
                            *known_.loans,
                            known_.borrowers,
                            willing,
                            willing,
                            true,
                            member_.options.link->status()->keeps_apart(),
                            fitness.state_shards};
  SetWatch watch;
  watch.judge(seen, 0);
  fitness.sets = watch.judge(seen, kLongAfterMs);
  fitness.sets.stalled.clear();
  fitness.sets.keepers = fitness.voters;
  return cluster::make_move_plan(
      plan_moves(*known_.loans, std::move(fitness), now.noted, static_cast<std::uint32_t>(member_.state.shards)));
}

void KafkaDues::complete(cluster::MemberStatus& status) const {
  status.replicas = member_.in_force.cluster.replicas;
  status.shards = member_.state.shards;
  status.brokers = known_.brokers;
  status.loans = known_.loans;
  status.moves = moves_;
  status.moves_after_rebalance = moves_after_rebalance_;
  status.with_copies = known_.with_copies;
  status.spreads_replicas = member_.in_force.cluster.spreads_replicas && takes_part_in_loans(member_.in_force);
  if (status.data) {
    status.keepers_in_the_end = keepers_in_the_end(
        {.catalog = status.replica, .noted = *status.data, .wishes = status.wishes, .replicas = status.replicas});
    for (const cluster::Borrower& each : known_.borrowers)
      if (each.lacks_copies && !is_served()) status.data->in_sync.erase(each.node);
  }
  if (!status.has_any_apart(own_node())) return;
  const auto own = member_.lanes();
  status.lacks_apart = !own || own->lacks_apart;
}

void KafkaDues::complete(Situation& now) const {
  now.of_loans = known_.of_loans;
  for (const cluster::KafkaEndpoints& each : known_.brokers)
    if (!each.listens() || cluster::lacks_listeners(each, known_.brokers, now.noted))
      now.without_kafka.insert(each.node);
  now.is_served = is_served();
}

bool KafkaDues::is_served() const {
  const auto row = std::ranges::find(known_.brokers, member_.noted->replica.node, &cluster::KafkaEndpoints::node);
  return row != known_.brokers.end() && known_.served && known_.served->node == row->node &&
         row->epoch != known_.served->epoch;
}

Bytes KafkaDues::owed_endpoints() const {
  const auto& served = known_.served;
  if (is_noted_for_data() && serves() && endpoints_ != served) return member_.facts.note(*endpoints_);
  const auto row = std::ranges::find(known_.brokers, own_node(), &cluster::KafkaEndpoints::node);
  if (member_.options.duty == cluster::Duty::waiting || (!endpoints_ && row == known_.brokers.end())) return {};
  cluster::KafkaEndpoints own = endpoints_ ? *endpoints_ : *row;
  // Its row names an epoch that is over: nothing else tells the others when a data node follows itself.
  own.epoch = is_noted_for_data() && !serves() && served && served->node == own.node ? served->epoch : LeaderEpoch{0};
  if (std::ranges::count(known_.brokers, own) > 0) return {};
  const auto enrolled = member_.status.roster.enrolled();
  auto all = known_.brokers;
  std::erase_if(all, [&](const cluster::KafkaEndpoints& each) {
    return each.node == own.node || std::ranges::count(enrolled, each.node, &cluster::ReplicaId::node) == 0;
  });
  all.push_back(own);
  return member_.facts.note(all);
}

Bytes KafkaDues::owed_for_loans() {
  if (!member_.noted || member_.options.duty == cluster::Duty::waiting) return {};
  const Bytes command = owed_loans();
  return command.empty() ? owed_word_as_borrower() : command;
}

std::set<NodeId> KafkaDues::find_willing() const {
  if (!known_.served || !takes_part_in_loans(member_.in_force)) return {};
  std::set<NodeId> willing = willing_borrowers(known_.borrowers, known_.brokers, *known_.served, member_.options.setup);
  const leases::Incarnations& incarnations = member_.incarnations;
  std::erase_if(willing, [&](NodeId node) {
    const auto* life = incarnations.find_unfenced(incarnations.current(node));
    return !life || life->is_condemned || (is_stopping_ && node == own_node());
  });
  return willing;
}

void KafkaDues::confirm_pins() {
  if (member_.options.duty == cluster::Duty::data && !is_lending()) member_.options.link->pins().confirm(*known_.loans);
}

/// Not while a data node begins: it counts on the shards that it has found at home.
Bytes KafkaDues::owed_loans() {
  if (!is_noted_for_data() || !serves()) return {};
  const cluster::Loans& loans = *known_.loans;
  const std::int64_t now_ms = member_.loop.now_ms();
  const std::set<NodeId> willing = find_willing();
  const Situation now = member_.situation();
  Fitness fitness = lender_.judge(now, willing, loans, now_ms,
                                  std::min(Lender::kClientsDialWithinMs, member_.in_force.cluster.spread_after_ms));
  cluster::PinnedShards& pins = member_.options.link->pins();
  fitness.state_shards = pins.state_shards();
  fitness.sets = set_watch_.judge({now, loans, known_.borrowers, fitness.reached, willing, fitness.is_settled,
                                   member_.options.link->status()->keeps_apart(), fitness.state_shards},
                                  now_ms);
  fitness.may_even_out = now_ms - loans_changed_ms_ >= kBetweenBatchesMs;
  cluster::PinnedShards::Wanted wanted = pins.wanted(loans);
  hold_back_recalls(wanted, loans, known_.borrowers, fitness, own_node());
  const auto is_at_home = [&](ShardId shard) { return !loans.of(shard).borrower; };
  const bool may_lend = fitness.is_settled && std::ranges::any_of(wanted.released, is_at_home);
  const bool lends_now = may_lend && member_.is_interest_in_force();
  if (!lends_now) std::erase_if(wanted.released, is_at_home);

  cluster::Loans next = balance(loans, wanted, fitness, epoch_of_index(member_.state.applied_index + 1));
  // Any other change of the loans voids the one that is on its way.
  if (wanted.awaits_confirmation && is_lending()) next.changes = loans.changes + 1;
  if (lends_now) lent_at_ = {loans.generation, loans.changes};
  return next.changes > loans.changes ? member_.facts.note(next) : Bytes();
}

/// Of a keeper the data node's own shards tell that.
bool KafkaDues::is_cut_off_from_keepers() const {
  const std::set<NodeId>& copies = member_.noted->copies;
  const auto is_reached = [this](NodeId node) { return member_.status.peers.contains(node); };
  return !copies.empty() && !copies.contains(own_node()) &&
         2 * std::ranges::count_if(copies, is_reached) <= std::ssize(copies);
}

Bytes KafkaDues::owed_word_as_borrower() const {
  const cluster::Roster& roster = member_.status.roster;
  const auto own = member_.lanes();
  const bool is_sound = own && own->ending.empty() && own->damaged.empty() && own->room > DiskRoom::low &&
                        member_.loop.now_ms() >= disk_trusted_from_ms_;
  const bool listens = endpoints_ && endpoints_->listens();
  cluster::Borrower word{own_node(),
                         is_sound && listens && !is_stopping_ && member_.options.place.traits.is_journal &&
                             takes_part_in_loans(member_.in_force) && !is_cut_off_from_keepers(),
                         own ? own->borrowed : std::nullopt};
  if (own) {
    word.has_copies = own->has_copies;
    word.lacks_copies = own->without_copy > 0 && member_.noted->in_sync.contains(word.node) && !is_served();
    word.apart = own->apart;
    word.remains = own->remains;
  }
  word.setup = member_.options.setup;
  const auto said = std::ranges::find(known_.borrowers, word.node, &cluster::Borrower::node);
  if (own || said != known_.borrowers.end()) word.room = own ? own->room : said->room;
  if (word == (said == known_.borrowers.end() ? cluster::Borrower{word.node} : *said)) return {};
  auto all = known_.borrowers;
  std::erase_if(all, [&](const auto& each) { return each.node == word.node || !roster.card_of(each.node); });
  all.push_back(word);
  return member_.facts.note(all);
}

}  // namespace braid::member
