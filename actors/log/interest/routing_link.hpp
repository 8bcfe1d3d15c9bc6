// Braid, Apache-2.0.
//
// What a node's loops and its member share for routing. The loops hand in the changes of their subscriptions. The
// member hands out the snapshot of all owners' interest, and the lease under which it may be used. Any thread may call.
#pragma once

#include <atomic>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <utility>
#include <vector>

#include "actors/log/interest/piece.hpp"
#include "cluster/leases/incarnations.hpp"

namespace braid::interest {

class Snapshot;

struct Membership {
  std::optional<leases::Incarnation> own = {};  ///< It is unset while the node is fenced, or has not joined.
  leases::Incarnations all = {};
};

class RoutingLink {
 public:
  /// What the router of one loop has changed in one turn.
  struct Changes {
    std::vector<OwnedFilter> added = {}, removed = {};
    /// These follow the filters, in this order. See the functions of OwnInterest.
    std::vector<ShardLoad> loaded = {}, opened = {};
    std::optional<ShardId> given_up = {};
    /// If set, the member calls it when these changes and all earlier ones are applied on every unfenced node.
    std::function<void()> in_force = {};
  };

  /// Before the member gets the link.
  void set_state_shards(std::uint32_t count) { state_shards_ = count; }
  std::uint32_t state_shards() const { return state_shards_; }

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

  void publish(std::shared_ptr<const Snapshot> snapshot, std::uint64_t memory_bytes, bool have_leaders_changed) {
    const std::lock_guard lock(mutex_);
    snapshot_.swap(snapshot);
    memory_bytes_ = memory_bytes;
    ++version_;
    if (have_leaders_changed && membership_changed_) membership_changed_();
    if (wake_loops_) wake_loops_();
  }
  /// It changes with the snapshot, so a loop takes the lock only then.
  std::uint64_t version() const { return version_; }
  std::shared_ptr<const Snapshot> snapshot() const {
    const std::lock_guard lock(mutex_);
    return snapshot_;
  }
  std::uint64_t memory_bytes() const { return memory_bytes_; }

  /// A new incarnation's first snapshot is published before its first lease, so readers look at the lease first.
  void set_lease(std::int64_t until_ms) {
    if (lease_until_ms_.exchange(until_ms) == until_ms) return;
    if (until_ms > last_lease_until_ms_) last_lease_until_ms_ = until_ms;
    const std::lock_guard lock(mutex_);
    if (wake_loops_) wake_loops_();
  }
  /// It is INT64_MIN before the first lease.
  std::int64_t last_lease_until_ms() const { return last_lease_until_ms_; }
  bool has_lease(std::int64_t now_ms) const { return now_ms < lease_until_ms_; }

  /// The member calls it before it publishes a snapshot that names a new incarnation.
  void set_membership(Membership membership) {
    const std::lock_guard lock(mutex_);
    membership_ = std::make_shared<const Membership>(std::move(membership));
    ++version_;
    if (membership_->own) has_joined_ = true;
    if (membership_changed_) membership_changed_();
  }
  /// Whether the node has had an incarnation since it started.
  bool has_joined() const { return has_joined_; }
  /// It is null until the member has seen the link.
  std::shared_ptr<const Membership> membership() const {
    const std::lock_guard lock(mutex_);
    return membership_;
  }
  /// `changed` also runs when a shard has a new leader, and `wake_loops` after any change of the snapshot or the lease.
  /// They run on the member's thread, and must not call the link.
  void on_membership(std::function<void()> changed, std::function<void()> wake_loops) {
    const std::lock_guard lock(mutex_);
    membership_changed_ = std::move(changed);
    wake_loops_ = std::move(wake_loops);
  }

  /// Work has been waiting for this node since that time.
  void note_unanswered(NodeId node, std::int64_t since_ms) {
    const std::lock_guard lock(mutex_);
    std::int64_t& earliest_ms = unanswered_.try_emplace(node, since_ms).first->second;
    earliest_ms = std::min(earliest_ms, since_ms);
  }
  std::map<NodeId, std::int64_t> take_unanswered() {
    const std::lock_guard lock(mutex_);
    return std::exchange(unanswered_, {});
  }

 private:
  std::uint32_t state_shards_ = 0;
  mutable std::mutex mutex_;
  std::vector<Changes> changes_;
  std::shared_ptr<const Snapshot> snapshot_;
  std::atomic<std::uint64_t> version_ = 0, memory_bytes_ = 0;
  std::atomic<std::int64_t> lease_until_ms_ = INT64_MIN, last_lease_until_ms_ = INT64_MIN;
  std::shared_ptr<const Membership> membership_;
  std::atomic<bool> has_joined_ = false;
  std::function<void()> membership_changed_, wake_loops_;
  std::map<NodeId, std::int64_t> unanswered_;
};

}  // namespace braid::interest
