// Braid, Apache-2.0.
//
// An operator looks at messages where they lie in the log: no consumer is involved, so nothing is marked as delivered,
// nothing changes its place, and a queue that expires when it is unused does not count it as a use. A consumer
// with a selector looks the same way, and then claims what it wants.
#include <algorithm>

#include "actors/queues/host.hpp"

namespace braid {

void QueueHostActor::peek(const PeekQueue& asked, Promise<QueuePeeked> promise) {
  constexpr std::uint32_t read_bytes = 256u << 10;
  Row* row = find(asked.queue);
  if (!row) return promise.deliver({QueueErrc::unknown_queue, {}});
  const Queue& queue = activate(*row).queue;
  if (!asked.reservation.expired()) pump(*row);  // between two reservations it is the turn of its consumers
  const PartitionId partition = queue_partition(row->id, asked.priority);
  const Offset end = queue.end(asked.priority);
  PeekQueue request = asked;
  request.from = asked.only_ready ? queue.first_ready(asked.priority, asked.from)
                                  : std::max(asked.from, row->shard->logs->state(partition).log_start);
  if (request.from >= end) return promise.deliver({QueueErrc::none, {}, end, end});
  row->shard->logs->read(
      {.partition = partition, .from = request.from, .limit = end, .max_bytes = read_bytes, .with_base_offsets = true},
      guard([this, request, held = std::make_shared<Promise<QueuePeeked>>(std::move(promise))](const ReadResult& read) {
        held->deliver(peeked(request, read));
      }));
}

QueuePeeked QueueHostActor::peeked(const PeekQueue& request, const ReadResult& read) {
  Row* row = find(request.queue);
  if (!row) return {QueueErrc::unknown_queue, {}};
  if (read.error == Errc::storage_failed && read.batches.empty()) return {QueueErrc::storage_failed, {}};
  const Queue& queue = activate(*row).queue;
  QueuePeeked found{QueueErrc::none, {}, request.from, queue.end(request.priority)};
  MessageReader reader;
  for (std::size_t i = 0; i < read.batches.size() && i < read.base_offsets.size(); ++i)
    reader.feed(read.batches[i], read.base_offsets[i]);
  // It was acknowledged meanwhile, or is damaged.
  if (reader.empty()) found.next = std::max(Offset(request.from.value + 1), read.readable_from);
  while (found.runs.size() < request.most) {
    if (request.only_ready) found.next = queue.first_ready(request.priority, found.next);
    if (found.next >= found.end) break;
    MessageReader::Message message;
    const MessageReader::Look look = reader.find(found.next, message);
    if (look == MessageReader::Look::wanted) break;
    if (look == MessageReader::Look::gone) {
      found.next = reader.gone_until();
      continue;
    }
    found.runs.push_back({reader.batch().slice(message.begin, message.end - message.begin), reader.batch_offset(),
                          reader.batch_timestamp(), found.next, 1, request.priority});
    if (request.only_ready) queue.tell_past(found.runs.back());
    ++found.next.value;
  }
  if (!found.runs.empty() && !request.reservation.expired()) row->active->reservation = request.reservation;
  return found;
}

void QueueHostActor::claim(const ClaimMessages& claim) {
  Row* row = find(claim.queue);
  const auto session = sessions_.find(claim.session);
  if (!row || !row->active || session == sessions_.end()) return;
  DeliverMessages delivery{.queue = row->id, .consumer = claim.consumer, .runs = {}, .session = claim.session};
  for (MessageRun one : claim.runs) {
    if (!row->active->queue.claim({claim.session, claim.consumer}, one)) {
      ++delivery.unused;
      continue;
    }
    ++delivery.messages;
    delivery.bytes += one.records.size();
    delivery.runs.push_back(std::move(one));
  }
  send(session->second.handle, std::move(delivery));
  mark_dirty(*row);
  schedule_pump(*row);
}

void QueueHostActor::remove_messages(const RemoveMessages& request, Promise<QueueEmptied> promise) {
  Row* row = find(request.queue);
  if (!row) return promise.deliver({QueueErrc::unknown_queue});
  Queue& queue = activate(*row).queue;
  std::uint64_t removed = 0;
  for (const MessageRun& run : request.runs) {
    RecordView record;
    for (RunWalker walker(run); walker.next(record);)
      removed +=
          queue.take_out(run.priority, record.offset, record.value.value_or("").size(), request.are_rejected) ? 1 : 0;
  }
  if (request.are_rejected) schedule_pump(*row);
  emptied(*row, removed, std::move(promise));
}

}  // namespace braid
