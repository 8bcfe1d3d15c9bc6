// Braid, Apache-2.0.
//
// LeaveGroup: one member goes, or (from version 3) several do, each with its own result.
#include "actors/kafka/handlers/handlers.hpp"
#include "actors/kafka/handlers/text.hpp"
#include "actors/kafka/session.hpp"

namespace braid::kafka {

namespace {
constexpr std::int16_t kFirstLeaveGroupBatched = 3;
}

void leave_group(Session& session, const Call& call, LeaveGroupRequest request) {
  LeaveGroupResponse response;
  if (request.group_id.empty()) {
    response.error_code = ErrorCode::invalid_group_id;
    return session.respond(call, response);
  }
  LeaveGroup leave;
  if (call.version >= kFirstLeaveGroupBatched) {
    leave.members.reserve(request.members.size());
    response.members.reserve(request.members.size());
    for (LeaveGroupRequest::Member& member : request.members) {
      leave.members.push_back({member.member_id.str(), string(member.group_instance_id), string(member.reason)});
      response.members.push_back({std::move(member.member_id), std::move(member.group_instance_id), ErrorCode::none});
    }
  } else {
    leave.members.push_back({request.member_id.str(), {}, {}});
  }

  session.ask_coordinator(
      session.access().open_group(Verb::read, request.group_id.view()), std::move(leave), LeftGroup{},
      [&session, call, response = std::move(response)](const LeftGroup& left) mutable {
        response.error_code = left.error;
        if (call.version < kFirstLeaveGroupBatched && left.error == ErrorCode::none)
          response.error_code = left.member_errors.empty() ? ErrorCode::none : left.member_errors.front();
        // As in Kafka an error of the whole comes without members: given both, kafkajs ends its process. A part of a
        // long request has only its members to say it with.
        if (left.error != ErrorCode::none && call.part == 0) response.members.clear();
        for (std::size_t i = 0; i < response.members.size(); ++i)
          response.members[i].error_code = i < left.member_errors.size() ? left.member_errors[i] : left.error;
        session.respond(call, response);
      });
}

}  // namespace braid::kafka
