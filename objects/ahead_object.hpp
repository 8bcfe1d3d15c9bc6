// Braid, Apache-2.0.
//
// The newest batches of many partitions in one object, written ahead of the objects that each will have of its own:
// what a write to a topic with `storage=object` waits for. Only a restore reads it.
#pragma once

#include <optional>
#include <vector>

#include "model/bytes.hpp"
#include "model/ids.hpp"

namespace braid::objects {

struct AheadPiece {
  TopicId topic;
  PartitionIndex partition;
  Bytes batches;
};

/// Its parts, which share the pieces' bytes.
std::vector<Bytes> write_ahead_object(const std::vector<AheadPiece>& pieces);
std::optional<std::vector<AheadPiece>> read_ahead_object(const Bytes& bytes);

}  // namespace braid::objects
