// Braid, Apache-2.0.
//
// Bytes behind their length and their CRC32C, both big-endian: the same on a connection and in a file.
#pragma once

#include <algorithm>
#include <optional>

#include "model/byte_io.hpp"
#include "model/crc32c.hpp"

namespace braid::cluster {

inline constexpr std::size_t seal_bytes = 8;

/// `content` lies in `block`, with room for the seal in front of it.
inline Bytes seal_in_place(BlockRef block, std::span<std::uint8_t> content) {
  const std::uint64_t both = content.size() << 32 | crc32c(std::span<const std::uint8_t>(content));
  for (std::size_t i = 0; i < seal_bytes; ++i) *(content.data() - 1 - i) = static_cast<std::uint8_t>(both >> 8 * i);
  return {std::move(block), content.data() - seal_bytes, seal_bytes + content.size()};
}

inline Bytes seal(std::span<const std::uint8_t> content) {
  const BlockRef block = BlockRef::make(seal_bytes + content.size());
  std::ranges::copy(content, block->data() + seal_bytes);
  return seal_in_place(block, {block->data() + seal_bytes, content.size()});
}

/// How long what begins with `front` says it is, with its seal; no more than the seal until that is known.
inline std::size_t sealed_size(const Bytes& front) {
  return seal_bytes + ByteReader(front).u32();
}

/// The content of what `front` begins with, if it is whole.
inline std::optional<Bytes> unseal(const Bytes& front) {
  ByteReader in(front);
  const std::uint32_t length = in.u32(), checksum = in.u32();
  Bytes content = in.take(length);
  if (in.failed() || content.empty() || crc32c(content.span()) != checksum) return std::nullopt;
  return content;
}

}  // namespace braid::cluster
