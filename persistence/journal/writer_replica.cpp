// Braid, Apache-2.0.
//
// Entries whose indexes Raft gives out. Recovery reads no entry that lies before a checkpoint or under a footer, and a
// replica needs its tail back. Both are written behind a barrier; so a barrier waits until all before it is committed
// or cut off, and has that on the disk too.
#include <algorithm>
#include <cassert>

#include "model/crc32c.hpp"
#include "persistence/journal/log_index.hpp"
#include "persistence/journal/writer.hpp"

namespace braid::journal {

void Writer::append_entry(ShardId shard, const ReplicatedEntry& entry, AppendDone done) {
  if (halted_) return answer(std::move(done), Errc::storage_failed);
  assert(store_.shards.is_replicated(shard));
  assert(entry.index.value == 0 || entry.index.value == store_.shards.position(shard).last.value + 1);
  const ShardEntry at{shard, entry.term, entry.index};
  if (const auto* batch = std::get_if<ShardBatch>(&entry.content)) {
    lay_out_batch({&at, 1}, *batch, std::move(done));
  } else {
    const Bytes& body = std::get<Bytes>(entry.content);
    EntryHeader header;
    header.kind = EntryKind::replica_entry;
    header.shard = shard;
    header.term = at.term;
    header.index = at.index;
    header.body_checksum = crc32c(body.span());
    write_aside(header, {}, body, std::move(done));
  }
  // Behind it: a table of shards may have come in between.
  if (at.index.value != 0) store_.shards.restore(at);
}

void Writer::append_entries(std::span<const ShardEntry> entries, const ShardBatch& batch, AppendDone done) {
  if (halted_) return answer(std::move(done), Errc::storage_failed);
  lay_out_batch(entries, batch, std::move(done));
  for (const ShardEntry& at : entries) {
    assert(store_.shards.is_replicated(at.shard) && at.index.value == store_.shards.position(at.shard).last.value + 1);
    store_.shards.restore(at);
    // A start has all entries behind the last table in memory, however little room they take here.
    constexpr std::uint32_t counted_bytes = 2 * kEntryHeaderBytes;
    shard_table_due_ -= std::min(shard_table_due_, counted_bytes);
  }
}

void Writer::lay_out_batch(std::span<const ShardEntry> groups, const ShardBatch& given, AppendDone done) {
  assert(!groups.empty() && groups.size() <= given.targets.size() && given.targets.size() <= kMaxTargets);
  const ShardEntry& at = groups.front();
  shared_.targets.clear();
  for (const auto& [partition, base_offset] : given.targets) {
    Row& row = store_.partitions[store_.partitions.find_or_insert(partition, at.shard)];
    if (row.producers && base_offset < row.end) row.producers->truncate(base_offset);
    shared_.targets.push_back({partition, base_offset, row.disk_end < base_offset});
  }
  EntryHeader header;
  header.partition = shared_.targets.front().partition;
  header.base_offset = shared_.targets.front().base_offset;
  header.shard = at.shard;
  header.last_offset_delta = static_cast<std::uint32_t>(given.last_offset_delta);
  header.max_timestamp = given.max_timestamp;
  header.arrived = given.arrived;
  std::vector<std::uint8_t> prefix;
  if (given.targets.size() == 1) {
    header.term = at.term;
    header.index = at.index;
    header.flags = shared_.targets.front().gap_before ? EntryHeader::kGapBefore : 0;
  } else {
    header.kind = EntryKind::shared_batch;
    header.sharing = {static_cast<std::uint16_t>(given.targets.size()), static_cast<std::uint16_t>(groups.size())};
    prefix.resize(header.sharing.prefix_bytes());
    encode_prefix(shared_.targets, groups, prefix.data());
  }
  header.body_checksum = crc32c(given.batch.span(), crc32c(std::span<const std::uint8_t>(prefix)));
  const Position place = write_aside(header, prefix, given.batch, std::move(done));
  FileInfo& file = *store_.files.find(place.file);
  file.arrivals.add(place.offset, given.arrived);
  const auto length = static_cast<std::uint32_t>(given.batch.size());
  for (const SharedTarget& target : shared_.targets)
    add_batch(store_, store_.partitions[store_.partitions.find(target.partition)], file,
              {target.base_offset, given.max_timestamp, place.offset, length, header.last_offset_delta, header.sharing},
              target.gap_before);
  ++store_.statistics.appends;
  store_.statistics.appended_bytes += length;
}

void Writer::write_position(ShardPosition position, std::span<const LogCut> cuts, AppendDone done) {
  assert(!position.mark.empty() && position.committed <= position.last);
  if (halted_) return answer(std::move(done), Errc::storage_failed);
  position.first = std::min(position.first, RaftIndex(position.last.value + 1));
  ByteWriter out;
  encode_shards({position}, out);
  for (const LogCut& cut : cuts) {
    out.u64(cut.partition.value);
    out.i64(cut.end.value);
  }
  const Bytes body = out.finish();
  EntryHeader header;
  header.kind = EntryKind::shard_position;
  header.shard = position.shard;
  header.body_checksum = crc32c(body.span());
  FileInfo& file = *store_.files.find(write_aside(header, {}, body, std::move(done)).file);
  for (const LogCut& cut : cuts) cut_log(store_, file, position.shard, cut);
  store_.shards.restore(position);
  pass_commit_barriers(position.shard);
}

void Writer::note_commit(ShardId shard, Term term, RaftIndex index, Bytes mark) {
  if (halted_) return;
  store_.shards.note_commit(shard, term, index, std::move(mark));
  has_unwritten_commits_ = true;
  pass_commit_barriers(shard);
}

void Writer::barrier(AppendDone done) {
  if (!store_.shards.has_replicated()) return sync_barrier(std::move(done));
  CommitBarrier waiting{{}, std::move(done)};
  for (const ShardPosition& position : store_.shards.positions())
    if (!position.mark.empty() && position.committed < position.last) waiting.open[position.shard] = position.last;
  if (halted_ || (commits_ended_ && !waiting.open.empty())) return answer(std::move(waiting.done), Errc::shutting_down);
  if (waiting.open.empty()) return pass_commit_barrier(std::move(waiting.done));
  commit_barriers_.push_back(std::move(waiting));
}

void Writer::pass_commit_barriers(ShardId shard) {
  if (commit_barriers_.empty()) return;
  const ShardPosition now = store_.shards.position(shard);
  for (CommitBarrier& waiting : commit_barriers_) {
    const auto at = waiting.open.find(shard);
    if (at == waiting.open.end()) continue;
    at->second = std::min(at->second, now.last);  // what takes the place of the rest lies behind the barrier
    if (at->second <= now.committed) waiting.open.erase(at);
    if (waiting.open.empty()) pass_commit_barrier(std::move(waiting.done));
  }
  std::erase_if(commit_barriers_, [](const CommitBarrier& waiting) { return waiting.open.empty(); });
}

void Writer::pass_commit_barrier(AppendDone done) {
  if (has_unwritten_commits_) {
    shard_table_due_ = 0;
    file_with_room(0);
  }
  sync_barrier(std::move(done));
}

void Writer::end_commits() {
  commits_ended_ = true;
  for (CommitBarrier& waiting : std::exchange(commit_barriers_, {}))
    answer(std::move(waiting.done), Errc::shutting_down);
}

}  // namespace braid::journal
