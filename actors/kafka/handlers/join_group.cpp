// Braid, Apache-2.0.
//
// JoinGroup: becoming a member, and waiting for the others.
#include "actors/kafka/handlers/handlers.hpp"
#include "actors/kafka/handlers/text.hpp"
#include "actors/kafka/large_requests.hpp"
#include "actors/kafka/session.hpp"

namespace braid::kafka {

namespace {

constexpr std::int16_t kFirstJoinGroupWithKnownMember = 4, kFirstJoinGroupWithNullProtocol = 7,
                       kFirstJoinGroupWithSkipAssignment = 9;

JoinGroupResponse response_of(const Call& call, const JoinedGroup& joined) {
  JoinGroupResponse response;
  response.error_code = joined.error;
  response.generation_id = joined.generation;
  response.protocol_type = text(joined.protocol_type);
  response.protocol_name = text(joined.protocol);
  if (!response.protocol_name && call.version < kFirstJoinGroupWithNullProtocol) response.protocol_name = Text();
  response.leader = Text(joined.leader);
  response.member_id = Text(joined.member);
  response.skip_assignment = joined.skip_assignment;
  response.members.reserve(joined.members.size());
  for (const GroupMember& member : joined.members)
    response.members.push_back({Text(member.member), text(member.instance), member.metadata});
  return response;
}

void respond(Session& session, const Call& call, JoinedGroup joined) {
  if (joined.members.empty()) return session.respond(call, response_of(call, joined));
  const std::size_t members = joined.members.size();
  const auto shared = std::make_shared<const JoinedGroup>(std::move(joined));
  respond_with(session, call, members, [call, shared] { return response_of(call, *shared); });
}

}  // namespace

void join_group(Session& session, const Call& call, JoinGroupRequest request) {
  JoinedGroup refused;
  refused.member = request.member_id.str();
  refused.error = ErrorCode::invalid_group_id;
  if (request.group_id.empty()) return respond(session, call, refused);

  JoinGroup join;
  join.member = request.member_id.str();
  join.instance = string(request.group_instance_id);
  join.protocol_type = request.protocol_type.str();
  join.tenant = session.access().tenant();
  join.client_id = session.client_id();
  join.client_host = "/" + session.peer_ip();
  join.session_timeout_ms = request.session_timeout_ms;
  join.rebalance_timeout_ms =
      request.rebalance_timeout_ms < 0 ? request.session_timeout_ms : request.rebalance_timeout_ms;
  join.requires_known_member = call.version >= kFirstJoinGroupWithKnownMember;
  join.supports_skip_assignment = call.version >= kFirstJoinGroupWithSkipAssignment;
  join.protocols.reserve(request.protocols.size());
  for (JoinGroupRequest::Protocol& protocol : request.protocols)
    join.protocols.push_back({protocol.name.str(), std::move(protocol.metadata)});

  session.set_patient(call);
  session.ask_coordinator(session.access().open_group_to_join(request.group_id.view()), std::move(join), refused,
                          [&session, call](JoinedGroup joined) { respond(session, call, std::move(joined)); });
}

}  // namespace braid::kafka
