// Braid, Apache-2.0.
#include "persistence/journal/mover.hpp"

#include <algorithm>
#include <cassert>
#include <optional>
#include <utility>

#include "model/crc32c.hpp"
#include "persistence/journal/log_index.hpp"

namespace braid::journal {
namespace {

/// Whether the log has something between these offsets, and all of it in sealed files; `arrived_s` is when the last of
/// it had come.
bool is_sealed(const Row& row, Offset first, Offset last, std::uint32_t& arrived_s) {
  arrived_s = 0;
  if (last >= row.end) return false;  // a repair has cut the log since it was read
  const std::size_t begin = row.segment_at(first);
  std::size_t i = begin;
  for (; i < row.segments.size() && row.segments[i].first_offset <= last; ++i) {
    if (!row.segments[i].is_sealed()) return false;
    arrived_s = std::max(arrived_s, row.segments[i].arrived_s);
  }
  return i > begin;
}

/// What has become of the log, since it took a rewrite, that this cannot take effect.
Errc find_change(const Store& store, const RewriteRequest& request, std::uint32_t& arrived_s) {
  const std::uint32_t number = store.partitions.find(request.partition);
  if (number == PartitionTable::kNone) return Errc::unknown_partition;
  const Row& row = store.partitions[number];
  const bool is_there = request.last >= row.log_start && is_sealed(row, request.first, request.last, arrived_s);
  return is_there ? Errc::none : Errc::offset_out_of_range;
}

/// The open file, if something between these offsets has moved there.
std::optional<std::uint32_t> find_moved(const Store& store, const Row& row, Offset first, Offset last) {
  for (std::size_t i = row.segment_at(first); i < row.segments.size() && row.segments[i].first_offset <= last; ++i) {
    const Segment& segment = row.segments[i];
    if (!segment.is_memory() && !segment.is_sealed() && store.files.find(segment.file)->lists[segment.place].moved)
      return segment.file;
  }
  return std::nullopt;
}

/// Whether the log still has all of a batch, or what its start has left of it, in this file: some of it may have been
/// written anew or erased.
bool lies_in(const Row& row, Offset first, Offset last, std::uint32_t file) {
  Offset next = std::max(first, row.log_start);
  if (next > last) return false;
  for (std::size_t i = row.segment_at(next); i < row.segments.size() && next <= last; ++i) {
    if (row.segments[i].file != file || row.segments[i].first_offset > next) return false;
    next = row.segment_end(i);
  }
  return next > last;
}

Sharing sharing_among(const std::vector<SharedTarget>& targets) {
  return {.targets = static_cast<std::uint16_t>(targets.size() == 1 ? 0 : targets.size())};
}

}  // namespace

void Mover::move(Move move, AppendDone done) {
  if (paused_) {
    waiting_.push_back([this, move = std::move(move), done = std::move(done)]() mutable {
      this->move(std::move(move), std::move(done));
    });
    return;
  }
  std::erase_if(move.targets, [&](const SharedTarget& target) {
    const Offset last(target.base_offset.value + move.header.last_offset_delta);
    const std::uint32_t number = store_.partitions.find(target.partition);
    if (number == PartitionTable::kNone || !lies_in(store_.partitions[number], target.base_offset, last, move.from) ||
        (move.is_merged && store_.partitions[number].keeps_batches))
      return true;
    return std::any_of(rewrites_.begin(), rewrites_.end(), [&](const Range& range) {
      return range.partition == target.partition && range.first <= last && target.base_offset <= range.last;
    });
  });
  if (move.targets.empty()) return writer_.answer(std::move(done), Errc::none);
  ++moves_in_flight_;
  moving_from_ = move.from;
  const auto merge = move.is_merged ? merges_.insert(merges_.end(), move.targets.front().partition) : merges_.end();
  EntryHeader header = move.header;
  header.flags = EntryHeader::kMoved;
  header.term = Term(0);
  header.index = RaftIndex(0);
  for (SharedTarget& target : move.targets) target.gap_before = false;
  const std::uint32_t length = static_cast<std::uint32_t>(move.batch.size());
  write(
      header, move.targets, std::move(move.batch),
      [this, header, length, from = move.from, targets = move.targets](FileInfo& file, std::uint32_t position) {
        for (const SharedTarget& target : targets) {
          const IndexEntry batch{target.base_offset,       header.max_timestamp,  position, length,
                                 header.last_offset_delta, sharing_among(targets)};
          const std::uint32_t number = store_.partitions.find(target.partition);
          if (number == PartitionTable::kNone) continue;
          Row& row = store_.partitions[number];
          if (!lies_in(row, batch.base_offset, batch.last_offset(), from)) continue;
          const std::size_t at = row.segment_at(std::max(batch.base_offset, row.log_start));
          move_batches(store_, row, file, {&batch, 1}, row.segments[at].arrived_s);
        }
        return Errc::none;
      },
      [this, merge, done = std::move(done)](Errc error) {
        --moves_in_flight_;
        if (merge != merges_.end()) merges_.erase(merge);
        done(error);
      });
}

Offset Mover::rewritable_end(PartitionId partition, bool soon) {
  const std::uint32_t number = store_.partitions.find(partition);
  if (number == PartitionTable::kNone) return Offset(0);
  Row& row = store_.partitions[number];
  row.keeps_batches = true;
  if (std::find(merges_.begin(), merges_.end(), partition) != merges_.end()) return row.log_start;
  const auto open = std::find_if(row.segments.begin(), row.segments.end(),
                                 [](const Segment& segment) { return !segment.is_sealed(); });
  if (open == row.segments.end()) return row.end;
  if (soon) writer_.end_file(open->file);
  return std::max(open->first_offset, row.log_start);
}

Errc Mover::rewrite(const RewriteRequest& request, AppendDone done) {
  const std::uint32_t number = store_.partitions.find(request.partition);
  if (number == PartitionTable::kNone) return Errc::unknown_partition;
  const Row& row = store_.partitions[number];
  return row.keeps_batches ? take_rewrite(row, request, std::move(done)) : Errc::offset_out_of_range;
}

Errc Mover::patch(const RewriteRequest& request, std::uint32_t file, AppendDone done) {
  const std::uint32_t number = store_.partitions.find(request.partition);
  if (number == PartitionTable::kNone) return Errc::unknown_partition;
  const Row& row = store_.partitions[number];
  if (!store_.files.find(file) || !lies_in(row, request.first, request.last, file)) return Errc::offset_out_of_range;
  if (!row.segments[row.segment_at(request.last)].is_sealed()) {
    writer_.end_file(file);
    return Errc::overloaded;
  }
  const DamagedRange range{request.partition, request.first, request.last};
  return take_rewrite(row, request, [this, range, file, done = std::move(done)](Errc error) {
    if (error == Errc::none) {
      store_.damages.forget_within(range);
      ++store_.cuts;
      if (FileInfo* old = store_.files.find(file)) old->stays = false;  // it may have stayed for this batch
    }
    done(error);
  });
}

Errc Mover::take_rewrite(const Row& row, const RewriteRequest& request, AppendDone done) {
  const std::int64_t delta = request.last.value - request.first.value;
  // Nobody appends to it there, so it only has to be sealed once more.
  if (const auto file = find_moved(store_, row, request.first, request.last)) {
    writer_.end_file(*file);
    return Errc::overloaded;
  }
  std::uint32_t arrived_s = 0;
  if (request.first.value < 0 || delta < 0 || delta >= INT32_MAX ||
      !is_sealed(row, request.first, request.last, arrived_s))
    return Errc::offset_out_of_range;
  if (request.batch.size() > kMaxBodyBytes) return Errc::batch_too_large;
  for (std::size_t i = row.segment_at(request.first);
       i < row.segments.size() && row.segments[i].first_offset <= request.last; ++i)
    if (moves_in_flight_ > 0 && row.segments[i].file == moving_from_) return Errc::overloaded;
  if (std::any_of(rewrites_.begin(), rewrites_.end(), [&](const Range& range) {
        return range.partition == request.partition && range.first <= request.last && request.first <= range.last;
      }))
    return Errc::overloaded;
  const auto range = rewrites_.insert(rewrites_.end(), {request.partition, request.first, request.last});
  write_anew(request, [this, range, done = std::move(done)](Errc error) {
    rewrites_.erase(range);
    done(error);
  });
  return Errc::none;
}

void Mover::write_anew(const RewriteRequest& request, AppendDone done) {
  if (paused_) return waiting_.push_back([this, request, done = std::move(done)] { write_anew(request, done); });
  // The log may have been cut while this waited, and a restart would go by an entry that lies behind the cut.
  std::uint32_t arrived_s = 0;
  if (const Errc changed = find_change(store_, request, arrived_s); changed != Errc::none)
    return writer_.answer(std::move(done), changed);
  const ShardId shard = store_.partitions[store_.partitions.find(request.partition)].shard;
  EntryHeader header;
  header.kind = request.batch.empty() ? EntryKind::erase : EntryKind::record_batch;
  header.flags = request.batch.empty() ? 0 : EntryHeader::kMoved;
  header.shard = shard;
  header.last_offset_delta = static_cast<std::uint32_t>(request.last.value - request.first.value);
  header.max_timestamp = request.max_timestamp;
  header.arrived = from_seconds(arrived_s);
  write(
      header, {{request.partition, request.first}}, request.batch,
      [this, request, arrived_s, shard](FileInfo& file, std::uint32_t position) {
        std::uint32_t ignored = 0;
        if (const Errc changed = find_change(store_, request, ignored); changed != Errc::none) return changed;
        Row& log = store_.partitions[store_.partitions.find(request.partition)];
        if (request.batch.empty()) {
          file.controls.push_back({request.partition, shard, EntryKind::erase, request.first, request.last});
          ++file.index_size;
          return erase_range(store_, log, request.first, Offset(request.last.value + 1)) ? Errc::none
                                                                                         : Errc::offset_out_of_range;
        }
        const IndexEntry batch{request.first, request.max_timestamp, position,
                               static_cast<std::uint32_t>(request.batch.size()),
                               static_cast<std::uint32_t>(request.last.value - request.first.value)};
        return move_batches(store_, log, file, {&batch, 1}, arrived_s) ? Errc::none : Errc::offset_out_of_range;
      },
      std::move(done));
}

void Mover::write(EntryHeader header, std::vector<SharedTarget> targets, Bytes batch,
                  std::function<Errc(FileInfo&, std::uint32_t)> adopt, AppendDone done) {
  assert(!paused_);
  if (writer_.is_halted()) return writer_.answer(std::move(done), Errc::storage_failed);
  header.partition = targets.front().partition;
  header.base_offset = targets.front().base_offset;
  if (header.kind != EntryKind::erase)
    header.kind = targets.size() == 1 ? EntryKind::record_batch : EntryKind::shared_batch;
  header.sharing = sharing_among(targets);
  std::vector<std::uint8_t> prefix(header.sharing.prefix_bytes());
  if (!prefix.empty()) encode_prefix(targets, {}, prefix.data());
  header.body_checksum = crc32c(batch.span(), crc32c(std::span<const std::uint8_t>(prefix)));
  ++in_flight_;
  const auto place = std::make_shared<Writer::Position>();
  *place = writer_.write_aside(header, prefix, batch,
                               [this, place, adopt = std::move(adopt), done = std::move(done)](Errc error) {
                                 finish(place->file, place->offset, adopt, done, error);
                               });
  sealer_.hold(place->file);
}

void Mover::finish(std::uint32_t file_id, std::uint32_t position,
                   const std::function<Errc(FileInfo&, std::uint32_t)>& adopt, const AppendDone& done, Errc error) {
  --in_flight_;
  if (error == Errc::none) {
    FileInfo* file = store_.files.find(file_id);
    assert(file && !file->sealed && !sealer_.is_sealing(file_id) && "no footer while something moves into its file");
    error = adopt(*file, position);
  }
  sealer_.release(file_id);
  const std::weak_ptr<const bool> alive(store_.alive);
  done(error);
  if (!alive.expired() && in_flight_ == 0 && when_paused_) std::exchange(when_paused_, nullptr)();
}

void Mover::pause(std::function<void()> then) {
  paused_ = true;
  if (in_flight_ == 0) return then();
  when_paused_ = std::move(then);
}

void Mover::resume() {
  paused_ = false;
  for (auto& write : std::exchange(waiting_, {})) write();
}

}  // namespace braid::journal
