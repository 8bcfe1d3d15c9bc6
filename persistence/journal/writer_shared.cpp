// Braid, Apache-2.0.
//
// One batch for several partitions: one entry, one write, one answer; but a place in each partition's log, and of its
// own fate in each should the disk refuse.
#include <algorithm>
#include <array>

#include "model/crc32c.hpp"
#include "persistence/journal/log_index.hpp"
#include "persistence/journal/writer.hpp"

namespace braid::journal {

static_assert(SharedAppendRequest::max_targets == kMaxTargets);
constexpr std::uint32_t kMaxPrefixBytes = Sharing{kMaxTargets, kMaxTargets}.prefix_bytes();

Errc Writer::append_shared(const SharedAppendRequest& request, AppendDone done) {
  const std::size_t count = request.targets.size();
  if (count == 0 || count > kMaxTargets) return Errc::unknown_partition;
  if (request.batch.empty() || request.batch.size() > kMaxBodyBytes - kMaxPrefixBytes) return Errc::batch_too_large;
  if (request.last_offset_delta < 0) return Errc::offset_out_of_range;
  if (pending_bytes_ + request.batch.size() > store_.options.max_pending_bytes && pending_bytes_ > 0)
    return Errc::overloaded;
  std::array<std::uint32_t, kMaxTargets> rows;
  for (std::size_t i = 0; i < count; ++i) {
    auto& target = request.targets[i];
    rows[i] = store_.partitions.find_or_insert(target.partition, request.shard);
    target.base_offset = store_.partitions[rows[i]].end;
    if (target.base_offset.value > INT64_MAX - request.last_offset_delta - 1) return Errc::offset_out_of_range;
  }
  if (request.durability == Durability::memory)
    return append_shared_in_memory(request, {rows.data(), count}, std::move(done));
  if (count == 1) {
    const Offset base = request.targets[0].base_offset;
    return append(rows[0],
                  {.partition = request.targets[0].partition,
                   .shard = request.shard,
                   .batch = request.batch,
                   .base_offset = base,
                   .last_offset = Offset(base.value + request.last_offset_delta),
                   .max_timestamp = request.max_timestamp,
                   .arrived = request.arrived,
                   .durability = request.durability,
                   .visible_at_once = request.visible_at_once},
                  std::move(done));
  }

  // Before the shards give out their indexes: a new file begins with where they stand.
  const auto targets = static_cast<std::uint16_t>(count);
  const auto length = static_cast<std::uint32_t>(request.batch.size());
  FileInfo& file = file_with_room(entry_bytes(Sharing{targets, targets}.prefix_bytes() + length));
  std::vector<Pending>& entries = gathering().entries;
  shared_.targets.clear();
  shared_.groups.clear();
  for (std::size_t i = 0; i < count; ++i) {
    Row& row = store_.partitions[rows[i]];
    shared_.targets.push_back({row.partition, row.end, row.disk_end < row.end});
    Pending& pending = entries.emplace_back();
    expect_answer(row, pending);
    pending.partition = row.partition;
    pending.base_offset = row.end;
    pending.shard = row.shard;
    if (std::none_of(shared_.groups.rbegin(), shared_.groups.rend(),
                     [&](const ShardEntry& group) { return group.shard == row.shard; }))
      pending.index = shared_.groups.emplace_back(store_.shards.next_entry(row.shard)).index;
    pending.row = rows[i];
    pending.file = file.id;
    pending.position = file.end;
    pending.durability = request.durability;
    if (request.visible_at_once) pending.used_until = Offset(row.end.value + request.last_offset_delta + 1);
  }

  EntryHeader header;
  header.kind = EntryKind::shared_batch;
  header.partition = shared_.targets.front().partition;
  header.base_offset = shared_.targets.front().base_offset;
  header.shard = request.shard;
  header.last_offset_delta = static_cast<std::uint32_t>(request.last_offset_delta);
  header.max_timestamp = request.max_timestamp;
  header.arrived = request.arrived;
  header.synced = file.synced;
  header.sharing = {targets, static_cast<std::uint16_t>(shared_.groups.size())};
  std::array<std::uint8_t, kMaxPrefixBytes> encoded;
  encode_prefix(shared_.targets, shared_.groups, encoded.data());
  const std::span<const std::uint8_t> prefix(encoded.data(), header.sharing.prefix_bytes());
  header.body_length = header.sharing.prefix_bytes() + length;
  header.body_checksum = crc32c(request.batch.span(), crc32c(prefix));
  const std::uint32_t position = lay_out(file, header, prefix, request.batch);
  file.arrivals.add(position, request.arrived);
  for (std::size_t i = 0; i < count; ++i)
    add_batch(store_, store_.partitions[rows[i]], file,
              {shared_.targets[i].base_offset, request.max_timestamp, position, length, header.last_offset_delta,
               header.sharing},
              shared_.targets[i].gap_before);
  Pending& first = entries[entries.size() - count];
  first.set = targets;
  first.bytes = entry_bytes(header.body_length);
  entries.back().done = std::move(done);
  ++store_.statistics.appends;
  store_.statistics.appended_bytes += request.batch.size();
  schedule_flush();
  return Errc::none;
}

Errc Writer::append_shared_in_memory(const SharedAppendRequest& request, std::span<const std::uint32_t> rows,
                                     AppendDone done) {
  const Bytes batch = request.batch.compact();
  bool waits = false;
  for (std::size_t i = 0; i < rows.size(); ++i) {
    Row& row = store_.partitions[rows[i]];
    waits = waits || row.unacknowledged > 0;
    const Offset base = request.targets[i].base_offset;
    add_memory_batch(
        store_, row,
        {base, Offset(base.value + request.last_offset_delta), request.max_timestamp, request.arrived, batch},
        request.visible_at_once);
  }
  ++store_.statistics.appends;
  store_.statistics.appended_bytes += batch.size();
  if (!waits) {
    answer(std::move(done), Errc::none);
    return Errc::none;
  }
  for (std::size_t i = 0; i < rows.size(); ++i) {
    Pending& pending = wait_in_memory(rows[i], request.targets[i].base_offset, request.visible_at_once);
    if (i == 0) pending.set = static_cast<std::uint16_t>(rows.size());
    if (i + 1 == rows.size()) pending.done = std::move(done);
  }
  return Errc::none;
}

}  // namespace braid::journal
