// Braid, Apache-2.0.
//
// ListPartitionReassignments: while one partition moves to the keepers that were wished, all do. A guest or a replica
// set that was wished gets the partitions of one shard.
#include "actors/kafka/brokers.hpp"
#include "actors/kafka/handlers/handlers.hpp"
#include "actors/kafka/large_requests.hpp"

namespace braid::kafka {

void list_partition_reassignments(Session& session, const Call& call, ListPartitionReassignmentsRequest request) {
  using Moving = ListPartitionReassignmentsResponse;
  if (!session.access().allow(Verb::describe, kCluster))
    return refuse<Moving>(session, call, ErrorCode::cluster_authorization_failed);
  const Brokers brokers(session);
  if (!brokers.is_reassigning && (!brokers.status || brokers.status->wishes.orders.empty()))
    return session.respond(call, Moving{});
  TopicList topics = session.access().list_topics();
  const std::size_t things = topics.things() + call.request_bytes / 4;
  respond_with(session, call, things, [brokers, topics = std::move(topics), asked = std::move(request.topics)] {
    std::map<std::string_view, std::set<std::int32_t>> named;
    if (asked)
      for (const auto& topic : *asked)
        named[topic.name.view()].insert(topic.partition_indexes.begin(), topic.partition_indexes.end());
    Moving response;
    topics.for_each([&](std::string_view name, const TopicRef& topic) {
      if (asked && !named.contains(name)) return;
      Moving::Topic place{Text(name), {}};
      for (std::int32_t index = 0; index < std::ssize(topic->partitions); ++index) {
        if (asked && !named.at(name).contains(index)) continue;
        const ShardId shard = topic->partition(PartitionIndex{index})->shard;
        if (brokers.is_reassigning)
          place.partitions.push_back({index, brokers.replicas, brokers.adding, brokers.removing});
        else if (const auto move = brokers.wished_move_of(shard); !move.empty())
          place.partitions.push_back({index, brokers.replicas_of(shard), move.adding, move.removing});
      }
      if (!place.partitions.empty()) response.topics.push_back(std::move(place));
    });
    return response;
  });
}

}  // namespace braid::kafka
