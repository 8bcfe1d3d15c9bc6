// Braid, Apache-2.0.
//
// Heartbeat: a member lives; the answer tells it whether to join again.
#include "actors/kafka/handlers/handlers.hpp"
#include "actors/kafka/handlers/text.hpp"
#include "actors/kafka/session.hpp"

namespace braid::kafka {

namespace {

void respond(Session& session, const Call& call, const GroupError& result) {
  HeartbeatResponse response;
  response.error_code = result.error;
  // Clients do not expect that error here. Sessions restart when the log is read, so the member may continue. A node
  // without a quorum will not finish loading, though.
  if (result.error == ErrorCode::coordinator_load_in_progress) {
    const auto status = session.access().member_status();
    const bool is_cut_off =
        status && status->brokers.size() > 1 && (status->lacks_majority || !status->reaches_majority());
    response.error_code = is_cut_off ? ErrorCode::not_coordinator : ErrorCode::none;
  }
  session.respond(call, response);
}

}  // namespace

void heartbeat(Session& session, const Call& call, HeartbeatRequest request) {
  if (request.group_id.empty()) return respond(session, call, {ErrorCode::invalid_group_id});
  GroupHeartbeat beat;
  beat.member = request.member_id.str();
  beat.instance = string(request.group_instance_id);
  beat.generation = request.generation_id;
  session.ask_coordinator(session.access().open_group_as_member(request.group_id.view()), std::move(beat), GroupError{},
                          [&session, call](const GroupError& result) { respond(session, call, result); });
}

}  // namespace braid::kafka
