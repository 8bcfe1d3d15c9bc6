// Braid, Apache-2.0.
//
// How an extension observes the broker's partitions, queues and sessions, and replaces their policies. The policy for
// shared subscriptions is Host::choose_member, and the events of clients, topics and groups come by Host::on_event.
//
//   it.on_each_loop([](Host& host) {
//     set_queue_policy(host, {.prefix = "jobs", .drop = [](const QueueView&, const QueueHead& head) {
//                               return head.waited_ms > 1000;
//                             }});
//   });
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "extension.hpp"

namespace braid::ext {

/// It is reported on the loop that runs the partition, the queue or the session. Later versions may add kinds.
struct ActorEvent {
  enum class Kind : std::uint8_t {
    partition_led,  ///< This node has begun to lead the partition of an existing topic.
    queue_created,
    queue_deleted,
    session_created,
    session_expired,
    session_ended,
  };
  Kind kind;
  std::string_view name;        ///< The topic, the queue or the client identifier.
  std::string_view scope = {};  ///< A queue's virtual host, or a session's tenant.
  std::int32_t partition = -1;
};

/// An AMQP queue at the moment of a decision.
struct QueueView {
  std::string_view vhost, name;
  std::uint64_t ready = 0, ready_bytes = 0, unacknowledged = 0, consumers = 0;
};

/// The message that a queue is about to deliver.
struct QueueHead {
  std::int64_t waited_ms = 0;
  std::uint64_t bytes = 0;
};

/// It applies in addition to the queue's own limits. Both functions are optional, and must return quickly.
struct QueuePolicy {
  std::string prefix = {};  ///< The policy is for the queues whose names begin with it.
  /// If it returns false, the message is refused as by `x-overflow: reject-publish`, with the rest of its batch.
  std::function<bool(const QueueView& queue, std::uint64_t bytes)> admit = {};
  /// If it returns true, the message is dropped, or dead-lettered with the reason `maxlen`.
  std::function<bool(const QueueView& queue, const QueueHead& head)> drop = {};
};

/// The cluster's shards, for a policy that chooses their leaders.
struct LeaderPlacement {
  struct Node {
    std::int32_t id = 0;
    std::string rack;
  };
  struct Shard {
    std::int32_t number = 0;
    bool has_state = false;  ///< It holds queues, sessions and internal topics, and not clients' topics.
    std::int32_t leader = 0;
    std::vector<std::int32_t> in_sync;
    std::optional<std::int32_t> wanted_leader = {};  ///< The policy sets it to a node of `in_sync`.
  };
  std::vector<Node> nodes;
  std::vector<Shard> shards;
};

class Broker::Policies {
 public:
  virtual void observe(std::function<void(const ActorEvent&)> observer) = 0;
  virtual void set_queue_policy(QueuePolicy policy) = 0;
  virtual void place_leaders(std::function<void(LeaderPlacement&)> policy) = 0;

 protected:
  ~Policies() = default;
};

/// Call it while an instance of `on_each_loop` starts.
inline void observe(Host& host, std::function<void(const ActorEvent&)> observer) {
  host.broker().policies().observe(std::move(observer));
}

/// Call it while an instance of `on_each_loop` starts. The first policy whose prefix matches decides for a queue.
inline void set_queue_policy(Host& host, QueuePolicy policy) {
  host.broker().policies().set_queue_policy(std::move(policy));
}

/// Call it once in the instance of `on_each_node`. The policy runs every second on one node of a cluster.
inline void place_leaders(Host& host, std::function<void(LeaderPlacement&)> policy) {
  host.broker().policies().place_leaders(std::move(policy));
}

}  // namespace braid::ext
