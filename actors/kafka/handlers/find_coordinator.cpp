// Braid, Apache-2.0.
//
// FindCoordinator: a group or a transactional id is coordinated by the leader of its partition's shard.
#include "actors/kafka/handlers/handlers.hpp"
#include "actors/kafka/old_news.hpp"
#include "model/internal_topics.hpp"

namespace braid::kafka {

namespace {

constexpr std::int8_t kGroup = 0, kTransaction = 1;
constexpr std::int16_t kFirstFindCoordinatorBatched = 4;

FindCoordinatorResponse::Coordinator find(Session& session, const Call& call, std::int8_t key_type, const Text& key) {
  FindCoordinatorResponse::Coordinator found;
  found.key = key;
  found.node_id = -1;
  found.port = -1;
  if (key_type != kGroup && key_type != kTransaction) {
    found.error_code = ErrorCode::invalid_request;
    found.error_message = Text::literal("this kind of coordinator is not served by this broker");
  } else if (!session.access().allow(Verb::describe,
                                     {key_type == kGroup ? Kind::group : Kind::transactional_id, key.view()})) {
    found.error_code =
        key_type == kGroup ? ErrorCode::group_authorization_failed : ErrorCode::transactional_id_authorization_failed;
  } else {
    const auto coordinator =
        session.access().find_coordinator(key_type == kGroup ? kOffsetsTopic : kTransactionsTopic, key.view());
    const Endpoint at = session.endpoint_of(coordinator.node.value);
    if (at.host.empty() || (!coordinator.is_available && !needs_any_coordinator(session, call.key, call.version))) {
      // librdkafka waits for a coordinator that it was told of, also when Metadata has long since named another.
      found.error_code = ErrorCode::coordinator_not_available;
      found.error_message = Text::literal("the coordinator's node is unreachable");
      return found;
    }
    found.node_id = coordinator.node.value;
    found.host = Text(at.host);
    found.port = at.port;
    found.error_message.reset();
  }
  return found;
}

}  // namespace

void find_coordinator(Session& session, const Call& call, FindCoordinatorRequest request) {
  FindCoordinatorResponse response;
  if (call.version >= kFirstFindCoordinatorBatched) {
    response.coordinators.reserve(request.coordinator_keys.size());
    for (const Text& key : request.coordinator_keys)
      response.coordinators.push_back(find(session, call, request.key_type, key));
    return session.respond(call, response);
  }
  FindCoordinatorResponse::Coordinator found = find(session, call, request.key_type, request.key);
  response.error_code = found.error_code;
  response.error_message = std::move(found.error_message);
  response.node_id = found.node_id;
  response.host = std::move(found.host);
  response.port = found.port;
  session.respond(call, response);
}

}  // namespace braid::kafka
