// Braid, Apache-2.0.
//
// A leader may have been replaced without knowing. So before it vouches for its commit index it asks a majority, in a
// round that began after the read did (read index, §6.4). One round runs at a time and serves all who waited for it.
// A replica's newest ticket stands for its older ones, so there is no queue of reads.
#pragma once

#include <cassert>
#include <map>
#include <set>
#include <utility>

#include "cluster/raft/membership.hpp"

namespace braid::raft {

class ReadRounds {
 public:
  using Readers = std::map<ReplicaId, ReadTicket>;

  std::uint64_t round() const { return round_; }
  bool is_running() const { return !served_.empty(); }
  bool is_round_due() const { return !is_running() && !waiting_.empty(); }

  void add_reader(ReplicaId reader, ReadTicket ticket) { waiting_[reader] = std::max(waiting_[reader], ticket); }
  void begin_round(ReplicaId leader) {
    assert(is_round_due());
    ++round_;
    served_.swap(waiting_);
    confirmed_by_ = {leader};
  }
  void count_confirmation(ReplicaId from, std::uint64_t of_round) {
    if (of_round == round_) confirmed_by_.insert(from);
  }
  /// Ends the round if a majority has confirmed it.
  Readers take_confirmed(const Membership& members) {
    if (!members.has_majority([&](ReplicaId id) { return confirmed_by_.contains(id); })) return {};
    return std::exchange(served_, {});
  }

 private:
  std::uint64_t round_ = 0;
  Readers waiting_;
  Readers served_;
  std::set<ReplicaId> confirmed_by_;
};

}  // namespace braid::raft
