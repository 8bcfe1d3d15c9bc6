// Braid, Apache-2.0.
//
// Bytes as a link's frames: what is decoded encodes to the same frame, and no part of a frame is taken for a whole one.
#include <cstdlib>

#include "codecs/link/frames.hpp"

namespace {

void require(bool holds) {
  if (!holds) std::abort();
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace braid::links;
  constexpr std::size_t kLimit = 1 << 20;
  braid::Bytes rest = braid::Bytes::copy({data, size});
  if (const auto positions = decode_positions(rest.view()))
    require(decode_positions(encode_positions(*positions))->positions.size() == positions->positions.size());
  Position position;
  for (Decoded decoded = decode(rest, kLimit); decoded.frame; decoded = decode(rest, kLimit)) {
    require(decoded.error.empty() && decoded.bytes <= rest.size());
    const Decoded part = decode(rest.slice(0, decoded.bytes - 1), kLimit);
    require(!part.frame && part.error.empty());
    const braid::Bytes encoded = encode(*decoded.frame);
    const Decoded again = decode(encoded, kLimit);
    require(again.frame && encode(*again.frame) == encoded);
    if (const auto* batch = std::get_if<Batch>(&*decoded.frame)) advance(position, *batch);
    require(position.marks.size() <= kMaxMarks);
    rest = rest.slice(decoded.bytes);
  }
  return 0;
}
