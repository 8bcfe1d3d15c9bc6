// Braid, Apache-2.0.
//
// ElectLeaders: all partitions have one leader, so to ask for one of them is to ask for all. The preferred one is the
// first replica, which is another only after a reassignment. An unclean election is never needed, or never safe.
#include <algorithm>

#include "actors/kafka/brokers.hpp"
#include "actors/kafka/handlers/fan_out.hpp"
#include "actors/kafka/handlers/handlers.hpp"

namespace braid::kafka {

namespace {
constexpr std::int8_t kPreferred = 0, kUnclean = 1;
constexpr std::int16_t kFirstElectLeadersWithError = 1;

/// That exists; a name with a slip in it should not move all others. Of very many the first ones say enough.
bool names_any(Session& session, const ElectLeadersRequest& request) {
  if (!request.topic_partitions) return true;
  const auto& topics = *request.topic_partitions;
  const auto end = topics.begin() + std::min<std::ptrdiff_t>(std::ssize(topics), kStepsPerSlice);
  return std::any_of(topics.begin(), end, [&](const auto& asked) {
    const OpenTopic known = session.access().open_topic(Verb::describe, asked.topic.view());
    return !asked.partitions.empty() && (known.partition(asked.partitions.front()) || known.is_denied());
  });
}

/// `outcome` is that of each partition that exists.
void answer_election(Session& session, const Call& call, ElectLeadersRequest request, ErrorCode outcome) {
  ElectLeadersResponse response;
  const bool allowed = session.access().allow(Verb::alter, kCluster);
  if (!allowed && call.version >= kFirstElectLeadersWithError)
    response.error_code = ErrorCode::cluster_authorization_failed;
  if (request.election_type != kPreferred && request.election_type != kUnclean) {
    response.error_code = ErrorCode::invalid_request;
    return session.respond(call, response);
  }
  // Asked for all partitions, Kafka names those that get another leader; here they go unnamed.
  if (!request.topic_partitions && outcome == ErrorCode::preferred_leader_not_available &&
      call.version >= kFirstElectLeadersWithError)
    response.error_code = outcome;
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
      [work, allowed, outcome](std::size_t t, std::size_t, const OpenTopic& known, std::int32_t index) {
        auto& place = work->replica_election_results[t].partition_result.emplace_back();
        place.partition_id = index;
        // It takes no rule of the topic, and without one does not tell whether there is such a topic.
        place.error_code = !allowed                                      ? ErrorCode::cluster_authorization_failed
                           : known.partition(index) || known.is_denied() ? outcome
                                                                         : known.error();
      },
      [work, &session, call] {
        respond_with(session, call, work->replica_election_results.size(),
                     [work]() mutable { return std::move(*work); });
      });
}

}  // namespace

void elect_leaders(Session& session, const Call& call, ElectLeadersRequest request) {
  const Brokers brokers(session);
  if (request.election_type != kPreferred || brokers.replicas.front() == brokers.leader || !names_any(session, request))
    return answer_election(session, call, std::move(request), ErrorCode::election_not_needed);
  session.access().direct(
      {cluster::Direction::Kind::lead, {NodeId{brokers.replicas.front()}}},
      session.guard([&session, call, request = std::move(request)](const cluster::MemberAnswer& done) {
        answer_election(session, call, request, error_of(done, ErrorCode::preferred_leader_not_available));
      }));
}

}  // namespace braid::kafka
