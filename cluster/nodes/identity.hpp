// Braid, Apache-2.0.
//
// Who a node is, and how it finds out that it is not what it was. Raft is safe only while a replica remembers all that
// it has answered, and a directory that was put back from a copy looks like any other. So a node counts its starts and
// its writes, every frame that it sends says how far it has counted, and its peers tell it what they saw last.
#pragma once

#include <algorithm>
#include <string>
#include <vector>

#include "cluster/nodes/traits.hpp"
#include "cluster/raft/types.hpp"

namespace braid::cluster {

using raft::ReplicaId;

inline constexpr std::size_t max_nodes = 64;
inline constexpr std::size_t max_sightings = 2 * max_nodes;
inline constexpr std::size_t max_seeds = 16;
inline constexpr std::size_t max_remembered_starts = 32, max_earlier_starts_in_card = 8;
inline constexpr std::size_t max_name_bytes = 300;  ///< of an address or a cluster id

/// How far a data directory has come: the node's epoch.
struct Mark {
  std::uint64_t start = 0;
  std::uint64_t nonce = 0;  ///< drawn at that start: a copy counts through the same numbers again, but not to this
  std::uint64_t writes = 0;
};

/// What a peer or the catalog has seen of a replica.
struct Sighting {
  ReplicaId replica;
  Mark mark;
};

struct NodeCard {
  ReplicaId replica;
  std::string address;  ///< "host:port"
  Mark mark;
  Traits traits{};
  std::vector<Mark> earlier{};  ///< The last starts before this one in its data directory, each as far as it came.
};

/// A start that the catalog has committed, or that has led to one. `previous` is how far the start before it had come.
struct CommittedStart {
  ReplicaId replica;
  Mark mark, previous;
};

/// How a cluster began. It never changes, and a node takes only one in its life.
struct Charter {
  std::string cluster_id;
  std::uint64_t nonce = 0;  ///< tells apart clusters that were given the same id
  std::uint32_t shards = 0;
  std::vector<NodeCard> founders{};
};

struct Identity {
  ReplicaId replica;
  std::string address;
  std::optional<Charter> charter{};  ///< nothing: the node is new
  std::vector<Mark> starts{};        ///< the last ones, each as far as it came; the present one at the back
  Traits traits{};                   ///< of the present start; not stored

  NodeCard card() const {
    const auto earlier = static_cast<std::ptrdiff_t>(std::min(starts.size() - 1, max_earlier_starts_in_card));
    return {replica, address, starts.back(), traits, {starts.end() - 1 - earlier, starts.end() - 1}};
  }

  /// Whether somebody has seen this replica where its directory has never been.
  bool has_forgotten(const Sighting& seen) const {
    if (seen.replica != replica || seen.mark.start < starts.front().start) return false;
    return std::none_of(starts.begin(), starts.end(), [&](const Mark& own) {
      return own.start == seen.mark.start && own.nonce == seen.mark.nonce && own.writes >= seen.mark.writes;
    });
  }
};

}  // namespace braid::cluster
