// Braid, Apache-2.0.
//
// Nodes that run the state machines of cluster/leases/ in virtual time. The catalog is one log with a leader, which
// nodes follow as far as their links allow. Each step checks that no fenced incarnation may acknowledge.
#pragma once

#include <algorithm>
#include <catch2/catch.hpp>
#include <memory>
#include <random>

#include "cluster/leases/barrier.hpp"
#include "cluster/leases/lease_grantor.hpp"

namespace braid::leases {

class LeaseWorld {
 public:
  static constexpr std::int64_t kStepMs = 25, kElectionMs = 500;

  struct Process {
    LeaseHolder holder;
    LeaseGrantor grantor = {};
    std::optional<FenceJudge> judge = {};
    Barrier barrier = {};
    std::uint64_t version = 0;
    bool has_connections = false;
  };
  struct Node {
    NodeId id;
    std::unique_ptr<Process> process = {};
    CatalogView view = {};
    bool is_paused = false, is_slow = false;
    int closings = 0;
  };

  std::int64_t now_ms = 0, longest_delay_ms = kStepMs;
  std::optional<std::int64_t> close_after_ms = 10'000;
  Incarnations committed;
  Voters voters{1};
  std::optional<NodeId> leader;

  LeaseWorld(int count, int voting, std::uint64_t seed = 1) : random_(seed) {
    for (int id = 1; id <= count; ++id) nodes_.push_back({NodeId{id}});
    for (int id = 1; id <= voting; ++id) voters.nodes.insert(NodeId{id});
    for (int id = 1; id <= count; ++id) start(id);
    run(8000);
  }

  Node& node(int id) { return nodes_.at(static_cast<std::size_t>(id - 1)); }
  void start(int id) {
    node(id).process = std::make_unique<Process>(Process{{{NodeId{id}, random_(), close_after_ms}, now_ms}});
    node(id).is_paused = false;
  }
  void kill(int id) { node(id).process.reset(); }
  void stop(int id) {
    const auto output =
        node(id).process->holder.tick({.catalog = node(id).view, .in_contact = {}, .is_running = false}, now_ms);
    if (output.proposal) propose(node(id), *output.proposal);
    kill(id);
  }
  void cut(int from, int to) { cuts_.emplace(NodeId{from}, NodeId{to}); }
  void isolate(int id) {
    for (const Node& other : nodes_)
      if (other.id.value != id) cut(id, other.id.value), cut(other.id.value, id);
  }
  void heal() { cuts_.clear(); }
  /// As Raft does it: one node at a time, and only with a majority of the new set.
  void toggle_voter(int id) {
    Voters next{voters.version + 1, voters.nodes};
    if (!next.nodes.insert(NodeId{id}).second) next.nodes.erase(NodeId{id});
    if (!leader || next.nodes.size() < 3 || !next.nodes.contains(*leader) || !next.is_majority(contacts(*leader)))
      return;
    voters = next;
    follow_catalog();
  }

  bool acknowledges(int id) { return node(id).process && node(id).process->holder.may_acknowledge(now_ms); }
  bool is_fenced(int id) const { return !committed.find_unfenced(committed.current(NodeId{id})); }
  std::uint64_t life_of(int id) const { return committed.current(NodeId{id}).number; }
  /// The result becomes true when the change has passed the barrier.
  std::shared_ptr<bool> change(int id) {
    Process& process = *node(id).process;
    auto is_done = std::make_shared<bool>(false);
    process.barrier.wait(++process.version, [is_done] { *is_done = true; });
    return is_done;
  }

  void run(std::int64_t duration_ms) {
    run_until([] { return false; }, duration_ms);
  }
  bool run_until(const std::function<bool()>& is_reached, std::int64_t most_ms) {
    for (const std::int64_t end_ms = now_ms + most_ms; !is_reached(); step())
      if (now_ms >= end_ms) return false;
    return true;
  }

 private:
  bool runs(NodeId id) { return node(id.value).process && !node(id.value).is_paused; }
  std::set<NodeId> contacts(NodeId id) {
    std::set<NodeId> all;
    for (const Node& other : nodes_)
      if (runs(id) && runs(other.id) && !cuts_.contains({id, other.id}) && !cuts_.contains({other.id, id}))
        all.insert(other.id);
    return all;
  }

