// Braid, Apache-2.0.
//
// What keeps AMQP's virtual hosts, and all that it stands on.
#pragma once

#include "actors/routing/services.hpp"
#include "actors/vhosts/definitions/interface.hpp"
#include "actors/vhosts/remote/proxy.hpp"
#include "actors/vhosts/subscription_filter.hpp"

namespace braid {

struct VhostServices : virtual RoutingServices {
  // Spelt out: GCC 12 copies the arguments of a constructor that is inherited from a virtual base.
  VhostServices(Loop& at, std::size_t count, const Settings& given, const RouteTable& table, MemoryBudget& memory)
      : RoutingServices(at, count, given, table, memory) {}

  amqp::VhostDirectory amqp{loop.random()};  ///< kept by the actor below and its replica on this loop
  amqp::DefinitionsActor amqp_definitions;
  amqp::SubscriptionMatcher subscription_matcher;
  amqp::QueueProxy queue_proxy;                   ///< Of this loop, or of another if this one has no shard.
  QueueHost local_queues;                         ///< One per node.
  std::shared_ptr<amqp::FollowerState> follower;  ///< All loops share it.

  std::uint64_t last_batch_mark = loop.random();

  /// Before a batch is published. By its mark the next leader finds a batch that is sent again.
  void mark_batch(Bytes& batch) {
    if (is_replicated()) set_mark(batch, ++last_batch_mark % kBatchMarks);
  }

  // A queue's place has the number of its host. Those below `loops` are the hosts of the shards, and two more follow.
  std::uint32_t other_nodes_host() const { return static_cast<std::uint32_t>(loops); }
  std::uint32_t local_host() const { return other_nodes_host() + 1; }
  std::uint32_t queue_hosts() const { return local_host() + 1; }
  std::uint32_t host_number_of(QueueId queue) const {
    if (!is_local_queue(queue)) return static_cast<std::uint32_t>(loop_of(shard_of(queue)));
    return node_of(queue).value == settings.node_id ? local_host() : other_nodes_host();
  }
  QueueAccess queue_host(std::size_t number) const {
    if (number < queues.size() && !is_replicated()) return queues[number];
    return number == local_host() ? QueueAccess(local_queues) : QueueAccess(queue_proxy);
  }
  /// Together they have all queues of the shards.
  std::vector<QueueAccess> shard_hosts() const {
    if (is_replicated()) return {queue_proxy};
    return {queues.begin(), queues.end()};
  }

  /// Whether this loop has every definition that a client has been told of.
  bool has_current_definitions() {
    if (!is_replicated()) return true;
    if (shard_life.is_here()) return follower->is_deciding;
    return cluster_interest.leased_snapshot() && follower->synced_incarnation == cluster_interest.own_incarnation();
  }
};

}  // namespace braid
