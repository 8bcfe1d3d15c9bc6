// Braid, Apache-2.0.
#include "persistence/compaction/run.hpp"

#include <algorithm>
#include <limits>

#include "model/empty_batch.hpp"
#include "persistence/compaction/batch_rewrite.hpp"

namespace braid::compaction {

Run::Run(const RunOptions& options)
    : options_(options),
      keys_(options.seed, options.dirty_from, options.map_bytes),
      end_(options.by_key ? options.dirty_from : options.limit) {
  // A time that no clock reaches means never.
  if (options.tombstones_stay_ms <= std::numeric_limits<std::int64_t>::max() - options.now.value)
    rules_.delete_horizon = Timestamp(options.now.value + options.tombstones_stay_ms);
  rules_.now = options.now;
  rules_.settled_end = options.dirty_from;
  if (options.tried_to > options.dirty_from) rules_.early_from = options.dirty_from;
  rules_.last = options.last;
  rules_.max_inflated_bytes = options.max_inflated_bytes;
}

bool Run::gather(std::span<const Bytes> slices) {
  if (slices.empty()) end_ = options_.limit;
  for (const Bytes& slice : slices)
    for (BatchSequence batches(slice); batches.next();) {
      read_to_ = batches.header().next_offset();
      if (!gather_batch(batches.batch(), batches.header())) return false;
    }
  return end_ < options_.limit;
}

bool Run::gather_batch(const Bytes& batch, const BatchHeader& header) {
  if (header.next_offset() <= end_) return true;
  if (header.next_offset() > options_.limit) return false;
  if (options_.youngest && header.max_timestamp > *options_.youngest) {
    too_young_ = header.max_timestamp;
    return false;
  }
  if (!header.is_control() && !is_aborted(options_.aborted, header)) {
    // What cannot be read has no keys for us, and is left as it is later.
    const auto records = sound_records(batch, header, options_.max_inflated_bytes);
    for (RecordSlices slices(records ? records->view() : std::string_view()); slices.next();) {
      const Offset offset(header.base_offset.value + slices.record().offset_delta);
      const auto& key = slices.record().key;
      if (offset < end_ || !key || keys_.put(*key, offset)) continue;
      end_ = offset;
      return false;
    }
  }
  end_ = header.next_offset();
  return true;
}

void Run::passed_over(Offset from) {
  // Something older than a tombstone behind it may be in there, and a consumer may be able to read it.
  rules_.settled_end = std::min(rules_.settled_end, from);
}

FilteredBatch Run::filter(const Bytes& batch, const BatchHeader& header) {
  const auto records = static_cast<std::uint64_t>(header.record_count);
  const FilteredBatch gone = header.last_offset() == rules_.last
                                 ? FilteredBatch{}
                                 : FilteredBatch{.fate = Fate::gone, .records = records, .removed = records};
  if (header.is_control()) {
    const bool is_needed = with_batches_.erase(header.producer_id) != 0 || header.base_offset >= rules_.settled_end;
    return is_needed || !decode_marker(batch) ? FilteredBatch{} : gone;
  }
  if (header.is_transactional()) with_batches_.insert(header.producer_id);
  FilteredBatch filtered = is_aborted(options_.aborted, header) ? gone
                           : options_.by_key                    ? filter_batch(batch, header, {keys_, end_}, rules_)
                                                                : FilteredBatch{};
  if (filtered.fate != Fate::gone || !std::ranges::binary_search(options_.newest_of_producers, header.last_offset()))
    return filtered;
  BatchHeader left = header;
  left.attributes = 0;  // no marker has to stay for it
  left.record_count = 0;
  left.max_timestamp = Timestamp(-1);  // or a search for the latest record would end here
  filtered.fate = header.record_count == 0 ? Fate::unchanged : Fate::changed;
  filtered.batch = batch_without_records(left);
  return filtered;
}

std::vector<LogPiece> Run::clean(std::span<const Bytes> slices) {
  std::vector<LogPiece> pieces;
  for (const Bytes& slice : slices)
    for (BatchSequence batches(slice); batches.next();) {
      const BatchHeader& header = batches.header();
      read_to_ = header.next_offset();
      if (header.base_offset >= end_ || header.next_offset() > options_.limit) break;
      FilteredBatch filtered = filter(batches.batch(), header);
      LogPiece piece{header.base_offset, header.last_offset(), batches.batch(), filtered.fate == Fate::changed};
      if (filtered.fate == Fate::changed) piece.batch = std::move(filtered.batch);
      if (filtered.fate == Fate::gone) piece = {piece.first, piece.last, {}, true};
      if (filtered.fate == Fate::unreadable) {
        ++statistics_.unreadable_batches;
        passed_over(header.base_offset);
      }
      statistics_.records += filtered.records;
      statistics_.removed += filtered.removed;
      statistics_.without_key += filtered.without_key;
      statistics_.bytes_before += header.size();
      pieces.push_back(std::move(piece));
    }
  pieces = merge_small(std::move(pieces), options_.merge);
  for (const LogPiece& piece : pieces) statistics_.bytes_after += piece.batch.size();
  std::erase_if(pieces, [](const LogPiece& piece) { return !piece.changed; });
  return pieces;
}

}  // namespace braid::compaction
