// Braid, Apache-2.0.
//
// For who writes what an older node could not apply or read, and knows nothing else of the cluster.
#pragma once

#include <cstdint>
#include <functional>

namespace braid::cluster {

/// Settings of tiered topics and their manifests; topics of extensions' state; amendments in the state of queues.
inline constexpr std::uint16_t version_of_stores = 5, version_of_extensions = 5, version_of_amendments = 5;
/// Objects of many partitions, and references in the place of batches (actors/tier/).
inline constexpr std::uint16_t version_of_packs = 6;
/// Settings of topics that ask for schemas.
inline constexpr std::uint16_t version_of_schema_checks = 6;
/// Sessions tell their entrance what it needs to keep a connection without them (actors/core/briefing.hpp).
inline constexpr std::uint16_t version_of_briefings = 7;
/// Logs of reserved offsets (actors/log/reserved_offsets.hpp), which an older node takes for those of deleted
/// partitions.
inline constexpr std::uint16_t version_of_reservations = 7;
/// Shards without the broker's own state, and their loans (cluster/shards/loans.hpp).
inline constexpr std::uint16_t version_of_loans = 8;
/// Guests, and so learners that lead; replicas that ask to leave.
inline constexpr std::uint16_t version_of_guests = 9;
/// What a node notes of itself is a fact of its own, and no longer in a list of all (cluster/facts.hpp).
inline constexpr std::uint16_t version_of_rows = 10;
/// A deletion of topics says what it expects of the catalog.
inline constexpr std::uint16_t version_of_fenced_deletions = 11;
/// Shards with replica sets of their own (cluster/shards/replica_set.hpp), and remote calls to their leaders.
inline constexpr std::uint16_t version_of_replica_sets = 12;
/// One batch for the entries of several shards, on the wire and in a journal's tail (cluster/shards/lane_sharing.cpp);
/// joint copies.
inline constexpr std::uint16_t version_of_shared_bodies = 14;
/// Exchanges that are not durable are in the catalog. An older data node would not take them out again.
inline constexpr std::uint16_t version_of_kept_exchanges = 14;
/// Replicas ask each other for single batches (cluster/shards/patcher.hpp).
inline constexpr std::uint16_t version_of_patches = 15;

struct CommonVersion {
  /// The newest that all nodes speak; 0 on a node alone. From any thread.
  std::function<std::uint16_t()> now{};

  /// Not the opposite of `is_before`: false too while it is not known.
  bool has_reached(std::uint16_t version) const { return now && now() >= version; }
  bool is_before(std::uint16_t version) const {
    const std::uint16_t common = now ? now() : 0;
    return common != 0 && common < version;
  }
};

}  // namespace braid::cluster
