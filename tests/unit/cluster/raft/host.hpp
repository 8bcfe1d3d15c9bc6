// Braid, Apache-2.0.
//
// The least that can host a replica: a disk that syncs when the test says so and loses the rest in a crash, and a state
// that is a running hash of all that was applied.
#pragma once

#include "cluster/raft/replica.hpp"
#include "unit/cluster/raft/notation.hpp"

namespace braid::raft::testing {

inline std::uint64_t hash_with(std::uint64_t hash, const Entry& entry) {
  const std::string content = entry.members ? text_of(*entry.members) : entry.body.str();
  return (hash + entry.position.term.value) * 1'000'003 + std::hash<std::string>{}(content);
}

struct State {
  Snapshot as_of;
  std::uint64_t hash = 0;
};

/// What is synced.
struct DiskImage {
  Vote vote;
  State checkpoint;
  Position base;
  std::vector<Entry> entries;

  Position last() const { return entries.empty() ? base : entries.back().position; }
  const Entry& entry_at(RaftIndex index) const { return entries.at(index.value - base.index.value - 1); }
  bool holds(Position position) const {
    return position.index <= base.index ||
           (position.index <= last().index && entry_at(position.index).position == position);
  }
  const Membership& members() const {
    for (auto index = last().index; index > checkpoint.as_of.last.index; --index.value)
      if (entry_at(index).members) return *entry_at(index).members;
    return checkpoint.as_of.members;
  }
  StoredLog recover() const {
    StoredLog log{{base}, checkpoint.as_of};
    for (const auto& entry : entries) {
      if (entry.position > log.applied.last)
        log.tail.push_back(entry);
      else if (entry.position.term > log.term_starts.back().term)
        log.term_starts.push_back(entry.position);
    }
    return log;
  }
};

struct Host {
  struct UnsyncedWrite {
    LogWrite write;
    std::uint64_t snapshot_hash = 0;
  };
  /// What a crash takes.
  struct Memory {
    State state;
    std::uint64_t staged_hash = 0;
    Fifo<Vote> votes;
    Fifo<UnsyncedWrite> writes;
    Fifo<LoadRequest> loads;
    Fifo<Message> streams;
  };

  ReplicaId id;
  std::uint64_t starts = 0;
  DiskImage disk;
  Memory memory;
  std::unique_ptr<Replica> replica;

  void restart(const Limits& limits) {
    memory = {};
    memory.state = disk.checkpoint;
    replica = std::make_unique<Replica>(id, ++starts, disk.vote, disk.recover(), limits);
  }

  void carry_out(const Output& output) {
    if (output.vote) memory.votes.push_back(*output.vote);
    if (output.write) memory.writes.push_back({*output.write, memory.staged_hash});
    if (output.write && output.write->snapshot) memory.state = {*output.write->snapshot, memory.staged_hash};
    for (const auto& message : output.messages)
      if (message.is_a<Snapshot>()) memory.streams.push_back(message);
    for (const auto& load : output.loads) memory.loads.push_back(load);
  }
  void apply(const Entry& entry) {
    memory.state.hash = hash_with(memory.state.hash, entry);
    memory.state.as_of.last = entry.position;
    if (entry.members) memory.state.as_of.members = *entry.members;
  }

  // Each of these four does the oldest job of its kind, and says whether there was one.
  bool sync_vote() {
    if (memory.votes.empty()) return false;
    disk.vote = memory.votes.pop_front();
    replica->vote_synced(disk.vote);
    return true;
  }
  bool sync_write() {
    if (memory.writes.empty()) return false;
    store_oldest_write(SIZE_MAX);
    replica->log_synced(memory.writes.pop_front().write.number);
    return true;
  }
  bool answer_load(bool readable = true) {
    if (memory.loads.empty()) return false;
    const LoadRequest load = memory.loads.pop_front();
    std::vector<Entry> entries;
    std::size_t bytes = 0;
    for (auto index = load.first; readable && disk.base.index < index && index <= load.last; ++index.value) {
      bytes += disk.entry_at(index).size_bytes();
      if (bytes > load.max_bytes && !entries.empty()) break;
      entries.push_back(disk.entry_at(index));
    }
    replica->entries_loaded(load, std::move(entries));
    return true;
  }
  bool end_stream() {
    if (memory.streams.empty()) return false;
    const Message stream = memory.streams.pop_front();
    replica->snapshot_ended(stream.to, stream.term);
    return true;
  }

  /// With fewer entries than it has, the write is torn.
  void store_oldest_write(std::size_t max_entries) {
    const auto& [write, hash] = memory.writes.front();
    if (write.snapshot) disk = {disk.vote, {*write.snapshot, hash}, write.snapshot->last, {}};
    for (const auto& entry : write.entries) {
      if (max_entries-- == 0) return;
      while (disk.last().index >= entry.position.index) disk.entries.pop_back();
      assert(entry.position.index == index_after(disk.last().index));
      disk.entries.push_back(entry);
    }
  }

  /// A checkpoint; of the entries in it the last `kept` stay.
  void compact(std::uint64_t kept) {
    const RaftIndex applied = memory.state.as_of.last.index;
    if (replica->log().synced() < applied) return;  // a snapshot is on its way to the disk
    disk.checkpoint = memory.state;
    if (applied.value <= disk.base.index.value + kept) return;
    disk.base = disk.entry_at(RaftIndex{applied.value - kept}).position;
    std::erase_if(disk.entries, [&](const Entry& entry) { return entry.position <= disk.base; });
    replica->forget_through(disk.base.index);
  }
};

}  // namespace braid::raft::testing
