// Braid, Apache-2.0.
//
// A batch that has its offsets and none of its records, as compaction may leave one: every reader passes over it.
#pragma once

#include "model/byte_io.hpp"
#include "model/crc32c.hpp"
#include "model/record_batch.hpp"

namespace braid {

inline Bytes batch_without_records(BatchHeader header) {
  constexpr std::size_t checksum_at = 17, checked_from = 21;
  ByteWriter out(kBatchHeaderBytes);
  std::uint8_t* bytes = out.grow(kBatchHeaderBytes);
  header.batch_length = kBatchHeaderBytes - kBatchPrefixBytes;
  write_batch_header(bytes, header);
  out.patch(checksum_at, crc32c(out.view().substr(checked_from)));
  return out.finish();
}

}  // namespace braid
