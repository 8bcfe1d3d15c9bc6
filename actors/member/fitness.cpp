// Braid, Apache-2.0.
#include "actors/member/fitness.hpp"

#include "runtime/log.hpp"

namespace braid::member {
namespace {

using cluster::Loans;

constexpr std::int64_t kBehindForMs = 1000, kSettledAfterMs = 3000;
constexpr std::int64_t kShortestPauseMs = 30'000, kLongestPauseMs = 600'000;

/// A leader without a majority is not believed, because one that others cannot hear would speak against all of them.
/// If two miss each other, their link is cut, and only the leader of shard 0 is believed.
std::set<NodeId> find_lagging(const Situation& now, const Loans& loans, const std::vector<cluster::Borrower>& reports,
                              const std::set<NodeId>& reached) {
  std::map<NodeId, const cluster::Followers*> witnesses;
  for (const auto& [leader, report] : reports_of_leaders(loans, reports))
    if (report && reached.contains(leader) && 2 * report->followers->in_sync.size() > report->followers->voters.size())
      witnesses.emplace(leader, &*report->followers);
  const auto misses = [&](NodeId leader, NodeId node) {
    const auto found = witnesses.find(leader);
    return found != witnesses.end() && !found->second->in_sync.contains(node);
  };
  std::set<NodeId> lagging;
  for (const auto& witness : witnesses)
    for (const NodeId node : now.noted.copies)
      if (misses(witness.first, node) && (witness.first == now.service_leader || !misses(node, witness.first)))
        lagging.insert(node);
  return lagging;
}

std::vector<std::pair<NodeId, unsigned>> rank_voters(const Situation& now, const Candidates& candidates,
                                                     const Fitness& fitness) {
  std::vector<std::pair<NodeId, unsigned>> ranked;
  for (const NodeId node : now.noted.copies) {
    if (!candidates.able.contains(node) || !now.catalog.is_in_reach(node) || now.stalled.contains(node)) continue;
    unsigned flaws = 0;
    for (const bool flaw :
         {now.may_never_catch_up(node), now.unfit.contains(node), !now.noted.in_sync.contains(node),
          !fitness.voters.contains(node), !is_welcome_to_lead(now, node), now.without_kafka.contains(node),
          !candidates.willing.contains(node), !fitness.may_keep.contains(node)})
      flaws = 2 * flaws + (flaw ? 1 : 0);
    ranked.emplace_back(node, flaws);
  }
  // The catalog's leader takes itself last. If it dies with shard 0, an election has to come before that moves.
  std::ranges::sort(ranked, {}, [&](const auto& each) {
    const auto& [node, flaws] = each;
    return std::tuple(flaws, -static_cast<int>(now.room_of(node)), now.rank_in_wish(node),
                      node == now.catalog.replica.node, node);
  });
  return ranked;
}

}  // namespace

std::set<NodeId> find_willing_leaders(const std::vector<cluster::Borrower>& reports,
                                      const std::vector<cluster::KafkaEndpoints>& brokers,
                                      const std::set<NodeId>& voters, NodeId model) {
  const auto extensions_of = [](const cluster::Borrower& it) {
    return it.setup.contains("extensions") ? it.setup.at("extensions") : 0;
  };
  const auto model_report = std::ranges::find(reports, model, &cluster::Borrower::node);
  const auto model_ports = std::ranges::find(brokers, model, &cluster::KafkaEndpoints::node);
  cluster::KafkaEndpoints needed = model_ports == brokers.end() ? cluster::KafkaEndpoints{} : *model_ports;
  for (const cluster::KafkaEndpoints& each : brokers)
    if (voters.contains(each.node) && each.has_listeners_of(needed)) needed = each;
  std::set<NodeId> nodes;
  for (const cluster::Borrower& each : reports) {
    const auto ports = std::ranges::find(brokers, each.node, &cluster::KafkaEndpoints::node);
    if (model_report != reports.end() && extensions_of(each) != extensions_of(*model_report)) continue;
    if (each.is_willing && ports != brokers.end() && ports->has_listeners_of(needed)) nodes.insert(each.node);
  }
  return nodes;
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
                            const Candidates& candidates, const Loans& loans, std::int64_t now_ms) {
  const cluster::DefaultSet& noted = now.noted;
  const std::set<NodeId>& willing = candidates.willing;
  const std::set<NodeId> keepers = choose_keepers(now);
  const bool is_new = loans.changes == 0;
  Fitness fitness;
  if (noted.copies.size() <= 1) fitness.only_voter = noted.copies.empty() ? noted.founder.node : *noted.copies.begin();
  for (const cluster::Borrower& each : reports) fitness.first_epochs[each.node] = each.first_epoch;
  if (now_ms >= next_due_ms_) {
    due_index_ = std::exchange(next_due_index_, now.catalog.catalog.applied_index);
    next_due_ms_ = now_ms + kBehindForMs;
  }
  const auto is_there = [&](NodeId node) {
    return willing.contains(node) && now.catalog.is_in_reach(node) && is_welcome_to_lead(now, node);
  };
  // One that is cut off from the catalog's leader alone hears of no assignment, and can have none confirmed.
  const auto has_catalog = [&](NodeId node) {
    const auto peer = now.catalog.peers.find(node);
    return peer == now.catalog.peers.end() || peer->second >= due_index_;
  };
  for (const auto each : now.catalog.roster.enrolled()) {
    if (now.catalog.is_in_reach(each.node) && has_catalog(each.node)) fitness.reached.insert(each.node);
    const bool is_away = !now.catalog.is_in_reach(each.node) || !willing.contains(each.node);
    if (is_away && !is_new && noted.copies.contains(each.node)) away_at_ms_[each.node] = now_ms;
  }
  std::erase_if(away_at_ms_, [&](const auto& each) { return now_ms - each.second >= kClientsDialWithinMs; });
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
  const bool has_lasted = now_ms - fit_since_ms_ >= kSettledAfterMs || (is_new && fit_ == keepers);
  fitness.is_settled =
      has_lasted && fit_.size() >= 2 && keepers == noted.copies && noted.moving.empty() && now.has_served;
  fitness.last_resorts = rank_voters(now, candidates, fitness);
  const NodeId first = now.service_leader;
  fitness.keeps_service_shard = (willing.contains(first) || candidates.suspect.contains(first)) &&
                                now.catalog.is_in_reach(first) && is_welcome_to_lead(now, first) &&
                                keepers.contains(first) && !now.unfit.contains(first);
  // After a stop of all nodes, the first to return would otherwise get all shards.
  if (2 * fitness.last_resorts.size() > noted.copies.size())
    most_are_unable_since_ms_.reset();
  else if (!most_are_unable_since_ms_)
    most_are_unable_since_ms_ = now_ms;
  const auto reachable = std::ranges::count_if(noted.copies, [&](NodeId it) { return now.catalog.is_in_reach(it); });
  if (2 * reachable <= std::ssize(noted.copies) ||
      (most_are_unable_since_ms_ && now_ms - *most_are_unable_since_ms_ < kSettledAfterMs)) {
    fitness.may_get.clear();
    fitness.last_resorts.clear();
  }
  return fitness;
}

}  // namespace braid::member
