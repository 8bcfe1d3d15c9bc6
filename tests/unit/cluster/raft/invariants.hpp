// Braid, Apache-2.0.
//
// What must hold after every turn of every replica: the properties of the dissertation's figure 3.2, and the promises
// of `Output`. It sees all disks and forgets nothing, so a fault shows when the harm becomes possible, not only if a
// later accident makes it real.
#pragma once

#include <stdexcept>

#include "unit/cluster/raft/host.hpp"

namespace braid::raft::testing {

/// Cheaper than Catch's macros, for what is asked millions of times.
inline void must(bool holds, const char* rule) {
  if (!holds) throw std::logic_error(std::string("broken: ") + rule);
}

class Invariants {
 public:
  static constexpr Position founding = at(1, 1);

  Position last_committed() const { return committed_.back().position; }
  std::size_t leaders_seen() const { return leaders_.size(); }

  void read_requested(const Host& host, ReadTicket ticket) { reads_[{host.id, ticket}] = last_committed(); }

  void check_turn(const Host& host, const Output& output) {
    if (output.write) check_log_matching(host.replica->log(), output.write->entries);
    for (const auto& message : output.messages) check_promise(host, message);
    check_commit(*host.replica);
    if (host.replica->role() == Role::leader) check_leader(host);

    const State& state = host.memory.state;
    const Committed& due = committed_.at(state.as_of.last.index.value);
    must(state.as_of.last == due.position && state.hash == due.hash, "all apply the same entries in the same order");
    if (output.readable) must(state.as_of.last >= reads_.at({host.id, *output.readable}), "no read is stale");
    if (output.term_began) must(state.as_of.last.term == output.term_began, "a term begins with all before it applied");
  }

  /// If the power went now, everywhere.
  void check_disks(const std::vector<Host>& hosts) const {
    for (const auto& host : hosts) {
      if (host.disk.holds(last_committed()) || !host.disk.members().is_member(host.id)) continue;
      const bool could_win = host.disk.members().has_majority([&](ReplicaId id) {
        const Host& voter = hosts.at(id.node.value);
        return voter.id == id && voter.disk.last() <= host.disk.last();
      });
      must(!could_win, "who lacks a committed entry cannot be elected");
    }
  }

 private:
  struct Committed {
    Position position;
    Term known_in;
    std::uint64_t hash = 0;
  };

  void check_log_matching(const Log& log, const std::vector<Entry>& entries) {
    for (const auto& entry : entries) {
      const auto hash = hash_with(hashes_.at(log.position_at(index_before(entry.position.index))), entry);
      must(hashes_.try_emplace(entry.position, hash).first->second == hash,
           "logs with one entry in common agree up to it");
    }
  }

  void check_promise(const Host& host, const Message& message) {
    must(message.term <= host.disk.vote.term, "a term is synced before it is spoken in");
    if (const auto* granted = std::get_if<VoteGranted>(&message.payload);
        granted && granted->ballot != Ballot::pre_vote)
      must(host.disk.vote == Vote{message.term, message.to}, "a vote is synced before it is given");
    if (const auto* accepted = std::get_if<AppendAccepted>(&message.payload)) {
      const Log& log = host.replica->log();
      const bool in_log = accepted->synced >= log.base().index;
      must(host.disk.holds(in_log ? log.position_at(accepted->synced) : committed_.at(accepted->synced.value).position),
           "an entry is synced before it is acknowledged");
    }
  }

  void check_commit(const Replica& replica) {
    const Log& log = replica.log();
    const RaftIndex common = std::min(log.commit(), last_committed().index);
    must(log.contains(committed_[common.value].position), "what is committed never changes");
    while (last_committed().index < log.commit()) {
      const Position next = log.position_at(index_after(last_committed().index));
      committed_.push_back({next, replica.term(), hashes_.at(next)});
    }
  }

  void check_leader(const Host& host) {
    const Replica& leader = *host.replica;
    must(leaders_.try_emplace(leader.term(), host.id).first->second == host.id, "a term has one leader");
    auto due = committed_.rbegin();
    while (due->known_in > leader.term()) ++due;
    must(due->position.index < leader.log().base().index || leader.log().contains(due->position),
         "a leader has all that former terms committed");
  }

  std::map<Term, ReplicaId> leaders_;
  std::map<Position, std::uint64_t> hashes_{{founding, 0}};     ///< of the log up to each entry ever written
  std::vector<Committed> committed_{{}, {founding, Term{1}}};   ///< by index
  std::map<std::pair<ReplicaId, ReadTicket>, Position> reads_;  ///< what each has to see
};

}  // namespace braid::raft::testing
