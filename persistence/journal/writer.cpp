// Braid, Apache-2.0.
//
// Taking entries: each gets its place in the file, in its logs and in a group.
#include "persistence/journal/writer.hpp"

#include <algorithm>
#include <cassert>
#include <cstring>
#include <utility>

#include "model/crc32c.hpp"
#include "model/portion.hpp"
#include "persistence/journal/log_index.hpp"

namespace braid::journal {
namespace {

/// Smaller batches are copied into the write block; copying them costs less than another chunk of a vectored write.
constexpr std::size_t kReferBytes = 4096;
/// A write is no larger, so that it does not hold up the ones behind it for long.
constexpr std::uint32_t kGroupBytes = 8u << 20;
/// Each further failure lays all of them out anew.
constexpr std::size_t kMostSalvaged = 1024;
/// Less dead than that is not worth a new file.
constexpr std::uint64_t kWorthMovingBytes = 1u << 20;

}  // namespace

void Writer::resume(FileInfo* open, std::uint32_t next_id, std::uint32_t last_id, std::uint32_t last_end,
                    std::shared_ptr<File> synced_note) {
  open_ = open;
  next_id_ = next_id;
  last_id_ = last_id;
  last_end_ = last_end;
  synced_note_ = std::move(synced_note);
}

Row* Writer::row_of(const Pending& pending) const {
  if (pending.row == PartitionTable::kNone) return nullptr;
  Row& row = store_.partitions[pending.row];
  if (!row.used || row.partition != pending.partition) return nullptr;
  // Dropped, and known again since: it waits for no append of its former life.
  if (!pending.acknowledged && row.next_append - pending.number > row.unacknowledged) return nullptr;
  return &row;
}

void Writer::expect_answer(Row& row, Pending& pending) {
  pending.number = row.next_append++;
  ++row.unacknowledged;
}

void Writer::count_answer(Row& row, const Pending& pending) {
  assert(row.next_append - pending.number == row.unacknowledged && "a partition's answers come in order");
  --row.unacknowledged;
}

Offset Writer::answered_end(std::uint32_t number) const {
  const Row& row = store_.partitions[number];
  if (row.unacknowledged == 0) return row.end;
  const auto waits = [&](const Pending& pending) {
    return pending.row == number && !pending.acknowledged && row_of(pending) &&
           (pending.kind == Kind::batch || pending.kind == Kind::memory);
  };
  if (const auto first = std::find_if(written_.begin(), written_.end(), waits); first != written_.end())
    return first->base_offset;
  for (const Group& group : groups_)
    if (const auto first = std::find_if(group.entries.begin(), group.entries.end(), waits);
        first != group.entries.end())
      return first->base_offset;
  return row.end;
}

Errc Writer::append(std::uint32_t row_number, AppendRequest request, AppendDone done) {
  Row& row = store_.partitions[row_number];
  const std::int64_t delta = request.last_offset.value - request.base_offset.value;
  if (request.batch.empty() || request.batch.size() > kMaxBodyBytes) return Errc::batch_too_large;
  if (request.base_offset.value < 0 || request.base_offset > row.end || delta < 0 || delta >= INT32_MAX ||
      request.base_offset.value > INT64_MAX - delta - 1)
    return Errc::offset_out_of_range;
  if (pending_bytes_ + request.batch.size() > store_.options.max_pending_bytes && pending_bytes_ > 0 &&
      !request.insists)
    return Errc::overloaded;
  ++store_.statistics.appends;
  store_.statistics.appended_bytes += request.batch.size();
  const bool replaces = request.base_offset < row.end;
  if (row.producers && replaces) row.producers->truncate(request.base_offset);

  if (request.durability == Durability::memory) {
    add_memory_batch(
        store_, row,
        {request.base_offset, request.last_offset, request.max_timestamp, request.arrived, request.batch.compact()},
        request.visible_at_once);
    if (row.unacknowledged == 0) {
      answer(std::move(done), Errc::none);
      return Errc::none;
    }
    Pending& pending = wait_in_memory(row_number, request.base_offset, request.visible_at_once);
    pending.done = std::move(done);
    pending.replaces = replaces;
    return Errc::none;
  }

  EntryHeader header;
  header.partition = request.partition;
  header.shard = row.shard;
  header.base_offset = request.base_offset;
  header.last_offset_delta = static_cast<std::uint32_t>(delta);
  header.max_timestamp = request.max_timestamp;
  header.arrived = request.arrived;
  header.body_checksum = crc32c(request.batch.span());
  Pending& pending = place(row_number, header, request.batch, std::move(done));
  expect_answer(row, pending);
  open_->arrivals.add(pending.position, request.arrived);
  pending.durability = request.durability;
  pending.insists = request.insists;
  pending.replaces = replaces;
  if (request.visible_at_once) pending.used_until = row.end;
  schedule_flush();
  return Errc::none;
}

Errc Writer::refusal_to_insist() const {
  if (salvaged_ >= portion(kMostSalvaged, 8)) return Errc::storage_failed;
  return pending_bytes_ > store_.options.max_pending_bytes ? Errc::overloaded : Errc::none;
}

Writer::Pending& Writer::wait_in_memory(std::uint32_t row_number, Offset base_offset, bool visible_at_once) {
  Row& row = store_.partitions[row_number];
  Pending& pending = gathering().entries.emplace_back();
  expect_answer(row, pending);
  pending.partition = row.partition;
  pending.base_offset = base_offset;
  pending.row = row_number;
  pending.file = groups_.back().file;
  pending.kind = Kind::memory;
  pending.durability = Durability::memory;
  if (visible_at_once) pending.used_until = row.end;
  schedule_flush();
  return pending;
}

void Writer::write_log_starts(std::span<const std::uint32_t> rows, AppendDone done) {
  if (rows.empty()) return answer(std::move(done), Errc::none);
  const Row& first = store_.partitions[rows.front()];
  EntryHeader header;
  header.kind = EntryKind::log_start;
  header.partition = first.partition;
  header.shard = first.shard;
  header.base_offset = first.log_start;
  Bytes body;
  if (rows.size() > 1) {
    std::vector<LogStart> starts;
    for (const std::uint32_t row : rows)
      starts.push_back({store_.partitions[row].partition, store_.partitions[row].log_start});
    body = encode_log_starts(starts);
    header.kind = EntryKind::log_starts;
    header.body_checksum = crc32c(body.span());
  }
  place(rows.front(), header, body, nullptr);
  // Each of the partitions has its turn among its own appends, and its own fate should the disk refuse.
  std::vector<Pending>& entries = groups_.back().entries;
  for (std::size_t i = 0; i < rows.size(); ++i) {
    Row& row = store_.partitions[rows[i]];
    Pending& pending = i == 0 ? entries.back() : entries.emplace_back();
    pending.partition = row.partition;
    pending.shard = row.shard;
    pending.base_offset = row.log_start;
    pending.row = rows[i];
    pending.file = open_->id;
    expect_answer(row, pending);
    note_control(pending, EntryKind::log_start);
  }
  entries.back().done = std::move(done);
  schedule_flush();
}

void Writer::write_drop(PartitionId partition, std::optional<ShardId> shard, AppendDone done) {
  EntryHeader header;
  header.kind = EntryKind::drop;
  header.partition = partition;
  header.shard = shard.value_or(ShardId());
  note_control(place(PartitionTable::kNone, header, {}, std::move(done), shard.has_value()), header.kind);
  schedule_flush();
}

void Writer::note_control(Pending& pending, EntryKind kind) {
  pending.kind = Kind::control;
  pending.entry_kind = kind;
  open_->controls.push_back({pending.partition, pending.shard, kind, pending.base_offset});
  ++open_->index_size;
}

void Writer::sync_barrier(AppendDone done) {
  Pending& pending = gathering().entries.emplace_back();
  pending.done = std::move(done);
  pending.file = groups_.back().file;
  pending.kind = Kind::barrier;
  schedule_flush();
}

Writer::Position Writer::write_aside(EntryHeader header, std::span<const std::uint8_t> prefix, const Bytes& batch,
                                     AppendDone done) {
  assert(!halted_ && "it would never be answered");
  header.body_length = static_cast<std::uint32_t>(prefix.size() + batch.size());
  FileInfo& file = file_with_room(entry_bytes(header.body_length));
  header.synced = file.synced;
  const std::uint32_t position = lay_out(file, header, prefix, batch);
  // In the group that has its bytes, so that it is answered with the sync of these.
  Pending& pending = groups_.back().entries.emplace_back();
  pending.done = std::move(done);
  pending.file = file.id;
  pending.bytes = entry_bytes(header.body_length);
  pending.kind = Kind::barrier;
  schedule_flush();
  return {file.id, position};
}

void Writer::end_file(std::uint32_t file) {
  if (!open_ || open_->id != file) return;
  roll();
  schedule_flush();
}
bool Writer::is_worth_ending(const FileInfo& file) {
  return file.is_sparse() && file.end - file.live_bytes >= portion(kWorthMovingBytes, 4096);
}
void Writer::end_sparse_file() {
  if (open_ && is_worth_ending(*open_)) end_file(open_->id);
}

void Writer::answer(AppendDone done, Errc error) {
  answers_.emplace_back(std::move(done), error);
  schedule_flush();
}

Writer::Pending& Writer::place(std::uint32_t row_number, EntryHeader header, const Bytes& body, AppendDone done,
                               bool is_of_shard) {
  header.body_length = static_cast<std::uint32_t>(body.size());
  const std::uint32_t size = entry_bytes(header.body_length);
  FileInfo& file = file_with_room(size);
  const std::uint32_t position = file.end;
  header.synced = file.synced;
  if (is_of_shard) {
    const ShardEntry entry = store_.shards.next_entry(header.shard);
    header.term = entry.term;
    header.index = entry.index;
  }
  Row* row = row_number == PartitionTable::kNone ? nullptr : &store_.partitions[row_number];
  if (header.kind == EntryKind::record_batch && row->disk_end < header.base_offset)
    header.flags |= EntryHeader::kGapBefore;

  lay_out(file, header, {}, body);
  if (header.kind == EntryKind::record_batch)
    add_batch(store_, *row, file,
              {header.base_offset, header.max_timestamp, position, header.body_length, header.last_offset_delta},
              header.flags & EntryHeader::kGapBefore);

  Pending& pending = groups_.back().entries.emplace_back();
  pending.done = std::move(done);
  pending.shard = header.shard;
  pending.index = header.index;
  pending.partition = header.partition;
  pending.base_offset = header.base_offset;
  pending.row = row_number;
  pending.file = file.id;
  pending.position = position;
  pending.bytes = size;
  return pending;
}

std::uint32_t Writer::lay_out(FileInfo& file, const EntryHeader& header, std::span<const std::uint8_t> prefix,
                              const Bytes& body) {
  Group& group = gathering();
  const std::uint32_t position = file.end, size = entry_bytes(header.body_length);
  const std::uint32_t head = kEntryHeaderBytes + static_cast<std::uint32_t>(prefix.size());
  const std::uint32_t body_end = kEntryHeaderBytes + header.body_length;
  // A large batch is written from where it lies, unless it keeps much more memory alive than it shows.
  const bool copied = body.size() < kReferBytes || body.pinned() > 2 * body.size() + 64;
  std::uint8_t* to = store_.tail.copy_in(file.id, position, copied ? size : head);
  encode(header, file.seed, position, to);
  if (!prefix.empty()) std::memcpy(to + kEntryHeaderBytes, prefix.data(), prefix.size());
  if (copied) {
    if (!body.empty()) std::memcpy(to + head, body.data(), body.size());
    std::memset(to + body_end, 0, size - body_end);
  } else {
    store_.tail.refer(file.id, position + head, body);
    if (size > body_end)
      std::memset(store_.tail.copy_in(file.id, position + body_end, size - body_end), 0, size - body_end);
  }
  file.end = position + size;
  group.end = file.end;
  pending_bytes_ += size;
  return position;
}

Writer::Group& Writer::gathering() {
  // Without an open file only what needs no disk is taken; it counts to the file before, to keep the order.
  const std::uint32_t file = open_ ? open_->id : last_id_;
  const bool in_flight = writing_ && groups_.size() == 1;
  if (groups_.empty() || in_flight || groups_.back().file != file ||
      (!salvaging_ && groups_.back().end - groups_.back().begin >= portion(kGroupBytes, 2048))) {
    Group group;
    group.file = file;
    group.begin = group.end = open_ ? open_->end : 0;
    groups_.push_back(std::move(group));
  }
  return groups_.back();
}

}  // namespace braid::journal
