// Braid, Apache-2.0.
#include "actors/member/replica_sets.hpp"

#include <ranges>

namespace braid::member {
namespace {

/// That are under way, but for repairs and wishes. Each keeps a copy more than is needed, and holds up repairs.
constexpr std::size_t kMovesPerNode = 4;

/// Orders shards by Fibonacci hashing, so that any stretch of the order has its share of each topic and each loop.
std::uint32_t place_in_line(ShardId shard) {
  return shard.value * 0x9E37'79B9u;
}

/// One change of the loans. It counts as it goes, so that not all shards choose the same node.
class SetPlanner {
 public:
  SetPlanner(cluster::Loans& loans, const SetOutlook& now, LeaderEpoch epoch)
      : loans_(loans), now_(now), epoch_(epoch) {}

  enum class Kind : std::uint8_t { coordinators, state, topics };

  /// It plans the shards of one kind. The other state shards make up for what the coordinators leave uneven.
  void plan(Kind kind) {
    const auto is_of_kind = [&](ShardId shard) { return kind_of(shard) == kind; };
    for (const ShardId shard : now_.ripe)
      if (is_of_kind(shard)) set_apart(shard);
    std::vector<ShardId> line;
    for (auto& [shard, set] : loans_.apart) {
      if (kind == Kind::state && kind_of(shard) == Kind::coordinators) count(shard, set);
      if (!is_of_kind(shard)) continue;
      if (now_.reports.contains(shard)) set.found = now_.reports.at(shard).found;
      line.push_back(shard);
      count(shard, set);
      moves_ += set.wanted != set.found.voters;
      if (!order_of(shard) && now_.keeps_apart) may_give_.insert(set.found.in_sync.begin(), set.found.in_sync.end());
    }
    std::ranges::sort(line, {}, place_in_line);
    for (const ShardId shard : line) plan(shard, loans_.apart.at(shard));
  }

 private:
  using Nodes = std::set<NodeId>;
  struct Cost {
    bool has_to_go;
    std::ptrdiff_t in_its_rack;
    std::size_t other_shards;
    auto operator<=>(const Cost&) const = default;
  };

  Kind kind_of(ShardId shard) const {
    if (now_.coordinators.contains(shard)) return Kind::coordinators;
    return shard.value < now_.state_shards ? Kind::state : Kind::topics;
  }
  void count(ShardId shard, const cluster::ReplicaSet& set) {
    for (const NodeId node : set.wanted) ++kept_[node];
    ++led_[loans_.of(shard).leader];
  }

  void set_apart(ShardId shard) {
    loans_.apart[shard] = {now_.keepers, {now_.keepers, now_.keepers_in_sync, now_.keepers}};
  }

  void plan(ShardId shard, cluster::ReplicaSet& set) {
    const Nodes& voters = set.found.voters;
    if (voters.empty() && now_.nodes.contains(loans_.of(shard).leader)) return;
    if (voters.empty() || set.is_given_up([this](NodeId it) { return now_.nodes.contains(it); }))
      return found_anew(shard, set);
    // Each step waits for the borrower's word on the one before, so `found` is never far from what is.
    if (const auto report = now_.reports.find(shard);
        report != now_.reports.end() && report->second.wanted == set.wanted) {
      if (!now_.keeps_apart && is_with_keepers(set)) return void(loans_.apart.erase(shard));
      want(set, next_replicas(shard, set));
    }
    if (now_.stalled.contains(shard)) set.found.in_sync.erase(loans_.of(shard).leader);
    if (const NodeId next = next_borrower(shard, set); next != loans_.of(shard).leader) lend(shard, next);
  }

  /// What the longest log has is better than nothing. All other replicas are cleared, so each voter that is left has to
  /// have said what it has. Should the heir be given up too before it has begun, they are still there.
  void found_anew(ShardId shard, cluster::ReplicaSet& set) {
    const auto has_said = [&](NodeId it) { return node(it).is_reached && node(it).remains.contains(shard); };
    if (!std::ranges::all_of(enrolled(set.found.voters), has_said)) return;
    const Nodes left = enrolled(set.found.members);
    const NodeId heir = left.empty() ? now_.fallback : std::ranges::max(left, {}, [&](NodeId it) {
      return std::pair(has_said(it) ? node(it).remains.at(shard) : raft::Position{}, set.found.voters.contains(it));
    });
    loans_.generations[shard] = now_.chance;
    set.found = {.members = left};
    std::erase_if(set.found.members,
                  [&](NodeId it) { return has_said(it) && node(it).remains.at(shard).index.value == 0; });
    want(set, {heir});
    lend(shard, heir);
  }

