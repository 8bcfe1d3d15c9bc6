// Braid, Apache-2.0.
#include "actors/member/change_barrier.hpp"

namespace braid::member {
namespace {

constexpr std::int64_t kAskLeaderEveryMs = 100;

}  // namespace

void ChangeBarrier::wait(CatalogBackend::Answer answer) {
  const std::uint64_t index = member_.status.catalog.applied_index;
  held_.push_back({index, member_.loop.now_ms(), std::move(answer)});
  barrier_.wait(index, [this, index] { answer_through(index); });
  look();
}

void ChangeBarrier::answer_through(std::uint64_t index) {
  while (!held_.empty() && held_.front().index <= index) {
    const Held first = std::move(held_.front());
    held_.pop_front();
    first.answer({ApplyResult{}});
  }
}

void ChangeBarrier::give_up_before(std::int64_t time_ms) {
  while (!held_.empty() && held_.front().since_ms < time_ms) {
    const Held first = std::move(held_.front());
    held_.pop_front();
    first.answer({refused_command(Errc::unknown_outcome, "another node has not applied the change yet")});
  }
}

void ChangeBarrier::look() {
  if (!barrier_.newest_awaited()) return;
  const cluster::ReplicaStatus& status = member_.status;
  const std::int64_t now_ms = member_.loop.now_ms();
  barrier_.confirm(leases_.incarnations().current(member_.node), status.catalog.applied_index);
  for (const auto& [node, index] : status.peers) barrier_.confirm(leases_.incarnations().current(node), index);
  barrier_.tick(leases_.incarnations(), now_ms);
  give_up_before(now_ms - kLongestWaitMs);
  if (held_.empty() || !status.leader || status.leader == status.replica || now_ms < ask_leader_at_ms_) return;
  ask_leader_at_ms_ = now_ms + kAskLeaderEveryMs;
  member_.send(status.leader->node, AppliedQuery{held_.back().index});
}

void ChangeBarrier::hear(NodeId from, const Note& note) {
  if (const auto* everywhere = std::get_if<AppliedEverywhere>(&note)) return barrier_.pass(everywhere->index);
  const auto* query = std::get_if<AppliedQuery>(&note);
  // This node has to know of every incarnation that had joined by then.
  if (!query || query->index > member_.status.catalog.applied_index) return;
  if (barrier_.newest_awaited().value_or(0) < query->index) barrier_.wait(query->index, [] {});
  look();
  member_.send(from, AppliedEverywhere{std::min(query->index, barrier_.passed(leases_.incarnations()))});
}

std::vector<leases::NoProgress> ChangeBarrier::complaints() const {
  if (!leases_.own()) return {};
  return barrier_.complaints(*leases_.own(), leases_.in_contact(), member_.loop.now_ms());
}

}  // namespace braid::member
