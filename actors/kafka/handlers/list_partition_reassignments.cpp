// Braid, Apache-2.0.
//
// ListPartitionReassignments: while one partition moves to the keepers that were wished, all do. A replica set that
// was wished gets the partitions of one shard. What the cluster moves by itself is listed too, so that tools
// which restart or remove brokers wait for it.
#include "actors/kafka/brokers.hpp"
#include "actors/kafka/handlers/handlers.hpp"
#include "actors/kafka/large_requests.hpp"

namespace braid::kafka {
namespace {

using MovingPartition = ListPartitionReassignmentsResponse::Partition;

bool may_any_move(const Brokers& brokers) {
  return brokers.status && (brokers.is_reassigning || !brokers.status->wishes.orders.empty() ||
                            !brokers.loans->apart.empty() || !brokers.own_move_of(ShardId{0}).empty());
}

std::optional<MovingPartition> move_of(const Brokers& brokers, std::int32_t index, ShardId shard) {
  if (brokers.is_reassigning) return {{index, brokers.replicas, brokers.adding, brokers.removing}};
  Brokers::Move move = brokers.wished_move_of(shard);
  if (move.empty()) move = brokers.own_move_of(shard);
  if (move.empty()) return std::nullopt;
  std::vector<std::int32_t> replicas = brokers.replicas_of(shard);
  for (const std::int32_t id : move.adding)
    if (std::ranges::count(replicas, id) == 0) replicas.push_back(id);
  return {{index, replicas, move.adding, move.removing}};
}

}  // namespace

void list_partition_reassignments(Session& session, const Call& call, ListPartitionReassignmentsRequest request) {
  using Moving = ListPartitionReassignmentsResponse;
  if (!session.access().allow(Verb::describe, kCluster))
    return refuse<Moving>(session, call, ErrorCode::cluster_authorization_failed);
  const Brokers brokers(session);
  if (!may_any_move(brokers)) return session.respond(call, Moving{});
  TopicList topics = session.access().list_topics();
  // Each partition takes work, also when the answer says nothing of it.
  const std::size_t things = 10 * topics.things() + call.request_bytes / 4;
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
        if (const auto move = move_of(brokers, index, topic->partition(PartitionIndex{index})->shard))
          place.partitions.push_back(*move);
      }
      if (!place.partitions.empty()) response.topics.push_back(std::move(place));
    });
    return response;
  });
}

}  // namespace braid::kafka
