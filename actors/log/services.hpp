// Braid, Apache-2.0.
//
// The log and the directory, as an actor finds them on its loop (actors/core/services.hpp).
#pragma once

#include <algorithm>
#include <array>
#include <atomic>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "actors/core/services.hpp"
#include "actors/log/delivery/subscriber_shards.hpp"
#include "actors/log/health/health_watch.hpp"
#include "actors/log/interest.hpp"
#include "actors/log/interest/cluster_interest.hpp"
#include "actors/log/partition/client.hpp"
#include "actors/log/producer_ids.hpp"
#include "actors/log/publish_names.hpp"
#include "actors/log/recent_names.hpp"
#include "actors/log/routes.hpp"
#include "actors/log/spill/partition_pool.hpp"
#include "cluster/catalog_service.hpp"
#include "cluster/directory.hpp"

namespace braid {

class ColdLogs;
class Journal;
class NodeHealth;
class QuotaBuckets;
class ShardLog;
struct SharedAppendRequest;
class DeadLetterWriter;
class TopicSchemas;
namespace calls {
class Multiplexer;
}
namespace cluster {
class Lane;
class MemberLink;
struct ShardMessage;
}  // namespace cluster
namespace tier {
class Archive;
}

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

struct LogServices : LoopServices {
  LogServices(Loop& own_loop, std::size_t number_of_loops, const Settings& node_settings, const RouteTable& route_table,
              MemoryBudget& memory_budget);
  ~LogServices();

  const RouteTable& routes;
  std::shared_ptr<NodeHealth> health;           ///< of all loops
  std::shared_ptr<QuotaBuckets> quota_buckets;  ///< likewise
  /// They are called on this loop every few seconds while the disk has too little left, and remove what they can.
  Listeners<> when_disk_is_low;
  Listeners<> assignments_changed;  ///< `loans` has.
  Directory directory;
  /// By what they ask of a partition's place; see Reach.
  PartitionClient partitions, led_partitions, own_partitions;
  std::shared_ptr<cluster::MemberLink> member;
  InterestTable interest;  ///< Of this node's loops. The loop's router keeps it.
  braid::interest::ClusterInterest cluster_interest{*this};
  /// This loop's: one, and one more for each loop of an earlier start that is no more and had some records.
  std::vector<Journal*> journals;
  std::vector<ShardHome> shard_homes;                 ///< of all shards; without the journals of other loops
  std::vector<std::unique_ptr<ShardLog>> shard_logs;  ///< by shard; null where another loop has it
  /// So many, from the first, have queues, sessions and the broker's own topics.
  std::uint32_t state_shards = 0;
  cluster::Lane* lane = nullptr;           ///< their replicas; null where there are none
  bool has_replicating_neighbour = false;  ///< For a loop without a lane: the lane of another loop is replicated.
  /// What is in object stores, of this loop's partitions and of the node. Null until the cluster uses stores.
  std::shared_ptr<ColdLogs> cold;
  std::shared_ptr<tier::Archive> archive;
  TopicSchemas* schemas = nullptr;           ///< checks and decodes payloads (actors/registry/); null without journals
  DeadLetterWriter* dead_letters = nullptr;  ///< It is there when `schemas` is.

  /// The catalog's index when this run of the node began. A single node leads all shards in this epoch: what was not
  /// durable may be gone, and clients find out by the change (KIP-320).
  LeaderEpoch first_epoch{0};

