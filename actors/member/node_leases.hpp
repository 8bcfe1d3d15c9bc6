// Braid, Apache-2.0.
//
// Runs the state machines of cluster/leases/ on one node. It carries their messages as notes. Their commands go to the
// catalog's leader, which turns those of all nodes into one compare-and-set change of a fact, so that none races.
#pragma once

#include <deque>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "actors/member/notes.hpp"
#include "cluster/facts.hpp"
#include "cluster/leases/lease_grantor.hpp"
#include "cluster/replica/options.hpp"
#include "runtime/loop.hpp"

namespace braid::member {

/// The parts of a member that those for routing use. All of them outlive these.
struct MemberParts {
  Loop& loop;
  NodeId node;
  const cluster::ReplicaStatus& status;
  const cluster::Facts& facts;
  SendNote send;
  std::function<void(Bytes)> propose;
};

class NodeLeases {
 public:
  /// As in LeaseHolder::Surroundings.
  struct Situation {
    bool is_running = false, has_connections = false, is_stalled = false;
    std::optional<NodeId> service_leader = {};
  };

  explicit NodeLeases(const MemberParts& member);

  /// Returns whether the incarnations have changed.
  bool follow_facts();
  /// Call it regularly, and after any change of the facts or of the situation.
  void look(const Situation& now);
  /// Returns whether `look` is due.
  bool hear(NodeId from, const Note& note);
  /// Sends these to the catalog's leader.
  void complain(const std::vector<leases::NoProgress>& complaints) const;

  const leases::Incarnations& incarnations() const { return view_.incarnations; }
  /// It is unset while the node is fenced, or has not joined.
  std::optional<leases::Incarnation> own() const { return holder_.is_joined() ? holder_.incarnation() : std::nullopt; }
  /// Whether the others still wait for an incarnation of this process.
  bool is_awaited() const { return holder_.incarnation() && incarnations().find_unfenced(*holder_.incarnation()); }
  std::int64_t lease_until_ms() const { return holder_.held_until_ms(); }
  std::set<NodeId> in_contact() const;

 private:
  std::set<NodeId> raft_voters() const;
  void follow_status();
  void judge(std::optional<NodeId> service_leader);
  void submit(const leases::Command& command);
  void propose_commands();
  void log_fences(const leases::Incarnations& before) const;

  const MemberParts& member_;
  leases::CatalogView view_;
  std::string text_;
  leases::LeaseHolder holder_;
  leases::LeaseGrantor grantor_;
  std::optional<leases::FenceJudge> judge_;
  /// At the catalog's leader, each with the time at which it came. Their senders repeat them until they are committed.
  std::deque<std::pair<std::int64_t, leases::Command>> commands_;
  std::int64_t propose_at_ms_ = INT64_MIN;
};

}  // namespace braid::member
