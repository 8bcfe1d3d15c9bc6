// Braid, Apache-2.0.
#include "actors/vhosts/remote/consumer_records.hpp"

#include <algorithm>

namespace braid::amqp {

void ConsumerRecords::start(std::uint64_t session, StartConsuming request, bool is_active) {
  Record& record = records_[{session, request.queue, request.consumer}];
  record.credit = request.granted ? std::exchange(request.prefetch, 0) : 0;
  request.session = nullptr;
  request.was_active = is_active;
  record.subscription = std::move(request);
}

void ConsumerRecords::stop(std::uint64_t session, QueueId queue, std::uint64_t consumer, bool requeues) {
  const auto found = records_.find({session, queue, consumer});
  if (found == records_.end()) return;
  found->second.subscription.reset();
  if (requeues) found->second.held.clear();
  erase_if_empty(found);
}

void ConsumerRecords::end_session(std::uint64_t session) {
  records_.erase(records_.lower_bound({session, QueueId(0), 0}), records_.lower_bound({session + 1, QueueId(0), 0}));
}

void ConsumerRecords::erase_if_empty(Records::iterator at) {
  if (!at->second.subscription && at->second.held.empty()) records_.erase(at);
}

void ConsumerRecords::add_credit(std::uint64_t session, QueueId queue, std::uint64_t consumer, std::uint64_t messages) {
  if (const auto found = records_.find({session, queue, consumer}); found != records_.end())
    found->second.credit += messages;
}

bool ConsumerRecords::note_delivery(std::uint64_t session, const DeliverMessages& delivery) {
  const auto found = records_.find({session, delivery.queue, delivery.consumer});
  if (found == records_.end() || !found->second.subscription) return false;
  Record& record = found->second;
  record.credit -= std::min(record.credit, std::uint64_t{delivery.messages} + delivery.unused + delivery.revoked);
  record.subscription->was_active |= delivery.messages > 0;
  hold(session, delivery.queue, delivery.consumer, delivery.runs);
  return record.subscription->no_ack;
}

void ConsumerRecords::hold(std::uint64_t session, QueueId queue, std::uint64_t consumer,
                           const std::vector<MessageRun>& runs) {
  if (runs.empty()) return;
  auto& held = records_[{session, queue, consumer}].held;
  for (const MessageRun& run : runs) {
    const Offset end(run.first.value + run.count);
    const auto next = held.lower_bound({run.priority, run.first});
    if (next != held.begin())
      if (auto& [before, its_end] = *std::prev(next); before.first == run.priority && its_end == run.first) {
        its_end = end;
        continue;
      }
    held.insert_or_assign(next, {run.priority, run.first}, end);
  }
}

void ConsumerRecords::settle(const Settle& settlement, std::uint64_t stamp) {
  for (const Settle::Range& range : settlement.ranges) {
    const auto found = records_.find({settlement.session, range.queue, range.consumer});
    if (found == records_.end()) continue;
    // Nobody holds a message that was received.
    range.settlement == Settlement::finish ? keep_settled(range, stamp) : release(found->second, range, stamp);
    erase_if_empty(found);
  }
}

/// Like the host, it ignores the messages that the consumer does not hold.
void ConsumerRecords::release(Record& record, const Settle::Range& range, std::uint64_t stamp) {
  auto& held = record.held;
  const Offset end(range.first.value + range.count);
  auto at = held.upper_bound({range.priority, range.first});
  if (at != held.begin() && std::prev(at)->first.first == range.priority && std::prev(at)->second > range.first) --at;
  while (at != held.end() && at->first < std::pair(range.priority, end)) {
    const Offset held_first = at->first.second, held_end = at->second;
    const Offset first = std::max(held_first, range.first), behind = std::min(held_end, end);
    if (held_first < first)
      at++->second = first;
    else
      at = held.erase(at);
    if (behind < held_end) at = held.emplace_hint(at, std::pair(range.priority, behind), held_end);
    using enum Settlement;
    if (range.settlement != acknowledge && range.settlement != reject && range.settlement != receive) continue;
    keep_settled({range.queue, range.consumer, first, static_cast<std::uint32_t>(behind.value - first.value),
                  range.priority, range.settlement},
                 stamp);
  }
}

void ConsumerRecords::keep_settled(const Settle::Range& range, std::uint64_t stamp) {
  if (!settled_.empty()) {
    auto& [its_stamp, last] = settled_.back();
    if (its_stamp == stamp && last.queue == range.queue && last.priority == range.priority &&
        last.settlement == range.settlement && last.first.value + last.count == range.first.value &&
        last.count <= UINT32_MAX - range.count)
      return void(last.count += range.count);
  }
  settled_.emplace_back(stamp, range);
}

void ConsumerRecords::forget_settled(std::uint64_t stamp) {
  while (!settled_.empty() && settled_.front().first < stamp) settled_.pop_front();
}

std::vector<Settle::Range> ConsumerRecords::settled() const {
  std::vector<Settle::Range> ranges;
  for (const auto& [stamp, range] : settled_) ranges.push_back(range);
  return ranges;
}

std::map<std::uint64_t, ConsumerRecords::Resumption> ConsumerRecords::resume() {
  std::map<std::uint64_t, Resumption> all;
  for (auto& [key, record] : records_) {
    const auto [session, queue, consumer] = key;
    Resumption& its = all[session];
    for (const auto& [first, end] : record.held)
      its.held.push_back(
          {queue, consumer, first.second, static_cast<std::uint32_t>(end.value - first.second.value), first.first});
    if (!record.subscription) continue;
    its.consumers.push_back(*record.subscription);
    const auto credit = static_cast<std::uint32_t>(std::exchange(record.credit, 0));
    if (credit == 0) continue;
    DeliverMessages& returned = its.returned_credit.emplace_back(DeliverMessages{queue, consumer, {}});
    (record.subscription->on_demand ? returned.unused : returned.revoked) = credit;
  }
  return all;
}

}  // namespace braid::amqp
