// Braid, Apache-2.0.
#include "objects/log_object.hpp"

#include <algorithm>

#include "objects/envelope.hpp"
#include "objects/steps.hpp"

namespace braid::objects {
namespace {

constexpr std::string_view kIndexMagic = "BraidIx1";

bool sorts_before(const AbortedTransaction& a, const AbortedTransaction& b) {
  return std::pair(a.producer, a.marker) < std::pair(b.producer, b.marker);
}

std::uint32_t checksum_in_steps(std::string_view bytes) {
  std::uint32_t checksum = 0;
  for (std::size_t at = 0; at < bytes.size(); at += kStepBytes, end_step())
    checksum = crc32c(bytes.substr(at, kStepBytes), checksum);
  return checksum;
}

}  // namespace

void ObjectWriter::add(const BatchHeader& header, const Bytes& batch) {
  // Batches overlap where the log has merged some since the last was read. No reader gets both at once.
  if (open_ && (open_->size() + batch.size() > kBlockBytes || header.base_offset < index_.blocks.back().end))
    close_block();
  if (!open_) {
    open_.emplace(std::max(kBlockBytes, batch.size()));
    index_.blocks.emplace_back();
  }
  open_->raw(batch);
  bytes_ += batch.size();
  ObjectIndex::Block& block = index_.blocks.back();
  block.end = header.next_offset();
  block.max_timestamp = std::max(block.max_timestamp, header.max_timestamp);
}

void ObjectWriter::note_aborted(const AbortedTransaction& aborted) {
  if (index_.aborted.empty() || index_.aborted.back() != aborted) index_.aborted.push_back(aborted);
}

void ObjectWriter::close_block() {
  index_.blocks.back().bytes = static_cast<std::uint32_t>(open_->size());
  index_.blocks.back().checksum = crc32c(open_->view());
  parts_.push_back(open_->finish().compact());
  open_.reset();
}

std::vector<Bytes> ObjectWriter::finish(ObjectName& name) {
  if (open_) close_block();
  std::ranges::sort(index_.aborted, sorts_before);
  index_.aborted.erase(std::unique(index_.aborted.begin(), index_.aborted.end()), index_.aborted.end());
  ByteWriter out = begin_envelope(kIndexMagic);
  write_id(out, name.topic);
  out.i32(name.partition.value);
  out.i64(name.first.value);
  out.i64(name.end.value);
  out.varint(index_.blocks.size());
  name.max_timestamp = Timestamp(-1);
  for (const ObjectIndex::Block& block : index_.blocks) {
    out.i64(block.end.value);
    out.i64(block.max_timestamp.value);
    out.u32(block.bytes);
    out.u32(block.checksum);
    name.max_timestamp = std::max(name.max_timestamp, block.max_timestamp);
  }
  for (const AbortedTransaction& aborted : index_.aborted)
    for (const std::int64_t number : {aborted.producer.value, aborted.first.value, aborted.marker.value})
      out.i64(number);
  parts_.push_back(close_envelope(out));
  name.index_bytes = static_cast<std::uint32_t>(parts_.back().size());
  return std::move(parts_);
}

std::optional<ObjectIndex> read_index(const Bytes& bytes, const ObjectName& name, std::uint64_t object_bytes) {
  ByteReader in = open_envelope(bytes, kIndexMagic);
  if (read_id(in) != name.topic || in.i32() != name.partition.value || in.i64() != name.first.value ||
      in.i64() != name.end.value)
    return std::nullopt;
  ObjectIndex index;
  std::uint64_t position = 0;
  Offset reached = name.first;
  for (std::uint64_t left = in.varint(); left > 0 && !in.failed(); --left) {
    const ObjectIndex::Block block{Offset(in.i64()), Timestamp(in.i64()), in.u32(), in.u32(), position};
    if (block.end <= reached || block.end > name.end || block.bytes == 0) return std::nullopt;
    reached = block.end;
    position += block.bytes;
    index.blocks.push_back(block);
  }
  while (in.remaining() > 0) index.aborted.push_back({ProducerId(in.i64()), Offset(in.i64()), Offset(in.i64())});
  if (in.failed() || position + bytes.size() != object_bytes || !std::ranges::is_sorted(index.aborted, sorts_before))
    return std::nullopt;
  return index;
}

std::optional<std::vector<BatchPlace>> read_block(const Bytes& bytes, const ObjectIndex::Block& block) {
  if (bytes.size() != block.bytes || checksum_in_steps(bytes.view()) != block.checksum) return std::nullopt;
  std::vector<BatchPlace> places;
  BatchSequence batches(bytes);
  while (batches.next()) {
    const BatchHeader& header = batches.header();
    if (header.base_offset >= block.end || (!places.empty() && header.base_offset < places.back().end))
      return std::nullopt;
    places.push_back(
        {header.next_offset(), header.max_timestamp, static_cast<std::uint32_t>(bytes.size() - batches.rest().size())});
  }
  if (!batches.rest().empty() || places.empty() || places.back().end != block.end) return std::nullopt;
  return places;
}

}  // namespace braid::objects
