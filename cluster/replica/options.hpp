// Braid, Apache-2.0.
//
// What a node tells its replica of the catalog, and what it hears back.
#pragma once

#include <functional>
#include <map>

#include "cluster/nodes/roster.hpp"
#include "cluster/raft/membership.hpp"
#include "cluster/replica/spreading.hpp"
#include "cluster/rpc/data_loops.hpp"
#include "cluster/wire/member_note.hpp"
#include "cluster/wire/parcel.hpp"
#include "config/topic_settings.hpp"
#include "persistence/catalog/state.hpp"
#include "runtime/stream.hpp"

namespace braid::cluster {

/// Fixed at the first start, whatever the number of loops is then: enough to keep many cores and nodes busy.
inline constexpr std::uint32_t default_shards = 256;

/// What travels on the replica's connections and is not its own: the shards' heartbeats and votes, and the members'
/// notes.
using Cargo = std::variant<Parcel, MemberNote>;

enum class Phase {
  starting,  ///< reads its files; also after its disk has failed
  forming,   ///< belongs to no cluster yet
  joining,   ///< waits for the others to take it in
  member,
  stopped,  ///< for good: closed, removed, or refused its directory
};

struct ReplicaStatus {
  Phase phase = Phase::starting;
  std::string sentence{};                          ///< why it is no member: whom it waits for, what has failed
  std::map<std::string, std::string> unreached{};  ///< by address: why
  ReplicaId replica{};
  Term term{};
  std::optional<ReplicaId> leader{};
  raft::Membership members{};  ///< committed
  Roster roster{};
  CatalogState catalog{};  ///< as the directories have it
  PeerIndexes peers{};
  std::optional<NodeId> founder{};   ///< of the shards: who wrote the charter, if it may keep them
  std::string missing_files{};       ///< a sentence: somebody has removed them, and the next start would miss them
  bool are_voters_changing = false;  ///< Its log has a change of the voters that `members` does not have yet.
  /// Set while this node's clock is ahead of the majority's: their time of day, less the loops' monotonic time.
  std::optional<std::int64_t> earlier_clock{};

  /// This node too.
  bool is_in_reach(NodeId node) const { return node == replica.node || peers.contains(node); }
};

struct ReplicaOptions {
  NodeId node;
  std::string address;  ///< "host:port" under which the others reach it, spelt as in their seeds
  std::string bind = "0.0.0.0";
  std::uint16_t port = 0;  ///< to listen on; 0: that of its address
  /// With its own address among them a new node forms a cluster with these, unless one of them is in one. Without, it
  /// only joins. With none at all it founds a cluster alone, on the catalog that it has.
  std::vector<std::string> seeds{};
  std::string directory{};                ///< the caller sees to it that no other process uses it
  std::string cluster_id{};               ///< empty: any, and a random one for a cluster that it forms
  std::uint32_t shards = default_shards;  ///< of a cluster that it forms
  TopicDefaults defaults{};
  Traits traits{};

  /// In place of the loop's: one whose streams stand in front of the loop's (TLS). Whoever gets through is believed.
  Network* network = nullptr;
  /// Called on the replica's loop at each tick, and when the catalog or the leader has changed.
  std::function<void(const ReplicaStatus&)> watch{};
  /// Likewise, with what another node has sent.
  std::function<void(NodeId, Cargo)> receive = [](NodeId, const Cargo&) {};

  DataLoops data_loops{};
  std::int64_t request_timeout_ms = 10'000;
  std::size_t compact_after_bytes = 8 << 20;  ///< of entries applied since the log's base
  std::size_t snapshot_piece_bytes = 256 << 10;
  raft::Limits limits{};
};

}  // namespace braid::cluster
