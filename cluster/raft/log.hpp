// Braid, Apache-2.0.
//
// The journal is the log; this is what Raft has to know of it without reading. Of applied entries that is where each
// term begins. Only the tail is here with its bodies.
//
//        base               applied                                last
//   state  | in the journal only | the tail: not committed or not synced |
#pragma once

#include "cluster/raft/output.hpp"
#include "model/fifo.hpp"

namespace braid::raft {

/// What recovery found, all of it synced. As it is by default, it is a new replica's, which waits for a snapshot.
struct StoredLog {
  /// The base, then the first entry of each later term up to `applied`.
  std::vector<Position> term_starts{Position{}};
  /// How far the host's state is.
  Snapshot applied{};
  std::vector<Entry> tail{};

  /// What all founders of a group start with. The index is at least 1, and the term at least every epoch in the state.
  static StoredLog founded_on(const Snapshot& state) { return {{state.last}, state}; }
};

class Log {
 public:
  explicit Log(StoredLog stored);

  /// The entry before the first index.
  Position base() const { return term_starts_.front(); }
  Position last() const { return tail_.empty() ? applied_.last : tail_[tail_.size() - 1].position; }
  const Snapshot& applied() const { return applied_; }
  RaftIndex commit() const { return commit_; }
  RaftIndex synced() const { return synced_; }
  std::size_t tail_bytes() const { return tail_bytes_; }

  /// The last position whose index and term are both within `bound`; zero if not even the base is.
  Position last_within(Position bound) const;
  bool contains(Position position) const { return last_within(position) == position; }
  /// For an index from the base to the last.
  Position position_at(RaftIndex index) const;
  /// As many entries of the tail as fit, at least one.
  std::vector<Entry> tail_from(RaftIndex first, std::size_t max_bytes) const;

  /// The newest in the log, committed or not (§4.1).
  const Membership& members() const { return members_before_changes(0); }
  bool is_changing_members() const { return !changes_.empty() && changes_[changes_.size() - 1] > commit_; }
  /// The members without the last `count` changes in the tail.
  const Membership& members_before_changes(std::size_t count) const;

  void append_entry(Entry entry);
  void truncate_after(RaftIndex kept);
  void install_snapshot(const Snapshot& snapshot);
  void commit_through(RaftIndex index);
  void forget_through(RaftIndex index);
  void shrink();

  std::optional<LogWrite> take_write();
  void write_synced(WriteNumber number);
  std::vector<Entry> take_committed();

 private:
  struct PendingWrite {
    WriteNumber number;
    RaftIndex through;  ///< what its sync will prove; less than it wrote, once that is truncated
  };
  const Entry& tail_entry(RaftIndex index) const;

  std::vector<Position> term_starts_;
  Snapshot applied_;
  Fifo<Entry> tail_;
  std::size_t tail_bytes_ = 0;
  Fifo<RaftIndex> changes_;  ///< the entries of the tail that have members
  RaftIndex commit_;

  RaftIndex written_;  ///< handed to the host; behind `applied_` only while a snapshot is not
  RaftIndex synced_;
  WriteNumber last_write_;
  Fifo<PendingWrite> pending_writes_;
};

}  // namespace braid::raft
