// Braid, Apache-2.0.
#include "actors/member/fitness.hpp"

#include "runtime/log.hpp"

namespace braid::member {
namespace {

using cluster::Loans;

constexpr std::int64_t kBehindForMs = 1000, kSettledAfterMs = 3000;
constexpr std::int64_t kShortestPauseMs = 30'000, kLongestPauseMs = 600'000;

/// Returns the reports of the nodes that lead shards without a replica set of their own.
std::map<NodeId, const cluster::Followers*> followers_by_leader(const Loans& loans,
                                                                const std::vector<cluster::Borrower>& reports) {
  std::set<NodeId> leaders;
  for (ShardId shard{0}; shard.value < loans.shards.size(); ++shard.value)
    if (const auto leader = loans.of(shard).borrower; leader && !loans.set_of(shard)) leaders.insert(*leader);
  std::map<NodeId, const cluster::Followers*> all;
  for (const cluster::Borrower& each : reports)
    if (each.followers && leaders.contains(each.node)) all.emplace(each.node, &*each.followers);
  return all;
}

/// A leader without a majority is not believed, because one that others cannot hear would speak against all of them.
/// If two miss each other, their link is cut, and only the data node is believed.
std::set<NodeId> find_lagging(const Situation& now, const Loans& loans, const std::vector<cluster::Borrower>& reports,
                              const std::set<NodeId>& reached) {
  auto witnesses = followers_by_leader(loans, reports);
  std::erase_if(witnesses, [&](const auto& each) {
    return !reached.contains(each.first) || 2 * each.second->in_sync.size() <= each.second->voters.size();
  });
  const auto misses = [&](NodeId leader, NodeId node) {
    const auto found = witnesses.find(leader);
    return found != witnesses.end() && !found->second->in_sync.contains(node);
  };
  std::set<NodeId> lagging;
  for (const auto& witness : witnesses)
    for (const NodeId node : now.noted.copies)
      if (misses(witness.first, node) && (witness.first == now.noted.replica.node || !misses(node, witness.first)))
        lagging.insert(node);
  return lagging;
}

}  // namespace

void hold_back_pins(cluster::Pins& pins, const Loans& loans, const std::vector<cluster::Borrower>& reports,
                    const Fitness& fitness, NodeId data_node) {
  std::erase_if(pins.pinned, [&](ShardId shard) {
    const auto leader = loans.of(shard).borrower;
    if (!leader || loans.set_of(shard)) return false;
    const auto report = std::ranges::find(reports, *leader, &cluster::Borrower::node);
    return report != reports.end() && report->followers && !report->followers->in_sync.contains(data_node) &&
           fitness.may_keep.contains(*leader);
  });
}

std::set<NodeId> find_willing_leaders(const std::vector<cluster::Borrower>& reports,
                                      const std::vector<cluster::KafkaEndpoints>& brokers,
                                      const cluster::KafkaEndpoints& of_data_node, const cluster::Setup& setup) {
  const auto extensions_in = [](const cluster::Setup& it) {
    return it.contains("extensions") ? it.at("extensions") : 0;
  };
  std::set<NodeId> nodes;
  for (const cluster::Borrower& each : reports) {
    const auto ports = std::ranges::find(brokers, each.node, &cluster::KafkaEndpoints::node);
    if (extensions_in(each.setup) != extensions_in(setup)) continue;
    if (each.is_willing && ports != brokers.end() && ports->has_listeners_of(of_data_node)) nodes.insert(each.node);
  }
  return nodes;
}

std::optional<cluster::Followers> merge_followers(const Loans& loans, const std::vector<cluster::Borrower>& reports) {
  std::optional<cluster::Followers> all;
  for (const auto& [leader, followers] : followers_by_leader(loans, reports))
    all ? all->add(*followers) : void(all = *followers);
  return all;
}

/// Once may be chance.
void FitnessWatch::note_fall(NodeId node, std::int64_t now_ms) {
  const auto last = pauses_.find(node);
  const bool is_relapse = last != pauses_.end() && now_ms - last->second.until_ms < kLongestPauseMs;
  const std::int64_t length_ms =
      is_relapse ? std::clamp(2 * last->second.length_ms, kShortestPauseMs, kLongestPauseMs) : 0;
  pauses_[node] = {length_ms, now_ms + length_ms};
  if (is_relapse)
    log::warning("cluster", "node {} has fallen behind again, and will lead no shards for {} s", node.value,
                 length_ms / 1000);
}

Fitness FitnessWatch::judge(const Situation& now, const std::vector<cluster::Borrower>& reports,
                            const std::set<NodeId>& willing, const Loans& loans, std::int64_t now_ms,
                            std::int64_t just_back_for_ms) {
  const cluster::DataNode& noted = now.noted;
  const std::set<NodeId> keepers = choose_keepers(now);
  Fitness fitness;
  const bool has_other_voters = noted.copies.size() >= 3;  // Of two replicas only one votes.
  if (now_ms >= next_due_ms_) {
    due_index_ = std::exchange(next_due_index_, now.catalog.catalog.applied_index);
    next_due_ms_ = now_ms + kBehindForMs;
  }
  const auto is_there = [&](NodeId node) {
    return has_other_voters && willing.contains(node) && now.catalog.is_in_reach(node) && is_welcome_to_lead(now, node);
  };
  // One that is cut off from the catalog's leader alone hears of no assignment, and can have none confirmed.
  const auto has_catalog = [&](NodeId node) {
    const auto peer = now.catalog.peers.find(node);
    return peer == now.catalog.peers.end() || peer->second >= due_index_;
  };
  for (const auto each : now.catalog.roster.enrolled()) {
    if (now.catalog.is_in_reach(each.node) && has_catalog(each.node)) fitness.reached.insert(each.node);
    const bool is_away = !now.catalog.is_in_reach(each.node) || !willing.contains(each.node);
    if (is_away && !loans.shards.empty() && noted.copies.contains(each.node)) away_at_ms_[each.node] = now_ms;
  }
  std::erase_if(away_at_ms_, [&](const auto& each) { return now_ms - each.second >= just_back_for_ms; });
  for (const auto& each : away_at_ms_) fitness.just_back.insert(each.first);
  const std::set<NodeId> lagging = find_lagging(now, loans, reports, fitness.reached);
  for (const NodeId node : noted.copies) {
    if (lagging.contains(node))
      behind_since_ms_.try_emplace(node, now_ms);
    else
      behind_since_ms_.erase(node);
    const auto behind = behind_since_ms_.find(node);
    if (!is_there(node) || !keepers.contains(node)) {
      pauses_.erase(node);  // it was not slow, but on its way out
    } else if (!has_catalog(node) || (behind != behind_since_ms_.end() && now_ms - behind->second >= kBehindForMs)) {
      if (keeping_.contains(node) && loans.count_of(node) > 0) note_fall(node, now_ms);
    } else {
      fitness.may_keep.insert(node);
      const auto pause = pauses_.find(node);
      if (noted.in_sync.contains(node) && (pause == pauses_.end() || now_ms >= pause->second.until_ms))
        fitness.may_get.insert(node);
    }
  }
  keeping_ = fitness.may_keep;
  fitness.voters = keepers;
  for (const auto& [shard, order] : now.wishes.orders) fitness.preferred[shard] = order.front();
  if (std::exchange(fit_, fitness.may_get) != fitness.may_get) fit_since_ms_ = now_ms;
  // A new cluster does not wait: its first clients find the leaders that stay.
  const bool has_lasted = now_ms - fit_since_ms_ >= kSettledAfterMs || (loans.shards.empty() && fit_ == keepers);
  fitness.does_data_node_serve = now.is_served && fitness.reached.contains(noted.replica.node);
  fitness.is_settled =
      has_lasted && fit_.size() >= 2 && keepers == noted.copies && noted.moving.empty() && fitness.does_data_node_serve;
  // After a stop of all nodes, the first to return would otherwise get all shards.
  if (!fitness.does_data_node_serve && 2 * fitness.may_keep.size() <= noted.copies.size()) fitness.may_get.clear();
  return fitness;
}

}  // namespace braid::member
