// Braid, Apache-2.0.
//
// What a leader knows of one follower, and so what it sends next. Appends are pipelined (§10.2.2) within a window of
// bytes. Entries are never sent again on suspicion, since one may have hundreds of megabytes: a follower that owes an
// answer gets a probe, and only its rejection turns the leader back.
#pragma once

#include <algorithm>
#include <cassert>

#include "cluster/raft/log.hpp"

namespace braid::raft {

class Progress {
 public:
  enum class Due { nothing, probe, entries, snapshot };

  /// §3.5: a follower is taken to have all before `next` until it says otherwise.
  explicit Progress(RaftIndex next) : next_(next) {}

  /// So far the follower has the leader's log on its disk.
  RaftIndex match() const { return match_; }
  RaftIndex next() const { return next_; }
  bool is_alive(const Limits& limits) const { return silent_ticks_ < limits.election_ticks; }

  Due what_is_due(const Log& log, const Limits& limits) const {
    if (waits_for_host_) return Due::nothing;
    if (next_ <= log.base().index) return is_alive(limits) ? Due::snapshot : Due::nothing;
    if (!probing_ && next_ <= log.last().index && in_flight_bytes_ < limits.window_bytes) return Due::entries;
    return probe_due_ ? Due::probe : Due::nothing;
  }

  void count_tick(const Limits& limits) {
    ++silent_ticks_;
    const bool owes_answer = probing_ || index_after(match_) < next_;
    if (owes_answer && ++stalled_ticks_ % limits.probe_ticks == 0) probe_due_ = true;
  }
  void heard_from() { silent_ticks_ = 0; }

  void probe_sent() { probe_due_ = false; }
  void entries_sent(const std::vector<Entry>& entries) {
    assert(!entries.empty() && entries.front().position.index == next_);
    InFlight append{entries.back().position.index};
    for (const auto& entry : entries) append.bytes += entry.size_bytes();
    in_flight_.push_back(append);
    in_flight_bytes_ += append.bytes;
    next_ = index_after(append.last);
  }

  void append_accepted(const AppendAccepted& answer) {
    if (answer.synced > match_) stalled_ticks_ = 0;
    match_ = std::max(match_, answer.synced);
    while (!in_flight_.empty() && in_flight_.front().last <= match_) in_flight_bytes_ -= in_flight_.pop_front().bytes;
    if (index_after(answer.received) < next_) return;
    next_ = index_after(answer.received);
    probing_ = probe_due_ = false;
  }
  /// §3.5: back to where the logs may agree, past whole terms at a time.
  void append_rejected(const AppendRejected& answer, const Log& log) {
    const bool outdated = answer.previous <= match_ || answer.previous >= next_;
    if (!outdated) probe_at(std::min(log.last_within(answer.hint).index, index_before(answer.previous)));
  }

  /// The host does one thing at a time for a follower: it loads entries, or it streams a snapshot.
  void load_requested() { waits_for_host_ = true; }
  void snapshot_sent(RaftIndex last) {
    waits_for_host_ = true;
    probe_at(last);  // afterwards: whether it arrived is for the follower to say
  }
  void host_answered() { waits_for_host_ = false; }
  /// Tried again after the next probe, so that a bad disk is not asked in a circle.
  void load_failed() { probing_ = true; }

  void shrink() {
    if (in_flight_.empty()) in_flight_ = {};
  }

 private:
  struct InFlight {
    RaftIndex last;
    std::size_t bytes = 0;
  };

  void probe_at(RaftIndex index) {
    next_ = index_after(std::max(index, match_));
    probing_ = probe_due_ = true;
    while (!in_flight_.empty() && in_flight_.back().last >= next_) in_flight_bytes_ -= in_flight_.pop_back().bytes;
  }

  RaftIndex match_;
  RaftIndex next_;
  Fifo<InFlight> in_flight_;
  std::size_t in_flight_bytes_ = 0;
  std::uint64_t silent_ticks_ = 0;
  std::uint64_t stalled_ticks_ = 0;
  bool probing_ = false;  ///< no entries go out until the follower agrees on the one before `next_`
  bool probe_due_ = false;
  bool waits_for_host_ = false;
};

}  // namespace braid::raft
