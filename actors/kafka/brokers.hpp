// Braid, Apache-2.0.
//
// The cluster as Kafka's clients are told it: the nodes in reach or just lost, at the addresses that belong to the
// listener which the client has dialled. All partitions that are stored have the same replicas, unless their shard is
// kept apart. Any thread may look.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string>
#include <vector>

#include "cluster/member_link.hpp"
#include "codecs/kafka/errors.hpp"
#include "persistence/catalog/topic.hpp"

namespace braid::kafka {

class Session;

struct Brokers {
  struct Broker {
    std::int32_t id;
    std::string host;
    std::int32_t port;
    std::string rack;  ///< empty: none
  };

  explicit Brokers(const Session& session);

  /// Some of the brokers, each once: where a client may wish a partition to be. It is where all are.
  bool can_hold(const std::vector<std::int32_t>& wished) const;
  /// "the only broker is 1", "the brokers are 1, 2, 3"
  std::string sentence() const;
  /// Of `replicas` or `in_sync`, those that count for such a topic: what is in memory is the leader's alone.
  std::vector<std::int32_t> keeping(const TopicSettings& topic, const std::vector<std::int32_t>& nodes,
                                    std::int32_t its_leader) const {
    return topic.durability == Durability::memory ? std::vector{its_leader} : nodes;
  }

  /// Fills in leader, epoch, replicas, those in sync and those offline, for Metadata or DescribeTopicPartitions.
  template <class Place>
  void describe(const Topic& topic, const PartitionPlacement& partition, Place& place) const {
    place.leader_id = leader_of(partition.shard);
    place.leader_epoch = std::max(partition.epoch, loans->of(partition.shard).epoch).value;
    place.replica_nodes = keeping(topic.settings, replicas_of(partition.shard), place.leader_id);
    place.isr_nodes = keeping(topic.settings, in_sync_of(partition.shard), place.leader_id);
    if (place.leader_id < 0)
      place.error_code = ErrorCode::leader_not_available;
    else if (std::ranges::count(place.isr_nodes, place.leader_id) == 0)
      place.isr_nodes.push_back(place.leader_id);
    // As in Kafka: those that Metadata does not name as brokers, and never who is said to lead.
    for (const std::int32_t id : place.replica_nodes)
      if (id != place.leader_id && std::ranges::count(reached, id, &Broker::id) == 0)
        place.offline_replicas.push_back(id);
  }
  std::int32_t leader_of(ShardId shard) const { return loans->of(shard).leader.value; }
  /// Otherwise all shards follow the controller.
  bool are_leaders_spread() const { return status && !status->gathers_leaders(); }
  /// Its preferred leader first: the one that was wished, else the one that it has.
  std::vector<std::int32_t> replicas_of(ShardId shard) const;
  std::vector<std::int32_t> in_sync_of(ShardId shard) const;
  /// What is still to do of an operator's wish for that shard's replica set.
  struct Move {
    std::vector<std::int32_t> adding{}, removing{};
    bool empty() const { return adding.empty() && removing.empty(); }
  };
  Move wished_move_of(ShardId shard) const;
  /// Likewise of a move that nobody has wished: away from a drained node, to another rack, or to share out what is
  /// stored.
  Move own_move_of(ShardId shard) const;

  std::vector<Broker> reached;    ///< the controller first, then by id
  std::vector<std::int32_t> all;  ///< those that are down too
  std::int32_t leader;            ///< the controller
  std::shared_ptr<const cluster::Loans> loans;
  std::vector<std::int32_t> replicas;  ///< in the order that was wished, else the leader first
  std::vector<std::int32_t> in_sync;
  /// Keepers that are being filled in the place of missing ones: replicas of each partition that are not in sync.
  std::vector<std::int32_t> filling;
  /// Of the replicas, while they move to where they were wished.
  std::vector<std::int32_t> adding, removing;
  bool is_reassigning = false;
  std::shared_ptr<const cluster::MemberStatus> status;  ///< null while the node is alone
};

/// What the cluster has said to an operator's request: `refused` if it will not, a time-out if it could not.
inline ErrorCode error_of(const cluster::MemberAnswer& answer, ErrorCode refused) {
  return answer.error == Errc::none              ? ErrorCode::none
         : answer.error == Errc::invalid_setting ? refused
                                                 : ErrorCode::request_timed_out;
}

}  // namespace braid::kafka
