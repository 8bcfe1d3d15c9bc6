// Braid, Apache-2.0.
//
// Opens the shards of one loop to the proxies of all nodes when their queues are loaded, and closes them again.
#include <map>
#include <set>

#include "actors/log/partition/interface.hpp"
#include "actors/vhosts/definitions/queue_arguments.hpp"
#include "actors/vhosts/definitions/stored.hpp"
#include "actors/vhosts/remote/spawn.hpp"

namespace braid::amqp {

namespace {

class ShardOpener final : public Pinned<WakeTarget::base> {
 public:
  ShardOpener(caf::actor_config& config, Loop& loop, VhostServices& services, std::vector<QueueServer> servers)
      : Pinned(config, loop), services_(services), servers_(std::move(servers)) {}
  const char* name() const override { return "queue-shard-opener"; }

 protected:
  behavior_type make_behavior() override {
    services_.shard_lives.watch(guard([this](ShardId shard) { follow(shard); }));
    for (const ShardId shard : services_.shard_lives.shards()) follow(shard);
    return {[](const Wake&) {}};
  }

 private:
  using OpenShardRef = std::shared_ptr<OpenShard>;
  static constexpr std::int64_t kCompareAfterMs = 250;

  const QueueHost& host() const { return services_.queues[loop().index().value]; }

  void tell_servers(const OpenShardRef& shard) {
    for (const QueueServer& server : servers_) send(server, ShardChanged{shard});
  }

  void follow(ShardId id) {
    if (id.value >= services_.state_shards) return;
    ShardLife& life = services_.shard_lives.of(id);
    if (const auto known = open_.find(id); known != open_.end() && known->second->epoch->has_ended())
      tell_servers(open_.extract(known).mapped());
    if (!life.has_loaded() || life.leadership()->has_ended()) return;
    OpenShardRef& shard = open_[id];
    if (!shard) open(shard = std::make_shared<OpenShard>(life.leadership(), ++last_opening_), life);
    if (life.takes_requests() || !shard->takes_requests) return;
    shard->busy_servers = servers_.size();
    shard->takes_requests = false;
    tell_servers(shard);
  }

  void open(const OpenShardRef& shard, ShardLife& life) {
    life.wait_in_drain_for([shard] { return shard->busy_servers == 0; }, life.epoch());
    // A node that has started alone has had no leader before it.
    shard->is_ready = shard->epoch->is_initial && !services_.is_replicated();
    tell_servers(shard);
    if (shard->is_ready) return;
    const auto have_all_resumed = [this, shard] {
      return shard->epoch->is_over() || shard->epoch->is_initial ||
             shard->reattachment.look(services_) == calls::Reattachment::Progress::all;
    };
    wait_until(have_all_resumed, [this, shard] { shard->epoch->is_over() ? void() : resume_deliveries(shard); });
  }

  void resume_deliveries(const OpenShardRef& shard) {
    const auto is_transient = [](const Bytes& stored) {
      const auto definition = QueueDefinition::decode(stored);
      return definition && !definition->durable;
    };
    ask(
        this, host(), ResumeDeliveries{shard->epoch, is_transient},
        [this, shard](const DeliveriesResumed&) {
          shard->is_ready = true;
          tell_servers(shard);
          uncompared_.insert(shard->epoch->shard);
          if (!compare_timer_.running())
            compare_timer_ = after(kCompareAfterMs, [this] { compare_with_definitions(); });
        },
        [](const caf::error&) {});  // The host ends only with the node.
  }

  /// A queue may have ended by itself under a leader that failed before it could tell the store of definitions.
  void compare_with_definitions() {
    std::vector<ShardEpochRef> epochs;
    std::vector<bool> is_compared(services_.state_shards);
    for (const ShardId id : std::exchange(uncompared_, {})) {
      const auto shard = open_.find(id);
      if (shard == open_.end() || !shard->second->is_ready) continue;
      epochs.push_back(shard->second->epoch);
      is_compared[id.value] = true;
    }
    DescribeQueues defined{{}, true};
    each_queue([&](const VhostView&, std::string_view, QueueId queue) {
      if (shard_of(queue).value < is_compared.size() && is_compared[shard_of(queue).value])
        defined.queues.push_back(queue);
    });
    if (defined.queues.empty()) return;
    ask(
        this, host(), std::move(defined),
        [this, epochs](const QueuesDescribed& found) { report_missing(found.unknown, epochs); },
        [](const caf::error&) {});
  }

  void report_missing(const std::vector<QueueId>& unknown, const std::vector<ShardEpochRef>& epochs) {
    if (unknown.empty()) return;
    // The end of a queue may not be stored yet, and a shard that has moved lacks all of its queues.
    const auto synced = [this, unknown, epochs](const SettlementsSynced& reply) {
      if (reply.error != QueueErrc::none) return;
      std::set<ShardId> served;
      for (const ShardEpochRef& epoch : epochs)
        if (!epoch->is_over()) served.insert(epoch->shard);
      const std::set<QueueId> missing(unknown.begin(), unknown.end());
      each_queue([&](const VhostView& view, std::string_view its_name, QueueId queue) {
        if (missing.contains(queue) && served.contains(shard_of(queue)))
          send(services_.queue_proxy, QueueGone{queue, host_name(view.name(), its_name)});
      });
    };
    ask(this, host(), SyncSettlements{}, synced, [](const caf::error&) {});
  }

  /// The replicated ones among this loop's definitions.
  template <class Visit>
  void each_queue(Visit visit) {
    services_.amqp.for_each([&](const VhostView& view) {
      view.for_each_queue([&](std::string_view its_name, const QueuePlace& place) {
        if (!is_local_queue(place.queue)) visit(view, its_name, place.queue);
      });
    });
  }

  VhostServices& services_;
  const std::vector<QueueServer> servers_;
  std::map<ShardId, OpenShardRef> open_;
  std::uint64_t last_opening_ = 0;
  std::set<ShardId> uncompared_;
  Timer compare_timer_;
};

}  // namespace

caf::actor spawn_shard_opener(VhostServices& services, std::vector<QueueServer> servers) {
  return caf::actor_cast<caf::actor>(spawn_on<ShardOpener>(services.loop, services, std::move(servers)));
}

}  // namespace braid::amqp
