// Braid, Apache-2.0.
//
// A shard's new leader takes over the sessions of a proxy: their consumers, and the publishes that have had no
// answer.
#include <cassert>
#include <set>

#include "actors/vhosts/remote/served_proxy.hpp"
#include "model/portion.hpp"

namespace braid::amqp {

bool ServedProxy::take_resumption(const AttachmentRef& attachment, QueueRequest& request) {
  if (attachment->stage == Attachment::Stage::announced) {
    const auto* const attach = std::get_if<AttachShard>(&request.body);
    if (attach && attach->opening == attachment->shard->opening) attachment->stage = Attachment::Stage::resuming;
    return true;
  }
  if (attachment->proxies) return false;
  if (auto* session = std::get_if<ResumeSession>(&request.body)) {
    resume(attachment, request.session, *session);
  } else if (auto* settled = std::get_if<ResumeSettlements>(&request.body)) {
    restore(attachment, 0, std::move(settled->ranges));
  } else if (const auto* report = std::get_if<SessionsResumed>(&request.body)) {
    attachment->proxies = report->proxies;
    find_resent_batches(attachment);
    finish_one(attachment);
  } else {
    return false;
  }
  return true;
}

void ServedProxy::resume(const AttachmentRef& attachment, std::uint64_t session, ResumeSession& request) {
  const std::uint64_t number = enroll(session, host_of(attachment->id()));
  restore(attachment, number, std::move(request.held));
  for (StartConsuming& consumer : request.consumers) {
    consumer.session = server_handle();
    consumer.proxied_as = number;
    ++attachment->resuming;
    ask_for<ConsumeStarted>(
        host_of(attachment->id()), consumer,
        [this, attachment, session,
         cancelled = ConsumerCancelled{consumer.queue, consumer.consumer}](const ConsumeStarted* started) {
          if (!started) return;  // The host ends only with the node.
          if (started->error != QueueErrc::none) tell({&attachment, 1}, {session, 0, cancelled});
          finish_one(attachment);
        });
  }
}

void ServedProxy::restore(const AttachmentRef& attachment, std::uint64_t proxied_as,
                          std::vector<Settle::Range> ranges) {
  if (ranges.empty()) return;
  ++attachment->resuming;
  ask_for<DeliveriesRestored>(
      host_of(attachment->id()),
      RestoreDeliveries{proxied_as != 0 ? server_handle() : QueueConsumer(), std::move(ranges), proxied_as},
      [this, attachment](const DeliveriesRestored* restored) {
        if (restored) finish_one(attachment);
      });
}

void ServedProxy::find_resent_batches(const AttachmentRef& attachment) {
  FindBatches wanted;
  std::set<QueueId> queues;
  std::set<std::string> delays;
  for (const QueueRequest& request : attachment->waiting) {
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
  wanted.retention = attachment->resent_retention = std::make_shared<char>();
  ++attachment->resuming;
  ask_for<BatchesFound>(host_of(attachment->id()), wanted, [this, attachment](const BatchesFound* found) {
    if (!found) return;
    for (const BatchesFound::Copy& copy : found->copies) attachment->stored[copy.mark][copy.queue] = copy.messages;
    finish_one(attachment);
  });
}

void ServedProxy::finish_one(const AttachmentRef& attachment) {
  assert(attachment->stage == Attachment::Stage::resuming && attachment->resuming > 0 &&
         "a proxy resumes a shard once");
  if (--attachment->resuming > 0) return;
  attachment->stage = Attachment::Stage::resumed;
  attachment->shard->reattachment.note_report(incarnation_, *attachment->proxies);
  end_waiting_sessions(*attachment);
  serve_waiting(attachment);
}

void ServedProxy::serve_waiting(const AttachmentRef& attachment) {
  constexpr std::size_t kServedAtOnce = 256;
  const OpenShard& shard = *attachment->shard;
  if (attachment->stage != Attachment::Stage::resumed || attachment->is_going_on || !events_) return;
  if (!shard.is_ready || !shard.takes_requests || shard.epoch->is_over()) return;
  auto& waiting = attachment->waiting;
  for (std::size_t left = portion(kServedAtOnce); left > 0 && !waiting.empty(); --left, waiting.pop_front())
    serve(waiting.front(), {attachment});
  if (waiting.empty()) {
    attachment->stage = Attachment::Stage::ready;
    attachment->stored.clear();
    attachment->resent_retention.reset();
    end_waiting_sessions(*attachment);
    return tell({&attachment, 1}, {0, 0, ShardReady{}});
  }
  attachment->is_going_on = true;
  services_.loop.post(server_.guard([self = shared_from_this(), attachment] {
    attachment->is_going_on = false;
    self->serve_waiting(attachment);
  }));
}

}  // namespace braid::amqp
