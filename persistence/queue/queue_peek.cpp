// Braid, Apache-2.0.
//
// For who reads the queue's log beside its consumers: an operator, or a consumer that selects.
#include "persistence/queue/queue.hpp"

namespace braid {

Offset Queue::first_ready(std::uint8_t priority, Offset from) const {
  return priority < levels_.size() && levels_[priority] ? levels_[priority]->cursor.first_ready(from) : end(priority);
}

void Queue::tell_past(MessageRun& one) const {
  const Level& level = *levels_.at(one.priority);
  one.redelivered =
      one.first < level.cursor.next() || one.first < level.delivered || level.cursor.is_returned(one.first);
  one.deliveries = level.cursor.deliveries(one.first);
  one.amendment = level.amendments.of(one.first);
}

bool Queue::take_out(std::uint8_t priority, Offset offset, std::uint64_t bytes, bool is_rejected) {
  Level* level = find_level(priority);
  if (!level) return false;
  if (is_rejected && settings_.dead_letter) {
    if (offset >= level->cursor.end() || level->cursor.first_ready(offset) != offset) return false;
    level->cursor.hold(offset, dead_holder(DeadReason::rejected), static_cast<std::uint32_t>(bytes));
    level->held_bytes += bytes;
    add_dead(*level, offset, DeadReason::rejected);
  } else if (!level->cursor.take_out(offset)) {
    return false;
  }
  remove_ready(*level, level->is_counted(offset) ? bytes : 0);
  return true;
}

bool Queue::claim(const ConsumerKey& key, MessageRun& one) {
  Consumer* consumer = find_consumer(key);
  Level* level = find_level(one.priority);
  RecordView record;
  if (!consumer || !is_open(*consumer) || !level || one.first >= level->cursor.end() ||
      level->cursor.first_ready(one.first) != one.first || !RunWalker(one).next(record))
    return false;
  tell_past(one);
  const auto bytes = static_cast<std::uint32_t>(record.value.value_or("").size());
  level->cursor.hold(one.first, consumer->number, bytes);
  level->held_bytes += bytes;
  ++consumer->held;
  remove_ready(*level, level->is_counted(one.first) ? bytes : 0);
  return true;
}

}  // namespace braid
