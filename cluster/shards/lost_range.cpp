// Braid, Apache-2.0.
#include "cluster/shards/lost_range.hpp"

#include <algorithm>

#include "model/empty_batch.hpp"

namespace braid::cluster {
namespace {

/// With an epoch that changes nothing.
ProducerIdentity identity_in(Journal& journal, PartitionId partition, ProducerId producer) {
  const auto& producers = journal.producers(partition).all();
  const auto known = producers.find(producer);
  return {producer, known == producers.end() ? ProducerEpoch(0) : known->second.epoch};
}

Bytes marker_at(Offset offset, ProducerIdentity producer, Marker kind) {
  Bytes marker = encode_marker(producer, kind, 0, Timestamp(0));
  stamp_batch(marker, offset, LeaderEpoch(-1));
  return marker;
}

bool begins_with_records(const CopyPiece& piece, ProducerId producer) {
  if (piece.batches.empty() || piece.batches.front().base_offset != piece.wanted.start) return false;
  const auto header = read_batch_header(piece.batches.front().bytes);
  return header && header->producer_id == producer && header->record_count > 0;
}

}  // namespace

std::vector<CopiedBatch> name_uncommitted(Journal& journal, const LogRange& lost) {
  const TransactionIndex* transactions = journal.transactions(lost.partition);
  const auto contents = transactions ? transactions->as_of(lost.end) : TransactionIndex::Contents{};
  std::vector<CopiedBatch> named;
  for (const auto& [producer, first, marker] : contents.aborted)
    if (first < lost.start && marker >= lost.start)
      named.push_back({marker, marker_at(marker, identity_in(journal, lost.partition, producer), Marker::abort)});
  std::ranges::sort(named, {}, &CopiedBatch::base_offset);
  for (const auto& [producer, first] : contents.open)
    if (first < lost.start)
      named.push_back(
          {lost.end,
           batch_without_records({.producer_id = producer, .producer_epoch = ProducerEpoch(0), .base_sequence = 0})});
  named.push_back({lost.end, batch_without_records({})});
  return named;
}

LostRange::LostRange(Journal& journal, const LogRange& lost, Offset fetched_from, const std::vector<CopiedBatch>& named)
    : lost_(lost), looked_to_(lost.end), free_from_(lost.start) {
  if (const TransactionIndex* own = journal.transactions(lost.partition)) {
    const TransactionIndex::Contents contents = own->as_of(lost.start);
    for (const auto& [producer, first] : contents.open) {
      commits_.emplace(producer, identity_in(journal, lost.partition, producer));
      if (first < fetched_from) doubted_.emplace(first, producer);
    }
  }
  bool are_all_named = false;
  for (const auto& [offset, bytes] : named) {
    const auto header = read_batch_header(bytes);
    if (!header) break;
    are_all_named = !header->has_producer();
    commits_.erase(header->producer_id);
    if (offset >= lost.start && offset < lost.end && decode_marker(bytes)) markers_.emplace(offset, bytes);
  }
  if (!are_all_named) commits_.clear();
  std::erase_if(doubted_, [this](const auto& it) { return !commits_.contains(it.second); });
}

std::optional<LogRange> LostRange::wanted(Offset log_end) const {
  if (!doubted_.empty()) {
    // That batch alone: were it erased, a longer read would go on to the damage, and look as if it were lost too.
    const Offset first = doubted_.begin()->first;
    return LogRange{lost_.partition, first, Offset(first.value + 1)};
  }
  if (std::ssize(commits_) <= room() || looked_to_ >= log_end) return std::nullopt;
  return LogRange{lost_.partition, looked_to_, log_end};
}

bool LostRange::look_at(const CopyPiece& piece) {
  if (const auto doubt = doubted_.extract(piece.wanted.start)) {
    if (piece.lost_until <= piece.wanted.start) return begins_with_records(piece, doubt.mapped());
    commits_.erase(doubt.mapped());
    return true;
  }
  looked_to_ = std::max(piece.lost_until, Offset(looked_to_.value + 1));
  if (piece.batches.empty()) looked_to_ = piece.wanted.end;
  for (const auto& [offset, bytes] : piece.batches) {
    const auto header = read_batch_header(bytes);
    if (!header || offset >= piece.wanted.end) continue;
    if (piece.lost_until <= piece.wanted.start)
      looked_to_ = std::max(looked_to_, Offset(offset.value + header->last_offset_delta + 1));
    if (!header->is_control()) continue;
    // A marker that aborts is of the producer's next transaction.
    if (const auto commit = commits_.extract(header->producer_id); commit && decode_marker(bytes) != Marker::commit)
      place_commit(commit.mapped());
  }
  return true;
}

std::map<Offset, Bytes> LostRange::take_markers() {
  for (const auto& [id, producer] : commits_) place_commit(producer);
  return std::move(markers_);
}

void LostRange::place_commit(ProducerIdentity producer) {
  while (markers_.contains(free_from_)) ++free_from_.value;
  if (free_from_ < lost_.end) markers_.emplace(free_from_, marker_at(free_from_, producer, Marker::commit));
}

}  // namespace braid::cluster
