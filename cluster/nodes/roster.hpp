// Braid, Apache-2.0.
//
// Which nodes the cluster has: the second state machine on the catalog's log, beside SQLite. It says who should be a
// member; Raft's own entries say who is (steering.hpp brings the two together).
#pragma once

#include <variant>

#include "cluster/nodes/identity.hpp"
#include "model/bytes.hpp"
#include "model/result.hpp"

namespace braid::cluster {

/// Numbers a replica's proposals, over all of its starts.
using Ticket = raft::ReadTicket;

struct RemoveNode {
  NodeId node;
};

/// The body of an entry. Its origin repeats it until it is committed, so it may be in the log more than once.
struct Proposal {
  /// A command of the catalog; a node to enrol, which only leaders propose, without origin; a node to remove.
  using Action = std::variant<Bytes, NodeCard, RemoveNode>;
  ReplicaId origin;
  Ticket ticket;
  Action action;
};

/// Stored: numbers stay. A replica that is replaced or removed is retired, and never enrolled again.
enum class Standing : std::uint8_t { enrolled = 0, replaced = 1, removed = 2 };

struct RosterRow {
  NodeCard card;  ///< as of its last start
  Standing standing = Standing::enrolled;
  Ticket proposed{};  ///< its last proposal that took effect
};

struct Roster {
  static constexpr std::size_t max_rows = 4 * max_nodes;  ///< past it the oldest retired replica is forgotten
  std::vector<RosterRow> rows;

  const RosterRow* find(ReplicaId replica) const;
  bool is_enrolled(ReplicaId replica) const;
  std::vector<ReplicaId> enrolled() const;
  /// Null unless a replica of it is enrolled.
  const NodeCard* card_of(NodeId node) const;
  /// Enrolled nodes with that role, in the order of their coming.
  std::vector<NodeId> with_role(bool Traits::*role) const;
  /// Returns the oldest protocol version with which an enrolled node last started, or 0 if there is no node.
  std::uint16_t version() const;
  /// Whether enrolling that card would lower the version. Only the logs of earlier designs contain such a step.
  bool is_too_old(const NodeCard& card) const {
    return card.traits.version >= first_rolling_version && card.traits.version < version();
  }
  bool has_room_for(NodeId node) const;
  /// Whether enrolling would change anything: a new node, a new replica of a node, a later start, or other traits.
  bool is_news(const NodeCard& card) const;

  void enrol(const NodeCard& card);
  Outcome<std::string> remove_node(NodeId node);
  /// False for a duplicate, and for what comes from a replica that is not enrolled: neither takes effect.
  bool count_proposal(const Proposal& proposal);

  /// What an entry leaves to do when the roster has had its part.
  struct Effect {
    bool counts = false;  ///< its origin is answered
    Bytes command{};
    std::string refusal{};
  };
  Effect apply(const Proposal& proposal);
};

}  // namespace braid::cluster
