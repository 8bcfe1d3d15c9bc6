// Braid, Apache-2.0.
//
// ElectLeaders: the leader of a partition is its first replica. So there is never anything to elect, and that is what
// each partition that is asked for answers.
#include "actors/kafka/handlers/fan_out.hpp"
#include "actors/kafka/handlers/handlers.hpp"

namespace braid::kafka {

namespace {
constexpr std::int8_t kPreferred = 0, kUnclean = 1;
constexpr std::int16_t kFirstElectLeadersWithError = 1;
}  // namespace

void elect_leaders(Session& session, const Call& call, ElectLeadersRequest request) {
  ElectLeadersResponse response;
  const bool allowed = session.access().allow(Verb::alter, kCluster);
  if (!allowed && call.version >= kFirstElectLeadersWithError)
    response.error_code = ErrorCode::cluster_authorization_failed;
  if (request.election_type != kPreferred && request.election_type != kUnclean) {
    response.error_code = ErrorCode::invalid_request;
    return session.respond(call, response);
  }
  // Asked for all partitions, Kafka leaves out those that have the right leader: here, all of them.
  if (!request.topic_partitions) return session.respond(call, response);
  using Asked = ElectLeadersRequest;
  const auto work = std::make_shared<ElectLeadersResponse>(std::move(response));
  work->replica_election_results.resize(request.topic_partitions->size());
  visit_partitions(
      session, std::move(*request.topic_partitions), &Asked::Topic::partitions,
      [work, &session](std::size_t t, const Asked::Topic& asked) {
        work->replica_election_results[t].topic = asked.topic;
        return session.access().open_topic(Verb::describe, asked.topic.view());
      },
      [work, allowed](std::size_t t, std::size_t, const OpenTopic& known, std::int32_t index) {
        auto& place = work->replica_election_results[t].partition_result.emplace_back();
        place.partition_id = index;
        // It takes no rule of the topic, and without one does not tell whether there is such a topic.
        place.error_code = !allowed                                      ? ErrorCode::cluster_authorization_failed
                           : known.partition(index) || known.is_denied() ? ErrorCode::election_not_needed
                                                                         : known.error();
      },
      [work, &session, call] {
        respond_with(session, call, work->replica_election_results.size(),
                     [work]() mutable { return std::move(*work); });
      });
}

}  // namespace braid::kafka
