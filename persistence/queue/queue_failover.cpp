// Braid, Apache-2.0.
//
// A new leader knows nothing of consumers, and may lack their last acknowledgements. Their nodes tell it both.
#include <algorithm>

#include "persistence/queue/queue.hpp"

namespace braid {

template <class Each>
void Queue::for_each_ready(std::uint8_t priority, Offset first, std::uint32_t count, Each each) {
  Level* const level = find_level(priority);
  if (!level || first.value < 0 || first >= level->cursor.end()) return;
  const Offset end = std::min(Offset(first.value + count), level->cursor.end());
  for (Offset at = level->cursor.first_ready(first); at < end; at = level->cursor.first_ready(Offset(at.value + 1))) {
    level->is_rough = true;
    each(*level, at, static_cast<std::uint32_t>(level->ready_bytes / level->cursor.ready()));
  }
  count_anew_if_rough(*level);
}

void Queue::hold_again(const ConsumerKey& key, std::uint8_t priority, Offset first, std::uint32_t count) {
  Consumer& consumer = consumer_for(key);
  for_each_ready(priority, first, count, [&](Level& level, Offset offset, std::uint32_t bytes) {
    level.cursor.hold(offset, consumer.number, bytes);
    level.held_bytes += bytes;
    ++consumer.held;
    remove_ready(level, bytes);
  });
  release(consumer);
}

void Queue::settle_again(std::uint8_t priority, Offset first, std::uint32_t count, Settlement settlement) {
  if (Level* const level = find_level(priority); level && settlement == Settlement::finish)
    acknowledge(*level, first, count, kReceived);
  for_each_ready(priority, first, count, [&](Level& level, Offset offset, std::uint32_t bytes) {
    if (settlement != Settlement::receive)
      return void(take_out(priority, offset, bytes, settlement == Settlement::reject));
    level.cursor.hold(offset, kReceived, bytes);
    level.held_bytes += bytes;
    ++level.received;
    remove_ready(level, bytes);
  });
}

void Queue::activate_again(const ConsumerKey& key) {
  Consumer* const consumer = find_consumer(key);
  if (!settings_.single_active_consumer || !consumer || !consumer->subscribed) return;
  if (active_ != 0 && holders_[active_].held > 0) return;
  active_ = consumer->number;
  choose_active();
  enlist(*consumer);
}

}  // namespace braid
