// Braid, Apache-2.0.
//
// Runs the life cycles of one loop's shards (actors/core/shard_life.hpp). A shard loads when its replica begins to
// serve, and is gone when that ends. When the catalog moves a state shard away, the replica is told only after the
// shard has drained.
#pragma once

#include <atomic>
#include <functional>
#include <map>
#include <optional>

#include "actors/log/services.hpp"
#include "cluster/shards/loans.hpp"

namespace braid {

class ShardRunner {
 public:
  /// `is_leaving` is called when a state shard moves away on its own.
  ShardRunner(LogServices& services, const std::atomic<bool>& has_lost_term, const std::function<void()>& is_leaving)
      : services_(services), has_lost_term_(has_lost_term), is_leaving_(is_leaving) {}

  /// Before any actor runs.
  void open();
  /// The loop has new assignments, which were `before`. This passes them on to its lane.
  void follow_assignments(const cluster::Loans& before);
  /// It may be called from an actor.
  void tenure_changed(ShardId shard);

  /// The node has become the data node. Its loop stands still.
  void begin_as_data_node(NodeId former);
  void end_as_data_node();

  enum class Scope : std::uint8_t { of_data_node, all };
  /// The two halves of a drain. Each calls `done` when the services are idle, or after `most_ms`.
  void begin_draining(Scope scope, std::int64_t most_ms, const std::function<void()>& done);
  void refuse_requests(std::int64_t most_ms, const std::function<void()>& done);

 private:
  struct Draining {
    Scope scope = Scope::all;
    bool refuses_requests = false;
  };

  Leadership leadership_of(ShardId shard) const;
  void reconcile(ShardId shard);
  void begin_if_served(ShardId shard);
  void end(ShardId shard);
  void drain(ShardId shard);
  /// Returns whether the shard is part of `draining_`. One that is still loading joins when it has loaded.
  bool join_drain(ShardId shard);
  void drain_all(std::int64_t most_ms, const std::function<void()>& done);
  /// Calls `then` when none of these epochs has work left.
  void await_drain(const std::vector<ShardEpochRef>& epochs, std::int64_t until_ms, const std::function<void()>& then);
  void tell_lane();
  void follow_incarnation();

  LogServices& services_;
  const std::atomic<bool>& has_lost_term_;
  const std::function<void()> is_leaving_;
  std::map<ShardId, NodeId> former_leaders_;
  std::map<ShardId, cluster::Loan> held_;  ///< The lane keeps these assignments while their shards drain.
  std::optional<Draining> draining_;
  std::uint64_t incarnation_ = 0;
};

}  // namespace braid
