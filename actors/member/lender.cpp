// Braid, Apache-2.0.
#include "actors/member/lender.hpp"

#include "runtime/log.hpp"

namespace braid::member {
namespace {

using cluster::Loans;

constexpr std::int64_t kBehindForMs = 1000, kSettledAfterMs = 3000;
constexpr std::int64_t kShortestPauseMs = 30'000, kLongestPauseMs = 600'000;

}  // namespace

void hold_back_recalls(cluster::PinnedShards::Wanted& wanted, const Loans& loans,
                       const std::vector<cluster::Borrower>& borrowers, const Fitness& fitness, NodeId data_node) {
  std::erase_if(wanted.recalled, [&](ShardId shard) {
    if (loans.set_of(shard)) return false;
    const auto word = std::ranges::find(borrowers, *loans.of(shard).borrower, &cluster::Borrower::node);
    return word != borrowers.end() && word->followers && !word->followers->in_sync.contains(data_node) &&
           fitness.may_keep.contains(word->node);
  });
}

std::set<NodeId> willing_borrowers(const std::vector<cluster::Borrower>& borrowers,
                                   const std::vector<cluster::KafkaEndpoints>& brokers,
                                   const cluster::KafkaEndpoints& of_data_node, const cluster::Setup& setup) {
  const auto extensions_in = [](const cluster::Setup& it) {
    return it.contains("extensions") ? it.at("extensions") : 0;
  };
  std::set<NodeId> nodes;
  for (const cluster::Borrower& each : borrowers) {
    const auto ports = std::ranges::find(brokers, each.node, &cluster::KafkaEndpoints::node);
    if (extensions_in(each.setup) != extensions_in(setup)) continue;
    if (each.is_willing && ports != brokers.end() && ports->has_listeners_of(of_data_node)) nodes.insert(each.node);
  }
  return nodes;
}

std::optional<cluster::Followers> followers_of_loans(const Loans& loans,
                                                     const std::vector<cluster::Borrower>& borrowers) {
  std::set<NodeId> of_keepers;
  for (ShardId shard{0}; shard.value < loans.shards.size(); ++shard.value)
    if (loans.of(shard).borrower && !loans.set_of(shard)) of_keepers.insert(*loans.of(shard).borrower);
  std::optional<cluster::Followers> all;
  for (const cluster::Borrower& each : borrowers)
    if (each.followers && of_keepers.contains(each.node)) all ? all->add(*each.followers) : void(all = each.followers);
  return all;
}

/// Once may be chance.
void Lender::note_fall(NodeId node, std::int64_t now_ms) {
  const auto last = pauses_.find(node);
  const bool is_relapse = last != pauses_.end() && now_ms - last->second.until_ms < kLongestPauseMs;
  const std::int64_t length_ms =
      is_relapse ? std::clamp(2 * last->second.length_ms, kShortestPauseMs, kLongestPauseMs) : 0;
  pauses_[node] = {length_ms, now_ms + length_ms};
  if (is_relapse)
    log::warning("cluster", "node {} has fallen behind again, and will lead no shards for {} s", node.value,
                 length_ms / 1000);
}

Fitness Lender::judge(const Situation& now, const std::set<NodeId>& willing, const Loans& loans, std::int64_t now_ms,
                      std::int64_t just_back_for_ms) {
  const cluster::DataNode& noted = now.noted;
  const std::set<NodeId> keepers = choose_keepers(now);
  Fitness fitness;
  const bool lends = noted.copies.size() >= 3;  // of two keepers only one votes
  if (now_ms >= next_due_ms_) {
    due_index_ = std::exchange(next_due_index_, now.catalog.catalog.applied_index);
    next_due_ms_ = now_ms + kBehindForMs;
  }
  const auto is_there = [&](NodeId node) {
    return lends && willing.contains(node) && now.catalog.is_in_reach(node) && is_welcome_to_lead(now, node);
  };
  // One that is cut off from the catalog's leader alone hears of no loan, and can have none confirmed.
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
  for (const NodeId node : noted.copies) {
    // By the shards that the data node leads: a borrower that others cannot hear would else speak against all of them.
    const auto misses = [&](const std::optional<cluster::Followers>& led) {
      return led && !led->in_sync.contains(node);
    };
    if (now.lanes && (misses(now.lanes->own) || misses(now.lanes->borrowed)))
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
  fitness.is_settled = has_lasted && fit_.size() >= 2 && keepers == noted.copies && noted.moving.empty();
  return fitness;
}

}  // namespace braid::member
