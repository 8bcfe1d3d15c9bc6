// Braid, Apache-2.0.
//
// DescribeProducers: the idempotent producers that partitions remember, and where their open transactions begin
// (KIP-664).
#include "actors/kafka/handlers/fan_out.hpp"
#include "actors/kafka/handlers/handlers.hpp"

namespace braid::kafka {

namespace {

DescribeProducersResponse::Producer describe(const ProducerDescription& known) {
  DescribeProducersResponse::Producer producer;
  producer.producer_id = known.id.value;
  producer.producer_epoch = known.epoch.value;
  producer.last_sequence = known.last_sequence;
  producer.last_timestamp = known.last_timestamp.value;
  producer.coordinator_epoch = -1;
  producer.current_txn_start_offset = known.transaction_from.value;
  return producer;
}

}  // namespace

void describe_producers(Session& session, const Call& call, DescribeProducersRequest request) {
  using Asked = DescribeProducersRequest;
  const auto work = std::make_shared<FanOut<DescribeProducersResponse>>(session, call);
  work->response.topics.resize(request.topics.size());
  visit_partitions(
      session, std::move(request.topics), &Asked::Topic::partition_indexes,
      [work](std::size_t t, const Asked::Topic& asked) {
        work->response.topics[t].name = asked.name;
        work->response.topics[t].partitions.resize(asked.partition_indexes.size());
        return work->session.access().open_topic(Verb::read, asked.name.view());
      },
      [work](std::size_t t, std::size_t p, const OpenTopic& known, std::int32_t index) {
        DescribeProducersResponse::Partition& place = work->response.topics[t].partitions[p];
        place.partition_index = index;
        const auto partition = known.partition(index);
        if (!partition) {
          place.error_code = known.error();
          return;
        }
        work->ask(*partition, DescribeProducers{},
                  [t, p, &things = work->things](DescribeProducersResponse& response, const ProducersDescribed& reply) {
                    auto& answered = response.topics[t].partitions[p];
                    answered.error_code = to_error_code(reply.error);
                    things += reply.producers.size();
                    answered.active_producers.reserve(reply.producers.size());
                    for (const ProducerDescription& known_producer : reply.producers)
                      answered.active_producers.push_back(describe(known_producer));
                  });
      },
      [work] { work->asked_all(); });
}

}  // namespace braid::kafka
