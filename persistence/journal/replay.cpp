// Braid, Apache-2.0.
#include "persistence/journal/replay.hpp"

#include <algorithm>

#include "model/record_batch.hpp"
#include "persistence/journal/producer_codec.hpp"
#include "persistence/journal/unread_batches.hpp"
#include "persistence/queue/types.hpp"

namespace braid::journal {
namespace {

ProducerStates& producers_of(Row& row) {
  if (!row.producers) row.producers = std::make_unique<ProducerStates>();
  return *row.producers;
}

void note_producer(Row& row, const EntryHeader& header, const Bytes& body) {
  const auto batch = read_batch_header(body);
  if (batch && batch->has_producer()) producers_of(row).appended(*batch, body, header.base_offset, header.arrived);
}

void restore_transactions(Row& row, const Bytes& encoded) {
  if (encoded.empty()) {
    if (row.producers) row.producers->transactions().restore({});
    return;
  }
  ByteReader in(encoded);
  if (const auto transactions = decode_transactions(in)) producers_of(row).transactions().restore(*transactions);
}

}  // namespace

void Replay::expect_index(ShardId shard, RaftIndex last) {
  if (!behind_damage_) return;
  if (const RaftIndex known = store_.shards.position(shard).last; known < last)
    report_.lost.push_back({shard, RaftIndex(known.value + 1), last});
}

void Replay::count_entry(const ShardEntry& entry) {
  if (entry.index.value == 0) return;
  expect_index(entry.shard, RaftIndex(entry.index.value - 1));
  store_.shards.restore(entry);
}

void Replay::shard_table(const FileScan::Entry& entry) {
  ByteReader in(entry.body);
  const auto positions = entry.body_intact ? decode_shards(in) : std::nullopt;
  if (!positions) return;
  for (const ShardPosition& position : *positions) expect_index(position.shard, position.last);
  store_.shards.restore(*positions);
  behind_damage_ = false;
}

void Replay::shard_position(FileInfo& file, const FileScan::Entry& entry) {
  ByteReader in(entry.body);
  const auto positions = entry.body_intact ? decode_shards(in) : std::nullopt;
  if (!positions || positions->size() != 1) return;
  store_.shards.restore(positions->front());
  while (in.remaining() >= 16) {
    const LogCut cut{PartitionId(in.u64()), Offset(in.i64())};
    cut_log(store_, file, positions->front().shard, cut);
    take_guess_back(cut.partition, cut.end);
  }
}

void Replay::keep_batch(const FileInfo& file, std::uint32_t position, const FileScan::Entry& entry,
                        std::span<const ShardEntry> groups, std::span<const SharedTarget> targets) {
  const EntryHeader& header = entry.header;
  Bytes bytes;
  for (const ShardEntry& at : groups) {
    if (at.index.value == 0 || !entry.body_intact || !store_.shards.is_replicated(at.shard)) continue;
    if (bytes.empty()) bytes = entry.body.slice(header.sharing.prefix_bytes()).compact();
    ShardBatch batch{
        {}, bytes, static_cast<std::int32_t>(header.last_offset_delta), header.max_timestamp, header.arrived};
    std::vector<LogCut> gaps;
    for (const SharedTarget& target : targets) {
      if (groups.size() > 1 && shard_of(queue_of(target.partition)) != at.shard) continue;
      batch.targets.push_back({target.partition, target.base_offset});
      if (!target.gap_before) continue;
      const std::uint32_t row = store_.partitions.find(target.partition);
      gaps.push_back({target.partition, row == PartitionTable::kNone ? Offset(0) : store_.partitions[row].disk_end});
    }
    store_.shards.restore_tail(
        at.shard, {at.term, at.index, std::move(batch), std::move(gaps), static_cast<std::uint32_t>(groups.size()),
                   std::uint64_t{file.id} << 32 | position});
  }
}

void Replay::log_start(FileInfo& file, ShardId shard, const LogStart& start) {
  Row& row = store_.partitions[store_.partitions.find_or_insert(start.partition, shard)];
  if (const auto guessed = guessed_starts_.find(start.partition); guessed != guessed_starts_.end())
    guessed->second = std::max(guessed->second, start.offset);
  move_start(store_, row, start.offset);
  file.controls.push_back({start.partition, shard, EntryKind::log_start, start.offset});
}

void Replay::expect(Row& row, FileInfo& file, Offset base_offset, bool gap_before) {
  if (base_offset <= row.end || gap_before || base_offset <= row.log_start) return;
  if (!from_checkpoint_ && row.end.value == 0) {
    // Files before were reclaimed, and no checkpoint says what they held.
    guessed_starts_.emplace(row.partition, row.log_start);
    row.log_start = row.end = base_offset;
    return;
  }
  gaps_.push_back({row.partition, row.end, Offset(base_offset.value - 1)});
  IndexEntry lost;
  lost.base_offset = row.end;
  lost.last_offset_delta =
      static_cast<std::uint32_t>(std::min<std::int64_t>(base_offset.value - row.end.value, UINT32_MAX) - 1);
  add_batch(store_, row, file, lost, false);
}

void Replay::cut(Row& row, Offset end) {
  truncate(store_, row, end);
  if (row.producers) row.producers->truncate(end);
  take_guess_back(row.partition, end);
}

void Replay::take_guess_back(PartitionId partition, Offset end) {
  const auto guessed = guessed_starts_.find(partition);
  const std::uint32_t number = store_.partitions.find(partition);
  if (guessed == guessed_starts_.end() || number == PartitionTable::kNone) return;
  Row& row = store_.partitions[number];
  row.log_start = std::min(row.log_start, std::max(guessed->second, end));
}

Row& Replay::add(FileInfo& file, const EntryHeader& header, const SharedTarget& target, std::uint32_t position) {
  Row& row = store_.partitions[store_.partitions.find_or_insert(target.partition, header.shard)];
  expect(row, file, target.base_offset, target.gap_before);
  if (row.producers && target.base_offset < row.end) row.producers->truncate(target.base_offset);
  // What lay between was in memory. A checkpoint may know of a transaction there, and not of its marker.
  // Before the start `disk_end` says too little: a footer has no batches that the start has passed.
  if (row.producers && target.gap_before) row.producers->transactions().truncate(std::max(row.disk_end, row.log_start));
  const std::uint32_t prefix = header.sharing.prefix_bytes();
  add_batch(store_, row, file,
            {target.base_offset, header.max_timestamp, position, header.body_length - prefix, header.last_offset_delta,
             header.sharing},
            target.gap_before);
  return row;
}

void Replay::batch(FileInfo& file, std::uint32_t position, const FileScan::Entry& entry) {
  const EntryHeader& header = entry.header;
  const bool gap_before = header.flags & EntryHeader::kGapBefore;
  const SharedTarget target{header.partition, header.base_offset, gap_before};
  const ShardEntry at = header.shard_entry();
  keep_batch(file, position, entry, {&at, 1}, {&target, 1});
  Row& row = add(file, header, target, position);
  if (entry.body_intact)
    note_producer(row, header, entry.body);
  else if (store_.shards.is_replicated(header.shard) && !is_queue_partition(header.partition))
    note_unread(producers_of(row), header.base_offset, header.last_offset(), header.arrived);
}

void Replay::shared_batch(FileInfo& file, std::uint32_t position, const FileScan::Entry& entry) {
  if (const auto prefix = decode_prefix(entry.header, entry.body.span())) {
    for (const ShardEntry& group : prefix->groups) count_entry(group);
    keep_batch(file, position, entry, prefix->groups, prefix->targets);
    for (const SharedTarget& target : prefix->targets) add(file, entry.header, target, position);
    return;
  }
  // The list is damaged as well: only the first target is known, from the header. Whether something was before it does
  // not matter to the fence that reads will find.
  add(file, entry.header, {entry.header.partition, entry.header.base_offset, true}, position);
}

bool Replay::costs_only_records(const FileScan::Entry& damaged) const {
  const EntryHeader& header = damaged.header;
  if (header.kind == EntryKind::shared_batch) return decode_prefix(header, damaged.body.span()).has_value();
  return header.kind == EntryKind::record_batch && !may_be_marker(header);
}

bool Replay::may_be_marker(const EntryHeader& header) const {
  const std::uint32_t number = store_.partitions.find(header.partition);
  if (number == PartitionTable::kNone || !store_.partitions[number].producers) return false;
  return store_.partitions[number].producers->transactions().first_unstable() &&
         header.body_length == encode_marker({}, Marker::abort, 0, Timestamp(0)).size();
}

bool Replay::has_batch(const Row& row, Offset offset) const {
  const std::size_t at = row.segment_at(offset);
  return at < row.segments.size() && row.segments[at].first_offset <= offset && !row.segments[at].is_memory() &&
         store_.files.find(row.segments[at].file)->handle;
}

Row* Replay::find_owner(PartitionId partition, ShardId shard, Offset first, Offset last) {
  std::uint32_t number = store_.partitions.find(partition);
  if (number == PartitionTable::kNone) {
    if (from_checkpoint_) return nullptr;  // dropped since
    number = store_.partitions.find_or_insert(partition, shard);
    guessed_starts_.emplace(partition, Offset(0));
    store_.partitions[number].log_start = store_.partitions[number].end = first;
  }
  Row& row = store_.partitions[number];
  const auto guessed = guessed_starts_.find(partition);
  if (guessed != guessed_starts_.end() && last >= guessed->second)
    row.log_start = std::min(row.log_start, std::max(first, guessed->second));
  if (last < row.log_start) return nullptr;
  if (last >= row.end) {
    if (from_checkpoint_) return nullptr;  // cut off since
    row.end = Offset(last.value + 1);
    row.disk_end = row.end;
    row.stored = true;
  }
  return &row;
}

void Replay::moved(FileInfo& file, std::uint32_t position, const FileScan::Entry& entry) {
  const EntryHeader& header = entry.header;
  std::vector<SharedTarget> targets{{header.partition, header.base_offset}};
  if (header.kind == EntryKind::shared_batch) {
    auto decoded = decode_prefix(header, entry.body.span());
    if (!decoded) return;  // the batches are where they were, or their reads will fail
    targets = std::move(decoded->targets);
  }
  const std::uint32_t prefix = header.sharing.prefix_bytes();
  for (const SharedTarget& target : targets) {
    const IndexEntry batch{target.base_offset,          header.max_timestamp,     position,
                           header.body_length - prefix, header.last_offset_delta, header.sharing};
    Row* row = find_owner(target.partition, header.shard, batch.base_offset, batch.last_offset());
    if (row && (entry.body_intact || !has_batch(*row, batch.base_offset)))
      move_batches(store_, *row, file, {&batch, 1}, to_seconds(header.arrived));
  }
}

void Replay::erased(FileInfo& file, PartitionId partition, ShardId shard, Offset first, Offset last) {
  if (Row* row = find_owner(partition, shard, first, last)) erase_range(store_, *row, first, Offset(last.value + 1));
  file.controls.push_back({partition, shard, EntryKind::erase, first, last});
}

void Replay::entry(FileInfo& file, std::uint32_t position, const FileScan::Entry& entry) {
  const EntryHeader& header = entry.header;
  if (header.is_staged()) return;
  if (header.is_moved()) return moved(file, position, entry);
  count_entry(header.shard_entry());
  if (header.arrived.value >= 0) file.arrivals.add(position, header.arrived);
  switch (header.kind) {
    case EntryKind::record_batch:
      batch(file, position, entry);
      break;
    case EntryKind::shared_batch:
      shared_batch(file, position, entry);
      break;
    case EntryKind::log_start:
      log_start(file, header.shard, {header.partition, header.base_offset});
      break;
    case EntryKind::log_starts:
      if (entry.body_intact)
        for (const LogStart& start : decode_log_starts(entry.body)) log_start(file, header.shard, start);
      break;
    case EntryKind::shard_table:
      shard_table(entry);
      if (position == kFileHeaderBytes) store_.shards.pass_file(file.id - 1, store_.shards.positions());
      break;
    case EntryKind::drop:
      if (const std::uint32_t row = store_.partitions.find(header.partition); row != PartitionTable::kNone)
        drop_partition(store_, row);
      file.controls.push_back({header.partition, header.shard, header.kind, header.base_offset});
      break;
    case EntryKind::truncate:
      if (const std::uint32_t row = store_.partitions.find(header.partition); row != PartitionTable::kNone)
        cut(store_.partitions[row], header.base_offset);
      file.controls.push_back({header.partition, header.shard, header.kind, header.base_offset});
      break;
    case EntryKind::erase:
      erased(file, header.partition, header.shard, header.base_offset, header.last_offset());
      break;
    case EntryKind::replica_entry:
      if (entry.body_intact)
        store_.shards.restore_tail(header.shard, {header.term, header.index, entry.body.compact()});
      break;
    case EntryKind::shard_position:
      shard_position(file, entry);
      break;
    case EntryKind::note:
      break;
  }
}

bool Replay::footer(FileInfo& file, const FooterTrailer& trailer, const Bytes& directory) {
  const auto decoded = decode_directory(trailer, directory);
  if (!decoded) return false;
  store_.shards.restore(decoded->shards);
  for (const DirectoryEntry& entry : decoded->entries) {
    if (entry.dropped) {
      if (const std::uint32_t row = store_.partitions.find(entry.partition); row != PartitionTable::kNone)
        drop_partition(store_, row);
      continue;
    }
    if (entry.erased) {
      if (Row* owner = find_owner(entry.partition, entry.shard, entry.erased->first, entry.erased->second))
        erase_range(store_, *owner, entry.erased->first, Offset(entry.erased->second.value + 1));
      continue;
    }
    if (entry.moved && entry.segment) {
      if (Row* owner =
              find_owner(entry.partition, entry.shard, entry.segment->first_offset, Offset(entry.end.value - 1)))
        move_segment(store_, *owner, *entry.segment, entry.end);
      continue;
    }
    Row& row = store_.partitions[store_.partitions.find_or_insert(entry.partition, entry.shard)];
    if (const auto guessed = guessed_starts_.find(entry.partition); guessed != guessed_starts_.end())
      guessed->second = std::max(guessed->second, entry.log_start);
    if (entry.truncated_to) cut(row, *entry.truncated_to);
    if (entry.segment) {
      const Offset first = entry.segment->first_offset;
      expect(row, file, first, entry.gap_before || first <= entry.log_start);
      if (row.producers && first < row.end) row.producers->truncate(first);
      add_segment(store_, row, *entry.segment, entry.end);
    }
    move_start(store_, row, entry.log_start);
    if (!entry.producers.empty()) {
      ByteReader in(entry.producers);
      ProducerStates states;
      if (decode_producers(in, states))
        for (const auto& [id, producer] : states.all()) producers_of(row).restore(id, producer);
    }
    if (entry.transactions) restore_transactions(row, *entry.transactions);
  }
  return true;
}

bool Replay::is_missing(const Row& row, Offset offset) {
  for (const Segment& segment : row.segments) {
    if (segment.is_sealed() || segment.is_memory()) continue;
    const BatchIndex& batches = batches_of(store_, segment);
    const std::size_t at = find_batch(batches, offset);
    if (at < batches.size() && batches[at].is_lost() && batches[at].base_offset <= offset) return true;
  }
  return false;
}

void Replay::finish() {
  // A footer leaves out what a later entry dropped or replaced or a later log start passed: only what is still missing
  // in the end was lost.
  for (const Gap& gap : gaps_) {
    const std::uint32_t row = store_.partitions.find(gap.partition);
    if (row == PartitionTable::kNone || !is_missing(store_.partitions[row], gap.first)) continue;
    report_.add_damage("partition " + std::to_string(gap.partition.value) + ": offsets " +
                           std::to_string(gap.first.value) + " to " + std::to_string(gap.last.value) +
                           " are lost; reading them fails",
                       true);
  }
  for (std::uint32_t number = 0; number < store_.partitions.row_limit(); ++number) {
    Row& row = store_.partitions[number];
    if (!row.used) continue;
    if (row.producers) row.producers->truncate(row.end);
    // What was written before entries had indexes stands for the first: no replica can be made from the entries alone.
    if (const ShardEntry first{row.shard, Term(0), RaftIndex(1)}; !row.segments.empty() && first.is_possible() &&
                                                                  !store_.shards.is_replicated(row.shard) &&
                                                                  store_.shards.position(row.shard).last.value == 0)
      store_.shards.restore(first);
    // Batches with durability memory are gone, and what lies before the first that is left with them. What was erased
    // leaves the start where it was: of a replicated log, also what was erased before this replica got its copy.
    if (row.segments.empty())
      move_start(store_, row, row.end);
    else if (!row.erased && !store_.shards.is_replicated(row.shard))
      move_start(store_, row, std::min(row.segments.front().first_offset, row.end));
    row.log_start = std::min(row.log_start, row.end);
    if (!row.producers) continue;
    // A checkpoint knows of transactions in memory too, and their markers are gone with them.
    row.producers->transactions().truncate(std::max(row.disk_end, row.log_start));
    if (TransactionIndex& transactions = row.producers->transactions(); !transactions.empty())
      transactions.settle(store_.shards.committed_end(row.shard, row.partition, row.end));
    // Markers may have gone with the batches, and an empty log has nothing to hold back.
    if (row.log_start == row.end) row.producers->transactions().restore({});
  }
}

}  // namespace braid::journal