  ProducerId first_producer_of_era{0};  ///< lower ids are from before the last restore (model/eras.hpp) or heir
  std::int64_t era = 0;                 ///< grows with each of those, also where nobody takes producer ids
  std::shared_ptr<LastingSessions> lasting_sessions = std::make_shared<LastingSessions>();
  std::shared_ptr<delivery::SubscriberShards> subscriber_shards = std::make_shared<delivery::SubscriberShards>();
  PublishNames publish_names;
  RecentNames recent_names{budget.cache_bytes(loops) / 8};  ///< It is used only in a cluster.
  ProducerIds producer_ids;
  /// For the ordered end, set by the partition host: wait until every append that this loop's
  /// partitions have taken is finished.
  std::function<void(std::function<void()>)> drain_partitions;
  /// Likewise set by the host, for the lane.
  std::function<void(ShardId)> tenure_changed = [](ShardId) {};
  std::function<void(NodeId, const cluster::ShardMessage&)> hear_remote = [](NodeId, const cluster::ShardMessage&) {};
  std::array<calls::Handler, calls::kKinds> call_handlers;  ///< By kind. See calls::serve.
  const std::unique_ptr<calls::Multiplexer> multiplexer;
  std::vector<calls::Multiplexer*> multiplexers;  ///< By loop.

  /// Calls back with true when this loop has all that the catalog had committed at the time of the call.
  std::function<void(std::function<void(bool)>)> read_catalog;
  CatalogActor catalog;
  std::vector<PartitionHost> hosts;  ///< these two by loop
  std::vector<BatchRouter> batch_routers;
  BatchRetainer batch_retainer;
  PublishOrigin origin;           ///< Of this loop, or of another if this one has no shard.
  HealthWatchActor health_watch;  ///< the first loop's
  PartitionPool partition_pool;

  /// As clients are told it.
  LeaderEpoch leader_epoch(const PartitionPlacement& partition) const;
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
  /// It owns the shared subscriptions and the bindings of amq.topic. It has no log, and is where the cluster's services
  /// are.
  ShardId common_shard() const { return ShardId{state_shards}; }
  bool is_replicated() const;
  /// These three of a shard of this loop. Whether its partitions are on this node;
  /// a number that changes with that; and whether they may be written to.
  bool has_partitions_of(ShardId shard) const;
  std::uint32_t tenure_of(ShardId shard) const;
  bool serves(ShardId shard) const;
  /// Whether the node runs the cluster's services, and their epoch is not over.
  bool runs_services() const { return shard_life.is_here() && !shard_life.leadership()->is_over(); }
  /// Whether other nodes may have taken over from this one. A founder has no other nodes before its first lease.
  bool lacks_lease();
  /// These three go by the catalog, whoever leads the shard by now. It may have no leader (cluster::kNoLeader).
  NodeId leader_of(ShardId shard) const;
  LeaderEpoch epoch_of(ShardId shard) const;
  bool is_leader_of(ShardId shard) const { return leader_of(shard).value == settings.node_id; }
  /// Whether that epoch of this node goes on, and this loop's catalog knows of no later one.
  bool is_assigned_here(const ShardEpoch& own) const;
  /// For logs of that journal, whatever their shards. Where they are replicated each shard commits it by itself.
  Errc append_shared(Journal& journal, const SharedAppendRequest& request, std::function<void(Errc)> done) const;

  /// Whether a publisher has its answer only when sessions have stored the message.
  bool waits_for_sessions() const {
    return lasting_sessions->all.load(std::memory_order_relaxed) != 0 &&
           settings.mqtt_protocol.session_durability != Durability::memory;
  }

  /// Loops with subscribers that a record in this topic may concern. `has_names`: it was published under a name,
  /// perhaps by a route that has gone since.
  LoopSet interested_loops(const Topic& topic, bool has_names = false) const;

  /// Whether a slow client's messages may wait in a log (spill/). In a cluster they stay in memory.
  bool has_spill_logs() const { return !is_replicated(); }
  /// Whether what is published here has to go through `origin`, which finds the subscribers on all nodes.
  bool routes_across_nodes() const { return is_replicated(); }

  /// Whether a session that this node's routers do not have may subscribe to this name.
  bool is_wanted_elsewhere(std::string_view name);
  /// Whether anybody in the cluster may subscribe to a record of this topic.
  bool is_wanted_elsewhere(const Topic& topic);
  /// Whether a shared subscription or a bound queue may want this name. It is false where the routers have those.
  bool may_be_wanted_by_services(std::string_view name);
};

}  // namespace braid
