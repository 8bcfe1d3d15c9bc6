// Braid, Apache-2.0.
//
// Where to go instead (KIP-951): with "not the leader" and "fenced" a response names the leader of the partition and
// its address, which saves the client a round of metadata. Produce from version 10, Fetch from 16.
#pragma once

#include "actors/kafka/session.hpp"

namespace braid::kafka {

inline bool wants_leader(ErrorCode error) {
  return error == ErrorCode::not_leader_or_follower || error == ErrorCode::fenced_leader_epoch;
}

/// Fills in `place.current_leader`, and the address in the response unless it is there.
template <class Response, class Partition>
void add_leader_hint(const Session& session, const PartitionPlacement& partition, Response& response,
                     Partition& place) {
  const std::int32_t leader = session.services().loans->of(partition.shard).leader.value;
  if (std::ranges::count(response.node_endpoints, leader, &Response::NodeEndpoint::node_id) == 0) {
    const Endpoint there = session.endpoint_of(leader);
    if (there.host.empty()) return;
    auto& endpoint = response.node_endpoints.emplace_back();
    endpoint.node_id = leader;
    endpoint.host = Text(there.host);
    endpoint.port = there.port;
    const auto status = session.access().member_status();
    const cluster::NodeCard* card = status ? status->replica.roster.card_of(NodeId{leader}) : nullptr;
    if (card && !card->traits.rack.empty()) endpoint.rack = Text(card->traits.rack);
  }
  place.current_leader.leader_id = leader;
  place.current_leader.leader_epoch = session.access().leader_epoch(partition).value;
}

}  // namespace braid::kafka
