// Braid, Apache-2.0.
//
// What an actor finds on its loop. Everything here is used from that loop's thread only; what is shared with other
// loops is immutable (settings, routes) or a handle to send messages to. The node makes one per loop before any actor
// runs and destroys them after the last.
#pragma once

#include <algorithm>
#include <atomic>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "actors/amqp/definitions/interface.hpp"
#include "actors/amqp/delays/interface.hpp"
#include "actors/disk_space.hpp"
#include "actors/groups/interface.hpp"
#include "actors/health/health_watch.hpp"
#include "actors/kafka/fetch_sessions.hpp"
#include "actors/kafka/quotas.hpp"
#include "actors/metrics.hpp"
#include "actors/mqtt/clients.hpp"
#include "actors/partition/client.hpp"
#include "actors/producer_ids.hpp"
#include "actors/queues/interface.hpp"
#include "actors/queues/publish_names.hpp"
#include "actors/routing/interest.hpp"
#include "actors/routing/interface.hpp"
#include "actors/routing/routes.hpp"
#include "actors/session_registry.hpp"
#include "actors/spill/partition_pool.hpp"
#include "cluster/catalog_service.hpp"
#include "cluster/directory.hpp"
#include "config/settings.hpp"
#include "persistence/journal/shard_log.hpp"
#include "runtime/expiry_clock.hpp"
#include "runtime/loop.hpp"
#include "runtime/memory_budget.hpp"
#include "runtime/start_gate.hpp"

namespace braid {

class NodeHealth;

/// Where a shard lives.
struct ShardHome {
  std::size_t loop = 0;
  Journal* journal = nullptr;
};

/// MQTT sessions that outlive their connection, of all loops: they live with their shards, however those are spread.
struct LastingSessions {
  std::atomic<std::uint64_t> all = 0;  ///< while there is none nobody waits for them
  std::atomic<std::uint64_t> away = 0;
};

struct Services {
  Services(Loop& own_loop, std::size_t number_of_loops, const Settings& node_settings, const RouteTable& route_table,
           MemoryBudget& memory_budget);

  Loop& loop;
  ExpiryClock expiry_clock{loop};  ///< for what is deleted by its age
  const Settings& settings;
  const RouteTable& routes;
  MemoryBudget& budget;
  std::shared_ptr<DiskSpace> disk_space = std::make_shared<DiskSpace>();  ///< of all loops
  std::shared_ptr<NodeHealth> health;                                     ///< of all loops
  /// Called on this loop every few seconds while the disk has too little left: for who can remove something. Each is a
  /// callback that its actor has guarded.
  std::vector<std::function<void()>> when_disk_is_low;
  std::string cluster_id;
  Directory directory;
  PartitionClient partitions;
  InterestTable interest;  ///< kept by the loop's router
  /// This loop's: one, and one more for each loop of an earlier start that is no more and had some records.
  std::vector<Journal*> journals;
  std::vector<ShardHome> shard_homes;                 ///< of all shards; without the journals of other loops
  std::vector<std::unique_ptr<ShardLog>> shard_logs;  ///< by shard; null where another loop has it
  std::size_t loops;
  /// Every start of the node is a new leadership of its partitions (KIP-320): what was not durable may be gone, and
  /// clients find out by the change.
  LeaderEpoch start_epoch{0};
  std::shared_ptr<LastingSessions> lasting_sessions = std::make_shared<LastingSessions>();
  PublishNames publish_names;
  /// Open when the subscriptions of such sessions are in force again: connections wait for it, since what is published
  /// before would pass them by.
  StartGate clients_may_come;
  SessionRegistry sessions;
  ProducerIds producer_ids;
  kafka::FetchSessions fetch_sessions;
  std::shared_ptr<kafka::QuotaBuckets> quota_buckets;  ///< of all loops
  /// For the ordered end, set by the partition host: close the catalog; wait until every append that this loop's
  /// partitions have taken is finished.
  std::function<void(std::function<void()>)> close_catalog, drain_partitions;
  LoopMetrics metrics;

  CatalogActor catalog;
  std::vector<PartitionHost> hosts;  ///< these five by loop
  std::vector<RouterActor> routers;
  std::vector<GroupCoordinator> coordinators;
  std::vector<mqtt::ClientRegistry> clients;
  std::vector<QueueHost> queues;
  amqp::VhostDirectory amqp;  ///< kept by the actor below and its replica on this loop
  amqp::DefinitionsActor amqp_definitions;
  amqp::DelayActor amqp_delays;  ///< this loop's
  RetainedActor retained;
  HealthWatchActor health_watch;  ///< the first loop's
  PartitionPool partition_pool;

  /// As clients are told it.
  LeaderEpoch leader_epoch(const PartitionPlacement& partition) const { return std::max(partition.epoch, start_epoch); }
  /// Before any actor runs. `homes`: of all shards of the node, by their numbers.
  void open_shards(std::vector<Journal*> own_journals, std::vector<ShardHome> homes);
  std::size_t loop_of(ShardId shard) const { return shard_homes.at(shard.value).loop; }
  /// Nothing when the partition is deleted.
  std::optional<ShardId> find_shard(PartitionId partition) const;
  std::optional<std::size_t> loop_of(PartitionId partition) const {
    const auto shard = find_shard(partition);
    return shard ? std::optional(loop_of(*shard)) : std::nullopt;
  }
  bool has(ShardId shard) const { return shard_logs.at(shard.value) != nullptr; }
  /// The logs of a shard of this loop, and the journal that they are in.
  ShardLog& log_of(ShardId shard) const { return *shard_logs.at(shard.value); }
  Journal& journal_of(ShardId shard) const { return *shard_homes.at(shard.value).journal; }

  /// Whether a publisher has its answer only when sessions have stored the message.
  bool waits_for_sessions() const {
    return lasting_sessions->all.load(std::memory_order_relaxed) != 0 &&
           settings.mqtt_protocol.session_durability != Durability::memory;
  }

  /// Loops with subscribers that a record in this topic may concern.
  LoopSet interested_loops(const Topic& topic) const;
};

}  // namespace braid