  bool is_with_keepers(const cluster::ReplicaSet& set) const {
    return set.wanted == now_.keepers && set.found.voters == now_.keepers && set.found.members == now_.keepers;
  }

  // -- replicas -------------------------------------------------------------------------------------------------------

  Nodes next_replicas(ShardId shard, const cluster::ReplicaSet& set) const {
    if (!now_.keeps_apart) return now_.keepers.empty() ? set.wanted : now_.keepers;
    if (const auto* order = order_of(shard)) return Nodes(order->begin(), order->end());
    const Nodes& voters = set.found.voters;
    const auto is_coming = [&](NodeId it) { return voters.contains(it) || node(it).is_awaited; };
    const bool is_under_way = set.wanted != voters && std::ranges::all_of(set.wanted, is_coming);
    Nodes nodes = enrolled(is_under_way ? set.wanted : voters);
    // Not before the new replica votes: its copy would be the first to go.
    while (nodes.size() > now_.replicas && !is_under_way) nodes.erase(worst_first(set, nodes).front());
    for (std::optional<NodeId> best; nodes.size() < now_.replicas && (best = best_beside(set, nodes));)
      nodes.insert(*best);
    return nodes == voters && moves_ < kMovesPerNode * now_.nodes.size() ? improved(shard, set) : nodes;
  }

  /// One voter is exchanged for a node that is strictly better, so that nothing goes round in circles.
  Nodes improved(ShardId shard, const cluster::ReplicaSet& set) const {
    const Nodes& voters = set.found.voters;
    for (const NodeId leaving : worst_first(set, voters)) {
      if (node(leaving).may_stay && set.found.in_sync != voters) break;
      if (node(leaving).may_stay && leaving == loans_.of(shard).leader && now_.in_memory.contains(shard)) continue;
      Nodes nodes = voters;
      nodes.erase(leaving);
      const auto best = best_beside(set, nodes);
      if (!best) continue;
      const Cost was = cost_of(leaving, set, nodes), is = cost_of(*best, set, nodes);
      // Else the fullest would have to fill this one up again later.
      if (is >= was || (!was.has_to_go && is.in_its_rack == was.in_its_rack && !is_fullest_of_rack(leaving))) continue;
      nodes.insert(*best);
      return nodes;
    }
    return voters;
  }

  bool is_fullest_of_rack(NodeId one) const {
    return std::ranges::none_of(may_give_, [&](NodeId other) {
      return node(other).rack == node(one).rack && count_in(kept_, other) > count_in(kept_, one);
    });
  }

  /// Of that node as a replica beside these.
  Cost cost_of(NodeId one, const cluster::ReplicaSet& set, const Nodes& nodes) const {
    const auto shares_rack = [&](NodeId other) { return other != one && node(other).rack == node(one).rack; };
    return {!node(one).may_stay, std::ranges::count_if(nodes, shares_rack),
            count_in(kept_, one) - set.wanted.count(one)};
  }
  std::vector<NodeId> worst_first(const cluster::ReplicaSet& set, const Nodes& nodes) const {
    std::vector<NodeId> sorted(nodes.begin(), nodes.end());
    std::ranges::sort(sorted, std::greater{}, [&](NodeId it) { return std::pair(cost_of(it, set, nodes), it); });
    return sorted;
  }
  std::optional<NodeId> best_beside(const cluster::ReplicaSet& set, const Nodes& nodes) const {
    std::optional<NodeId> best;
    for (const auto& [id, each] : now_.nodes) {
      if (nodes.contains(id) || !(each.is_steady || set.found.voters.contains(id))) continue;
      if (!best || cost_of(id, set, nodes) < cost_of(*best, set, nodes)) best = id;
    }
    return best;
  }

