// Braid, Apache-2.0.
//
// What a node's loops and its member share for routing. The loops hand in the changes of their subscriptions. The
// member hands out the snapshot of all owners' interest, and the lease under which it may be used. Any thread may call.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <mutex>
#include <utility>
#include <vector>

#include "actors/log/interest/piece.hpp"

namespace braid::interest {

class Snapshot;

class RoutingLink {
 public:
  /// What the router of one loop has changed in one turn.
  struct Changes {
    std::vector<OwnedFilter> added = {}, removed = {};
    /// It is set once for each loop, when that has restored the subscriptions of these shards' sessions.
    OwnedShards restored = {};
    /// If set, the member calls it when these changes and all earlier ones are applied on every unfenced node.
    std::function<void()> in_force = {};
  };

  explicit RoutingLink(std::size_t loops) : loops_(loops) {}
  std::size_t loops() const { return loops_; }

  /// Returns true if the member has to be woken.
  [[nodiscard]] bool hand_in(Changes changes) {
    const std::lock_guard lock(mutex_);
    changes_.push_back(std::move(changes));
    return changes_.size() == 1;
  }
  std::vector<Changes> take_changes() {
    const std::lock_guard lock(mutex_);
    return std::exchange(changes_, {});
  }

  void publish(std::shared_ptr<const Snapshot> snapshot, std::uint64_t memory_bytes) {
    const std::lock_guard lock(mutex_);
    snapshot_.swap(snapshot);
    memory_bytes_ = memory_bytes;
    ++version_;
  }
  /// It changes with the snapshot, so a loop takes the lock only then.
  std::uint64_t version() const { return version_; }
  std::shared_ptr<const Snapshot> snapshot() const {
    const std::lock_guard lock(mutex_);
    return snapshot_;
  }
  std::uint64_t memory_bytes() const { return memory_bytes_; }

  /// A new incarnation's first snapshot is published before its first lease, so readers look at the lease first.
  void set_lease(std::int64_t until_ms) { lease_until_ms_ = until_ms; }
  bool has_lease(std::int64_t now_ms) const { return now_ms < lease_until_ms_; }

 private:
  const std::size_t loops_;
  mutable std::mutex mutex_;
  std::vector<Changes> changes_;
  std::shared_ptr<const Snapshot> snapshot_;
  std::atomic<std::uint64_t> version_ = 0, memory_bytes_ = 0;
  std::atomic<std::int64_t> lease_until_ms_ = INT64_MIN;
};

}  // namespace braid::interest
