// Braid, Apache-2.0.
//
// DescribeQuorum: what Kafka tells of the one partition of its metadata is told of the catalog, as this node sees it.
// An offset is the number of entries that a node has in force. A node that is alone is a quorum of one, without
// elections.
#include "actors/kafka/handlers/handlers.hpp"
#include "actors/kafka/large_requests.hpp"
#include "config/address.hpp"

namespace braid::kafka {

namespace {

using Quorum = DescribeQuorumResponse;

constexpr std::int16_t kFirstDescribeQuorumWithNodes = 2;
constexpr std::string_view kMetadataTopic = "__cluster_metadata";

/// What a cluster would say that has only this node.
cluster::ReplicaStatus status_alone(const Session& session) {
  cluster::ReplicaStatus alone;
  alone.leader = alone.replica = {NodeId{session.node_id()}};
  alone.members.voters = {alone.replica};
  alone.catalog.applied_index = session.access().catalog_version();
  return alone;
}

void describe_members(const cluster::ReplicaStatus& status, Timestamp now, bool with_nodes, Quorum& response) {
  Quorum::Partition& quorum = response.topics.front().partitions.front();
  quorum.leader_id = status.leader->node.value;
  quorum.leader_epoch = static_cast<std::int32_t>(status.term.value);
  cluster::PeerIndexes reached = status.peers;
  reached[status.replica.node] = status.catalog.applied_index;
  for (const auto& each : reached)
    quorum.high_watermark = std::max(quorum.high_watermark, static_cast<std::int64_t>(each.second));
  for (const auto& member : status.members.everybody()) {
    Quorum::Replica& replica =
        (status.members.is_voter(member) ? quorum.current_voters : quorum.observers).emplace_back();
    replica.replica_id = member.node.value;
    replica.log_end_offset = -1;
    if (const auto index = reached.find(member.node); index != reached.end()) {
      replica.log_end_offset = static_cast<std::int64_t>(index->second);
      replica.last_fetch_timestamp = now.value;
      if (replica.log_end_offset == quorum.high_watermark) replica.last_caught_up_timestamp = now.value;
    }
    if (!with_nodes) continue;
    // Like the id of Kafka's directory it is made with the data, and goes with it.
    store_big(replica.replica_directory_id.data() + 8, member.incarnation);
    const cluster::RosterRow* row = status.roster.find(member);
    if (const auto address =
            row && row->standing == cluster::Standing::enrolled ? parse_host_port(row->card.address) : std::nullopt)
      response.nodes.push_back({member.node.value, {{Text::literal("CLUSTER"), Text(address->host), address->port}}});
  }
}

}  // namespace

void describe_quorum(Session& session, const Call& call, DescribeQuorumRequest request) {
  if (!session.access().allow(Verb::describe, kCluster))
    return refuse<Quorum>(session, call, ErrorCode::cluster_authorization_failed);
  const auto& topics = request.topics;
  if (topics.size() != 1 || topics.front().topic_name != kMetadataTopic || topics.front().partitions.size() != 1 ||
      topics.front().partitions.front().partition_index != 0)
    return respond_with(session, call, call.request_bytes / 4, [asked = std::move(request.topics)] {
      Quorum response;
      for (const auto& topic : asked) {
        response.topics.push_back({topic.topic_name, {}});
        for (const auto& partition : topic.partitions) {
          Quorum::Partition& place = response.topics.back().partitions.emplace_back();
          place.partition_index = partition.partition_index;
          place.error_code = ErrorCode::unknown_topic_or_partition;
        }
      }
      return response;
    });
  Quorum response;
  response.topics.push_back({Text::literal(kMetadataTopic), {Quorum::Partition{}}});
  const auto member = session.access().member_status();
  if (member && !member->replica.leader)
    response.topics.front().partitions.front().error_code = ErrorCode::not_leader_or_follower;
  else
    describe_members(member ? member->replica : status_alone(session), session.loop().wall_clock(),
                     call.version >= kFirstDescribeQuorumWithNodes, response);
  session.respond(call, response);
}

}  // namespace braid::kafka
