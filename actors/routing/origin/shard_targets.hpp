// Braid, Apache-2.0.
//
// Where an origin sends the parts for each shard: to the live incarnation of the node that has opened it last.
#pragma once

#include <memory>
#include <optional>
#include <vector>

#include "actors/log/interest/routing_link.hpp"
#include "actors/log/interest/table.hpp"
#include "actors/log/shard_set.hpp"

namespace braid::routing {

class ShardTargets {
 public:
  struct Target {
    leases::Incarnation node;
    std::uint64_t life = 0;
    friend bool operator==(const Target&, const Target&) = default;
  };

  /// Returns the shards that have a new target.
  ShardSet follow(const interest::ShardLeaders* leaders, const interest::Membership* membership, std::int64_t now_ms) {
    ShardSet changed;
    if (leaders) shards_.resize(leaders->opened.size(), {std::nullopt, now_ms});
    for (ShardId shard{0}; shard.value < shards_.size(); ++shard.value) {
      const auto target = leaders && membership ? find_live(leaders->opened[shard.value], *membership) : std::nullopt;
      if (shards_[shard.value].target == target) continue;
      shards_[shard.value] = {target, now_ms};
      if (target) changed.insert(shard);
    }
    return changed;
  }

  std::optional<Target> of(ShardId shard) const {
    return shard.value < shards_.size() ? shards_[shard.value].target : std::nullopt;
  }
  bool has_had_none_since(ShardId shard, std::int64_t time_ms) const {
    return !of(shard) && shard.value < shards_.size() && shards_[shard.value].changed_ms <= time_ms;
  }

 private:
  struct Known {
    std::optional<Target> target;
    std::int64_t changed_ms = 0;
  };

  static std::optional<Target> find_live(const std::optional<interest::Destination>& leader,
                                         const interest::Membership& membership) {
    if (!leader || !membership.own) return std::nullopt;
    const leases::Incarnation current = membership.all.current(leader->node);
    return membership.all.find_unfenced(current) ? std::optional(Target{current, leader->life}) : std::nullopt;
  }

  std::vector<Known> shards_;
};

}  // namespace braid::routing
