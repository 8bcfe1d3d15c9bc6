// Braid, Apache-2.0.
//
// The events of a queue. Its consumers: queue_consumers.cpp. Its dead letters: queue_dead.cpp.
// What follows from them all: queue_pump.cpp.
#include "persistence/queue/queue.hpp"

#include <algorithm>
#include <cassert>
#include <utility>

#include "model/portion.hpp"

namespace braid {
namespace {

/// What was appended just now is kept for consumers that keep up, up to here; behind it they read the log.
constexpr std::uint64_t kFedBytes = 256u << 10;

bool has_left(const QueueCursor& cursor, Offset offset) {
  if (offset < cursor.first() || offset >= cursor.end()) return true;
  return !cursor.is_returned(offset) && !cursor.holder(offset) && cursor.first_ready(offset) != offset;
}

}  // namespace

Queue::Level& Queue::level(std::uint8_t priority) {
  if (levels_.size() <= priority) levels_.resize(priority + 1u);
  auto& level = levels_[priority];
  if (!level) {
    level = std::make_unique<Level>();
    level->priority = priority;
  }
  return *level;
}

void Queue::change(const QueueSettings& settings) {
  const bool durable = settings_.durable;
  const std::uint8_t priorities = settings_.max_priority;
  settings_ = settings;
  settings_.durable = durable;
  settings_.max_priority = priorities;
  watched_ = {};
  for (auto& level : levels_)
    if (level) count_anew_if_rough(*level);
  choose_active();
  if (!settings_.single_active_consumer)
    for (Consumer& consumer : holders_) enlist(consumer);
}

// -- the log ----------------------------------------------------------------------------------------------------------

bool Queue::restore(std::uint8_t priority, const Stored& stored) {
  Level& level = this->level(priority);
  bool sound = true;
  Offset first = stored.log_start, delivered = first, counted = first;
  std::uint64_t bytes = 0;
  if (!stored.position.empty()) {
    ByteReader in(stored.position);
    const auto offset = [&] { return Offset(static_cast<std::int64_t>(in.varint() & INT64_MAX)); };
    first = std::max(first, offset());
    delivered = offset();
    counted = offset();  // where the log ended then; 0 if its bytes were not known
    bytes = in.varint();
    sound = !in.failed() && in.remaining() == 0;
    if (!sound) first = delivered = counted = stored.log_start, bytes = 0;
  }
  // A torn tail may have taken messages whose acknowledgement was known: new ones will bear their offsets.
  if (first > stored.end) {
    first = stored.end;
    sound = false;
  }
  level.cursor = QueueCursor(first);
  level.cursor.extend(stored.end);
  level.delivered = std::min(delivered, stored.end);
  for (const auto& [page, value] : stored.pages) {
    if (page & Amendments::page_bit) {
      const Offset offset(static_cast<std::int64_t>(page & ~Amendments::page_bit));
      level.amendments.restore(offset, value);
      sound = sound && offset < stored.end;
      continue;
    }
    sound = level.cursor.restore_page(page, value) && sound;
    level.kept_pages.insert(page);
  }
  level.kept_first = first;
  const std::uint64_t dead_before = kept_dead_bytes_;
  for (Holder holder = QueueCursor::kFirstLasting; holder <= kLastDead; ++holder)
    level.cursor.each_held(holder, [&](Offset offset) {
      level.held_bytes += level.cursor.bytes(offset);
      add_dead(level, offset, static_cast<DeadReason>(holder - QueueCursor::kFirstLasting));
    });
  level.cursor.each_held(kReceived, [&](Offset offset) {
    level.held_bytes += level.cursor.bytes(offset);
    ++level.received;
  });
  const std::uint64_t dead = kept_dead_bytes_ - dead_before;
  // A limit needs them exactly: an error would stay until the queue is empty, which a full one may never be.
  const bool is_void = counted.value == 0 || counted > stored.end;  // or it has counted what is lost
  if (settings_.max_length_bytes && is_void) counted = first, bytes = 0;
  if (settings_.max_length_bytes) level.uncounted = counted, level.uncounted_end = stored.end;
  const bool is_guessed = !settings_.max_length_bytes && (stored.position.empty() || !stored.is_current);
  if (level.cursor.ready() == 0) return sound;
  add_ready(level, is_guessed ? stored.bytes : bytes - std::min(bytes, dead));
  level.is_rough = !settings_.max_length_bytes && (is_guessed || counted != stored.end || !stored.pages.empty());
  return sound;
}

std::uint32_t Queue::room(std::span<const std::uint32_t> sizes, bool may_drop) const {
  const auto count = static_cast<std::uint32_t>(sizes.size());
  if (may_drop && settings_.overflow == Overflow::drop_head) return count;
  if (!settings_.max_length && !settings_.max_length_bytes) return count;
  if (settings_.max_length == 0u || settings_.max_length_bytes == 0u) return 0;  // closed, whoever waits
  // The next pump gives consumers what they have credit for, so a burst is no more than its messages one by one. Not
  // where the limit would drop it if they left.
  std::uint64_t credit = 0, window = 0;
  for (const auto& [priority, line] : waiting_)
    for (const Holder number : line) {
      if (settings_.overflow == Overflow::drop_head || waits_for_group_ || credit >= ready() + expected_ + count) break;
      const Consumer& it = holders_[number];
      credit += it.settings.granted || it.settings.on_demand ? std::min<std::uint64_t>(it.credit, UINT32_MAX)
                : it.settings.no_ack || it.settings.prefetch == 0
                    ? UINT32_MAX
                    : it.settings.prefetch - std::min<std::uint64_t>(it.held, it.settings.prefetch);
      window += static_cast<std::uint64_t>(std::max<std::int64_t>(it.window, 0));
    }
  constexpr std::uint64_t record_bytes = 256;  // beside a body, generously: windows count it, and sizes do not
  std::uint32_t room = 0;
  std::uint64_t length = ready() + expected_, bytes = ready_bytes_ + expected_bytes_;
  const bool counts_dead = settings_.keep_dead_letters && kept_dead_ > 0;
  while (!counts_dead && room < count && length < credit && bytes + length * record_bytes < window)
    ++length, bytes += sizes[room++];
  if (room > 0) length = bytes = 0;
  if (counts_dead) length += kept_dead_, bytes += kept_dead_bytes_;
  // A message is let in while the queue is below its limit before it.
  while (room < count && length < settings_.max_length.value_or(UINT64_MAX) &&
         bytes < settings_.max_length_bytes.value_or(UINT64_MAX))
    ++length, bytes += sizes[room++];
  return room;
}

void Queue::arrived(std::uint8_t priority, const Bytes& batch, Offset base, std::uint32_t messages,
                    std::uint64_t bytes) {
  Level& level = this->level(priority);
  MessageReader& reader = level.readers[kFresh];
  // A count would take what has come back, and lies before this batch, for a gap.
  const bool is_next = level.cursor.next() == base && !level.reading[kFresh] && !level.is_counting();
  const bool follows = reader.empty() ? is_next : reader.loaded_end() == base;
  if (follows && (!waiting_.empty() || reader.empty()) && reader.bytes() + batch.size() <= portion(kFedBytes, 128))
    reader.feed(batch, base);
  level.arrived_from = std::min(level.arrived_from, base);
  level.cursor.extend(Offset(base.value + messages));
  add_ready(level, bytes);
}

void Queue::failed(std::uint8_t priority) {
  Level* level = find_level(priority);
  if (!level) return;
  level->readers[kFresh].clear();
  level->recounted_end = Offset(0);
}

void Queue::add_ready(Level& level, std::uint64_t bytes) {
  level.ready_bytes += bytes;
  ready_bytes_ += bytes;
  ++readied_;
}

void Queue::remove_ready(Level& level, std::uint64_t bytes) {
  if (level.cursor.ready() == 0) bytes = level.ready_bytes, level.is_rough = false;
  bytes = std::min(bytes, level.ready_bytes);
  level.ready_bytes -= bytes;
  ready_bytes_ -= bytes;
}

QueueCursor::Settled Queue::acknowledge(Level& level, Offset first, std::uint32_t count, Holder holder) {
  const auto settled = level.cursor.acknowledge(first, count, holder);
  level.held_bytes -= settled.bytes;
  if (holder == kReceived) level.received -= settled.messages;
  if (holder >= QueueCursor::kFirstLasting && holder <= kLastDead) {
    kept_dead_ -= settled.messages;
    kept_dead_bytes_ -= settled.bytes;
  }
  return settled;
}

void Queue::loaded(const QueueOutput::Read& read, Errc error, std::span<const Bytes> batches,
                   std::span<const Offset> bases, Offset behind_damage) {
  Level* level = find_level(read.priority);
  if (!level || read.stream >= kStreams) return;
  level->reading[read.stream] = false;
  MessageReader& reader = level->readers[read.stream];
  bool fed = false;
  for (std::size_t i = 0; i < batches.size() && i < bases.size(); ++i) fed = reader.feed(batches[i], bases[i]) || fed;
  // Found at once: a message before it that comes back or dies meanwhile must not be taken for a gap in the log.
  MessageReader::Message message;
  const auto found = fed ? reader.find(read.from, message) : MessageReader::Look::wanted;
  if (fed && read.stream == kReturned) {
    if (found == MessageReader::Look::found) return;
    const auto ready = level->cursor.peek();
    if (found == MessageReader::Look::gone && ready && ready->first == read.from)
      lose(*level, *ready, reader.gone_until());
    reader.clear();
    if (found == MessageReader::Look::gone) return;
  } else if (fed || error == Errc::storage_failed) {
    return;
  }
  // Nothing that could be read where a message was said to be: it is lost, and what comes behind it is looked for next.
  if (read.stream == kDeadLetters) {
    if (dead_.empty() || dead_.front().priority != read.priority || dead_.front().first != read.from) return;
    bury(dead_.front().part(0, 1));
    dead_.front().first = Offset(read.from.value + 1);
    if (--dead_.front().count == 0) dead_.pop_front();
    return;
  }
  const Offset behind = std::max(Offset(read.from.value + 1), behind_damage);
  if (level->uncounted == read.from) level->uncounted = behind;
  if (const auto ready = level->cursor.peek(); ready && ready->first == read.from) lose(*level, *ready, behind);
}

std::uint64_t Queue::ready() const {
  std::uint64_t ready = 0;
  for (const auto& level : levels_)
    if (level) ready += level->cursor.ready();
  return ready;
}

std::uint64_t Queue::held() const {
  std::uint64_t held = 0;
  for (const auto& level : levels_)
    if (level) held += level->cursor.held();
  return held;
}

std::uint64_t Queue::purge() {
  std::uint64_t purged = 0;
  retries_.start_delays(now_);
  while (const auto range = retries_.take_due(Timestamp(INT64_MAX)))
    purged += acknowledge(level(range->priority), range->first, range->count, kDelayed).messages;
  for (auto& level : levels_) {
    if (!level) continue;
    purged += level->cursor.discard_ready();
    level->readers[kFresh].clear();
    level->readers[kReturned].clear();
    remove_ready(*level, level->ready_bytes);
  }
  return purged;
}

bool Queue::idle() const {
  if (!by_key_.empty() || !ended_gets_.empty() || !dead_.empty() || !dead_sent_.empty() || has_dead_to_try_again() ||
      head_expires_ || expected_ > 0)
    return false;
  return std::all_of(levels_.begin(), levels_.end(), [](const auto& level) {
    return !level || (level->cursor.held() == level->received && !level->is_counting() &&
                      std::none_of(level->reading.begin(), level->reading.end(), [](bool reading) { return reading; }));
  });
}

// -- settling ---------------------------------------------------------------------------------------------------------

void Queue::requeue(Consumer& consumer, Level& level, Offset offset, Settlement how) {
  --consumer.held;
  const bool counted = how != Settlement::requeue_uncounted;
  const std::uint32_t tries = level.cursor.deliveries(offset) + 1u;
  if (counted && settings_.delivery_limit && tries > *settings_.delivery_limit) {
    if (!settings_.dead_letter) {
      acknowledge(level, offset, 1, consumer.number);
      return;
    }
    level.cursor.pass_on(offset, dead_holder(DeadReason::delivery_limit));
    add_dead(level, offset, DeadReason::delivery_limit);
    return;
  }
  const std::int64_t delay_ms =
      retry_delay_ms(settings_.delayed_retry, how == Settlement::requeue, counted ? tries : tries - 1);
  if (delay_ms == 0) return give_back(level, offset, counted);
  // The delivery is counted at once, so that the count survives a restart during the delay.
  const std::uint32_t bytes = level.cursor.bytes(offset);
  level.cursor.give_back(offset, counted);
  level.cursor.hold(offset, kDelayed, bytes);
  retries_.add(level.priority, offset, delay_ms);
}

void Queue::give_back(Level& level, Offset offset, bool counted) {
  const std::uint32_t bytes = level.cursor.bytes(offset);
  level.cursor.give_back(offset, counted);
  ++returns_;
  level.held_bytes -= bytes;
  add_ready(level, level.is_counted(offset) ? bytes : 0);
}

bool Queue::settle(const ConsumerKey& key, std::uint8_t priority, Offset first, std::uint32_t count,
                   Settlement settlement) {
  Consumer* consumer = find_consumer(key);
  Level* level = find_level(priority);
  if (!consumer) return true;
  if (level && settlement == Settlement::finish) acknowledge(*level, first, count, kReceived);
  if (!level || consumer->held == 0) return false;
  if (settlement == Settlement::acknowledge || (settlement == Settlement::reject && !settings_.dead_letter)) {
    consumer->held -= acknowledge(*level, first, count, consumer->number).messages;
  } else if (settlement != Settlement::finish) {
    const std::int64_t behind = std::min(first.value + static_cast<std::int64_t>(count), level->cursor.end().value);
    for (std::int64_t at = std::max(first.value, level->cursor.first().value); at < behind; ++at) {
      if (level->cursor.holder(Offset(at)) != consumer->number) continue;
      if (settlement == Settlement::receive) {
        --consumer->held;
        level->cursor.pass_on(Offset(at), kReceived);
        ++level->received;
      } else if (settlement == Settlement::reject) {
        --consumer->held;
        level->cursor.pass_on(Offset(at), dead_holder(DeadReason::rejected));
        add_dead(*level, Offset(at), DeadReason::rejected);
      } else {
        requeue(*consumer, *level, Offset(at), settlement);
      }
    }
  }
  if (yielding_ && consumer->held == 0) choose_active();
  enlist(*consumer);
  return release(*consumer);
}

bool Queue::amend(const ConsumerKey& key, std::uint8_t priority, Offset first, std::uint32_t count,
                  const Bytes& amendment, std::uint64_t room) {
  const Consumer* consumer = find_consumer(key);
  Level* level = find_level(priority);
  if (!consumer || !level) return true;
  const std::uint64_t most = std::min<std::uint64_t>(amended_bytes() + room, Amendments::most_bytes_of_queue);
  for (Offset at = first; at.value < first.value + count; ++at.value)
    if (level->cursor.holder(at) == consumer->number &&
        !level->amendments.merge(at, amendment, most - std::min(most, amended_bytes())))
      return false;
  return true;
}

std::uint64_t Queue::amended_bytes() const {
  std::uint64_t bytes = 0;
  for (const auto& level : levels_)
    if (level) bytes += level->amendments.memory_bytes();
  return bytes;
}

std::vector<Offset> Queue::received(std::uint8_t priority) {
  std::vector<Offset> all;
  if (Level* level = find_level(priority))
    level->cursor.each_held(kReceived, [&](Offset offset) { all.push_back(offset); });
  return all;
}

// -- the durable form -------------------------------------------------------------------------------------------------

void Queue::touch_positions() {
  for (auto& level : levels_)
    if (level) level->kept_next = Offset(-1);
}

std::vector<Queue::Change> Queue::changes(bool everything) {
  std::vector<Change> changes;
  for (auto& each : levels_) {
    if (!each) continue;
    Level& level = *each;
    QueueCursor& cursor = level.cursor;
    std::vector<std::uint64_t> pages;
    cursor.each_changed([&](std::uint64_t page) { pages.push_back(page); });
    if (everything) {
      pages = cursor.kept_pages();
      pages.insert(pages.end(), level.kept_pages.begin(), level.kept_pages.end());
      std::sort(pages.begin(), pages.end());
      pages.erase(std::unique(pages.begin(), pages.end()), pages.end());
    }
    const std::uint64_t front = static_cast<std::uint64_t>(cursor.first().value) / QueueCursor::kPageOffsets;
    // What leaves out of order moves no offset. Were its bytes counted after a crash, a limit would drop what fits,
    // and one may come at any time.
    if (everything || !pages.empty() || cursor.first() != level.kept_first || cursor.next() != level.kept_next ||
        cursor.end() != level.kept_end) {
      level.kept_first = cursor.first();
      level.kept_next = cursor.next();
      level.kept_end = cursor.end();
      ByteWriter out(32);
      out.varint(static_cast<std::uint64_t>(cursor.first().value));
      out.varint(static_cast<std::uint64_t>(std::max(cursor.next(), level.delivered).value));
      out.varint(level.is_rough || level.is_counting() ? 0 : static_cast<std::uint64_t>(cursor.end().value));
      // What is held comes back if nothing is written any more.
      out.varint(level.is_counting() ? 0 : level.ready_bytes + level.held_bytes);
      changes.push_back({level.priority, std::nullopt, out.finish()});
    }
    for (const std::uint64_t page : pages) {
      if (page < front) continue;
      Bytes value = cursor.encode_page(page);
      if (!value.empty()) {
        level.kept_pages.insert(page);
        changes.push_back({level.priority, page, std::move(value)});
      } else if (level.kept_pages.erase(page) > 0) {
        changes.push_back({level.priority, page, std::nullopt});
      }
    }
    while (!level.kept_pages.empty() && *level.kept_pages.begin() < front) {
      changes.push_back({level.priority, *level.kept_pages.begin(), std::nullopt});
      level.kept_pages.erase(level.kept_pages.begin());
    }
    if (level.amendments.empty()) continue;
    level.amendments.forget_if([&](Offset offset) { return has_left(cursor, offset); });
    level.amendments.each_change(everything, [&](Offset offset, std::optional<Bytes> value) {
      changes.push_back(
          {level.priority, Amendments::page_bit | static_cast<std::uint64_t>(offset.value), std::move(value)});
    });
  }
  return changes;
}

std::optional<Offset> Queue::first(std::uint8_t priority) const {
  if (priority >= levels_.size() || !levels_[priority]) return std::nullopt;
  return levels_[priority]->cursor.first();
}

Offset Queue::end(std::uint8_t priority) const {
  return priority < levels_.size() && levels_[priority] ? levels_[priority]->cursor.end() : Offset(0);
}

std::uint64_t Queue::loaded_bytes() const {
  std::uint64_t bytes = 0;
  for (const auto& level : levels_)
    if (level)
      for (const MessageReader& reader : level->readers) bytes += reader.bytes();
  return bytes;
}

void Queue::unload() {
  for (auto& level : levels_)
    if (level)
      for (MessageReader& reader : level->readers) reader.clear();
}

void Queue::compact() {
  unload();
  for (auto& level : levels_)
    if (level) level->cursor.compact();
}

bool Queue::is_plain() const {
  return std::all_of(levels_.begin(), levels_.end(), [](const auto& level) {
    if (!level) return true;
    const QueueCursor& cursor = level->cursor;
    return cursor.first() == cursor.next() && level->delivered <= cursor.first() &&
           cursor.ready() == static_cast<std::uint64_t>(cursor.end().value - cursor.first().value);
  });
}

std::uint64_t Queue::memory_bytes() const {
  std::uint64_t bytes = sizeof *this + holders_.size() * sizeof(Consumer) +
                        (dead_.size() + dead_refused_.size() + dead_put_off_.size()) * sizeof(DeadRange);
  for (const auto& level : levels_) {
    if (!level) continue;
    bytes += sizeof(Level) - sizeof(QueueCursor) + level->cursor.memory_bytes();
  }
  return bytes + loaded_bytes() + amended_bytes() + retries_.memory_bytes();
}

}  // namespace braid
