// Braid, Apache-2.0.
//
// For an operator who reads the queue's log beside its consumers.
#include "persistence/queue/queue.hpp"

namespace braid {

Offset Queue::first_ready(std::uint8_t priority, Offset from) const {
  return priority < levels_.size() && levels_[priority] ? levels_[priority]->cursor.first_ready(from) : end(priority);
}

void Queue::tell_past(MessageRun& one) const {
  const Level& level = *levels_.at(one.priority);
  one.redelivered = one.first < level.cursor.next() || one.first < level.delivered;
  one.deliveries = level.cursor.deliveries(one.first);
}

bool Queue::take_out(std::uint8_t priority, Offset offset, std::uint64_t bytes) {
  Level* level = find_level(priority);
  if (!level || !level->cursor.take_out(offset)) return false;
  remove_ready(*level, bytes);
  return true;
}

}  // namespace braid
