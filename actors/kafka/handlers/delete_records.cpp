// Braid, Apache-2.0.
//
// DeleteRecords: moves the start of partitions forward. Answered when the new start is durable.
#include "actors/kafka/handlers/fan_out.hpp"
#include "actors/kafka/handlers/handlers.hpp"

namespace braid::kafka {

void delete_records(Session& session, const Call& call, DeleteRecordsRequest request) {
  using Asked = DeleteRecordsRequest;
  const auto work = std::make_shared<FanOut<DeleteRecordsResponse>>(session, call);
  work->response.topics.resize(request.topics.size());
  visit_partitions(
      session, std::move(request.topics), &Asked::Topic::partitions,
      [work](std::size_t t, const Asked::Topic& asked) {
        work->response.topics[t].name = asked.name;
        work->response.topics[t].partitions.resize(asked.partitions.size());
        return work->session.access().open_topic(Verb::remove, asked.name.view());
      },
      [work](std::size_t t, std::size_t p, const OpenTopic& known, const Asked::Partition& wanted) {
        DeleteRecordsResponse::Partition& place = work->response.topics[t].partitions[p];
        place.partition_index = wanted.partition_index;
        place.low_watermark = -1;
        const auto partition = known.partition(wanted.partition_index);
        if (!partition || known->internal) {
          place.error_code = partition ? ErrorCode::invalid_topic_exception : known.error();
          return;
        }
        // As with Kafka: where records go by their keys, nobody cuts off the beginning. A mirror's copy is read-only.
        if ((known->settings.compacts() && !known->settings.deletes_old()) || !known->settings.mirror.empty()) {
          place.error_code = ErrorCode::policy_violation;
          return;
        }
        place.error_code = ErrorCode::request_timed_out;
        work->ask(*partition, DeleteRecords{Offset{wanted.offset}},
                  [t, p](DeleteRecordsResponse& response, const RecordsDeleted& reply) {
                    auto& answered = response.topics[t].partitions[p];
                    answered.error_code = to_error_code(reply.error);
                    answered.low_watermark = reply.error == Errc::none ? reply.low_watermark.value : -1;
                  });
      },
      [work, timeout_ms = request.timeout_ms] { work->asked_all(timeout_ms); });
}

}  // namespace braid::kafka
