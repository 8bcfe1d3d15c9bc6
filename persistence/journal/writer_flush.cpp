// Braid, Apache-2.0.
//
// Getting groups to the disk as long as it works: one write, one sync, and the answers behind them.
#include <algorithm>
#include <iterator>
#include <utility>

#include "model/portion.hpp"
#include "persistence/journal/writer.hpp"

namespace braid::journal {
namespace {

/// What may be lost to the process by a failed sync is kept in memory; past this much a sync is due.
constexpr std::uint64_t kUnsyncedBytes = 32u << 20;
/// Up to a few microseconds each.
constexpr std::size_t kAnswersAtOnce = 2000;

}  // namespace

void Writer::schedule_flush() {
  held_ = false;
  if (flush_scheduled_) return;
  flush_scheduled_ = true;
  store_.disk.at_turn_end(while_alive(store_, [this] {
    flush_scheduled_ = false;
    flush();
  }));
}

void Writer::flush() {
  Callbacks callbacks = std::exchange(answers_, {});
  while (!writing_ && !write_failed_ && !sync_failed_ && !held_ && !halted_ && pauses_ == 0 && !groups_.empty()) {
    Group& group = groups_.front();
    if (group.begin == group.end) {  // nothing of it goes to the disk
      auto entries = std::move(group.entries);
      groups_.pop_front();
      settle(entries, callbacks);
      continue;
    }
    FileInfo& file = *store_.files.find(group.file);
    if (file.missing) {  // it could not be created
      write_failed_ = true;
      break;
    }
    if (!file.handle) {
      if (!std::exchange(file.creating, true)) create(file.id);
      break;
    }
    writing_ = true;
    file.extent = std::max(file.extent, group.end);
    ++store_.statistics.writes;
    file.handle->write(group.begin, store_.tail.range(file.id, group.begin, group.end),
                       while_alive(store_, [this](Outcome<IoError> outcome) { wrote(std::move(outcome)); }));
  }
  start_sync();
  const std::weak_ptr<const bool> alive(store_.alive);
  run_in_turns(std::move(callbacks));
  if (!alive.expired() && write_failed_) fail_queue();
}

void Writer::wrote(Outcome<IoError> outcome) {
  writing_ = false;
  const std::weak_ptr<const bool> alive(store_.alive);
  if (!outcome) {
    store_.count_refusal(&Journal::Statistics::failed_writes, outcome.error());
    if (sync_failed_) return fail_unsynced();
    write_failed_ = true;
    return flush();
  }
  Group group = std::move(groups_.front());
  groups_.pop_front();
  FileInfo& file = *store_.files.find(group.file);
  file.written = group.end;
  if (group.begin == 0) remove_given_up();
  file.disk_bytes = std::max<std::uint64_t>(file.disk_bytes, group.end);
  pending_bytes_ -= group.end - group.begin;
  unsynced_bytes_ += group.end - group.begin;
  Callbacks callbacks;
  settle(group.entries, callbacks);
  if (sync_failed_) {
    run_in_turns(std::move(callbacks));
    if (!alive.expired()) fail_unsynced();
    return;
  }
  prepare_spare();
  run_in_turns(std::move(callbacks));
  if (!alive.expired()) flush();
}

void Writer::settle(std::vector<Pending>& entries, Callbacks& callbacks) {
  // Of a log that was dropped nobody knows any more what waits, so all of it does: its answers come in order, too.
  const auto waits_behind = [this](const Pending& pending) {
    const Row* row = row_of(pending);
    return !row || row->waiting_for_sync > 0;
  };
  for (std::size_t i = 0; i < entries.size();) {
    // One answer for all of a set: it waits for the slowest, so that the order holds in each of the partitions.
    const std::size_t behind = i + entries[i].set;
    const bool waits = std::any_of(entries.begin() + static_cast<std::ptrdiff_t>(i),
                                   entries.begin() + static_cast<std::ptrdiff_t>(behind), waits_behind);
    while (i < behind) settle_one(entries[i++], waits, callbacks);
  }
}

void Writer::settle_one(Pending& pending, bool waits, Callbacks& callbacks) {
  if (pending.acknowledged) {  // written again after a failure
    written_.push_back(std::move(pending));
    return;
  }
  Row* row = row_of(pending);
  pending.waits_for_sync = pending.durability == Durability::sync || waits;
  if (pending.waits_for_sync) {
    ++sync_waiters_;
    if (row) ++row->waiting_for_sync;
  } else {
    callbacks.emplace_back(std::move(pending.done), Errc::none);
    pending.done = nullptr;
    if (row) count_answer(*row, pending);
    pending.acknowledged = true;
    if (pending.kind == Kind::memory) return;
  }
  written_.push_back(std::move(pending));
}

void Writer::start_sync() {
  if (!syncing_ && !sync_failed_ && !written_.empty() &&
      (sync_waiters_ > 0 || sync_wanted_ || unsynced_bytes_ > portion(kUnsyncedBytes, 4096))) {
    const std::uint32_t id = written_.front().file;
    std::size_t covered = written_.size();
    if (written_.back().file != id)
      covered =
          static_cast<std::size_t>(std::partition_point(written_.begin(), written_.end(),
                                                        [id](const Pending& pending) { return pending.file <= id; }) -
                                   written_.begin());
    if (covered == written_.size()) sync_wanted_ = false;
    FileInfo* file = store_.files.find(id);
    syncing_ = true;
    if (!file || file->synced == file->written) {
      // Barriers, or batches in memory behind them, with nothing left to sync: answered at the end of the turn.
      store_.disk.at_turn_end(while_alive(store_, [this, id, covered] { synced(id, 0, covered, ok); }));
      return;
    }
    ++store_.statistics.syncs;
    auto done = while_alive(store_, [this, id, position = file->written, covered](Outcome<IoError> outcome) {
      synced(id, position, covered, std::move(outcome));
    });
    if (!synced_note_) return file->handle->sync(std::move(done));
    BlockRef note = BlockRef::make(SyncedNote::kBytes);
    encode(SyncedNote{id, file->written}, note->data());
    const std::uint8_t* bytes = note->data();
    file->handle->sync(synced_note_, Bytes(std::move(note), bytes, SyncedNote::kBytes), std::move(done));
  }
}

void Writer::synced(std::uint32_t id, std::uint32_t position, std::size_t covered, Outcome<IoError> outcome) {
  syncing_ = false;
  if (!outcome) {
    store_.count_refusal(&Journal::Statistics::failed_syncs, outcome.error());
    sync_failed_ = true;
    failed_file_ = id;
    // A write under way would end in the file that is given up: wait for it.
    if (!writing_) fail_unsynced();
    return;
  }
  salvaged_ = 0;
  Callbacks callbacks;
  for (std::size_t i = 0; i < covered; ++i) {
    Pending& pending = written_.front();
    unsynced_bytes_ -= std::min<std::uint64_t>(unsynced_bytes_, pending.bytes);
    store_.shards.commit(pending.shard, pending.index);
    Row* row = row_of(pending);
    if (!pending.acknowledged) {
      --sync_waiters_;
      if (row) {
        --row->waiting_for_sync;
        count_answer(*row, pending);
      }
      callbacks.emplace_back(std::move(pending.done), Errc::none);
    }
    written_.pop_front();
  }
  if (written_.empty()) unsynced_bytes_ = 0;
  if (FileInfo* file = store_.files.find(id); file && position > file->synced) {
    file->synced = position;
    if (file->rolled && file->synced == file->end) sealable_(*file);
  }
  evict();
  start_sync();
  const std::weak_ptr<const bool> alive(store_.alive);
  run_in_turns(std::move(callbacks));
  if (!alive.expired() && write_failed_) fail_queue();
}

void Writer::evict() {
  std::uint32_t id = 0;
  if (!written_.empty())
    id = written_.front().file;
  else if (!groups_.empty())
    id = groups_.front().file;
  const FileInfo* file = store_.files.find(id);
  if (file)
    store_.tail.evict(id, file->synced);
  else if (written_.empty() && groups_.empty())
    store_.tail.evict(UINT32_MAX, 0);
}

void Writer::sync() {
  sync_wanted_ = true;
  schedule_flush();
}

void Writer::run(Callbacks callbacks) {
  const std::weak_ptr<const bool> alive(store_.alive);
  const auto answer = [&](Callbacks::value_type& one) {
    if (!alive.expired() && one.first) one.first(one.second);
  };
  if (!due_.empty())
    for (auto& one : std::exchange(due_, {})) answer(one);
  for (auto& one : callbacks) answer(one);
}

void Writer::run_in_turns(Callbacks callbacks) {
  if (due_.empty() && callbacks.size() <= portion(kAnswersAtOnce)) return run(std::move(callbacks));
  const bool is_waiting = !due_.empty();
  due_.insert(due_.end(), std::make_move_iterator(callbacks.begin()), std::make_move_iterator(callbacks.end()));
  if (!is_waiting) run_some();
}

void Writer::run_some() {
  const std::weak_ptr<const bool> alive(store_.alive);
  for (std::size_t left = portion(kAnswersAtOnce); left > 0 && !due_.empty(); --left) {
    const auto [done, error] = std::move(due_.front());
    due_.pop_front();
    if (done) done(error);
    if (alive.expired()) return;
  }
  if (!due_.empty()) store_.disk.in_next_turn(while_alive(store_, [this] { run_some(); }));
}

}  // namespace braid::journal
