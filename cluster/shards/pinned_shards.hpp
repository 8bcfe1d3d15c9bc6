// Braid, Apache-2.0.
//
// The one input by which a feature keeps the leaders of shards on the data node (loans.hpp). The node's loops pin and
// release shards, and its member lends only those that are released. Any thread may call.
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <mutex>
#include <optional>
#include <vector>

#include "cluster/shards/loans.hpp"

namespace braid::cluster {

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

  /// The member calls this when no change of these loans is on its way into the catalog.
  void confirm(const Loans& loans);
  /// What the next change of the loans is to do.
  struct Wanted {
    std::vector<ShardId> recalled{};  ///< These are pinned and lent.
    std::vector<ShardId> released{};  ///< These may be lent, or stay so.
    bool awaits_confirmation = false;
  };
  Wanted wanted(const Loans& loans) const;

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
