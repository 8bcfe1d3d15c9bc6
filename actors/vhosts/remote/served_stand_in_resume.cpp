// Braid, Apache-2.0.
//
// A new leader takes over the sessions of a stand-in: their consumers, and the publishes that have had no answer.
#include <set>

#include "actors/vhosts/remote/served_stand_in.hpp"

namespace braid::amqp {

void ServedStandIn::resume(std::uint64_t session, ResumeSession& request) {
  const QueueConsumer agent = agent_of(session);
  restore(asker_for(session), agent, request.held);
  for (StartConsuming& consumer : request.consumers) {
    consumer.session = agent;
    ++resuming_;
    ask_from<ConsumeStarted>(asker_for(session), host_of(consumer.queue), consumer,
                             [this, session, cancelled = ConsumerCancelled{consumer.queue, consumer.consumer}](
                                 const ConsumeStarted* started) {
                               if (!started) return;  // This node is ending.
                               if (started->error != QueueErrc::none) tell({session, 0, cancelled});
                               finish_one();
                             });
  }
}

void ServedStandIn::restore(PinnedBase& asker, const QueueConsumer& session, const std::vector<Settle::Range>& ranges) {
  std::vector<std::vector<Settle::Range>> by_host(hosts());
  for (const Settle::Range& range : ranges) by_host[host_number_of(range.queue)].push_back(range);
  for (std::size_t number = 0; number < by_host.size(); ++number) {
    if (by_host[number].empty()) continue;
    ++resuming_;
    ask_from<DeliveriesRestored>(asker, host(number), RestoreDeliveries{session, std::move(by_host[number])},
                                 [this](const DeliveriesRestored* restored) {
                                   if (restored) finish_one();
                                 });
  }
}

void ServedStandIn::find_resent_batches() {
  FindBatches wanted;
  std::set<QueueId> queues;
  std::set<std::string> delays;
  for (const QueueRequest& request : waiting_) {
    const auto* const publish = std::get_if<PublishToQueues>(&request.body);
    const auto* const delay = std::get_if<DelayMessages>(&request.body);
    const Bytes batch = publish ? publish->batch : delay ? delay->batch : Bytes();
    const auto mark = mark_of(batch);
    if (!mark) continue;
    wanted.marks.push_back(*mark);
    wanted.since = std::min(wanted.since, read_batch_header(batch)->max_timestamp);
    publish ? queues.insert(publish->queues.begin(), publish->queues.end())
            : void(delays.insert(delay_queue_name(*delay)));
  }
  if (wanted.marks.empty()) return;
  std::ranges::sort(wanted.marks);
  wanted.queues.assign(queues.begin(), queues.end());
  wanted.names.assign(delays.begin(), delays.end());
  wanted.retention = resent_retention_ = std::make_shared<char>();
  for (std::size_t number = 0; number < hosts(); ++number) {
    ++resuming_;
    ask_from<BatchesFound>(server_, host(number), wanted, [this](const BatchesFound* found) {
      if (!found) return;
      for (const BatchesFound::Copy& copy : found->copies) stored_[copy.mark][copy.queue] = copy.messages;
      finish_one();
    });
  }
}

void ServedStandIn::finish_one() {
  if (--resuming_ > 0) return;
  if (resumed_) std::exchange(resumed_, nullptr)(*reports_);
  serve_waiting();
}

}  // namespace braid::amqp
