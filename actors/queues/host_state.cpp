// Braid, Apache-2.0.
//
// What survives a restart, and the restart. An acknowledgement is known for sure when the flush that followed it is on
// the disk; one that was lost with the power only means that the message comes again.
#include <algorithm>

#include "actors/log/health/health_watch.hpp"
#include "actors/queues/host.hpp"
#include "model/portion.hpp"
#include "persistence/queue/position.hpp"
#include "runtime/log.hpp"

namespace braid {
namespace {

/// Acknowledgements of so long go into one batch; of half as long when there is something else to sync. Each shard has
/// a batch of its own, and each batch its price, so those of many shards come less often.
constexpr std::int64_t kFlushMs = 10, kMostFlushMs = 100;
constexpr std::int64_t kHostRetryMs = 1000;
constexpr std::size_t kWakeSlice = 200, kStartSlice = 500;
/// Of queues that have changed, in one turn.
constexpr std::size_t kFlushSlice = 1000;
/// Queues that a slice of a snapshot looks at; most of them may not be stored.
constexpr std::size_t kSnapshotStep = 10'000;

/// As they go to the log. A session's messages are delivered behind their sync, and need no more than the truth.
/// While the consumers of an earlier leader are awaited, the position goes on showing them. Otherwise a further leader
/// would never delete an auto-delete queue whose consumers are gone.
std::vector<Queue::Change> changes_to_keep(QueueId id, Queue& queue, bool everything, bool hands_over,
                                           bool awaits_consumers) {
  auto changes = queue.changes(everything);
  if ((queue.consumers() == 0 && !awaits_consumers) || is_session_queue(id)) return changes;
  hands_over |= queue.consumers() == 0;
  for (Queue::Change& change : changes)
    if (!change.page) change.value = hands_over ? as_handed_over(*change.value) : with_all_delivered(*change.value);
  return changes;
}

}  // namespace

// -- start ------------------------------------------------------------------------------------------------------------

void QueueHostActor::load(Shard& shard) {
  shard.read.clear();
  shard.strange_records = 0;
  shard.damaged = false;
  shard.log =
      std::make_unique<StateLog>(services_.own_partitions, shard.partition, StateLog::in_each_shard(), shard.epoch);
  const LogState log = shard.logs->state(shard.partition);
  if (log.log_start == log.end) return loaded(shard, Errc::none);  // most shards of most brokers never had a queue
  shard.log->recover(
      this,
      [&shard](const Bytes& bytes, const std::optional<Bytes>& value) {
        const auto key = decode_key(bytes);
        if (!key) {
          ++shard.strange_records;
          return;
        }
        Shard::Read& read = shard.read[key->queue.value];
        switch (key->kind) {
          case 'D':
            if (value) {
              read.definition = decode_definition(*value);
              if (!read.definition) ++shard.strange_records;
            } else {
              read = {};
            }
            break;
          case 'P':
            read.priorities[key->priority].position = value ? Bytes::copy(value->view()) : Bytes();
            break;
          default: {
            auto& pages = read.priorities[key->priority].pages;
            pages.erase(key->page);
            if (value) pages.emplace(key->page, Bytes::copy(value->view()));
            break;
          }
        }
      },
      [this, &shard](const DamagedRange& range) {
        shard.damaged = true;
        report_damage(services_, shard.id, range);
      },
      [this, &shard](Errc error) { loaded(shard, error); });
}

void QueueHostActor::loaded(Shard& shard, Errc error) {
  if (error != Errc::none) {
    if (error != Errc::not_leader)
      log::error("queues", "the state of the queues of shard {} cannot be read: {}; trying again", shard.id.value,
                 to_string(error));
    shard.retry = after(kHostRetryMs, [this, &shard] { load(shard); });
    return;
  }
  // Logs without a definition are dropped in start(): that must not happen to queues of a newer version.
  if (shard.strange_records > 0) {
    log::error("queues", "the state of the queues of shard {} has {} records that this version does not understand",
               shard.id.value, shard.strange_records);
    return quit(caf::make_error(caf::exit_reason::unhandled_exception));
  }
  // Before any append: a name counts if its queue's log goes that far.
  if (is_replicated() && !std::exchange(shard.has_read_names, true)) return read_names(shard);
  shard.stage = Shard::Stage::restoring;
  // Shards that start together share one look at the journals. A single node waits for all anyway.
  const auto is_reading = [](const auto& each) { return each.second.stage == Shard::Stage::reading; };
  if ((is_replicated() || std::ranges::none_of(shards_, is_reading)) && !std::exchange(is_starting_, true))
    loop().post(guard([this] { start(); }));
}

void QueueHostActor::read_names(Shard& shard) {
  const auto later = guard([this](const std::function<void()>& again) { loop().after(kHostRetryMs, guard(again)); });
  const auto take = [this, id = shard.id, epoch = shard.epoch](const std::vector<std::uint64_t>& names) {
    const auto found = shards_.find(id);
    if (found == shards_.end() || found->second.epoch != epoch) return;
    if (!names.empty()) services_.publish_names.know(names, services_.expiry_clock.now());
    loaded(found->second, Errc::none);
  };
  services_.publish_names.load_shared(shard.epoch, *shard.logs, services_.expiry_clock.now(), later, guard(take));
}

void QueueHostActor::start() {
  std::size_t left = portion(kStartSlice);
  for (auto& [shard_id, shard] : shards_) {
    if (shard.stage != Shard::Stage::restoring) continue;
    std::vector<StateChange> corrections;
    std::vector<QueueId> plain;
    for (; left > 0 && !shard.read.empty(); --left) {
      auto taken = shard.read.extract(shard.read.begin());
      Shard::Read& read = taken.mapped();
      const QueueId id(taken.key());
      if (is_session_queue(id)) {
        shard.next_session = std::max(shard.next_session, session_queue_number(id) + 1);
        if (read.priorities.empty()) continue;
        shard.found.insert(id);
        read.definition = session_definition();
      } else {
        shard.next_queue = std::max(shard.next_queue, number_of(id) + 1);
      }
      if (!read.definition) continue;
      // The disk has refused the end of the one that had the name before, and the broker ended before the next try.
      if (const auto older = by_name_.find(read.definition->name); !is_session_queue(id) && older != by_name_.end())
        erase(*older->second, [](Errc) {});
      Row& row = add_row(id, shard, std::move(*read.definition));
      for (auto& [priority, stored] : read.priorities) {
        if (!stored.position.empty()) row.saved.push_back({priority, std::nullopt, stored.position});
        if (is_paused(row) && !stored.position.empty()) row.had_consumers |= shows_consumers(stored.position);
        for (auto& [page, value] : stored.pages) row.saved.push_back({priority, page, std::move(value)});
      }
      bool sound = true;
      Queue queue(row.queue.settings);
      restore(row, queue, sound);
      row.ready = queue.ready();
      row.bytes = queue.bytes();
      count_amendments(row, queue.amended_bytes());
      // Held: dead letters that have to arrive. In sessions nothing happens by itself.
      if (!is_session_queue(id) && (row.ready > 0 || queue.held() > 0)) waking_.push_back(id);
      // What the position says the log has to say from now on: the limits of a session that rests go by its log.
      if (const auto first = queue.first(0); first && is_session_queue(id)) {
        const PartitionId partition = queue_partition(id, 0);
        if (shard.logs->state(partition).log_start < *first) shard.logs->set_log_start(partition, *first, [](Errc) {});
      }
      if (sound) {
        if (is_session_queue(id) && queue.is_plain()) plain.push_back(id);
        continue;
      }
      row.saved.clear();
      for (Queue::Change& change : queue.changes(true)) {
        corrections.push_back(to_state(id, change));
        if (change.value) row.saved.push_back(std::move(change));
      }
    }
    for (const QueueId id : plain) forget_row(id);
    if (corrections.empty()) continue;
    ++shard.open_corrections;
    put(shard, std::move(corrections), [this, &corrected = shard](Errc error) {
      // Queues whose state speaks of what the log has not must not be written to before it is put right.
      if (error == Errc::none && --corrected.open_corrections == 0 && corrected.stage == Shard::Stage::correcting)
        begin_serving(corrected);
      if (error == Errc::none || corrected.is_lost()) return;
      log::error("queues", "the state of the queues of shard {} cannot be written: {}", corrected.id.value,
                 to_string(error));
      quit(caf::make_error(caf::exit_reason::unhandled_exception));
    });
  }
  if (left == 0) return loop().post(guard([this] { start(); }));
  for (const Journal* journal : services_.journals)
    for (const PartitionId partition : journal->partitions())
      if (is_queue_partition(partition)) adopt_log(partition);
  is_starting_ = false;
  for (auto& [id, shard] : shards_) {
    if (shard.stage != Shard::Stage::restoring) continue;
    shard.stage = Shard::Stage::correcting;
    if (shard.open_corrections == 0) begin_serving(shard);
  }
  wake_some();
}

void QueueHostActor::adopt_log(PartitionId partition) {
  const QueueId id = queue_of(partition);
  const auto at = shards_.find(shard_of(id));
  if (at == shards_.end() || at->second.stage != Shard::Stage::restoring) return;
  Shard& shard = at->second;
  if (is_session_queue(id)) {  // who knows which sessions there are says it: KeepSessionQueues
    shard.next_session = std::max(shard.next_session, session_queue_number(id) + 1);
    if (session_queue_number(id) != 0) shard.found.insert(id);
    return;
  }
  shard.next_queue = std::max(shard.next_queue, number_of(id) + 1);
  if (find(id)) return;
  if (shard.damaged)
    log::error("queues", "queue {} has messages, but its name is lost: they are left where they are", id.value);
  else
    shard.logs->drop(partition, [](Errc) {});
}

void QueueHostActor::restore(Row& row, Queue& queue, bool& sound) const {
  for (unsigned priority = 0; priority <= row.queue.settings.max_priority; ++priority) {
    const auto level = static_cast<std::uint8_t>(priority);
    const PartitionId partition = queue_partition(row.id, level);
    Queue::Stored stored;
    for (const Queue::Change& change : row.saved) {
      if (change.priority != level || !change.value) continue;
      if (change.page)
        stored.pages.emplace_back(*change.page, *change.value);
      else
        stored.position = *change.value;
    }
    const bool known = row.shard->logs->knows(partition);
    if (!known && stored.position.empty() && stored.pages.empty()) continue;
    const LogState log = row.shard->logs->state(partition);
    stored.log_start = log.log_start;
    // An append whose outcome is not known stays in the log, and the next leader may give its offsets out again.
    stored.end = is_session_queue(row.id) ? arrived_end(row.id, row.shard->logs->committed_end(partition)) : log.end;
    stored.bytes = log.bytes;
    stored.is_current = !is_session_queue(row.id);  // these are appended to while they rest
    sound = queue.restore(level, stored) && sound;
  }
}

void QueueHostActor::wake_some() {
  for (std::size_t i = 0; i < portion(kWakeSlice) && !waking_.empty(); ++i) {
    Row* row = find(waking_.front());
    if (row && row->shard->stage != Shard::Stage::serving)
      return loop().after(kFlushMs, guard([this] { wake_some(); })), void();
    waking_.pop_front();
    if (!row || row->active) continue;
    activate(*row);
    schedule_pump(*row);
  }
  if (!waking_.empty()) loop().post(guard([this] { wake_some(); }));
}

// -- changes ----------------------------------------------------------------------------------------------------------

void QueueHostActor::mark_dirty(Row& row) {
  if (!row.active || std::exchange(row.active->dirty, true)) return;
  dirty_.push_back(row.id);
  if (flush_timer_) return;
  const std::int64_t pause_ms = flushed_ms_ + flush_pause_ms_ - loop().now_ms();
  flush_timer_ = after(std::max(pause_ms, kFlushMs), [this] { flush(); });
}

void QueueHostActor::flush_along() {
  if (!dirty_.empty() && loop().now_ms() - flushed_ms_ >= flush_pause_ms_ / 2) flush();
}

void QueueHostActor::flush() {
  flush_timer_.cancel();
  flushed_ms_ = loop().now_ms();
  struct Batch {
    std::vector<StateChange> changes;
    std::vector<QueueId> queues;
  };
  std::map<ShardId, Batch> batches;
  const auto behind = dirty_.begin() + static_cast<std::ptrdiff_t>(std::min(dirty_.size(), portion(kFlushSlice)));
  for (auto at = dirty_.begin(); at != behind; ++at) {
    const QueueId id = *at;
    Row* row = find(id);
    if (!row || !row->active) continue;
    Active& active = *row->active;
    active.dirty = false;
    const auto changes = changes_to_keep(id, active.queue, std::exchange(active.rewrite, false), hands_over(*row),
                                         row->had_consumers && row->shard->awaits_consumers);
    if (row->amended_bytes > 0) count_amendments(*row, active.queue.amended_bytes());
    if (!row->is_stored() || changes.empty() || row->shard->is_lost()) continue;
    Batch& batch = batches[row->shard->id];
    batch.queues.push_back(id);
    for (const Queue::Change& change : changes) batch.changes.push_back(to_state(id, change));
  }
  flushed_queues_ += static_cast<std::uint64_t>(behind - dirty_.begin());
  dirty_.erase(dirty_.begin(), behind);
  flush_pause_ms_ = std::clamp(kFlushMs * static_cast<std::int64_t>(batches.size()), kFlushMs, kMostFlushMs);
  for (auto& [shard, batch] : batches) {
    put(shards_.at(shard), std::move(batch.changes), [this, queues = std::move(batch.queues)](Errc error) {
      if (error == Errc::none) return;
      // The log lacks these now: all of their state is written when it takes it again.
      for (const QueueId id : queues)
        if (Row* row = find(id)) {
          activate(*row).rewrite = true;
          mark_dirty(*row);
        }
    });
  }
  if (!dirty_.empty()) flush_timer_ = after(0, [this] { flush(); });
  auto sync = std::ranges::partition_point(syncs_, [](const Sync& it) { return it.put != Sync::unflushed; });
  for (; sync != syncs_.end() && sync->flushed <= flushed_queues_; ++sync) sync->put = puts_started_;
  answer_syncs();
}

void QueueHostActor::answer_syncs() {
  while (!syncs_.empty() && syncs_.front().put < (open_puts_.empty() ? Sync::unflushed : *open_puts_.begin())) {
    const Sync sync = std::move(syncs_.front());
    syncs_.pop_front();
    sync.done(sync.error);
  }
}

void QueueHostActor::put(Shard& shard, std::vector<StateChange> changes, std::function<void(Errc)> finished) {
  const std::uint64_t number = ++puts_started_;
  open_puts_.insert(number);
  shard.open_puts.insert(number);
  shard.log->put(this, std::move(changes), loop().wall_clock(),
                 [this, &shard, number, finished = std::move(finished)](Errc error) {
                   open_puts_.erase(number);
                   shard.open_puts.erase(number);
                   // A flush that failed is tried again, so only those who wait for it now are concerned.
                   if (error != Errc::none && !shard.is_lost())
                     for (Sync& sync : syncs_)
                       if (sync.put >= number) sync.error = error;
                   finished(error);
                   answer_syncs();
                 });
}

void QueueHostActor::put_definition(const Row& row, std::function<void(Errc)> finished) {
  retry_tombstones();
  const StateChange definition{encode_key({'D', row.id}), encode_definition(row.queue)};
  put(*row.shard, {definition}, [](Errc) {});
  put(*row.shard, {definition}, std::move(finished));
}

void QueueHostActor::sync(const SyncSettlements&, Promise<SettlementsSynced> promise) {
  when_synced([held = std::make_shared<Promise<SettlementsSynced>>(std::move(promise))](Errc error) {
    held->deliver({error == Errc::none ? QueueErrc::none : QueueErrc::unknown_outcome});
  });
}

void QueueHostActor::when_synced(std::function<void(Errc)> synced) {
  retry_tombstones();
  syncs_.push_back({flushed_queues_ + dirty_.size(), Sync::unflushed, std::move(synced), Errc::none});
  flush();
}

void QueueHostActor::trim(Row& row, bool a_tick_late) {
  Active& active = *row.active;
  std::uint64_t live = 0;
  active.trimmed.resize(active.queue.priorities(), Offset(0));
  if (a_tick_late) active.settled.resize(active.trimmed.size(), Offset(0));
  while (!active.retained.empty() && active.retained.front().retention.expired()) active.retained.pop_front();
  for (std::size_t priority = 0; priority < active.trimmed.size(); ++priority) {
    const auto level = static_cast<std::uint8_t>(priority);
    auto first = active.queue.first(level);
    if (first && a_tick_late) first = std::min(Offset(*first), std::exchange(active.settled[priority], *first));
    for (const Active::Retained& batch : active.retained)
      if (first && batch.priority == level) first = std::min(Offset(*first), batch.offset);
    const PartitionId partition = queue_partition(row.id, level);
    if (first && *first > active.trimmed[priority]) {
      active.trimmed[priority] = *first;
      if (row.shard->logs->state(partition).log_start < *first)
        row.shard->logs->set_log_start(partition, *first, [](Errc) {});
    }
    if (row.unstored_bytes > 0) live += row.shard->logs->state(partition).bytes;
  }
  // A part of what is left may be on the disk: then more is.
  const std::uint64_t unstored = std::min(row.unstored_bytes, live);
  unstored_bytes_ -= row.unstored_bytes - unstored;
  row.unstored_bytes = unstored;
}

void QueueHostActor::snapshot_if_due(Shard& shard, bool disk_is_low) {
  if (local_ || shard.stage != Shard::Stage::serving || shard.is_draining) return;
  if (!shard.log->snapshot_due() && !(disk_is_low && shard.log->snapshot_makes_room())) return;
  shard.log->snapshot(this, [this, &shard, place = SnapshotPlace()](StateSlice& slice) mutable {
    return add_live(shard, place, slice);
  });
}

bool QueueHostActor::add_live(Shard& shard, SnapshotPlace& place, StateSlice& slice) {
  // To ask a queue for all of its state is to take what has changed of it as written.
  flush();
  std::size_t looked_at = 0;
  for (auto at = shard.rows.lower_bound(place.next); at != shard.rows.end(); ++at) {
    const QueueId id = place.next = *at;
    if (place.only_definitions && is_session_queue(id)) break;  // these have none
    if (slice.is_full() || ++looked_at > portion(kSnapshotStep)) return true;
    const Row& row = *find(id);
    if (!row.is_stored()) continue;
    if (row.active && row.active->dirty) return true;
    if (!is_session_queue(id)) slice.add({encode_key({'D', id}), encode_definition(row.queue)});
    if (place.only_definitions) continue;
    if (row.active) {
      for (const Queue::Change& change : changes_to_keep(id, row.active->queue, true, hands_over(row),
                                                         row.had_consumers && row.shard->awaits_consumers))
        slice.add(to_state(id, change));
    } else {
      for (const Queue::Change& change : row.saved) slice.add(to_state(id, change));
    }
  }
  place.next = QueueId(0);
  return std::exchange(place.only_definitions, false);
}

}  // namespace braid
