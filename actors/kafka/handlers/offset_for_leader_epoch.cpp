// Braid, Apache-2.0.
//
// OffsetForLeaderEpoch: how far the records of a leader's epoch reach (KIP-320). A consumer that has read further has
// read what is gone; it finds out here, after it was fenced or saw a new epoch in the metadata.
#include "actors/kafka/handlers/fan_out.hpp"
#include "actors/kafka/handlers/handlers.hpp"

namespace braid::kafka {

void offset_for_leader_epoch(Session& session, const Call& call, OffsetForLeaderEpochRequest request) {
  using Asked = OffsetForLeaderEpochRequest;
  const auto work = std::make_shared<FanOut<OffsetForLeaderEpochResponse>>(session, call);
  work->response.topics.resize(request.topics.size());
  visit_partitions(
      session, std::move(request.topics), &Asked::Topic::partitions,
      [work](std::size_t t, const Asked::Topic& asked) {
        work->response.topics[t].topic = asked.topic;
        work->response.topics[t].partitions.resize(asked.partitions.size());
        return work->session.access().open_topic(Verb::describe, asked.topic.view());
      },
      [work](std::size_t t, std::size_t p, const OpenTopic& known, const Asked::Partition& wanted) {
        OffsetForLeaderEpochResponse::EpochEndOffset& place = work->response.topics[t].partitions[p];
        place.partition = wanted.partition;
        const auto partition = known.partition(wanted.partition);
        if (!partition) {
          place.error_code = known.error();
          return;
        }
        work->ask(*partition,
                  FindEpochEnd{LeaderEpoch{wanted.leader_epoch}, epoch_or_none(wanted.current_leader_epoch)},
                  [t, p](OffsetForLeaderEpochResponse& response, const EpochEndFound& reply) {
                    auto& answered = response.topics[t].partitions[p];
                    answered.error_code = to_error_code(reply.error);
                    answered.leader_epoch = reply.found.epoch.value;
                    answered.end_offset = reply.found.end.value;
                  });
      },
      [work] { work->asked_all(); });
}

}  // namespace braid::kafka
