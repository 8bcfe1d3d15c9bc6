// Braid, Apache-2.0.
//
// What a shard's manifest says, in the partition of `__tier` that the shard has:
//
//   'o' partition, store, the object's key   whether the log has it (live) or nobody (loose), and its size
//   'p' the same, and the key of a pack      the same of a section, with its place
//   's' partition                            where the log begins
//   'r' partition                            the journal may have references in the place of its batches
//
// That of shard 0 also has what concerns the cluster: a key for each Hold that lasts.
#pragma once

#include <array>

#include "actors/log/state_log.hpp"
#include "objects/extents.hpp"

namespace braid::tier {

enum class ObjectState : std::uint8_t { loose, live, gone };

StateChange object_record(PartitionId partition, const objects::Extent& extent, ObjectState state);
/// The keys of a partition's objects begin with one of these.
std::array<std::string, 2> object_prefixes(PartitionId partition);
/// Without a start it takes that back.
StateChange start_record(PartitionId partition, std::optional<Offset> start);

StateChange references_record(PartitionId partition, bool has_references);

struct ManifestRecord {
  PartitionId partition;
  std::optional<objects::Extent> extent = {};  ///< nothing: it is of the start, or of references
  ObjectState state = ObjectState::gone;
  std::optional<Offset> start = {};
  std::optional<bool> has_references = {};
};
/// Nothing when it is none of these.
std::optional<ManifestRecord> read_record(const Bytes& key, const std::optional<Bytes>& value);

}  // namespace braid::tier
