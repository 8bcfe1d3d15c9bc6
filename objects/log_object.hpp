// Braid, Apache-2.0.
//
// A range of one partition as an object: its record batches as the log has them, in blocks, and an index behind.
//
//   | batches | batches | batches | topic, partition, range; each block's end, size, newest time, CRC32C; aborted |
//
// A block is what is fetched, checked and cached. The index says whose it is, so no object passes for another.
#pragma once

#include <optional>
#include <vector>

#include "model/byte_io.hpp"
#include "model/transaction_marker.hpp"
#include "objects/names.hpp"

namespace braid::objects {

/// Unless one batch is larger.
inline constexpr std::size_t kBlockBytes = 2u << 20;

struct ObjectIndex {
  struct Block {
    Offset end;
    Timestamp max_timestamp{-1};
    std::uint32_t bytes = 0, checksum = 0;
    std::uint64_t position = 0;
  };
  std::vector<Block> blocks;
  std::vector<AbortedTransaction> aborted;  ///< that have batches here; by producer, then by marker
};
/// Nothing unless it is the index of that object, which has `object_bytes` with it.
std::optional<ObjectIndex> read_index(const Bytes& bytes, const ObjectName& name, std::uint64_t object_bytes);

struct BatchPlace {
  Offset end;
  Timestamp max_timestamp;
  std::uint32_t behind;  ///< its last byte, in the block
};
/// Nothing unless it is that block.
std::optional<std::vector<BatchPlace>> read_block(const Bytes& bytes, const ObjectIndex::Block& block);

class ObjectWriter {
 public:
  /// Whole batches whose ends grow; copied.
  void add(const BatchHeader& header, const Bytes& batch);
  void note_aborted(const AbortedTransaction& aborted);
  std::uint64_t bytes() const { return bytes_; }
  /// The blocks and the index. Fills in `max_timestamp` and `index_bytes`.
  std::vector<Bytes> finish(ObjectName& name);

 private:
  void close_block();

  ObjectIndex index_;
  std::vector<Bytes> parts_;
  std::optional<ByteWriter> open_;
  std::uint64_t bytes_ = 0;
};

}  // namespace braid::objects
