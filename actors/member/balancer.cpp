// Braid, Apache-2.0.
#include "actors/member/balancer.hpp"

#include <array>

namespace braid::member {
namespace {

using cluster::Loans;

/// These changes move no shard from one node to another.
Loans with_new_epochs(Loans loans, const Fitness& fitness, LeaderEpoch epoch) {
  for (ShardId shard{0}; shard.value < loans.shards.size(); ++shard.value) {
    cluster::Loan& loan = loans.shards[shard.value];
    if (fitness.only_voter && !loans.set_of(shard) && loan.leader != *fitness.only_voter)
      loan = {*fitness.only_voter, epoch};
    const auto first = fitness.first_epochs.find(loan.leader);
    if (first != fitness.first_epochs.end() && loan.epoch <= first->second) loan.epoch = epoch;
  }
  return loans;
}

/// It decides on the shards that have no replica set of their own.
class LeaderPlanner {
 public:
  LeaderPlanner(Loans& loans, const Fitness& fitness, LeaderEpoch epoch)
      : loans_(loans), fitness_(fitness), epoch_(epoch), voters_(fitness.voters.begin(), fitness.voters.end()) {
    for (ShardId shard{0}; shard.value < loans.shards.size(); ++shard.value) {
      if (loans.set_of(shard)) continue;
      assigned_.push_back(shard);
      ++led_of(shard)[leader_of(shard)];
    }
  }

  void plan() {
    std::vector<ShardId> led;
    for (const ShardId shard : assigned_) {
      if (fitness_.gathers && shard != cluster::kServiceShard)
        move(shard, leader_of(cluster::kServiceShard));
      else if (may_stay(shard))
        led.push_back(shard);
      else
        move(shard, find_leader(shard));
    }
    if (!fitness_.is_settled || fitness_.gathers) return;
    // A new cluster has no clients to spare.
    std::size_t left = loans_.changes == 0 ? led.size() : fitness_.may_even_out ? kLeadersOfBatch : 0;
    for (const ShardId shard : led) {
      if (!fitness_.may_get.contains(leader_of(shard))) continue;
      if (const auto preferred = find_preferred(shard)) {
        move(shard, *preferred);
      } else if (const auto better = left > 0 ? find_better(shard) : std::nullopt) {
        move(shard, *better);
        --left;
      }
    }
  }

 private:
  using Counts = std::map<NodeId, std::size_t>;

  NodeId leader_of(ShardId shard) const { return loans_.of(shard).leader; }
  bool may_stay(ShardId shard) const {
    return shard == cluster::kServiceShard ? fitness_.keeps_service_shard
                                           : fitness_.may_keep.contains(leader_of(shard));
  }
  /// State shards and topic shards are evened separately.
  Counts& led_of(ShardId shard) { return led_[shard.value < fitness_.state_shards ? 0 : 1]; }

  std::optional<NodeId> find_preferred(ShardId shard) const {
    const auto wish = fitness_.preferred.find(shard);
    if (wish == fitness_.preferred.end() || !fitness_.may_get.contains(wish->second)) return std::nullopt;
    return wish->second;
  }

  /// Neighbours also take turns on the event loops, so the order shifts now and then. Otherwise a node could get the
  /// shards of only one loop.
  std::optional<NodeId> find_usual(ShardId shard) const {
    if (voters_.empty()) return std::nullopt;
    const NodeId usual = voters_[(shard.value + shard.value / 40) % voters_.size()];
    return fitness_.may_get.contains(usual) ? std::optional(usual) : std::nullopt;
  }

  std::optional<NodeId> find_least_busy(ShardId shard, const std::set<NodeId>& except) {
    std::optional<NodeId> best;
    Counts& led = led_of(shard);
    for (const NodeId node : fitness_.may_get)
      if (!except.contains(node) && (!best || led[node] < led[*best])) best = node;
    return best;
  }

  /// The present leader stays unless another voter has fewer flaws.
  NodeId find_last_resort(ShardId shard) const {
    const auto& ranked = fitness_.last_resorts;
    if (ranked.empty()) return leader_of(shard);
    const auto present = std::ranges::find(ranked, leader_of(shard), &std::pair<NodeId, unsigned>::first);
    return present != ranked.end() && present->second == ranked.front().second ? present->first : ranked.front().first;
  }

  NodeId find_leader(ShardId shard) {
    const auto preferred = fitness_.gathers ? std::nullopt : find_preferred(shard);
    if (preferred && *preferred != leader_of(shard)) return *preferred;
    if (shard == cluster::kServiceShard) return find_last_resort(shard);
    if (const auto usual = find_usual(shard)) return *usual;
    return find_least_busy(shard, {}).value_or(find_last_resort(shard));
  }

  std::optional<NodeId> find_better(ShardId shard) {
    if (shard == cluster::kServiceShard || fitness_.sets.in_memory.contains(shard)) return std::nullopt;
    if (const auto usual = find_usual(shard))
      return *usual != leader_of(shard) && !fitness_.just_back.contains(*usual) ? usual : std::nullopt;
    const auto other = find_least_busy(shard, fitness_.just_back);
    Counts& led = led_of(shard);
    return other && led[*other] + 1 < led[leader_of(shard)] ? other : std::nullopt;
  }

  void move(ShardId shard, NodeId to) {
    if (to == leader_of(shard)) return;
    --led_of(shard)[leader_of(shard)];
    ++led_of(shard)[to];
    loans_.shards[shard.value] = {to, epoch_};
  }

  Loans& loans_;
  const Fitness& fitness_;
  const LeaderEpoch epoch_;
  const std::vector<NodeId> voters_;
  std::vector<ShardId> assigned_;
  std::array<Counts, 2> led_;
};

/// What the leaders report when they have done all that is wanted. A leader does not remove itself.
cluster::SetReports report_success(const Loans& loans) {
  cluster::SetReports reports;
  for (const auto& [shard, set] : loans.apart) {
    std::set<NodeId> voters = set.wanted;
    voters.insert(loans.of(shard).leader);
    reports[shard] = {loans.of(shard).epoch, set.wanted, {voters, voters, voters}};
  }
  return reports;
}

}  // namespace

Loans balance(const Loans& loans, const Fitness& fitness, LeaderEpoch epoch) {
  const Loans renewed = with_new_epochs(loans, fitness, epoch);
  Loans next = with_next_sets(renewed, fitness.sets, epoch);
  if (!fitness.only_voter) LeaderPlanner(next, fitness, epoch).plan();
  if (next != renewed) ++next.changes;
  return next;
}

std::vector<cluster::ShardMove> plan_moves(const Loans& loans, Fitness fitness, const cluster::DefaultSet& noted) {
  constexpr int kMostSteps = 200;
  Loans end = loans;
  for (int step = 0; step < kMostSteps; ++step) {
    fitness.sets.reports = report_success(end);
    const Loans before = std::exchange(end, balance(end, fitness, LeaderEpoch{1}));
    fitness.sets.ripe.clear();
    if (before == end) break;
  }
  std::vector<cluster::ShardMove> moves;
  for (ShardId shard{0}; shard.value < loans.shards.size(); ++shard.value) {
    const cluster::ReplicaSet *now = loans.set_of(shard), *then = end.set_of(shard);
    cluster::ShardMove move{shard, loans.of(shard).leader, end.of(shard).leader, now ? now->found.voters : noted.copies,
                            then ? then->wanted : fitness.voters};
    if (move.leader != move.next_leader || move.replicas != move.next_replicas) moves.push_back(std::move(move));
  }
  return moves;
}

}  // namespace braid::member