  void want(cluster::ReplicaSet& set, Nodes nodes) {
    if (nodes == set.wanted) return;
    ++moves_;
    for (const NodeId each : nodes) ++kept_[each];
    for (const NodeId each : std::exchange(set.wanted, std::move(nodes))) --kept_[each];
  }

  // -- borrowers ------------------------------------------------------------------------------------------------------

  NodeId next_borrower(ShardId shard, const cluster::ReplicaSet& set) const {
    const NodeId present = loans_.of(shard).leader;
    Nodes others = set.found.voters;
    // Another leader may have gone on with the move meanwhile.
    if (now_.stalled.contains(shard)) others.insert(set.wanted.begin(), set.wanted.end());
    std::erase_if(others, [&](NodeId it) { return it == present || !node(it).is_reached; });
    if (others.empty()) return present;
    // In turn, when none is known to be in sync any more.
    if (now_.stalled.contains(shard))
      return std::ranges::min(others, {}, [&](NodeId it) {
        const bool is_in_sync = set.found.in_sync.contains(it);
        return std::tuple(!is_in_sync, is_in_sync && !set.wanted.contains(it), it < present);
      });

    // A leader neither removes nor promotes itself. But the only voter that stays may have damage: as the leader it can
    // neither give copies to those who come, nor be repaired.
    const auto votes = [&](NodeId it) { return set.found.voters.contains(it); };
    const bool one_stays = set.wanted.size() > 1 && std::ranges::count_if(set.wanted, votes) == 1;
    const auto flaws_of = [&](NodeId it) {
      return std::tuple(!node(it).is_reached, !set.found.in_sync.contains(it), one_stays && node(it).declines,
                        !set.wanted.contains(it), !node(it).is_fit);
    };
    const auto* order = order_of(shard);
    const auto is_preferred = [&](NodeId it) { return order && order->front() == it; };
    const NodeId best = std::ranges::min(others, {}, [&](NodeId it) {
      return std::tuple(flaws_of(it), !node(it).is_trusted, !is_preferred(it), count_in(led_, it));
    });
    if (!set.found.in_sync.contains(best)) return node(present).is_reached ? present : best;
    if (flaws_of(best) != flaws_of(present)) return flaws_of(best) < flaws_of(present) ? best : present;
    const bool evens_out = count_in(led_, best) + 1 < count_in(led_, present) && !now_.in_memory.contains(shard);
    const bool is_better = is_preferred(best) || evens_out;
    const bool may_move = node(best).is_trusted && set.wanted.contains(best) && now_.reports.contains(shard);
    return is_better && may_move && !is_preferred(present) ? best : present;
  }

  void lend(ShardId shard, NodeId to) {
    ++led_[to];
    --led_[std::exchange(loans_.shards[shard.value], {to, epoch_}).leader];
  }

  const SetOutlook::Node& node(NodeId id) const {
    static const SetOutlook::Node removed;
    const auto found = now_.nodes.find(id);
    return found == now_.nodes.end() ? removed : found->second;
  }
  Nodes enrolled(Nodes nodes) const {
    std::erase_if(nodes, [this](NodeId it) { return !now_.nodes.contains(it); });
    return nodes;
  }
  const std::vector<NodeId>* order_of(ShardId shard) const {
    const auto order = now_.orders.find(shard);
    return order != now_.orders.end() && order->second.size() == now_.replicas ? &order->second : nullptr;
  }
  static std::size_t count_in(const std::map<NodeId, std::size_t>& counts, NodeId id) {
    const auto found = counts.find(id);
    return found == counts.end() ? 0 : found->second;
  }

  cluster::Loans& loans_;
  const SetOutlook& now_;
  const LeaderEpoch epoch_;
  std::map<NodeId, std::size_t> kept_, led_;  ///< of shards apart, as wanted
  Nodes may_give_;                            ///< they have a shard that is the cluster's to move
  std::size_t moves_ = 0;
};

}  // namespace

cluster::Loans with_next_sets(cluster::Loans loans, const SetOutlook& now, LeaderEpoch epoch) {
  using enum SetPlanner::Kind;
  for (const auto kind : {coordinators, state, topics}) SetPlanner(loans, now, epoch).plan(kind);
  return loans;
}

}  // namespace braid::member
