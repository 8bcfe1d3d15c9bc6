// Braid, Apache-2.0.
#include "actors/member/node_leases.hpp"

#include "actors/member/routing_facts.hpp"
#include "runtime/log.hpp"

namespace braid::member {
namespace {

constexpr std::int64_t kProposeLeasesAgainMs = 1000;

}  // namespace

NodeLeases::NodeLeases(const MemberParts& member)
    : member_(member), holder_({member.node, member.loop.random(), std::nullopt}, member.loop.now_ms()) {}

bool NodeLeases::follow_facts() {
  const std::string_view text = member_.facts.text_of(kIncarnationsFact);
  if (text == text_) return false;
  text_ = text;
  IncarnationsFact fact = read_incarnations(text);
  view_.voters = std::move(fact.voters);
  log_fences(std::exchange(view_.incarnations, std::move(fact.incarnations)));
  propose_at_ms_ = INT64_MIN;
  follow_status();
  return true;
}

void NodeLeases::log_fences(const leases::Incarnations& before) const {
  if (!own()) return;  // A node that starts reads old news.
  for (const leases::Incarnation each : before.unfenced()) {
    const auto life = incarnations().lives().find(each.node);
    if (life == incarnations().lives().end() || !life->second.is_fenced || life->second.reports.empty()) continue;
    log::warning("cluster", "node {} is fenced, because {}: it leads no partition until it has rejoined",
                 each.node.value,
                 life->second.is_condemned ? "another node makes no progress with it" : "the voters have missed it");
  }
}

std::set<NodeId> NodeLeases::raft_voters() const {
  std::set<NodeId> nodes;
  for (const cluster::ReplicaId voter : member_.status.members.voters) nodes.insert(voter.node);
  return nodes;
}

std::set<NodeId> NodeLeases::in_contact() const {
  std::set<NodeId> nodes{member_.node};
  for (const auto& [node, index] : member_.status.peers) nodes.insert(node);
  return nodes;
}

void NodeLeases::follow_status() {
  const bool is_member = member_.status.phase == cluster::Phase::member;
  view_.has_leader = is_member && member_.status.leader;
  view_.are_voters_changing = !is_member || member_.status.are_voters_changing || raft_voters() != view_.voters.nodes;
}

void NodeLeases::look(const Situation& now) {
  follow_status();
  const std::int64_t now_ms = member_.loop.now_ms();
  while (!commands_.empty() && now_ms - commands_.front().first >= kProposeLeasesAgainMs) commands_.pop_front();
  const auto output = holder_.tick(
      {view_, in_contact(), now.has_connections, now.is_running, now.is_stalled, now.service_leader == member_.node},
      now_ms);
  if (output.proposal) submit(*output.proposal);
  if (output.request)
    for (const NodeId voter : view_.voters.nodes) member_.send(voter, *output.request);
  for (const leases::Command& command : grantor_.tick(view_, holder_.incarnation(), now_ms)) submit(command);
  judge(now.service_leader);
  propose_commands();
}

void NodeLeases::judge(std::optional<NodeId> service_leader) {
  if (member_.status.leader != member_.status.replica) return judge_.reset();
  if (!judge_) judge_.emplace(member_.node);
  if (const auto condemn = judge_->tick(view_, member_.loop.now_ms(), service_leader)) submit(*condemn);
}

void NodeLeases::submit(const leases::Command& command) {
  const auto& leader = member_.status.leader;
  if (leader == member_.status.replica)
    commands_.emplace_back(member_.loop.now_ms(), command);
  else if (leader)
    std::visit([&](const auto& each) { member_.send(leader->node, each); }, command);
}

void NodeLeases::propose_commands() {
  const std::int64_t now_ms = member_.loop.now_ms();
  const bool notes_voters = judge_ && raft_voters() != view_.voters.nodes;
  if (!view_.has_leader || now_ms < propose_at_ms_ || (commands_.empty() && !notes_voters)) return;
  IncarnationsFact next{view_.incarnations, view_.voters};
  if (notes_voters) next.voters = {view_.voters.version + 1, raft_voters()};
  for (const auto& [since_ms, command] : commands_) next.incarnations.apply(command, next.voters);
  if (!notes_voters && next.incarnations.lives() == view_.incarnations.lives()) return commands_.clear();
  propose_at_ms_ = now_ms + kProposeLeasesAgainMs;
  member_.propose(member_.facts.note(kIncarnationsFact, write_incarnations(next, text_)));
}

bool NodeLeases::hear(NodeId from, const Note& note) {
  if (const auto* request = std::get_if<leases::LeaseRequest>(&note)) {
    if (request->incarnation.node == from && grantor_.grant(*request, view_, member_.loop.now_ms()))
      member_.send(from, LeaseGrant{*request});
  } else if (const auto* grant = std::get_if<LeaseGrant>(&note)) {
    if (grant->request.sent_at_ms <= member_.loop.now_ms()) holder_.take_grant(from, grant->request, view_.voters);
  } else if (const auto* complaint = std::get_if<leases::NoProgress>(&note); complaint && judge_) {
    judge_->hear(*complaint, member_.loop.now_ms());
  }
  const auto take_command = [this](const auto& body) {
    constexpr bool is_command = std::is_constructible_v<leases::Command, decltype(body)>;
    if constexpr (is_command) commands_.emplace_back(member_.loop.now_ms(), body);
    return is_command;
  };
  return judge_ && std::visit(take_command, note);
}

void NodeLeases::complain(const std::vector<leases::NoProgress>& complaints) const {
  if (!member_.status.leader) return;
  for (const leases::NoProgress& each : complaints) member_.send(member_.status.leader->node, each);
}

}  // namespace braid::member
