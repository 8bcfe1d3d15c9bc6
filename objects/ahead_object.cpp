// Braid, Apache-2.0.
#include "objects/ahead_object.hpp"

#include "objects/envelope.hpp"

namespace braid::objects {

namespace {
constexpr std::string_view kAheadMagic = "BraidAh1";
}

std::vector<Bytes> write_ahead_object(const std::vector<AheadPiece>& pieces) {
  std::vector<Bytes> parts{Bytes::literal(kAheadMagic)};
  for (const AheadPiece& piece : pieces) {
    ByteWriter head(32);
    write_id(head, piece.topic);
    head.i32(piece.partition.value);
    head.varint(piece.batches.size());
    parts.insert(parts.end(), {head.finish(), piece.batches});
  }
  std::uint32_t checksum = 0;
  for (const Bytes& part : parts) checksum = crc32c(part.view(), checksum);
  ByteWriter tail(4);
  tail.u32(checksum);
  parts.push_back(tail.finish());
  return parts;
}

std::optional<std::vector<AheadPiece>> read_ahead_object(const Bytes& bytes) {
  ByteReader in = open_envelope(bytes, kAheadMagic);
  std::vector<AheadPiece> pieces;
  while (in.remaining() > 0) pieces.push_back({read_id(in), PartitionIndex(in.i32()), in.take(in.varint32())});
  return in.failed() ? std::nullopt : std::optional(std::move(pieces));
}

}  // namespace braid::objects