  /// A message to a paused node waits for it.
  void send(NodeId from, NodeId to, std::function<void(Node&)> take) {
    if (cuts_.contains({from, to})) return;
    const auto delay_ms = static_cast<std::int64_t>(random_() % static_cast<std::uint64_t>(longest_delay_ms));
    messages_.emplace(now_ms + 1 + delay_ms, [this, to, take = std::move(take)] {
      if (runs(to)) take(node(to.value));
      return !node(to.value).is_paused;
    });
  }
  void propose(const Node& from, const Command& command) {
    if (!leader) return;
    send(from.id, *leader, [this, command](const Node& at) {
      if (at.id == leader && voters.is_majority(contacts(at.id))) committed.apply(command, voters);
    });
  }

  void elect() {
    if (leader && voters.is_majority(contacts(*leader))) return void(leader_at_ms_ = now_ms);
    leader.reset();
    for (const NodeId voter : voters.nodes)
      if (!leader && now_ms - leader_at_ms_ >= kElectionMs && voters.is_majority(contacts(voter))) leader = voter;
  }
  void follow_catalog() {
    const std::set<NodeId> followers = leader ? contacts(*leader) : std::set<NodeId>{};
    for (Node& each : nodes_) {
      if (followers.contains(each.id)) each.view = {committed, voters};
      if (runs(each.id)) each.view.has_leader = followers.contains(each.id);
    }
  }

  void tick_lease(Node& own) {
    Process& process = *own.process;
    const auto output = process.holder.tick({own.view, contacts(own.id), process.has_connections}, now_ms);
    own.closings += output.closes_connections;
    process.has_connections =
        !output.closes_connections && (process.has_connections || process.holder.may_acknowledge(now_ms));
    if (output.proposal) propose(own, *output.proposal);
    for (const Command& command : process.grantor.tick(own.view, process.holder.incarnation(), now_ms))
      propose(own, command);
    if (!output.request) return;
    for (const NodeId voter : own.view.voters.nodes)
      send(own.id, voter, [this, request = *output.request](Node& at) {
        if (!at.process->grantor.grant(request, at.view, now_ms)) return;
        send(at.id, request.incarnation.node, [request, voter = at.id](Node& back) {
          back.process->holder.take_grant(voter, request, back.view.voters);
        });
      });
  }

  void tick_barrier(Node& own) {
    Process& process = *own.process;
    const auto life = process.holder.incarnation();
    if (!life) return;
    process.barrier.tick(own.view.incarnations, now_ms);
    const auto version = process.barrier.newest_awaited();
    if (!version) return;
    process.barrier.confirm(*life, *version);
    for (const Incarnation to : own.view.incarnations.unfenced())
      send(own.id, to.node, [this, life, to, version](const Node& at) {
        if (at.is_slow || at.process->holder.incarnation() != to) return;
        send(at.id, life->node, [=](Node& back) {
          if (back.process->holder.incarnation() == life) back.process->barrier.confirm(to, *version);
        });
      });
    if (!leader) return;
    for (const NoProgress& complaint : process.barrier.complaints(*life, contacts(own.id), now_ms))
      send(own.id, *leader, [this, complaint](Node& at) {
        if (at.process->judge) at.process->judge->hear(complaint, now_ms);
      });
  }

  void tick_judge(Node& own) {
    auto& judge = own.process->judge;
    if (own.id != leader) return judge.reset();
    if (!judge) judge.emplace(own.id);
    if (const auto condemn = judge->tick(own.view, now_ms)) propose(own, *condemn);
  }

  void step() {
    now_ms += kStepMs;
    elect();
    follow_catalog();
    for (auto at = messages_.begin(); at != messages_.end() && at->first <= now_ms;)
      at = at->second() ? messages_.erase(at) : std::next(at);
    for (Node& each : nodes_) {
      if (runs(each.id)) tick_lease(each), tick_barrier(each), tick_judge(each);
      if (acknowledges(each.id.value) && !committed.find_unfenced(*each.process->holder.incarnation()))
        FAIL("node " << each.id.value << " acknowledges at " << now_ms << " ms although it is fenced");
    }
  }

  std::mt19937_64 random_;
  std::vector<Node> nodes_;
  std::set<std::pair<NodeId, NodeId>> cuts_;
  std::multimap<std::int64_t, std::function<bool()>> messages_;
  std::int64_t leader_at_ms_ = 0;
};

}  // namespace braid::leases
