// Braid, Apache-2.0.
//
// A follower makes its log the leader's (§3.5), whether or not it knows that leader as a member (§4.1). It keeps how
// far the two agree, and neither commits nor acknowledges past that: so a heartbeat can overtake appends without harm.
#include "cluster/raft/replica.hpp"

namespace braid::raft {

Receipt Replica::hear_leader(const Message& message) {
  // §3.4: a term has one leader.
  if (leader_ && leader_ != message.from) return Receipt::impossible;
  role_ = Role::follower;
  leader_ = message.from;
  waited_ticks_ = 0;
  is_needed_as_caretaker_ = false;

  if (const auto* append = std::get_if<Append>(&message.payload)) return accept_append(*append);
  if (const auto* snapshot = std::get_if<Snapshot>(&message.payload)) {
    accept_snapshot(*snapshot);
  } else if (const auto* heartbeat = std::get_if<Heartbeat>(&message.payload)) {
    learn_commit(heartbeat->commit);
    send_to(message.from, HeartbeatReply{});
  } else if (const auto* confirm = std::get_if<ConfirmLeader>(&message.payload)) {
    send_to(message.from, LeaderConfirmed{confirm->round});
  } else if (const auto* answer = std::get_if<ReadIndex>(&message.payload)) {
    learn_commit(answer->index);
    own_reads_.index_named(*answer);
  } else if (message.is_a<TimeoutNow>() && may_take_over()) {
    open_ballot(Ballot::transfer);  // §3.10
  }
  return Receipt::taken;
}

Receipt Replica::accept_append(const Append& append) {
  // What lies before the base was committed, so it is what the leader has.
  const auto is_known = [&](Position position) {
    return position.index < log_.base().index || log_.contains(position);
  };
  if (!is_known(append.previous)) {  // §3.5: the consistency check
    send_to(*leader_, AppendRejected{append.previous.index, log_.last_within(append.previous)});
    return Receipt::taken;
  }
  // The window holds one leader back, but each new one would add its own to what waits for a disk that hangs.
  const bool overfull =
      log_.synced() < log_.last().index && log_.tail_bytes() > limits_.tail_bytes + limits_.window_bytes;
  if (overfull) return Receipt::taken;

  bool brought_news = false;
  agreed_ = std::max(agreed_, append.previous.index);
  for (const auto& entry : append.entries) {
    const RaftIndex index = entry.position.index;
    if (!is_known(entry.position)) {  // §3.5: only a conflict truncates, never an append that is merely late
      if (index <= agreed_) return Receipt::impossible;
      if (index <= log_.last().index) log_.truncate_after(index_before(index));
      log_.append_entry(entry);
      brought_news = true;
    }
    agreed_ = std::max(agreed_, index);
  }
  learn_commit(append.commit);
  if (!brought_news) owes_acceptance_ = true;  // else the sync will answer
  return Receipt::taken;
}

void Replica::accept_snapshot(const Snapshot& snapshot) {
  if (snapshot.last.index <= agreed_ || log_.contains(snapshot.last))
    owes_acceptance_ = true;  // §5.1: the log stays, for what follows in it may have been acknowledged
  else
    log_.install_snapshot(snapshot);
  agreed_ = std::max(agreed_, snapshot.last.index);
  learn_commit(snapshot.last.index);
}

void Replica::learn_commit(RaftIndex commit) {
  log_.commit_through(std::min(commit, agreed_));
}

void Replica::report_to_leader() {
  if (std::exchange(owes_acceptance_, false))
    send_to(*leader_, AppendAccepted{agreed_, std::min(agreed_, log_.synced())});  // §3.8
  if (const auto request = own_reads_.take_request()) send_to(*leader_, *request);
}

}  // namespace braid::raft
