// Braid, Apache-2.0.
//
// cluster/raft/README.md lists what a host owes.
#include "cluster/replica/raft_host.hpp"

#include "cluster/nodes/steering.hpp"
#include "runtime/log.hpp"

namespace braid::cluster {
namespace {

constexpr std::uint64_t forward_again_ticks = 5;
constexpr std::uint64_t hung_disk_ticks = 10;

}  // namespace

RaftHost::RaftHost(ReplicaContext& context, Mesh& mesh, const Recovered& found)
    : context_(context),
      mesh_(mesh),
      state_(context, found),
      replica_(state_.replica()),
      snapshots_(context, state_, mesh) {}

void RaftHost::hear(ReplicaId from, FrameBody body) {
  if (auto* message = std::get_if<RaftFrame>(&body)) {
    const bool is_append = std::holds_alternative<raft::Append>(message->payload);
    if (is_append && (snapshots_.is_staging() || state_.is_overloaded())) return;
    if (replica_.step({from, context_.own.replica, message->term, std::move(message->payload)}) != raft::Receipt::taken)
      BRAID_LOG_LIMITED(error, "cluster", {{"node", from.node.value}}, "a message contradicts the catalog's log here");
  } else if (auto* piece = std::get_if<SnapshotPiece>(&body)) {
    snapshots_.hear_piece(from, std::move(*piece));
  } else if (const auto* forward = std::get_if<Forward>(&body)) {
    append_proposals(forward->proposals);
  }
}

void RaftHost::tick(std::uint64_t chance) {
  // A sole voter has nobody to wait for, and nobody to make way for.
  if (++ticks_ == 1 && is_sole_voter()) replica_.campaign();
  if (context_.log_worker.count_tick() >= hung_disk_ticks && !is_sole_voter())
    replica_.disk_refused();
  else
    replica_.disk_recovered();
  replica_.tick(chance);
  leave_lost_peers_behind();
  // Before the term's first entry is applied the roster may be an old one.
  const auto* leadership = replica_.leadership();
  if (!leadership || replica_.log().applied().last.index < leadership->first_index()) return;
  enrol_peers();
  steer_members();
}

bool RaftHost::end_turn() {
  context_.requests.start_reads(replica_);
  forward_proposals();
  snapshots_.send_pieces();
  for (bool has_input = true; has_input;) {
    auto output = replica_.take_output();
    if (output.vote) state_.save_vote(*output.vote);
    if (output.write) state_.write_log(std::move(*output.write));
    for (auto& message : output.messages) {
      if (message.is_a<raft::Snapshot>())
        snapshots_.start_sending(message.to, message.term);
      else
        mesh_.send(message.to, RaftFrame{message.term, std::move(message.payload)});
    }
    for (const auto& load : output.loads)
      replica_.entries_loaded(load, state_.entries_between(load.first, load.last, load.max_bytes));
    has_input = !output.loads.empty();
    if (!output.committed.empty()) {
      if (!state_.apply_committed(output.committed)) return false;
      announce_commit();
    }
    if (output.readable) context_.requests.reads_confirmed(*output.readable, replica_.log().applied().last.index);
    if (output.term_began) log::info("cluster", "this node leads the catalog in term {}", output.term_began->value);
    if (output.term_ended) {
      appended_.clear();
      last_enrolment_ = {};
    }
  }
  return true;
}

/// A follower answers its clients when it has applied their commands; it should not wait a tick to hear that it may.
void RaftHost::announce_commit() {
  if (!replica_.leadership()) return;
  for (const auto& [id, progress] : replica_.leadership()->followers())
    mesh_.send(id, RaftFrame{replica_.term(), raft::Heartbeat{replica_.log().commit()}});
}

void RaftHost::forward_proposals() {
  const std::uint64_t first = context_.requests.first_uncommitted();
  const auto leader = replica_.leader();
  if (first == 0 || !leader || !roster().is_enrolled(context_.own.replica)) return;
  if (forwarded_.term == replica_.term() && first <= forwarded_.last_number && ticks_ < forwarded_.again_at_tick)
    return;
  if (!replica_.leadership() && !mesh_.has_room_for(*leader)) return;
  auto proposals = context_.requests.send_proposals(context_.own.card(), context_.options.limits.append_bytes);
  forwarded_ = {replica_.term(), proposals.back().ticket.number, ticks_ + forward_again_ticks};
  if (replica_.leadership())
    append_proposals(proposals);
  else
    mesh_.send(*leader, Forward{std::move(proposals)});
}

void RaftHost::append_proposals(const std::vector<Proposal>& proposals) {
  if (!replica_.leadership() || state_.is_overloaded()) return;
  for (const auto& proposal : proposals) {
    if (!roster().is_enrolled(proposal.origin)) return;
    Ticket& appended = appended_[proposal.origin];
    if (proposal.ticket <= appended) continue;
    // None behind one that is refused: it would make a duplicate of that.
    if (!replica_.propose(replica_.term(), encode_proposal(proposal))) return;
    appended = proposal.ticket;
  }
}

/// A node that is cut off from the leader alone turns its clients away, and the others still reach it. They know it by
/// an entry that it lacks, so there has to be one, if only a card that is no news.
void RaftHost::leave_lost_peers_behind() {
  std::set<ReplicaId> reached;
  for (const auto* peer : mesh_.reached_peers())
    if (roster().is_enrolled(peer->card.replica)) reached.insert(peer->card.replica);
  const auto before = std::exchange(reached_, std::move(reached));
  if (replica_.leadership() && !std::includes(reached_.begin(), reached_.end(), before.begin(), before.end()))
    (void)replica_.propose(replica_.term(), encode_proposal({{}, {}, context_.own.card()}));
}

void RaftHost::enrol_peers() {
  if (replica_.log().applied().last.index < last_enrolment_) return;
  const auto enrol = [&](const NodeCard& card) {
    if (!roster().is_news(card)) return;
    if (const auto at = replica_.propose(replica_.term(), encode_proposal({{}, {}, card}))) last_enrolment_ = at->index;
  };
  enrol(context_.own.card());
  for (const auto* peer : mesh_.reached_peers())
    if (peer->charter && (roster().find(peer->card.replica) || !context_.far_clocks.contains(peer->card.replica.node)))
      enrol(peer->card);
}

bool RaftHost::make_way(const std::set<NodeId>& not_for) {
  if (!replica_.leadership()) return false;
  return std::ranges::any_of(replica_.log().members().voters, [&](ReplicaId id) {
    if (!mesh_.reaches(id) || not_for.contains(id.node)) return false;
    const auto begun = replica_.transfer_leadership(id);
    return begun || begun.error() == raft::Refusal::handing_over;
  });
}

void RaftHost::steer_members() {
  const auto is_alive = [&](ReplicaId id) {
    if (id == context_.own.replica) return true;
    return mesh_.reaches(id) && replica_.leadership()->followers().at(id).is_alive(context_.options.limits);
  };
  const raft::Membership& members = replica_.log().members();
  const auto steps = steps_of_catalog(roster(), members, context_.own.replica, context_.drained, is_alive);
  for (const auto& step : steps)
    if (replica_.change_members(step.change, step.replica)) return;
  if (!steps.empty()) return;
  // No problem for /healthz: with two racks it cannot be otherwise.
  if (const auto rack = indispensable_rack(roster(), members); std::exchange(warned_of_rack_, rack) != rack && rack)
    log::warning(
        "cluster",
        "the cluster stops if rack \"{}\" fails, which has half of the catalog's voters or more: too few nodes "
        "of other racks can vote",
        *rack);
}

}  // namespace braid::cluster
