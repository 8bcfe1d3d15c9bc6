// Braid, Apache-2.0.
//
// A record batch whose records are at hand, because they were inflated or never compressed.
#pragma once

#include "model/batch_walker.hpp"

namespace braid {

struct PlainBatch {
  BatchHeader header;  ///< Its `record_count` is that of `records`. Its other fields are those of the stored batch.
  Bytes records;

  /// `batch` is valid and not compressed.
  static PlainBatch of(const Bytes& batch) {
    return {*peek_batch_header(batch.span()), batch.slice(kBatchHeaderBytes)};
  }
  BatchWalker walk() const { return {header, records}; }
};

}  // namespace braid
