// Braid, Apache-2.0.
#include "persistence/compaction/batch_merge.hpp"

#include <algorithm>
#include <limits>
#include <utility>

#include "persistence/compaction/batch_rewrite.hpp"

namespace braid::compaction {
namespace {

constexpr std::int64_t kWidestDelta = std::numeric_limits<std::int32_t>::max() - 1;

/// Appends the records of a batch to those of another one that began earlier. False when they cannot be read, or
/// their times not be told from its own.
bool append_records(const Bytes& batch, const BatchHeader& header, BatchHeader& merged, std::size_t max_inflated,
                    ByteWriter& to) {
  const auto records = sound_records(batch, header, max_inflated);
  if (!records) return false;
  const std::int64_t later = header.base_offset.value - merged.base_offset.value;
  for (RecordSlices slices(records->view()); slices.next();) {
    const std::int64_t time = header.base_timestamp.value + slices.record().timestamp_delta;
    std::int64_t time_delta = 0;
    if (__builtin_sub_overflow(time, merged.base_timestamp.value, &time_delta)) return false;
    put_record(slices.bytes(), time_delta, static_cast<std::int32_t>(later + slices.record().offset_delta), to);
  }
  merged.max_timestamp = std::max(merged.max_timestamp, header.max_timestamp);
  merged.record_count += header.record_count;
  return true;
}

}  // namespace

bool can_merge(const BatchHeader& before, const BatchHeader& behind) {
  return !before.has_producer() && !behind.has_producer() && !before.is_control() &&
         (before.producer_epoch == kEpochOfMqtt) == (behind.producer_epoch == kEpochOfMqtt) &&
         before.attributes == behind.attributes && before.partition_leader_epoch == behind.partition_leader_epoch &&
         behind.base_offset > before.last_offset() &&
         (before.timestamp_type() == TimestampType::create_time || before.max_timestamp == behind.max_timestamp) &&
         (!(before.attributes & BatchHeader::kDeleteHorizonBit) || before.base_timestamp == behind.base_timestamp);
}

std::optional<Bytes> merge_batches(std::span<const Bytes> batches, const MergeLimits& limits) {
  std::optional<BatchHeader> merged;
  ByteWriter records(limits.batch_bytes);
  for (const Bytes& batch : batches) {
    const auto header = read_batch_header(batch);
    if (!header) return std::nullopt;
    if (!merged) {
      merged = *header;
      merged->record_count = 0;
    }
    const std::int64_t last_delta = header->last_offset().value - merged->base_offset.value;
    if (last_delta > kWidestDelta) return std::nullopt;
    merged->last_offset_delta = static_cast<std::int32_t>(last_delta);
    if (records.size() > limits.inflated_bytes ||
        !append_records(batch, *header, *merged, limits.inflated_bytes, records))
      return std::nullopt;
  }
  if (!merged || records.size() > limits.inflated_bytes) return std::nullopt;
  return close_batch(*merged, records.view());
}

std::optional<Bytes> rest_of_merged(const Bytes& batch, Offset base_offset, Offset first) {
  const auto whole = read_batch_header(batch);
  if (!whole || whole->base_offset != base_offset || whole->has_producer() ||
      whole->compression() != Compression::none || whole->record_count != whole->last_offset_delta + 1ll ||
      first < base_offset || first > whole->last_offset())
    return std::nullopt;
  const auto records = sound_records(batch, *whole, batch.size());
  if (!records) return std::nullopt;
  const auto skipped = static_cast<std::int32_t>(first.value - base_offset.value);
  BatchHeader rest = *whole;
  rest.base_offset = first;
  rest.last_offset_delta -= skipped;
  rest.record_count -= skipped;
  Timestamp latest(-1);
  ByteWriter kept(records->size());
  for (RecordSlices slices(records->view()); slices.next();) {
    const RawRecord& record = slices.record();
    if (record.offset_delta < skipped) continue;
    put_record(slices.bytes(), record.timestamp_delta, record.offset_delta - skipped, kept);
    latest = std::max(latest, Timestamp(rest.base_timestamp.value + record.timestamp_delta));
  }
  if (rest.timestamp_type() == TimestampType::create_time) rest.max_timestamp = latest;
  return close_batch(rest, kept.view());
}

namespace {

/// How many pieces from the front on make one batch; 1 when the first stays alone.
std::size_t run_length(std::span<const LogPiece> pieces, const MergeLimits& limits) {
  std::size_t length = 1, bytes = 0;
  BatchHeader last;
  for (std::size_t i = 0; i < pieces.size(); ++i) {
    const Bytes& batch = pieces[i].batch;
    if (i > 0 && batch.empty()) continue;  // the merged batch stands for that, too
    const auto header = read_batch_header(batch);
    bytes += batch.size();
    if (!header || batch.size() >= limits.batch_bytes / 2 || bytes > limits.batch_bytes) break;
    if (i > 0 && !can_merge(last, *header)) break;
    last = *header;
    length = i + 1;
  }
  return length;
}

/// Adds a piece. Where nothing is left is said once, for as many offsets as a batch can have.
void add_piece(std::vector<LogPiece>& pieces, LogPiece piece) {
  if (!pieces.empty() && pieces.back().batch.empty() && piece.batch.empty() &&
      piece.last.value - pieces.back().first.value <= kWidestDelta)
    pieces.back().last = piece.last;
  else
    pieces.push_back(std::move(piece));
}

}  // namespace

std::vector<LogPiece> merge_small(std::vector<LogPiece> pieces, const MergeLimits& limits) {
  std::vector<LogPiece> merged;
  for (std::size_t at = 0; at < pieces.size();) {
    const std::size_t length = run_length(std::span(pieces).subspan(at), limits);
    const std::span run(&pieces[at], length);
    at += length;
    std::vector<Bytes> batches;
    for (const LogPiece& piece : run)
      if (!piece.batch.empty()) batches.push_back(piece.batch);
    auto one = batches.size() > 1 ? merge_batches(batches, limits) : std::nullopt;
    if (one)
      add_piece(merged, {run.front().first, run.back().last, std::move(*one), true});
    else
      for (LogPiece& piece : run) add_piece(merged, std::move(piece));
  }
  return merged;
}

}  // namespace braid::compaction
