// Braid, Apache-2.0.
//
// What follows from a queue's events: what expires or is too much leaves at the head, what is ready goes to whoever has
// credit. Work is done in slices, so that one queue never keeps its loop from the others.
#include <algorithm>
#include <utility>

#include "persistence/queue/queue.hpp"

#include "model/portion.hpp"
#include "persistence/queue/carrier.hpp"

namespace braid {
namespace {

constexpr std::uint32_t kReadBytes = 256u << 10;
/// What a queue without consumers keeps of its log at most.
constexpr std::uint64_t kUnusedBytes = 4u << 10;
constexpr std::uint32_t kPumpMessages = 4096;  ///< handled in one pump
constexpr std::uint64_t kPumpBytes = 4u << 20;
/// Dead letters that are on their way to be stored elsewhere.
constexpr std::size_t kDeadOutputs = 64;
constexpr std::uint32_t kDeadMessages = 256;  ///< in one output
constexpr std::uint32_t kLargestShare = 256;

}  // namespace

void Queue::release_retries(QueueOutput& out) {
  retries_.start_delays(now_);
  while (const auto range = retries_.take_due(now_)) {
    Level& its = level(range->priority);
    for (Offset at = range->first; at.value < range->first.value + range->count; ++at.value)
      if (its.cursor.holder(at) == kDelayed) give_back(its, at, false);
    work_ += range->count;
    if (work_ < portion(kPumpMessages) / 2) continue;
    out.again = true;
    return;
  }
}

void Queue::pump(Timestamp now, QueueOutput& out, const DropPolicy* drop_policy) {
  drop_policy_ = drop_policy;
  now_ = std::max(now_, now);
  work_ = 0;
  head_expires_ = false;
  for (auto& each : levels_)
    if (each && !count_bytes(*each, out)) return;
  if (!settings_.dead_letter && !recall_dead()) {
    out.again = out.changed = true;
    return;
  }
  const bool asked = !gets_.empty();
  if (!retries_.empty()) release_retries(out);
  serve_gets(out);
  serve_consumers(out);
  if (!on_demand_.empty()) tell_on_demand(out);
  // What somebody waits for is not too much.
  if (gets_.empty() && (waiting_.empty() || ready() == 0 || waits_for_group_)) drop_over_limit(out);
  for (auto& each : levels_)
    if (each) each->arrived_from = Offset(INT64_MAX);
  if (!out.again) watch_head(out);
  route_dead(out);
  if (const auto due = retries_.next_due(); due && (!out.wake_at || *due < *out.wake_at)) out.wake_at = due;
  if (work_ >= portion(kPumpMessages)) out.again = true;
  out.changed = work_ > 0;
  for (const Holder number : served_) holders_[number].delivery = SIZE_MAX;
  served_.clear();
  if (subscribed_ > 0 || asked || out.again) return;
  const bool drops = settings_.overflow == Overflow::drop_head && (settings_.max_length || settings_.max_length_bytes);
  for (auto& each : levels_)  // nobody is there to take what was read ahead
    if (each && each->readers[kFresh].bytes() > (drops ? portion(kReadBytes, 128) : kUnusedBytes))
      each->readers[kFresh].clear();
}

void Queue::read(Level& level, Stream stream, Offset from, QueueOutput& out) {
  if (level.reading[stream]) return;
  level.reading[stream] = true;
  level.readers[stream].clear();
  std::uint32_t bytes = stream == kFresh ? portion(kReadBytes, 128) : portion(kReadBytes, 128) / 8;
  // One batch will do when nobody wants messages and all there is to find out is when the head expires.
  if (stream != kDeadLetters && subscribed_ == 0 && gets_.empty() && work_ == 0 && !over_limit()) bytes = 1;
  if (stream == kDeadLetters && dead_crowded_) bytes = 1;  // an output has no more
  out.reads.push_back({level.priority, stream, from, bytes});
}

void Queue::count_anew_if_rough(Level& level) {
  if (!level.is_rough || !settings_.max_length_bytes) return;
  level.is_rough = false;
  remove_ready(level, level.ready_bytes);
  level.uncounted = level.cursor.first_ready(level.cursor.first());
  level.uncounted_end = level.recounted_end = level.cursor.end();
  level.readers[kFresh].clear();  // it would take what has come back, and lies before its batches, for a gap
}

bool Queue::count_bytes(Level& level, QueueOutput& out) {
  MessageReader& reader = level.readers[kFresh];
  while (level.is_counting()) {
    if (level.reading[kFresh]) return false;
    level.kept_end = Offset(-1);  // the position changes, also if there is nothing more to be found
    const Offset at = level.uncounted = level.cursor.first_ready(level.uncounted);
    if (at >= level.uncounted_end) break;
    MessageReader::Message message;
    switch (reader.find(at, message)) {
      case MessageReader::Look::wanted:
        read(level, kFresh, at, out);
        return false;
      case MessageReader::Look::gone:
        level.uncounted = reader.gone_until();
        break;
      case MessageReader::Look::found:
        add_ready(level, message.bytes);
        level.uncounted = Offset(at.value + 1);
        break;
    }
    out.changed = true;
    if (++work_ >= portion(kPumpMessages)) {
      out.again = true;
      return false;
    }
  }
  return true;
}

void Queue::watch_head(QueueOutput& out) {
  const auto top =
      std::find_if(levels_.rbegin(), levels_.rend(), [](const auto& each) { return each && each->cursor.ready() > 0; });
  if (top == levels_.rend()) return;
  const Offset first = (*top)->cursor.peek()->first;
  if (watched_.level != top->get() || watched_.offset != first || watched_.expires <= now_.value) {
    Head head;
    if (look(head, out) != Look::found) return;
    watched_ = {head.level, head.ready.first, expires(head.message)};
  }
  if (watched_.expires == MessageReader::kNever) return;
  head_expires_ = true;
  out.wake_at = Timestamp(watched_.expires);
}

std::int64_t Queue::expires(const MessageReader::Message& message) const {
  if (settings_.message_ttl_ms == kNothingExpires) return MessageReader::kNever;
  std::int64_t left = message.expiration_ms;
  if (settings_.message_ttl_ms) left = std::min(left, *settings_.message_ttl_ms);
  if (left == MessageReader::kNever || message.arrived.value > MessageReader::kNever - left)
    return MessageReader::kNever;
  return message.arrived.value + left;
}

bool Queue::is_expired(const Level& level, Offset offset, const MessageReader::Message& message) const {
  const std::int64_t at = expires(message);
  if (at > now_.value) return false;
  // A time to live of nothing still lets it through to a consumer that is waiting for it.
  return !(offset >= level.arrived_from && at >= message.arrived.value && !waiting_.empty() &&
           (settings_.message_ttl_ms == 0 || message.expiration_ms == 0));
}

Queue::Look Queue::look(Head& head, QueueOutput& out) {
  for (std::size_t i = levels_.size(); i-- > 0;) {
    if (!levels_[i]) continue;
    Level& level = *levels_[i];
    while (const auto ready = level.cursor.peek()) {
      const Stream stream = ready->returned ? kReturned : kFresh;
      MessageReader& reader = level.readers[stream];
      head = {&level, *ready, &reader, {}};
      if (level.reading[stream]) return Look::waiting;
      switch (reader.find(ready->first, head.message)) {
        case MessageReader::Look::wanted:
          read(level, stream, ready->first, out);
          return Look::waiting;
        case MessageReader::Look::gone:
          lose(level, *ready, reader.gone_until());
          break;
        case MessageReader::Look::found:
          if (is_expired(level, ready->first, head.message))
            remove(head, DeadReason::expired);
          else if ((excess_ > 0 || excess_bytes_ > 0) && over_limit())
            remove(head, DeadReason::maxlen);
          else
            return Look::found;
          break;
      }
      if (++work_ >= portion(kPumpMessages) || level.is_counting()) {
        out.again = true;
        return Look::waiting;
      }
    }
  }
  return Look::none;
}

Queue::Look Queue::look_for_delivery(Head& head, QueueOutput& out) {
  for (;;) {
    const Look found = look(head, out);
    if (found != Look::found || !drop_policy_) return found;
    const decltype(spared_) place{head.level, head.ready.first};
    if (spared_ == place || !(*drop_policy_)(head.message)) {
      spared_ = place;
      return found;
    }
    remove(head, DeadReason::maxlen);
    if (++work_ < portion(kPumpMessages)) continue;
    out.again = true;
    return Look::waiting;
  }
}

void Queue::lose(Level& level, const QueueCursor::Ready& ready, Offset until) {
  const std::int64_t count = std::min<std::int64_t>(ready.count, until.value - ready.first.value);
  level.cursor.discard(ready.first, static_cast<std::uint32_t>(std::max<std::int64_t>(count, 1)));
  if (ready.first >= level.recounted_end) level.is_rough = true;  // how many bytes these had nobody knows any more
  remove_ready(level, 0);
  count_anew_if_rough(level);
}

void Queue::remove(const Head& head, DeadReason reason) {
  Level& level = *head.level;
  if (settings_.dead_letter) {
    level.cursor.hold(head.ready.first, dead_holder(reason), head.message.bytes);
    level.held_bytes += head.message.bytes;
    add_dead(level, head.ready.first, reason);
  } else {
    level.cursor.discard(head.ready.first, 1);
  }
  remove_ready(level, head.message.bytes);
  excess_ -= std::min<std::uint64_t>(excess_, 1);
  excess_bytes_ -= std::min<std::uint64_t>(excess_bytes_, head.message.bytes);
}

bool Queue::over_limit() const {
  return (settings_.max_length && ready() > *settings_.max_length) ||
         (settings_.max_length_bytes && ready_bytes_ > *settings_.max_length_bytes && ready() > 0);
}

void Queue::note_excess() {
  if (settings_.overflow != Overflow::drop_head || !gets_.empty() || !waiting_.empty()) return;
  excess_ = settings_.max_length ? ready() - std::min(ready(), *settings_.max_length) : 0;
  excess_bytes_ = ready_bytes_ - std::min(ready_bytes_, settings_.max_length_bytes.value_or(UINT64_MAX));
}

void Queue::drop_over_limit(QueueOutput& out) {
  excess_ = excess_bytes_ = 0;
  if (settings_.overflow != Overflow::drop_head) return;
  while (over_limit() && work_ < portion(kPumpMessages)) {
    if (!settings_.dead_letter && !settings_.max_length_bytes) {  // no need to look at them
      Level& level = **std::find_if(levels_.rbegin(), levels_.rend(),
                                    [](const auto& each) { return each && each->cursor.ready() > 0; });
      const auto first = level.cursor.peek();
      const std::uint64_t bytes_each = level.ready_bytes / level.cursor.ready();
      const auto count =
          static_cast<std::uint32_t>(std::min<std::uint64_t>(first->count, ready() - *settings_.max_length));
      level.cursor.discard(first->first, count);
      level.is_rough = true;
      remove_ready(level, bytes_each * count);
      work_ += count;
      continue;
    }
    Head head;
    if (look(head, out) != Look::found) return;
    if (!over_limit()) return;  // some had expired
    remove(head, DeadReason::maxlen);
    ++work_;
  }
}

MessageRun Queue::take(Head& head, std::uint32_t messages, std::uint64_t bytes, Holder holder, bool no_ack,
                       std::uint64_t& taken) {
  Level& level = *head.level;
  MessageReader& reader = *head.reader;
  const Offset first = head.ready.first;
  if (drop_policy_) [[unlikely]] {
    messages = 1;
    spared_.first = nullptr;
  }
  MessageRun run;
  run.batch_offset = reader.batch_offset();
  run.batch_timestamp = reader.batch_timestamp();
  run.first = first;
  run.priority = level.priority;
  run.deliveries = head.ready.deliveries;
  run.redelivered = head.ready.returned || first < level.delivered;
  std::int64_t behind =
      std::min(first.value + std::int64_t{std::min(messages, head.ready.count)}, reader.batch_end().value);
  if (!head.ready.returned && first < level.delivered) behind = std::min(behind, level.delivered.value);
  if (!level.amendments.empty()) [[unlikely]] {
    behind = std::min(behind, level.amendments.run_end(first).value);
    run.amendment = level.amendments.of(first);
  }
  const Bytes& batch = reader.batch();
  const std::uint32_t begin = head.message.begin;
  std::uint32_t end = begin;
  MessageReader::Message message = head.message;
  std::uint64_t bodies = 0;
  taken = 0;
  for (std::int64_t at = first.value; at < behind; ++at) {
    if (at > first.value) {
      if (taken >= bytes || reader.find(Offset(at), message) != MessageReader::Look::found ||
          message.group != head.message.group || is_expired(level, Offset(at), message))
        break;
    }
    end = message.end;
    taken += message.end - message.begin;
    bodies += message.bytes;
    if (!no_ack) level.cursor.hold(Offset(at), holder, message.bytes);
    ++run.count;
  }
  run.records = batch.slice(begin, end - begin);
  if (no_ack)
    level.cursor.discard(first, run.count);
  else
    level.held_bytes += bodies;
  remove_ready(level, bodies);
  work_ += run.count;
  return run;
}

void Queue::serve_gets(QueueOutput& out) {
  for (const std::uint64_t token : std::exchange(ended_gets_, {})) out.got.push_back({token, std::nullopt, ready()});
  while (!gets_.empty()) {
    Head head;
    const Look found = look_for_delivery(head, out);
    if (found == Look::waiting) return;
    const Get get = gets_.front();
    gets_.pop_front();
    Consumer& consumer = holders_[get.holder];
    QueueOutput::Got got;
    got.token = get.token;
    if (found == Look::found) {
      std::uint64_t taken;
      got.run = take(head, 1, 0, get.holder, get.no_ack, taken);
      if (!get.no_ack) ++consumer.held;
    }
    got.ready = ready();
    out.got.push_back(std::move(got));
    release(consumer);
  }
}

std::uint32_t Queue::share(const Consumer& consumer) const {
  std::uint64_t most =
      consumer.settings.no_ack || consumer.settings.prefetch == 0
          ? portion(kPumpMessages)
          : consumer.settings.prefetch - std::min<std::uint64_t>(consumer.held, consumer.settings.prefetch);
  if (consumer.settings.granted) most = consumer.credit;
  if (consumer.settings.on_demand) most = std::min(most, consumer.credit);
  // Alone it may have all. Else they take turns, one message each while there are few.
  const std::size_t others = waiting_.begin()->second.size();
  if (others > 0) {
    const std::uint64_t each = ready() / (others + 1);
    most = std::min<std::uint64_t>(most, each <= 16 ? 1 : std::min<std::uint64_t>(each, kLargestShare));
  }
  return static_cast<std::uint32_t>(std::min<std::uint64_t>(most, portion(kPumpMessages)));
}

void Queue::serve_consumers(QueueOutput& out) {
  std::uint64_t sent = 0;
  waits_for_group_ = false;
  while (!waiting_.empty()) {
    if (work_ >= portion(kPumpMessages) || sent >= kPumpBytes) {
      out.again = true;
      return;
    }
    Head head;
    if (look_for_delivery(head, out) != Look::found) return;
    if (head.message.group != 0) [[unlikely]] {
      Consumer* owner = choose_for_group(head.message.group);
      waits_for_group_ = !owner;
      if (!owner) return;
      // Its place in line moves to the front, and the line of its priority is the one that is served.
      enlist(*owner);
      const auto line = waiting_.find(owner->settings.priority);
      line->second.splice(line->second.begin(), line->second, owner->in_line);
      sent += serve_first_of(line, head, out);
      continue;
    }
    sent += serve_first_of(waiting_.begin(), head, out);
  }
}

std::uint64_t Queue::serve_first_of(Lines::iterator line, Head& head, QueueOutput& out) {
  Consumer& consumer = holders_[line->second.front()];
  line->second.pop_front();
  consumer.enlisted = false;
  std::uint64_t taken = 0;
  if (can_take(consumer)) {
    MessageRun run = take(head, share(consumer), static_cast<std::uint64_t>(consumer.window), consumer.number,
                          consumer.settings.no_ack, taken);
    if (!consumer.settings.no_ack) consumer.held += run.count;
    if (consumer.settings.granted || consumer.settings.on_demand) consumer.credit -= run.count;
    consumer.window -= static_cast<std::int64_t>(taken);
    auto& delivery = delivery_to(consumer, out);
    delivery.messages += run.count;
    delivery.bytes += taken;
    delivery.runs.push_back(std::move(run));
    enlist(consumer);
  }
  if (line->second.empty()) waiting_.erase(line);
  return taken;
}

/// Credit of theirs is shared with other queues: what is of no use here goes back, and is asked for when it is.
void Queue::tell_on_demand(QueueOutput& out) {
  for (const Holder number : on_demand_) {
    Consumer& consumer = holders_[number];
    if (consumer.settings.selects) {
      tell_selecting(consumer, out);
      continue;
    }
    const bool drains = !consumer.settings.on_demand;  // and waits for its window
    const bool is_blocked = waits_for_group_ && is_open(consumer);
    const bool finds = ready() > 0 && !is_blocked && (is_open(consumer) || (drains && consumer.window <= 0));
    if (consumer.credit > 0 && !finds) {
      delivery_to(consumer, out).unused = static_cast<std::uint32_t>(std::exchange(consumer.credit, 0));
      delist(consumer);
    }
    if (!drains && consumer.credit == 0 && finds && !std::exchange(consumer.told, true))
      delivery_to(consumer, out).wants = true;
  }
  std::erase_if(on_demand_, [this](Holder number) {
    const Consumer& consumer = holders_[number];
    return !consumer.settings.on_demand && !consumer.settings.selects && consumer.credit == 0;
  });
}

void Queue::tell_selecting(Consumer& consumer, QueueOutput& out) {
  if (!is_open(consumer)) {  // another is the single active one: what it has seen meanwhile, it could not have
    consumer.readied = consumer.returns = 0;
    return;
  }
  if (ready() == 0 || std::exchange(consumer.readied, readied_) == readied_) return;
  QueueOutput::Delivery& delivery = delivery_to(consumer, out);
  delivery.wants = true;
  delivery.returned = std::exchange(consumer.returns, returns_) != returns_;
}

QueueOutput::Delivery& Queue::delivery_to(Consumer& consumer, QueueOutput& out) {
  if (consumer.delivery == SIZE_MAX) {
    consumer.delivery = out.deliveries.size();
    served_.push_back(consumer.number);
    out.deliveries.emplace_back().to = consumer.key;
  }
  return out.deliveries[consumer.delivery];
}

bool Queue::recall_dead() {
  dead_.splice(dead_.end(), dead_put_off_);
  dead_.splice(dead_.end(), dead_refused_);
  for (; !dead_.empty() && work_ < portion(kPumpMessages); ++work_) {
    const DeadRange one = dead_.front().part(0, 1);
    dead_.front() = dead_.front().part(1, dead_.front().count - 1);
    if (dead_.front().count == 0) dead_.pop_front();
    if (one.reason == DeadReason::rejected || one.reason == DeadReason::delivery_limit) {
      bury(one);
      continue;
    }
    Level& level = this->level(one.priority);
    if (level.cursor.holder(one.first) != one.holder) continue;
    if (one.holder != kDead) --kept_dead_, kept_dead_bytes_ -= level.cursor.bytes(one.first);
    give_back(level, one.first, false);
  }
  return dead_.empty();
}

void Queue::route_dead(QueueOutput& out) {
  if (dead_retry_at_ && now_ >= *dead_retry_at_) {
    dead_retry_at_.reset();
    try_dead_again(kDeadRetries);
  }
  send_dead(out);
  if (has_dead_to_try_again() && dead_.empty() && dead_sent_.empty() && !dead_retry_at_)
    dead_retry_at_ = Timestamp(now_.value + kDeadRetryMs);
  if (dead_retry_at_ && (!out.wake_at || *dead_retry_at_ < *out.wake_at)) out.wake_at = dead_retry_at_;
}

void Queue::send_dead(QueueOutput& out) {
  while (dead_taken_ && !dead_.empty() && dead_sent_.size() < (dead_crowded_ ? 1 : kDeadOutputs)) {
    DeadRange& range = dead_.front();
    Level& level = this->level(range.priority);
    MessageReader& reader = level.readers[kDeadLetters];
    if (level.reading[kDeadLetters]) return;
    MessageReader::Message message;
    switch (reader.find(range.first, message)) {
      case MessageReader::Look::wanted:
        return read(level, kDeadLetters, range.first, out);
      case MessageReader::Look::gone:
        bury(range.part(0, 1));
        range.first = Offset(range.first.value + 1);
        if (--range.count == 0) dead_.pop_front();
        continue;
      case MessageReader::Look::found:
        break;
    }
    MessageRun run;
    run.batch_offset = reader.batch_offset();
    run.batch_timestamp = reader.batch_timestamp();
    run.first = range.first;
    run.priority = range.priority;
    run.redelivered = true;
    run.deliveries = level.cursor.deliveries(range.first);
    run.amendment = level.amendments.of(range.first);
    const std::uint32_t begin = message.begin;
    std::uint32_t end = message.end;
    const Offset behind = std::min(reader.batch_end(), level.amendments.run_end(range.first));
    const auto most = static_cast<std::uint32_t>(
        std::min<std::int64_t>({range.count, kDeadMessages, behind.value - range.first.value}));
    for (run.count = 1; run.count < most; ++run.count) {
      const Offset next(range.first.value + run.count);
      if (level.cursor.deliveries(next) != run.deliveries || reader.find(next, message) != MessageReader::Look::found)
        break;
      end = message.end;
    }
    run.records = reader.batch().slice(begin, end - begin);
    const std::uint64_t token = next_token_++;
    dead_sent_.emplace(token, range.part(0, run.count));
    out.dead.push_back({token, range.reason, {}});
    range = range.part(run.count, range.count - run.count);
    out.dead.back().runs.push_back(std::move(run));
    if (range.count == 0) dead_.pop_front();
  }
}

}  // namespace braid
