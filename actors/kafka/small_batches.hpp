// Braid, Apache-2.0.
//
// Small batches are copied into an answer, and not shared with it. A fetch of the usual 50 MiB may have 700,000 of
// them, so they are put together on another thread first, and the answer shares what comes of that.
#pragma once

#include <algorithm>
#include <vector>

#include "codecs/frame_writer.hpp"
#include "model/byte_io.hpp"

namespace braid::kafka {

/// The same bytes, with one slice for each run of small ones.
inline std::vector<Bytes> join_small_batches(const std::vector<Bytes>& batches) {
  std::vector<Bytes> joined;
  for (auto next = batches.begin(); next != batches.end();) {
    std::size_t bytes = 0;
    auto behind = next;
    for (; behind != batches.end() && behind->size() < FrameWriter::share_from_bytes; ++behind) bytes += behind->size();
    if (behind - next < 2) {
      joined.push_back(*next++);
      continue;
    }
    ByteWriter run(bytes);
    for (; next != behind; ++next) run.raw(*next);
    joined.push_back(run.finish());
  }
  return joined;
}

}  // namespace braid::kafka
