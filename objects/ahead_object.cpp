// Braid, Apache-2.0.
#include "objects/ahead_object.hpp"

#include "objects/envelope.hpp"

namespace braid::objects {

namespace {
constexpr std::string_view kAheadMagic = "BraidAh1";
}

Bytes write_ahead_object(const std::vector<AheadPiece>& pieces) {
  constexpr std::size_t kHeadBytes = 25;
  std::size_t bytes = kHeadBytes;
  for (const AheadPiece& piece : pieces) bytes += kHeadBytes + piece.batches.size();
  ByteWriter out(bytes);
  out.raw(kAheadMagic);
  for (const AheadPiece& piece : pieces) {
    write_id(out, piece.topic);
    out.i32(piece.partition.value);
    out.sized(piece.batches.view());
  }
  return close_envelope(out);
}

std::optional<std::vector<AheadPiece>> read_ahead_object(const Bytes& bytes) {
  ByteReader in = open_envelope(bytes, kAheadMagic);
  std::vector<AheadPiece> pieces;
  while (in.remaining() > 0) pieces.push_back({read_id(in), PartitionIndex(in.i32()), in.take(in.varint32())});
  return in.failed() ? std::nullopt : std::optional(std::move(pieces));
}

Bytes write_reference(BatchHeader header, const Reference& reference) {
  ByteWriter out(kBatchHeaderBytes + 48 + reference.store.size());
  out.grow(kBatchHeaderBytes);
  out.sized(reference.store);
  write_id(out, reference.name.folder);
  out.i32(reference.name.epoch.value);
  out.i64(reference.name.number);
  for (const std::uint32_t number : {reference.object_bytes, reference.position, reference.bytes}) out.u32(number);
  header.attributes |= BatchHeader::kCompressionMask;
  header.batch_length = static_cast<std::int32_t>(out.size() - kBatchPrefixBytes);
  write_batch_header(out.data(), header);
  return out.finish();
}

std::optional<Reference> read_reference(const Bytes& batch) {
  ByteReader in(batch);
  in.skip(kBatchHeaderBytes);
  const Reference reference{std::string(in.take_sized()),
                            {read_id(in), SerialName::Kind::ahead, LeaderEpoch(in.i32()), in.i64()},
                            in.u32(),
                            in.u32(),
                            in.u32()};
  const bool is_within = reference.bytes >= kBatchHeaderBytes &&
                         std::uint64_t{reference.position} + reference.bytes <= reference.object_bytes;
  return is_within && !in.failed() ? std::optional(reference) : std::nullopt;
}

}  // namespace braid::objects
