// Braid, Apache-2.0.
//
// AlterPartitionReassignments: clients are told of one broker, so the only assignment that is possible is the one that
// every partition has. Asking for it succeeds at once, and there is never one under way that could be taken back.
#include "actors/kafka/brokers.hpp"
#include "actors/kafka/handlers/handlers.hpp"
#include "actors/kafka/large_requests.hpp"

namespace braid::kafka {

void alter_partition_reassignments(Session& session, const Call& call, AlterPartitionReassignmentsRequest request) {
  using Asked = AlterPartitionReassignmentsRequest;
  const auto work = std::make_shared<AlterPartitionReassignmentsResponse>();
  work->allow_replication_factor_change = request.allow_replication_factor_change;
  if (!session.access().allow(Verb::alter, kCluster)) work->error_code = ErrorCode::cluster_authorization_failed;
  const Brokers brokers(session);
  const Text only_broker(brokers.all.size() == 1 ? brokers.sentence() + ", and it has the only replica"
                                                 : "the cluster places the replicas, of all partitions alike");
  visit_partitions(
      session, std::move(request.topics), &Asked::Topic::partitions,
      [work, &session](std::size_t, const Asked::Topic& asked) {
        work->responses.push_back({asked.name, {}});
        return session.access().open_topic(Verb::describe, asked.name.view());
      },
      [work, only_broker, own = brokers.replicas](std::size_t t, std::size_t, const OpenTopic& known,
                                                  const Asked::Partition& asked) {
        auto& place = work->responses[t].partitions.emplace_back();
        place.partition_index = asked.partition_index;
        // It takes no rule of the topic, and without one does not tell whether there is such a topic.
        place.error_code = work->error_code != ErrorCode::none                             ? work->error_code
                           : !known.partition(asked.partition_index) && !known.is_denied() ? known.error()
                           : !asked.replicas        ? ErrorCode::no_reassignment_in_progress
                           : *asked.replicas != own ? ErrorCode::invalid_replica_assignment
                                                    : ErrorCode::none;
        if (place.error_code == ErrorCode::invalid_replica_assignment) place.error_message = only_broker;
      },
      [work, &session, call] {
        respond_with(session, call, call.request_bytes / 8, [work] { return std::move(*work); });
      });
}

}  // namespace braid::kafka
