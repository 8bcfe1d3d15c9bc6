// Braid, Apache-2.0.
//
// Messages out: consumers and what they settle go to the queue, what the queue wants done goes to journal and sessions.
// Queues are pumped at the end of the turn, once for all that the turn brought.
#include <algorithm>

#include "actors/log/health/health_watch.hpp"
#include "actors/queues/extension_policy.hpp"
#include "actors/queues/host.hpp"
#include "cluster/shards/lane.hpp"
#include "model/portion.hpp"
#include "runtime/log.hpp"
#include "runtime/post_ahead.hpp"

namespace braid {
namespace {

constexpr std::int64_t kReadAgainMs = 1000;
constexpr std::size_t kPumpsPerTurn = 512, kCancelledPerTurn = 512;
/// Past so many on their way each queue has one: each holds messages in memory.
constexpr std::size_t kManyDeadOutputs = 1024;
/// Messages that are settled, or at least looked at, in a step (RequestGate).
constexpr std::size_t kSettledPerStep = 16;
/// Consumers that a queue looks through in a step, for the next active one or those on demand.
constexpr std::size_t kConsumersPerStep = 256;
/// A consumer of a queue of which so many are held is done with at once.
constexpr std::uint64_t kTakenBackAtOnce = 30'000;

QueueErrc to_queue_error(Queue::Refusal refusal) {
  switch (refusal) {
    case Queue::Refusal::none:
      return QueueErrc::none;
    case Queue::Refusal::in_use:
      return QueueErrc::in_use;
    case Queue::Refusal::single_active:
      return QueueErrc::single_active;
    case Queue::Refusal::too_many:
      return QueueErrc::overloaded;
  }
  return QueueErrc::overloaded;
}

}  // namespace

void QueueHostActor::start_consuming(const StartConsuming& request, Promise<ConsumeStarted> promise) {
  Row* row = is_session_queue(request.queue) ? session_row(request.queue) : find(request.queue);
  if (!row || !request.session) return promise.deliver({QueueErrc::unknown_queue, false});
  Active& active = activate(*row);
  const ConsumerKey key{session_of(request), request.consumer};
  if (is_session_queue(row->id)) cancel_other_consumers(*row, key);
  if (active.consumers.empty()) active.filter.reset();
  if (request.filter && active.filter && request.filter != active.filter)
    return promise.deliver({QueueErrc::in_use, false});
  const auto refusal = active.queue.consume(key, {.no_ack = request.no_ack,
                                                  .exclusive = request.exclusive,
                                                  .granted = request.granted,
                                                  .on_demand = request.on_demand,
                                                  .priority = request.priority,
                                                  .prefetch = request.prefetch,
                                                  .window_bytes = request.window_bytes,
                                                  .selects = request.selects});
  if (refusal != Queue::Refusal::none) return promise.deliver({to_queue_error(refusal), false});
  session(request.session, key.session).consumers.insert({row->id, request.consumer});
  active.consumers.insert(key);
  if (request.was_active) active.queue.activate_again(key);
  if (request.filter) active.filter = request.filter;
  if (request.bypass || request.has_destination)
    bypasses_[row->id] = {request.bypass, request.consumer, request.has_destination};
  row->had_consumers = true;
  row->renewed_ms = kNever;
  used(*row);
  // Ahead of what is published from now on (persistence/queue/position.hpp); a queue that never had a message too.
  if (active.queue.consumers() == 1 && row->is_stored() && !is_session_queue(row->id)) {
    if (!active.queue.first(0)) active.queue.restore(0, {});
    active.queue.touch_positions();
    mark_dirty(*row);
    flush();
  }
  schedule_pump(*row);
  ConsumeStarted started{QueueErrc::none, active.queue.is_active(key)};
  if (is_session_queue(row->id)) started.received = active.queue.received(0);
  promise.deliver(std::move(started));
}

void QueueHostActor::cancel_other_consumers(Row& row, const ConsumerKey& key) {
  std::erase_if(row.active->consumers, [&](const ConsumerKey& other) {
    if (other == key) return false;
    row.active->queue.stop(other, true, false);
    forget(row.id, other);
    mark_dirty(row);
    if (const auto session = sessions_.find(other.session); session != sessions_.end())
      send(session->second.handle, ConsumerCancelled{row.id, other.consumer, other.session});
    return true;
  });
}

void QueueHostActor::stop_consuming(const StopConsuming& request, Promise<ConsumeStopped> promise) {
  Row* row = find(request.queue);
  if (!row || !row->active) return promise.deliver({row ? QueueErrc::none : QueueErrc::unknown_queue});
  const ConsumerKey key{request.session, request.consumer};
  const auto finish = [this, queue = row->id, key](Promise<ConsumeStopped>& stop) {
    Row* stopping = find(queue);
    if (stopping && stopping->active && !stopping->active->queue.knows(key)) forget(queue, key);
    // Deliveries on their way are in the session's mailbox before this answer.
    stop.deliver({});
    if (stopping && stopping->active) stopped(*stopping, key);
  };
  if (request.requeue)
    return take_back(row->id, key, request.counted,
                     [finish, held = std::make_shared<Promise<ConsumeStopped>>(std::move(promise))] { finish(*held); });
  row->active->queue.stop(key, false, false);
  finish(promise);
}

void QueueHostActor::take_back(QueueId id, const ConsumerKey& key, bool counted, std::function<void()> finished) {
  Row* row = find(id);
  if (!row || !row->active) return finished();
  Queue& queue = row->active->queue;
  const std::uint64_t held = queue.held();
  gate_.spend(1 + held / kSettledPerStep);
  if (held <= portion(kTakenBackAtOnce)) {
    queue.stop(key, true, counted);
    return finished();
  }
  queue.stop(key, false, counted);
  Settle all{key.session, {}};
  for (std::size_t priority = 0; priority < queue.priorities(); ++priority) {
    const auto level = static_cast<std::uint8_t>(priority);
    for (Offset first = queue.first(level).value_or(queue.end(level)); first < queue.end(level);) {
      const std::int64_t count = std::min<std::int64_t>(queue.end(level).value - first.value, UINT32_MAX);
      all.ranges.push_back({id, key.consumer, first, static_cast<std::uint32_t>(count), level,
                            counted ? Settlement::requeue : Settlement::requeue_uncounted});
      first = Offset(first.value + count);
    }
  }
  gate_.go_on(this, [this, id, key, counted, finished = std::move(finished), all = std::move(all),
                     place = SettlePlace()]() mutable {
    flush();
    if (!settle_some(all, place)) return false;
    if (Row* back = find(id); back && back->active) back->active->queue.stop(key, true, counted);  // its single gets
    finished();
    return true;
  });
}

void QueueHostActor::stopped(Row& row, const ConsumerKey& key) {
  gate_.spend(row.active->queue.places_of_consumers() / kConsumersPerStep);
  row.active->consumers.erase(key);
  used(row);
  if (row.active->consumers.empty()) watch_expiry(row);
  // Without a consumer the position says again how far it has got.
  if (row.active->consumers.empty() && !is_session_queue(row.id)) row.active->queue.touch_positions();
  mark_dirty(row);
  schedule_pump(row);
  if (row.had_consumers && row.queue.settings.auto_delete) delete_if_abandoned(QueueId(row.id));
}

void QueueHostActor::keep_if_renewed(Row& row) {
  constexpr std::int64_t kLongestFencingMs = 10'000;
  if (loop().now_ms() - row.renewed_ms < kLongestFencingMs) row.had_consumers = false;
}

void QueueHostActor::delete_unless_renewed(const QueueId& queue) {
  Row* const row = find(queue);
  if (!row || (row->active && !row->active->consumers.empty())) return;
  keep_if_renewed(*row);
  if (row->had_consumers) return delete_if_abandoned(queue);
  // The next leader must not find the consumers in its position.
  activate(*row).queue.touch_positions();
  mark_dirty(*row);
}

void QueueHostActor::delete_if_abandoned(const QueueId& queue) {
  const Row* const row = find(queue);
  // A shard that is lost would tell the owner of an end that it cannot store.
  if (!row || row->shard->is_lost() || (row->active && !row->active->consumers.empty())) return;
  behind_letters(queue, [this, id = queue] {
    Row* left = find(id);
    if (!left || (left->active && !left->active->consumers.empty())) return;
    // Nobody waits for this end, and its client may declare and bind again before the disk has it.
    if (left->is_stored()) tell_owner({id, left->queue.name, left->queue.owner});
    erase(*left, [](Errc) {});
  });
}

void QueueHostActor::cancel_consumers(QueueId queue, const std::shared_ptr<std::set<ConsumerKey>>& consumers) {
  for (std::size_t told = 0; !consumers->empty(); ++told) {
    if (told == portion(kCancelledPerTurn))
      return loop().post(guard([this, queue, consumers] { cancel_consumers(queue, consumers); }));
    const ConsumerKey key = consumers->extract(consumers->begin()).value();
    if (const auto session = sessions_.find(key.session); session != sessions_.end())
      send(session->second.handle, ConsumerCancelled{queue, key.consumer, key.session});
  }
}

void QueueHostActor::grant(const GrantCredit& grant) {
  Row* row = find(grant.queue);
  if (!row || !row->active) return;
  Queue& queue = row->active->queue;
  const ConsumerKey key{grant.session, grant.consumer};
  if (const std::uint32_t revoked = grant.revokes > 0 ? queue.revoke(key, grant.revokes) : 0)
    if (const auto session = sessions_.find(grant.session); session != sessions_.end())
      send(session->second.handle,
           DeliverMessages{
               .queue = row->id, .consumer = grant.consumer, .runs = {}, .revoked = revoked, .session = grant.session});
  queue.grant(key, grant.messages, grant.bytes);
  if (grant.drain) queue.drain(key);
  schedule_pump(*row);
}

void QueueHostActor::get(const GetMessage& request, Promise<MessageGot> promise) {
  MessageGot refused;
  Row* row = is_session_queue(request.queue) ? session_row(request.queue) : find(request.queue);
  if (!row || !request.session) {
    refused.error = QueueErrc::unknown_queue;
    return promise.deliver(std::move(refused));
  }
  // Who empties the queue of a session that is over must not take it for empty.
  if (is_session_queue(request.queue) && arrived_end(request.queue, Offset{-1}).value >= 0) {
    refused.error = QueueErrc::overloaded;
    return promise.deliver(std::move(refused));
  }
  Active& active = activate(*row);
  const ConsumerKey key{session_of(request), request.consumer};
  if (is_session_queue(row->id)) cancel_other_consumers(*row, key);
  const std::uint64_t token = next_get_++;
  refused.error = to_queue_error(active.queue.get(key, request.no_ack, token));
  if (refused.error != QueueErrc::none) return promise.deliver(std::move(refused));
  session(request.session, key.session).consumers.insert({row->id, request.consumer});
  active.gets.insert(token);
  gets_.emplace(token, Get{key, std::move(promise)});
  used(*row);
  schedule_pump(*row);
}

void QueueHostActor::settle(const std::shared_ptr<const Settle>& settle) {
  SettlePlace place;
  if (settle_some(*settle, place)) return;
  gate_.go_on(this, [this, settle, place]() mutable {
    flush();  // so that what has changed does not come together
    return settle_some(*settle, place);
  });
}

bool QueueHostActor::settle_some(const Settle& settle, SettlePlace& place) {
  Row* row = nullptr;
  for (; place.range < settle.ranges.size(); place = {place.range + 1, 0}) {
    const Settle::Range& range = settle.ranges[place.range];
    if (!row || row->id != range.queue) {
      row = find(range.queue);
      if (!row || !row->active) {
        row = nullptr;
        continue;
      }
      mark_dirty(*row);
      schedule_pump(*row);
    }
    const ConsumerKey key{settle.session, range.consumer};
    const std::size_t per_step = settle.amendment.empty() ? kSettledPerStep : 1;
    while (place.messages < range.count) {
      const std::size_t steps = gate_.steps_left();
      if (steps == 0) return false;
      const auto count =
          static_cast<std::uint32_t>(std::min<std::size_t>(range.count - place.messages, steps * per_step));
      gate_.spend(1 + count / per_step);
      const Offset first(range.first.value + place.messages);
      place.messages += count;
      if (!settle.amendment.empty()) amend(*row, settle, {range.queue, range.consumer, first, count, range.priority});
      if (range.settlement == Settlement::acknowledge) count_traffic(*row, QueueTraffic::Event::acknowledged, count);
      if (range.settlement == Settlement::reject) count_traffic(*row, QueueTraffic::Event::discarded, count);
      if (!row->active->queue.settle(key, range.priority, first, count, range.settlement)) continue;
      forget(row->id, key);
      break;
    }
  }
  return true;
}

void QueueHostActor::amend(Row& row, const Settle& settle, const Settle::Range& part) {
  Queue& queue = row.active->queue;
  const std::uint64_t most = most_cached_bytes_ / 4;
  if (!queue.amend({settle.session, part.consumer}, part.priority, part.first, part.count, settle.amendment,
                   most - std::min(most, amended_bytes_)))
    BRAID_LOG_LIMITED(warning, "queues", {{"queue", row.queue.name}},
                      "there is no capacity to store the annotations of a returned message");
  count_amendments(row, queue.amended_bytes());
}

void QueueHostActor::count_amendments(Row& row, std::uint64_t bytes) {
  const std::uint64_t before = std::exchange(row.amended_bytes, bytes);
  amended_bytes_ += bytes - before;
  defined_.set(defined_.bytes() + bytes - before);
}

// -- pumping ----------------------------------------------------------------------------------------------------------

void QueueHostActor::schedule_pump(Row& row) {
  if (!row.active || std::exchange(row.active->pumping, true)) return;
  pumping_.push_back(row.id);
  if (std::exchange(pump_scheduled_, true)) return;
  loop().at_turn_end(guard([this] { pump_all(); }));
}

/// A message may be for a hundred thousand queues: so many a turn. And none while something large is half done: of what
/// comes back to a queue the first has to be delivered first.
void QueueHostActor::pump_all() {
  if (gate_.is_busy() && !is_fanning_out_) return loop().post(guard([this] { pump_all(); }));
  pump_scheduled_ = false;
  const std::size_t count = std::min(pumping_.size(), portion(kPumpsPerTurn));
  pumping_now_.assign(pumping_.begin(), pumping_.begin() + static_cast<std::ptrdiff_t>(count));
  pumping_.erase(pumping_.begin(), pumping_.begin() + static_cast<std::ptrdiff_t>(count));
  if (!pumping_.empty()) {
    pump_scheduled_ = true;
    post_ahead(loop(), guard([this] { pump_all(); }));
  }
  for (const QueueId id : pumping_now_) {
    Row* row = find(id);
    if (!row || !row->active) continue;
    row->active->pumping = false;
    pump(*row);
    if (endings_.contains(id) && !endings_.at(id).waits_for(*row))
      gate_.when_open(this, id, &QueueHostActor::go_on_ending);
  }
  pumping_now_.clear();
}

void QueueHostActor::pump(Row& row) {
  if (is_paused(row) || row.shard->is_lost()) return;
  Active& active = *row.active;
  active.compact = false;
  const auto wake = [this, id = row.id] {
    if (Row* woken = find(id)) schedule_pump(*woken);
  };
  if (!active.reservation.expired()) {
    active.wake_at.reset();
    active.wake = when([reservation = active.reservation] { return reservation.expired(); }, wake);
    return;
  }
  const Timestamp now = services_.expiry_clock.now();
  QueueOutput out;
  active.queue.dead_letters_crowded(dead_outputs_ >= portion(kManyDeadOutputs));
  const Queue::DropPolicy drop_policy = find_drop_policy(services_, row.queue.name, active.queue, now);
  const std::uint64_t depth = active.queue.ready() + active.queue.held();
  active.queue.pump(now, out, drop_policy ? &drop_policy : nullptr);
  if (const std::uint64_t left = active.queue.ready() + active.queue.held(); left < depth)
    count_traffic(row, QueueTraffic::Event::discarded, depth - left);
  for (auto& delivery : out.deliveries) {
    const auto session = sessions_.find(delivery.to.session);
    if (session == sessions_.end()) continue;  // its end is in our mailbox, and gives them back
    for (const MessageRun& run : delivery.runs) count_delivered(row, run);
    send(session->second.handle,
         DeliverMessages{row.id, delivery.to.consumer, std::move(delivery.runs), delivery.messages, delivery.bytes,
                         delivery.unused, delivery.wants, delivery.returned, 0, delivery.to.session});
  }
  for (auto& got : out.got) {
    active.gets.erase(got.token);
    if (auto get = gets_.extract(got.token)) {
      MessageGot reply;
      if (got.run) count_delivered(row, *got.run);
      if (got.run) reply.runs.push_back(std::move(*got.run));
      reply.ready = got.ready;
      if (!active.queue.knows(get.mapped().key)) forget(row.id, get.mapped().key);
      get.mapped().promise.deliver(std::move(reply));
    }
  }
  if (out.changed) mark_dirty(row);
  for (auto& dead : out.dead) route(row, std::move(dead));
  if (out.wake_at) {
    if (active.wake_at != out.wake_at || !active.wake.running()) {
      active.wake_at = out.wake_at;
      const auto left = std::clamp<std::int64_t>(out.wake_at->value - now.value, 1, kLongestTimerMs);
      active.wake = after(left, wake);
    }
  } else {
    active.wake.cancel();
  }
  if (row.unstored_bytes >= row.trim_at_bytes) {
    trim(row);
    row.trim_at_bytes = row.unstored_bytes + kTrimBytes;
  }
  // Past it a queue keeps nothing of what it does not deliver at once.
  if (loaded_bytes_ > most_cached_bytes_) active.queue.unload();
  const std::uint64_t loaded = active.queue.loaded_bytes();
  loaded_bytes_ += loaded - std::exchange(active.loaded_bytes, loaded);
  if (out.again && !std::exchange(active.pumping, true)) {
    // In one of the next turns, so that the others of this loop have theirs.
    loop().post(guard([this, id = row.id] {
      Row* next = find(id);
      if (!next || !next->active) return;
      next->active->pumping = false;
      schedule_pump(*next);
    }));
  }
  // Last: an answer that is there at once may pump again.
  for (const auto& wanted : out.reads) read(row, wanted);
}

void QueueHostActor::read(Row& row, const QueueOutput::Read& wanted) {
  row.shard->logs->read(
      {.partition = queue_partition(row.id, wanted.priority),
       .from = wanted.from,
       .limit = row.active->queue.end(wanted.priority),
       .max_bytes = wanted.max_bytes,
       .at_least_one = true,
       .with_base_offsets = true},
      guard([this, id = row.id, serial = row.active->serial, wanted](ReadResult result) {
        Row* reader = find(id);
        if (!reader || !reader->active || reader->active->serial != serial) return;
        Active& active = *reader->active;
        active.queue.loaded(wanted, result.error, result.batches, result.base_offsets, result.readable_from);
        if (result.error == Errc::storage_failed && result.batches.empty()) {
          active.wake_at.reset();
          active.wake = after(kReadAgainMs, [this, id] {
            if (Row* again = find(id)) schedule_pump(*again);
          });
          return;
        }
        if (result.error == Errc::damaged && !local_) {
          report_damage(services_, reader->shard->id,
                        {queue_partition(id, wanted.priority), wanted.from, Offset(result.readable_from.value - 1)});
          mark_dirty(*reader);
        } else if (result.batches.empty()) {
          BRAID_LOG_LIMITED(error, "queues", {{"queue", reader->queue.name}},
                            "message {} of priority {} can no longer be read and is skipped: {}", wanted.from.value,
                            wanted.priority, to_string(result.error));
          mark_dirty(*reader);
        }
        schedule_pump(*reader);
      }));
}

bool QueueHostActor::stop_routing() {
  if (std::exchange(routes_, false)) rows_.each([this](QueueId, Row& row) { write_true_position(row); });
  return dead_outputs_ > 0;
}

void QueueHostActor::route(Row& row, QueueOutput::Dead dead) {
  if (!routes_ || row.shard->is_draining) return;
  const auto settled = [this, id = row.id, serial = row.active->serial, of = row.shard->id, epoch = row.shard->epoch,
                        token = dead.token](const DeadLettersRouted& routed) {
    --dead_outputs_;
    if (Shard* const shard = find_shard(of); shard && shard->epoch == epoch) --shard->dead_outputs;
    Row* from = find(id);
    if (!from || !from->active || from->active->serial != serial) return;
    from->active->queue.dead_done(token, routed.done, routed.kept);
    mark_dirty(*from);
    schedule_pump(*from);
  };
  ++dead_outputs_;
  ++row.shard->dead_outputs;
  ask(
      this, listeners_[static_cast<std::size_t>(row.queue.owner)],
      DeadLetters{row.id, row.queue.name, row.queue.definition, dead.reason, std::move(dead.runs),
                  row.queue.settings.keep_dead_letters},
      [settled](const DeadLettersRouted& routed) { settled(routed); },
      [settled](const caf::error&) {
        settled({false, {}});
      });
}

}  // namespace braid
