// Braid, Apache-2.0.
//
// Runs the life cycles of one loop's shards (actors/core/shard_life.hpp). A shard loads when its replica begins to
// serve, and is gone when that ends. When the catalog moves a state shard away, the replica is told only after the
// shard has drained.
#pragma once

#include <functional>
#include <map>
#include <optional>

#include "actors/log/services.hpp"
#include "cluster/shards/loans.hpp"

namespace braid {

class ShardRunner {
 public:
  /// What concerns all loops of the node.
  struct Hooks {
    /// Shard 0 is about to move. It calls its argument on this loop when the cluster's services have drained.
    std::function<void(std::function<void()>)> drain_services;
    std::function<void()> service_shard_ended;  ///< It may be called from an actor.
  };

  ShardRunner(LogServices& services, Hooks hooks) : services_(services), hooks_(std::move(hooks)) {}

  /// Before any actor runs.
  void open();
  /// The loop has new assignments, which were `before`. This passes them on to its lane.
  void follow_assignments(const cluster::Loans& before);
  /// It may be called from an actor.
  void tenure_changed(ShardId shard);

  /// The two halves of the drain of a node that stops. Each calls `done` when the services are idle, or after
  /// `most_ms`.
  void begin_draining(std::int64_t most_ms, const std::function<void()>& done);
  void refuse_requests(std::int64_t most_ms, const std::function<void()>& done);

 private:
  enum class Draining : std::uint8_t { none, own_work, requests };

  Leadership leadership_of(ShardId shard) const;
  void reconcile(ShardId shard);
  void begin_if_served(ShardId shard);
  void end(ShardId shard);
  void drain(ShardId shard);
  /// Returns whether the shard is part of `draining_`. One that is still loading joins when it has loaded.
  bool join_drain(ShardId shard);
  void drain_all(std::int64_t most_ms, const std::function<void()>& done);
  /// Calls `then` when none of these epochs has work left.
  void await_drain(const std::vector<ShardEpochRef>& epochs, std::int64_t limit_ms, const std::function<void()>& then);
  void tell_lane();
  void follow_incarnation();

  LogServices& services_;
  const Hooks hooks_;
  std::map<ShardId, NodeId> former_leaders_;
  std::map<ShardId, cluster::Loan> held_;  ///< The lane keeps these assignments while their shards drain.
  Draining draining_ = Draining::none;
  std::uint64_t incarnation_ = 0;
};

}  // namespace braid
