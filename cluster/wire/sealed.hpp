// Braid, Apache-2.0.
//
// Bytes behind their length and their CRC32C, both big-endian: the same on a connection and in a file.
#pragma once

#include <optional>

#include "model/byte_io.hpp"
#include "model/crc32c.hpp"

namespace braid::cluster {

inline constexpr std::size_t seal_bytes = 8;

inline Bytes seal(std::span<const std::uint8_t> content) {
  ByteWriter out(seal_bytes + content.size());
  out.u32(static_cast<std::uint32_t>(content.size()));
  out.u32(crc32c(content));
  out.raw(content.data(), content.size());
  return out.finish();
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
