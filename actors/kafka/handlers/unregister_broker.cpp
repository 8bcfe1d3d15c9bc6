// Braid, Apache-2.0.
//
// UnregisterBroker: as `braid node remove`, and never by force.
#include "actors/kafka/brokers.hpp"
#include "actors/kafka/handlers/handlers.hpp"
#include "actors/kafka/session.hpp"

namespace braid::kafka {

void unregister_broker(Session& session, const Call& call, UnregisterBrokerRequest request) {
  const auto answer = [&session, call](ErrorCode error, const std::string& text) {
    session.respond(call, UnregisterBrokerResponse{.error_code = error, .error_message = Text(text)});
  };
  if (!session.access().allow(Verb::alter, kCluster)) return answer(ErrorCode::cluster_authorization_failed, "");
  const Brokers brokers(session);
  if (std::ranges::count(brokers.all, request.broker_id) == 0)
    return answer(ErrorCode::broker_id_not_registered, brokers.sentence());
  if (brokers.all.size() == 1) return answer(ErrorCode::invalid_request, brokers.sentence());
  session.access().remove_node(NodeId{request.broker_id},
                               session.guard_answer([answer](const cluster::MemberAnswer& done) {
                                 answer(error_of(done, ErrorCode::invalid_request), done.text);
                               }));
}

}  // namespace braid::kafka
