// Braid, Apache-2.0.
//
// What a shard's manifest says, in the partition of `__tier` that the shard has:
//
//   'o' partition, store, the object's key   whether the log has it (live) or nobody (loose), and its size
//   's' partition                            where the log begins
#pragma once

#include "actors/log/state_log.hpp"
#include "objects/extents.hpp"

namespace braid::tier {

enum class ObjectState : std::uint8_t { loose, live, gone };

StateChange object_record(PartitionId partition, const objects::Extent& extent, ObjectState state);
/// Without a start it takes that back.
StateChange start_record(PartitionId partition, std::optional<Offset> start);

struct ManifestRecord {
  PartitionId partition;
  std::optional<objects::Extent> extent = {};  ///< nothing: it is of the start
  ObjectState state = ObjectState::gone;
  std::optional<Offset> start = {};
};
/// Nothing when it is none of these.
std::optional<ManifestRecord> read_record(const Bytes& key, const std::optional<Bytes>& value);

}  // namespace braid::tier
