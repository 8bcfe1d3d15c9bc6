// Braid, Apache-2.0.
//
// What this node has asked of the cluster and not yet been answered. A proposal is repeated, to whoever leads, until
// this node applies it itself, which yields its result: so no answer travels, and a change of leader costs only time.
// One that has never left can be refused; of any other the outcome is unknown when time runs out.
#pragma once

#include <deque>
#include <map>

#include "cluster/catalog_backend.hpp"
#include "cluster/nodes/roster.hpp"
#include "cluster/raft/replica.hpp"

namespace braid::cluster {

class Requests {
 public:
  using Done = std::function<void(ApplyResult)>;

  std::size_t size() const { return proposals_.size() + reads_.size(); }
  void add_proposal(Proposal::Action action, std::int64_t deadline_ms, Done done);
  void add_read(std::int64_t deadline_ms, Done done);

  /// The number of the oldest that is not committed; 0 if there is none.
  std::uint64_t first_uncommitted() const;
  /// Always from that one on, so that none overtakes another: as many as fit, at least one.
  std::vector<Proposal> send_proposals(const NodeCard& own, std::size_t max_bytes);
  void proposal_committed(std::uint64_t number) { committed_ = std::max(committed_, number); }
  void answer_proposal(std::uint64_t number, ApplyResult result);
  /// A snapshot has taken the place of their entries, and so of their results.
  void proposals_skipped(std::uint64_t through);

  void start_reads(raft::Replica& replica);
  void reads_confirmed(raft::ReadTicket through, RaftIndex index);
  void answer_reads(RaftIndex published);

  /// Tickets are of one start: what was sent cannot be repeated after it, and reads begin again.
  void start_ended();
  void fail_due(std::int64_t now_ms, Errc error, const std::string& reason);

 private:
  struct Proposed {
    Proposal::Action action;
    std::int64_t deadline_ms;
    Done done;
  };
  struct Read {
    std::int64_t deadline_ms;
    Done done;
    std::optional<raft::ReadTicket> ticket{};
    std::optional<RaftIndex> index{};
  };
  void answer_oldest_read(ApplyResult result);

  std::map<std::uint64_t, Proposed> proposals_;
  std::uint64_t numbered_ = 0, sent_ = 0, committed_ = 0;
  std::deque<Read> reads_;
};

}  // namespace braid::cluster
