// Braid, Apache-2.0.
//
// The life cycle of a shard on a node. Each loop has one more, for the cluster's services
// (cluster/service_host.hpp).
//
//   gone -> loading -> serving -> draining -> gone
//
// A lost election leads from any phase to `gone`, and only a planned move passes `draining`. Each round is one leader
// epoch. The shard services are the actors of one epoch: they end with it, and so do all their callbacks.
#pragma once

#include <caf/actor_cast.hpp>
#include <caf/actor_control_block.hpp>
#include <cstdint>
#include <functional>
#include <memory>
#include <vector>

#include "actors/core/shard_epoch.hpp"
#include "runtime/listeners.hpp"
#include "runtime/start_gate.hpp"

namespace braid {

class ShardLife {
 public:
  enum class Phase : std::uint8_t {
    gone,      ///< Another node leads the shard, or none does.
    loading,   ///< The services read their logs.
    serving,   ///< They take requests.
    draining,  ///< They begin no more work of their own, then take no more requests, and answer those that they have.
  };

  /// It begins in `loading`, as on a single node.
  explicit ShardLife(Loop& loop, const Leadership& leadership = {}) : loop_(loop) { set_leadership(leadership); }
  ShardLife(const ShardLife&) = delete;
  ShardLife& operator=(const ShardLife&) = delete;

  Phase phase() const { return phase_; }
  bool is_here() const { return phase_ != Phase::gone; }
  bool has_loaded() const { return phase_ == Phase::serving || phase_ == Phase::draining; }
  bool is_draining() const { return phase_ == Phase::draining; }
  bool takes_requests() const { return has_loaded() && !refuses_requests_; }
  /// It expires when the present leader epoch ends.
  Lifetime epoch() const { return epoch_; }
  /// The present leader epoch, or else the last one. It is never null.
  ShardEpochRef leadership() const { return leadership_; }

  /// For the first epoch, before any actor runs.
  void set_leadership(const Leadership& leadership) { leadership_ = std::make_shared<ShardEpoch>(leadership); }
  /// It may be called from another thread while the loop stands still.
  void begin_loading(const Leadership& leadership = {});
  void begin_serving();
  void begin_draining();
  /// The second half of a drain.
  void refuse_requests();
  /// The shard takes no more writes. Unlike `end_epoch`, which has to follow, this may be called from an actor.
  void note_lost() { leadership_->end(); }
  /// Suspends the services, and tells the watchers. It must not be called from an actor.
  void end_epoch();
  /// Kills the services. Services that depend on each other must all be suspended by then, so that none of their error
  /// handlers takes a moved shard for an answer.
  void end_services();

  /// The actor lives on this loop, and is to end with the present epoch. Returns its argument.
  template <class Handle>
  Handle add_service(Handle actor) {
    add(caf::actor_cast<caf::weak_actor_ptr>(actor));
    return actor;
  }

  /// `changed` runs after each change of the phase, and when requests are refused.
  void watch(std::function<void()> changed, std::optional<Lifetime> lifetime = std::nullopt) {
    watchers_.add(std::move(changed), std::move(lifetime));
  }
  /// `work` runs now, or when the shard has been loaded, which may be in a later epoch.
  void when_loaded(std::function<void()> work) { loaded_.when_open(std::move(work)); }
  /// `work` runs now, or when loading has ended in either way.
  void when_not_loading(std::function<void()> work) { not_loading_.when_open(std::move(work)); }
  /// For a node that stops.
  void drop_waiting_work();

  /// A planned move waits a short time for `is_idle` to return true.
  void wait_in_drain_for(std::function<bool()> is_idle, std::optional<Lifetime> lifetime = std::nullopt);
  bool is_drained();

 private:
  void add(caf::weak_actor_ptr service);
  void enter(Phase phase);

  Loop& loop_;
  Phase phase_ = Phase::loading;
  bool refuses_requests_ = false;
  std::shared_ptr<ShardEpoch> leadership_;
  std::shared_ptr<const void> epoch_ = std::make_shared<char>();
  std::vector<caf::weak_actor_ptr> services_;
  std::size_t prune_at_ = 0;
  StartGate loaded_, not_loading_;
  Listeners<> watchers_;
  Listeners<bool&> drain_checks_;
};

/// The life cycles of the shards of one loop.
class ShardLives {
 public:
  void add(Loop& loop, const Leadership& leadership);
  /// The shard belongs to this loop.
  ShardLife& of(ShardId shard) const { return *by_shard_.at(shard.value); }
  const std::vector<ShardId>& shards() const { return shards_; }
  /// As ShardLife::watch, for all of them.
  void watch(std::function<void(ShardId)> changed, std::optional<Lifetime> lifetime = std::nullopt) {
    watchers_.add(std::move(changed), std::move(lifetime));
  }

 private:
  std::vector<std::unique_ptr<ShardLife>> by_shard_;
  std::vector<ShardId> shards_;
  Listeners<ShardId> watchers_;
};

}  // namespace braid
