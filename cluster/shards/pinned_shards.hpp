// Braid, Apache-2.0.
//
// The one input by which a feature keeps the leaders of shards on the data node (loans.hpp). The node's loops pin and
// release shards, its member writes that into the catalog, and the balancer moves only released shards away.
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <mutex>
#include <optional>
#include <set>

#include "cluster/shards/loans.hpp"

namespace braid::cluster {

inline constexpr const char* kPinsFact = "pins";

/// A fact of the catalog. A shard that is in neither set stays with the data node, or with the other nodes.
struct Pins {
  std::set<ShardId> pinned{}, released{};
  std::uint64_t version = 0;  ///< No two changes have the same.
  friend bool operator==(const Pins&, const Pins&) = default;
};

/// Any thread may call.
class PinnedShards {
 public:
  /// So many shards, from the first, are state shards.
  void set_state_shards(std::uint32_t count) { state_shards_ = count; }
  std::uint32_t state_shards() const { return state_shards_; }

  /// Pins the shard at least until that time. Returns true if the data node leads it, and will go on leading it.
  bool pin(ShardId shard, std::int64_t until_ms);
  /// It does nothing before the time of the last pin, and returns whether it has changed anything.
  bool release(ShardId shard, std::int64_t now_ms);
  bool may_be_released(ShardId shard, std::int64_t now_ms) const;
  /// The shard's loop leads it at home by the assignment of this epoch, or does not.
  void note_led(ShardId shard, std::optional<LeaderEpoch> epoch);

  /// The node is no longer the data node.
  void clear();

  /// Returns what the catalog should have, without a version.
  Pins wanted() const;
  /// The member passes one state of the catalog, and only when no release is on its way there.
  void confirm(const Pins& noted, const Loans& loans);

 private:
  struct Pin {
    /// A shard of which nothing is known yet stays where it is.
    enum class State : std::uint8_t { unknown, pinned, released } state = State::unknown;
    bool was_released = false;
    std::int64_t until_ms = INT64_MIN;
    std::optional<LeaderEpoch> led = {}, confirmed = {};
  };

  mutable std::mutex mutex_;
  std::map<ShardId, Pin> pins_;
  std::atomic<std::uint32_t> state_shards_ = 0;
};

}  // namespace braid::cluster
