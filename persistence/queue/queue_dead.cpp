// Braid, Apache-2.0.
//
// A queue holds its dead letters until somebody has taken them. They are handed out in queue_pump.cpp.
#include <algorithm>
#include <cassert>

#include "persistence/queue/queue.hpp"

namespace braid {

Queue::Holder Queue::dead_holder(DeadReason reason) const {
  // What has expired dies again by itself after a restart. What was too much may fit by then; but a limit that is
  // lowered drops millions, and the durable form is made and read in one handler.
  constexpr std::uint64_t most_dropped = 1 << 16;
  const bool lasts = settings_.keep_dead_letters ||
                     (reason == DeadReason::maxlen ? kept_dead_ < most_dropped : reason != DeadReason::expired);
  return lasts ? static_cast<Holder>(QueueCursor::kFirstLasting + static_cast<Holder>(reason)) : kDead;
}

void Queue::add_dead(Level& level, Offset offset, DeadReason reason) {
  const Holder holder = *level.cursor.holder(offset);
  assert(holder < kOwnHolders);
  if (holder != kDead) {
    ++kept_dead_;
    kept_dead_bytes_ += level.cursor.bytes(offset);
  }
  append(dead_, {level.priority, reason, holder, offset, 1});
}

void Queue::append(std::list<DeadRange>& to, const DeadRange& range) {
  if (!to.empty()) {
    DeadRange& last = to.back();
    if (last.priority == range.priority && last.reason == range.reason && last.holder == range.holder &&
        last.first.value + last.count == range.first.value && last.count <= UINT32_MAX - range.count) {
      last.count += range.count;
      return;
    }
  }
  to.push_back(range);
}

void Queue::bury(const DeadRange& range) {
  acknowledge(level(range.priority), range.first, range.count, range.holder);
}

void Queue::dead_done(std::uint64_t token, bool done, std::span<const std::uint32_t> kept) {
  const auto sent = dead_sent_.find(token);
  if (sent == dead_sent_.end()) return;
  const DeadRange range = sent->second;
  dead_sent_.erase(sent);
  if (!done) {
    append(dead_put_off_, range);
  } else {
    std::uint32_t next = 0;
    for (const std::uint32_t place : kept) {
      if (place < next || place >= range.count) continue;
      if (place > next) bury(range.part(next, place - next));
      append(dead_refused_, range.part(place, 1));
      next = place + 1;
    }
    if (next < range.count) bury(range.part(next, range.count - next));
    if (kept.size() < range.count) try_dead_again(std::uint64_t{2} * (range.count - kept.size()));
  }
  if ((!done || !kept.empty()) && !dead_retry_at_) dead_retry_at_ = Timestamp(now_.value + kDeadRetryMs);
}

void Queue::try_dead_again(std::uint64_t messages) {
  for (std::list<DeadRange>* const line : {&dead_refused_, &dead_put_off_})
    for (std::uint64_t left = messages; left > 0 && !line->empty();) {
      DeadRange& range = line->front();
      const auto count = static_cast<std::uint32_t>(std::min<std::uint64_t>(range.count, left));
      append(dead_, range.part(0, count));
      left -= count;
      range = range.part(count, range.count - count);
      if (range.count == 0) line->pop_front();
    }
}

}  // namespace braid
