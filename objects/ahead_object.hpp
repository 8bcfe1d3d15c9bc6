// Braid, Apache-2.0.
//
// What a write to a topic with `storage=object` waits for: the newest batches of many partitions in one object, written
// ahead of the log. The log then gets a *reference* in the place of each batch: its header, so that offsets, times,
// producers and transactions are what they would be, with a codec that no client may use, and where the batch is.
#pragma once

#include <optional>
#include <vector>

#include "model/record_batch.hpp"
#include "objects/names.hpp"

namespace braid::objects {

struct AheadPiece {
  TopicId topic;
  PartitionIndex partition;
  Bytes batches;
};

Bytes write_ahead_object(const std::vector<AheadPiece>& pieces);
/// The pieces are slices of `bytes`.
std::optional<std::vector<AheadPiece>> read_ahead_object(const Bytes& bytes);

struct Reference {
  std::string store;
  SerialName name;
  std::uint32_t object_bytes = 0;
  std::uint32_t position = 0, bytes = 0;  ///< of the batch
};
inline bool is_reference(const BatchHeader& header) {
  return (header.attributes & BatchHeader::kCompressionMask) == BatchHeader::kCompressionMask;
}
Bytes write_reference(BatchHeader header, const Reference& reference);
/// Of a whole batch that `is_reference`. Nothing unless the place lies within the object.
std::optional<Reference> read_reference(const Bytes& batch);

}  // namespace braid::objects
