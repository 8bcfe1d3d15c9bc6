// Braid, Apache-2.0.
#include "actors/member/set_watch.hpp"

namespace braid::member {
namespace {

constexpr std::int64_t kStalledAfterMs = 3000, kStallCountsForMs = 30'000;
/// A copy outlasts a restart of the node that gets it.
constexpr std::int64_t kSteadyAfterMs = 3000, kAwaitedForMs = 20'000;

}  // namespace

SetOutlook SetWatch::judge(const Seen& seen, std::int64_t now_ms) {
  const Situation& now = seen.situation;
  SetOutlook outlook{.replicas = now.replicas,
                     .keeps_apart = seen.keeps_apart,
                     .fallback = now.service_leader == cluster::kNoLeader ? now.noted.founder.node : now.service_leader,
                     .keepers = choose_keepers(now),
                     .keepers_in_sync = now.noted.in_sync,
                     .orders = now.wishes.orders,
                     .chance = now.chance,
                     .state_shards = seen.state_shards};
  if (outlook.keepers.size() < 3)  // the second of two may have no vote
    std::erase_if(outlook.keepers, [&](NodeId node) { return !now.noted.copies.contains(node); });
  for (const cluster::Borrower& each : seen.borrowers)
    for (const ShardId shard : each.in_memory)
      if (seen.loans.of(shard).leader == each.node) outlook.in_memory.insert(shard);
  for (const cluster::Borrower& each : seen.borrowers)
    for (const auto& [shard, report] : each.apart)
      if (seen.loans.set_of(shard) && seen.loans.of(shard) == cluster::Loan{each.node, report.loan})
        outlook.reports.emplace(shard, report);
  judge_shards(seen, outlook, now_ms);
  judge_nodes(seen, outlook, now_ms);
  for (const cluster::Borrower& each : seen.borrowers)
    if (outlook.nodes.contains(each.node)) outlook.nodes.at(each.node).remains = each.remains;
  return outlook;
}

void SetWatch::judge_shards(const Seen& seen, SetOutlook& outlook, std::int64_t now_ms) {
  shards_.resize(seen.loans.shards.size(), {now_ms});
  for (ShardId shard{0}; shard.value < shards_.size(); ++shard.value) {
    ShardTimes& times = shards_[shard.value];
    const cluster::Loan loan = seen.loans.of(shard);
    const bool is_apart = seen.loans.apart.contains(shard);
    const auto report = outlook.reports.find(shard);
    const bool has_majority =
        report != outlook.reports.end() && 2 * report->second.found.in_sync.size() > report->second.found.voters.size();
    if (std::exchange(times.loan, loan.epoch) != loan.epoch || has_majority || !is_apart) times.well_at_ms = now_ms;
    if (!loan.has_leader()) continue;
    if (now_ms - times.well_at_ms >= kStalledAfterMs) {
      outlook.stalled.insert(shard);
      distrusted_until_ms_[loan.leader] = now_ms + kStallCountsForMs;
    } else if (!is_apart && shard != cluster::kServiceShard && seen.keeps_apart && seen.are_keepers_settled) {
      outlook.ripe.insert(shard);
    }
  }
}

void SetWatch::judge_nodes(const Seen& seen, SetOutlook& outlook, std::int64_t now_ms) {
  const cluster::Roster& roster = seen.situation.catalog.roster;
  std::erase_if(nodes_, [&](const auto& it) { return !roster.card_of(it.first); });
  std::erase_if(distrusted_until_ms_, [&](const auto& it) { return it.second <= now_ms; });
  for (const auto replica : roster.enrolled()) {
    const NodeId id = replica.node;
    SetOutlook::Node& node = outlook.nodes[id] = {roster.card_of(id)->traits.rack, seen.reached.contains(id),
                                                  is_welcome_to_lead(seen.situation, id)};
    node.declines = !seen.willing.contains(id);
    node.is_fit = node.is_reached && node.may_stay && !node.declines;
    NodeTimes& times = nodes_.try_emplace(id, NodeTimes{now_ms, now_ms}).first->second;
    (node.is_fit ? times.fit_at_ms : times.unfit_at_ms) = now_ms;
    node.is_steady = now_ms - times.unfit_at_ms >= kSteadyAfterMs;
    node.is_awaited = node.may_stay && now_ms - times.fit_at_ms < kAwaitedForMs;
    node.is_trusted = node.is_steady && !distrusted_until_ms_.contains(id);
  }
}

}  // namespace braid::member
