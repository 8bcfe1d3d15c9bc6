// Braid, Apache-2.0.
#include "actors/member/balancer.hpp"

#include <array>

namespace braid::member {
namespace {

using cluster::Loans;

void assign(Loans& loans, ShardId shard, std::optional<NodeId> to, LeaderEpoch epoch) {
  if (shard.value >= loans.shards.size()) loans.shards.resize(shard.value + 1);
  if (loans.shards[shard.value].borrower != to) loans.shards[shard.value] = {to, epoch};
}

Loans with_pins(Loans loans, const cluster::Pins& pins, bool keeps_apart, LeaderEpoch epoch) {
  for (const ShardId shard : pins.pinned) {
    if (loans.set_of(shard))
      loans.apart.at(shard).is_recalled = true;
    else if (loans.of(shard).borrower)
      assign(loans, shard, std::nullopt, epoch);
  }
  for (const ShardId shard : pins.released) {
    const auto apart = loans.apart.find(shard);
    if (apart == loans.apart.end() || !std::exchange(apart->second.is_recalled, false)) continue;
    if (keeps_apart && !apart->second.found.voters.empty()) apart->second.wanted = apart->second.found.voters;
  }
  return loans;
}

/// It decides on the shards that have no replica set of their own.
class LeaderPlanner {
 public:
  LeaderPlanner(Loans& loans, const Fitness& fitness, LeaderEpoch epoch)
      : loans_(loans), fitness_(fitness), epoch_(epoch), voters_(fitness.voters.begin(), fitness.voters.end()) {
    for (ShardId shard{0}; shard.value < loans.shards.size(); ++shard.value) {
      if (!loans.of(shard).borrower || loans.set_of(shard)) continue;
      assigned_.push_back(shard);
      ++led_of(shard)[leader_of(shard)];
    }
  }

  void plan(const std::vector<ShardId>& unassigned) {
    std::vector<ShardId> led;
    for (const ShardId shard : assigned_)
      fitness_.may_keep.contains(leader_of(shard)) ? led.push_back(shard) : move(shard, find_leader(shard));
    if (!fitness_.is_settled) return;
    for (const ShardId shard : unassigned)
      if (!fitness_.sets.in_memory.contains(shard) || find_preferred(shard)) move(shard, find_leader(shard));
    std::size_t left = fitness_.may_even_out ? kLeadersOfBatch : 0;
    for (const ShardId shard : led) {
      if (!fitness_.may_get.contains(leader_of(shard))) continue;
      if (const auto preferred = find_preferred(shard)) {
        move(shard, preferred);
      } else if (const auto better = left > 0 ? find_better(shard) : std::nullopt) {
        move(shard, better);
        --left;
      }
    }
  }

 private:
  using Counts = std::map<NodeId, std::size_t>;

  NodeId leader_of(ShardId shard) const { return loans_.of(shard).borrower.value_or(NodeId{-1}); }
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

  /// Without one, the shard returns to the data node.
  std::optional<NodeId> find_leader(ShardId shard) {
    if (const auto preferred = find_preferred(shard)) return preferred;
    const auto usual = find_usual(shard);
    return usual ? usual : find_least_busy(shard, {});
  }

  std::optional<NodeId> find_better(ShardId shard) {
    if (fitness_.sets.in_memory.contains(shard)) return std::nullopt;
    if (const auto usual = find_usual(shard))
      return *usual != leader_of(shard) && !fitness_.just_back.contains(*usual) ? usual : std::nullopt;
    const auto other = find_least_busy(shard, fitness_.just_back);
    Counts& led = led_of(shard);
    return other && led[*other] + 1 < led[leader_of(shard)] ? other : std::nullopt;
  }

  void move(ShardId shard, std::optional<NodeId> to) {
    if (!to && !fitness_.does_data_node_serve) return;
    if (const auto from = loans_.of(shard).borrower) --led_of(shard)[*from];
    if (to) ++led_of(shard)[*to];
    assign(loans_, shard, to, epoch_);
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
    if (const auto leader = loans.of(shard).borrower) voters.insert(*leader);
    reports[shard] = {loans.of(shard).epoch, set.wanted, {voters, voters, voters}};
  }
  return reports;
}

}  // namespace

Loans balance(const Loans& loans, const cluster::Pins& pins, const Fitness& fitness, LeaderEpoch epoch) {
  Loans next = fitness.does_data_node_serve ? with_pins(loans, pins, fitness.sets.keeps_apart, epoch) : loans;
  next = with_next_sets(std::move(next), fitness.sets, epoch);
  std::vector<ShardId> unassigned(pins.released.begin(), pins.released.end());
  std::erase_if(unassigned, [&](ShardId shard) { return loans.of(shard).borrower.has_value(); });
  LeaderPlanner(next, fitness, epoch).plan(unassigned);
  if (next != loans) next.changes = loans.changes + 1;
  return next;
}

std::vector<cluster::ShardMove> plan_moves(const Loans& loans, Fitness fitness, const cluster::DataNode& noted,
                                           std::uint32_t shards) {
  constexpr int kMostSteps = 200;
  Loans end = loans;
  for (int step = 0; step < kMostSteps; ++step) {
    fitness.sets.reports = report_success(end);
    const Loans before = std::exchange(end, balance(end, {}, fitness, LeaderEpoch{1}));
    fitness.sets.ripe.clear();
    if (before == end) break;
  }
  std::vector<cluster::ShardMove> moves;
  for (ShardId shard{0}; shard.value < shards; ++shard.value) {
    const cluster::ReplicaSet *now = loans.set_of(shard), *then = end.set_of(shard);
    cluster::ShardMove move{shard, loans.of(shard).borrower.value_or(noted.replica.node),
                            end.of(shard).borrower.value_or(noted.replica.node), now ? now->found.voters : noted.copies,
                            then ? then->wanted : fitness.voters};
    if (move.leader != move.next_leader || move.replicas != move.next_replicas) moves.push_back(std::move(move));
  }
  return moves;
}

}  // namespace braid::member
