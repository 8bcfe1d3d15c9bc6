// Braid, Apache-2.0.
#include "actors/member/lender.hpp"

#include "runtime/log.hpp"

namespace braid::member {
namespace {

using cluster::Loan;
using cluster::Loans;

constexpr std::int64_t kBehindForMs = 1000, kSettledAfterMs = 3000;
constexpr std::int64_t kShortestPauseMs = 30'000, kLongestPauseMs = 600'000;

std::optional<NodeId> preferred_for(std::size_t shard, const Fitness& fitness) {
  const auto wish = fitness.preferred.find(ShardId(static_cast<std::uint32_t>(shard)));
  if (wish == fitness.preferred.end() || !fitness.may_get.contains(wish->second)) return std::nullopt;
  return wish->second;
}

/// Neighbours have the partitions of one topic, and go to different nodes. They take turns on the loops too, so the
/// order turns now and then: else a node could get the shards of one loop only.
std::optional<NodeId> borrower_for(std::size_t shard, const Fitness& fitness) {
  const std::set<NodeId>& nodes = fitness.may_get;
  if (const auto preferred = preferred_for(shard, fitness); preferred || nodes.empty()) return preferred;
  return *std::next(nodes.begin(), static_cast<std::ptrdiff_t>((shard + shard / 40) % nodes.size()));
}

bool is_lopsided(Loans loans, const std::set<NodeId>& nodes, std::uint32_t state_shards) {
  std::fill_n(loans.shards.begin(), std::min<std::size_t>(state_shards, loans.shards.size()), Loan{});
  std::size_t least = SIZE_MAX, most = 0;
  for (const NodeId node : nodes) {
    least = std::min(least, loans.count_of(node));
    most = std::max(most, loans.count_of(node));
  }
  return 3 * least < 2 * most;
}

void move(Loans& loans, std::size_t shard, std::optional<NodeId> to, LeaderEpoch epoch) {
  if (shard >= loans.shards.size()) loans.shards.resize(shard + 1);
  if (loans.shards[shard].borrower != to) loans.shards[shard] = {to, epoch};
}

Loans with_pins(Loans loans, const cluster::PinnedShards::Wanted& wanted, bool keeps_apart, LeaderEpoch epoch) {
  for (const ShardId shard : wanted.recalled)
    loans.set_of(shard) ? void(loans.apart.at(shard).is_recalled = true)
                        : move(loans, shard.value, std::nullopt, epoch);
  for (const ShardId shard : wanted.released) {
    const auto apart = loans.apart.find(shard);
    if (apart == loans.apart.end() || !std::exchange(apart->second.is_recalled, false)) continue;
    if (keeps_apart && !apart->second.found.voters.empty()) apart->second.wanted = apart->second.found.voters;
  }
  return loans;
}

}  // namespace

Loans next_loans(const Loans& loans, const cluster::PinnedShards::Wanted& wanted, const Fitness& fitness,
                 LeaderEpoch epoch) {
  Loans next = with_pins(loans, wanted, fitness.sets.keeps_apart, epoch);
  next = with_next_sets(std::move(next), fitness.sets, epoch);
  const auto is_just_back = [&](NodeId node) { return fitness.just_back.contains(node); };
  const bool balances = fitness.is_settled && std::ranges::none_of(fitness.may_get, is_just_back) &&
                        is_lopsided(next, fitness.may_get, fitness.state_shards);
  for (std::size_t shard = 0; shard < next.shards.size(); ++shard) {
    const auto borrower = next.shards[shard].borrower;
    if (!borrower || next.set_of(ShardId(static_cast<std::uint32_t>(shard)))) continue;
    const bool may_move = fitness.is_settled && fitness.may_get.contains(*borrower);
    const bool is_state = shard < fitness.state_shards;
    if (is_state && may_move && !fitness.preferred.contains(ShardId(static_cast<std::uint32_t>(shard))))
      move(next, shard, std::nullopt, epoch);
    else if (!fitness.may_keep.contains(*borrower) ||
             (may_move && ((balances && !is_state) || preferred_for(shard, fitness))))
      move(next, shard, borrower_for(shard, fitness), epoch);
  }
  for (const ShardId shard : wanted.released)
    if (!loans.of(shard).borrower && (shard.value >= fitness.state_shards || preferred_for(shard.value, fitness)))
      move(next, shard.value, borrower_for(shard.value, fitness), epoch);
  if (next != loans) next.changes = loans.changes + 1;
  return next;
}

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
  for (const auto& [shard, order] : now.wishes.orders) fitness.preferred[shard] = order.front();
  if (std::exchange(fit_, fitness.may_get) != fitness.may_get) fit_since_ms_ = now_ms;
  // A new cluster does not wait: its first clients find the leaders that stay.
  const bool has_lasted = now_ms - fit_since_ms_ >= kSettledAfterMs || (loans.shards.empty() && fit_ == keepers);
  fitness.is_settled = has_lasted && fit_.size() >= 2 && keepers == noted.copies && noted.moving.empty();
  return fitness;
}

}  // namespace braid::member
