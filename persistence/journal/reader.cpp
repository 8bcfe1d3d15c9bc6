// Braid, Apache-2.0.
//
// A read goes segment by segment. Each step looks the partition up anew, since the log may have changed while the disk
// was busy; what was read is checked against the place it was expected at, so a change can make a read shorter, never
// wrong.
#include "persistence/journal/reader.hpp"

#include <algorithm>
#include <utility>
#include <vector>

#include "model/crc32c.hpp"
#include "model/portion.hpp"
#include "persistence/journal/log_index.hpp"
#include "persistence/journal/read_line.hpp"
#include "persistence/journal/shared_blocks.hpp"

namespace braid::journal {
namespace {

/// Entries of other partitions that are read along rather than paid for with another disk read.
constexpr std::uint32_t kGapBytes = 32u << 10;
constexpr std::uint32_t kExtentBytes = 1u << 20;
/// Disk reads of one step; what they don't reach is asked for again.
constexpr std::size_t kExtents = 16;
/// As much costs a disk read beside its bytes.
constexpr std::uint64_t kReadCost = 16u << 10;
/// Who is one of so many readers shares blocks with them, if what it wants is scattered.
constexpr long kTogether = 8;

class ReadOperation : public std::enable_shared_from_this<ReadOperation> {
 public:
  ReadOperation(Store& store, ReadRequest request, std::function<void(ReadResult)> done)
      : store_(store), request_(request), done_(std::move(done)), next_(request.from) {}

  void start() {
    const std::uint32_t number = store_.partitions.find(request_.partition);
    if (number == PartitionTable::kNone) return finish(Errc::unknown_partition);
    if (next_ > store_.partitions[number].end) return finish(Errc::offset_out_of_range);
    step();
  }

 private:
  struct Wanted {
    IndexEntry entry;
    Bytes bytes;             ///< empty: comes from the disk
    std::size_t extent = 0;  ///< from which of the reads
  };
  struct Extent {
    std::uint32_t begin, end;
    bool is_block = false;
    IoResult<Bytes> result = Bytes{};
  };

  void step() {
    for (;;) {
      const std::uint32_t number = store_.partitions.find(request_.partition);
      if (number == PartitionTable::kNone) return finish(Errc::unknown_partition);
      const Row& row = store_.partitions[number];
      // What lay between may be in an object store by now: it must not pass for a gap.
      if (next_ < row.log_start) return finish(Errc::offset_out_of_range);
      if (next_ >= std::min(request_.limit, row.end)) return finish(Errc::none);
      const std::size_t at = row.segment_at(next_);
      if (at == row.segments.size()) return finish(Errc::none);
      const Segment& segment = row.segments[at];
      const Offset end = row.segment_end(at);
      next_ = std::max(next_, segment.first_offset);  // a section may have batches before it that lie elsewhere now
      bool more;
      if (segment.is_memory()) {
        more = take_memory(store_.memory.list(segment.place), end);
      } else if (!segment.is_sealed()) {
        more = take(batches_of(store_, segment), segment.file, end);
      } else {
        const SectionCache::Section section = store_.sections.find(segment.file, segment.place);
        if (!section && has_asker_gone()) return finish(Errc::overloaded);
        if (!section)
          return load_section(store_, segment,
                              [self = shared_from_this(), first = segment.first_offset, end](
                                  Errc error, const SectionCache::Section& loaded) {
                                if (!loaded) return self->finish_at(first, error, end);
                                self->step();
                              });
        more = take(*section, segment.file, end);
      }
      if (!more) return;
    }
  }

  /// One batch more, beside those that are there and the planned ones. Each costs its time, however small it is.
  bool fits(std::size_t bytes, std::size_t planned_batches = 0, std::size_t planned_bytes = 0) const {
    const std::size_t batches = result_.batches.size() + planned_batches;
    if (batches == 0) return request_.at_least_one || bytes <= request_.max_bytes;
    return batches < ReadLine::kPlanWeight && result_.bytes + planned_bytes + bytes <= request_.max_bytes;
  }

  bool take_memory(const MemoryLog::List& list, Offset end) {
    auto batch = std::partition_point(list.begin(), list.end(),
                                      [this](const MemoryBatch& candidate) { return candidate.last_offset < next_; });
    for (; batch != list.end() && batch->base_offset < request_.limit; ++batch) {
      if (!fits(batch->bytes.size())) return finish(Errc::none), false;
      ++store_.statistics.tail_hits;
      add(batch->bytes, batch->base_offset, batch->last_offset);
    }
    next_ = std::max(next_, end);
    return true;
  }

  /// Takes what it can from one segment's batches; false when the operation ended or waits for the disk.
  bool take(const BatchIndex& index, std::uint32_t file_id, Offset end) {
    std::vector<Wanted> wanted;
    std::vector<Extent> extents;
    std::size_t planned = 0;
    bool full = false;
    const IndexEntry* lost = nullptr;
    for (std::size_t i = find_batch(index, next_); i < index.size(); ++i) {
      const IndexEntry& entry = index[i];
      if (entry.last_offset() >= end || entry.base_offset >= request_.limit) break;
      if (entry.is_lost()) {
        lost = &entry;
        break;
      }
      if (!fits(entry.length, wanted.size(), planned)) {
        full = true;
        break;
      }
      Wanted piece{
          entry,
          store_.tail.find(file_id, entry.position + kEntryHeaderBytes + entry.sharing.prefix_bytes(), entry.length),
          0};
      if (piece.bytes.empty() && extents.empty() && has_asker_gone()) return finish(Errc::overloaded), false;
      if (piece.bytes.empty() && extents.empty() && !may_plan()) {
        if (result_.batches.empty() && wanted.empty()) return wait_in_line(), false;
        full = true;  // nobody waits there with what it has
        break;
      }
      if (piece.bytes.empty() && !plan(entry, extents)) {
        full = true;
        break;
      }
      if (!extents.empty()) piece.extent = extents.size() - 1;
      planned += entry.length;
      wanted.push_back(std::move(piece));
    }
    if (wanted.empty()) {
      if (lost) return finish_at(lost->base_offset, Errc::damaged, Offset(lost->last_offset().value + 1)), false;
      if (full) return finish(Errc::none), false;
      next_ = std::max(next_, end);  // nothing but a gap up to the segment's end
      return true;
    }
    if (!blocks_ && !extents.empty()) blocks_ = SharedBlocks::of(store_);
    if (!in_blocks_ && blocks_.use_count() > kTogether && is_scattered(wanted, extents)) {
      in_blocks_ = true;
      return take(index, file_id, end);
    }
    if (extents.empty()) {
      store_.statistics.tail_hits += wanted.size();
      for (Wanted& piece : wanted) add(std::move(piece.bytes), piece.entry.base_offset, piece.entry.last_offset());
      if (full || lost) return finish(Errc::none), false;
      return true;
    }
    fetch(file_id, std::move(wanted), std::move(extents), end);
    return false;
  }

  bool has_asker_gone() const { return request_.asker && request_.asker->has_gone(); }

  bool may_plan() const {
    const auto line = store_.line.lock();
    return line_ || !line || !line->is_full();
  }

  void wait_in_line() {
    blocks_ = SharedBlocks::of(store_);  // it is one of the crowd
    ReadLine::of(store_)->wait([self = shared_from_this()](std::shared_ptr<ReadLine> line) {
      self->line_ = std::move(line);
      self->counted_ = ReadLine::kPlanWeight;
      self->step();
    });
  }

  void count_plan() {
    std::uint64_t cost = 0;
    for (const Extent& extent : extents_)
      if (!extent.is_block) cost += kReadCost + extent.end - extent.begin;  // a block is read once for all
    const std::size_t weight = std::max<std::size_t>(wanted_.size(), cost >> 10);
    if (!line_) line_ = ReadLine::of(store_);
    line_->recount(store_, std::exchange(counted_, weight), weight);
    for (const Wanted& piece : wanted_)
      if (piece.bytes.empty() && extents_[piece.extent].is_block) line_->count_copies(piece.entry.length);
  }

  void leave_line() {
    if (line_) std::exchange(line_, nullptr)->recount(store_, std::exchange(counted_, 0), 0);
  }

  bool plan(const IndexEntry& entry, std::vector<Extent>& extents) const {
    const std::uint32_t end = entry.position + kEntryHeaderBytes + entry.sharing.prefix_bytes() + entry.length;
    const std::uint32_t block = entry.position - entry.position % SharedBlocks::kBlockBytes;
    const bool in_block = in_blocks_ && !one_by_one_ && end - block <= SharedBlocks::kBlockBytes;
    if (in_block && !extents.empty() && extents.back().is_block && extents.back().begin == block) {
      extents.back().end = end;
      return true;
    }
    if (!extents.empty() && !one_by_one_ && !in_blocks_) {
      Extent& last = extents.back();
      if (entry.position - last.end <= kGapBytes && end - last.begin <= portion(kExtentBytes, 512)) {
        last.end = end;
        return true;
      }
    }
    if (extents.size() == portion(kExtents)) return false;
    extents.push_back({in_block ? block : entry.position, end, in_block});
    return true;
  }

  static bool is_scattered(const std::vector<Wanted>& wanted, const std::vector<Extent>& extents) {
    std::uint64_t useful = 0, cost = 0;
    for (const Wanted& piece : wanted)
      if (piece.bytes.empty()) useful += piece.entry.length;
    for (const Extent& extent : extents) cost += kReadCost + extent.end - extent.begin;
    return cost > 4 * useful;
  }

  void fetch(std::uint32_t file_id, std::vector<Wanted> wanted, std::vector<Extent> extents, Offset segment_end) {
    const FileInfo& file = *store_.files.find(file_id);
    if (!file.handle) return finish_at(wanted.front().entry.base_offset, Errc::damaged, segment_end);
    wanted_ = std::move(wanted);
    extents_ = std::move(extents);
    count_plan();
    seed_ = file.seed;
    open_ = extents_.size() + 1;
    for (std::size_t i = 0; i < extents_.size(); ++i) {
      const Extent& extent = extents_[i];
      if (extent.is_block) {
        blocks_->read(store_, file, extent.begin, extent.end,
                      [self = shared_from_this(), i](const IoResult<Bytes>& result) {
                        const std::size_t before = self->added_weight_;
                        self->have(i, result);
                        return self->added_weight_ - before;
                      });
        continue;
      }
      ++store_.statistics.disk_reads;
      file.handle->read(extent.begin, extent.end - extent.begin,
                        while_alive(store_, [self = shared_from_this(), i](IoResult<Bytes> result) {
                          if (!result) self->store_.count_refusal(&Journal::Statistics::failed_reads, result.error());
                          self->have(i, std::move(result));
                        }));
    }
    one_less();
  }

  void have(std::size_t extent, IoResult<Bytes> result) {
    extents_[extent].result = std::move(result);
    one_less();
  }
  void one_less() {
    if (--open_ == 0) fetched();
  }

  void fetched() {
    leave_line();
    std::vector<Wanted> wanted = std::exchange(wanted_, {});
    const std::vector<Extent> extents = std::exchange(extents_, {});
    for (Wanted& piece : wanted) {
      Bytes bytes = std::move(piece.bytes);
      if (bytes.empty()) {
        const Extent& extent = extents[piece.extent];
        const Offset behind(piece.entry.last_offset().value + 1);
        // What could be read must not be taken for damaged with its neighbours.
        if (!extent.result && !std::exchange(one_by_one_, true)) return step();
        if (!extent.result)
          return finish_at(piece.entry.base_offset,
                           extent.result.error().code == IoErrc::too_short ? Errc::damaged : Errc::storage_failed,
                           behind);
        bytes = check(*extent.result, piece.entry.position - extent.begin, piece.entry);
        if (bytes.empty()) return finish_at(piece.entry.base_offset, Errc::damaged, behind);
        if (extent.is_block) bytes = Bytes::copy(bytes.view());  // the block is not to stay for it
      } else {
        ++store_.statistics.tail_hits;
      }
      add(std::move(bytes), piece.entry.base_offset, piece.entry.last_offset());
    }
    is_one_of_crowd() ? finish(Errc::none) : step();
  }

  /// Who waits for the disk again does so behind all others, with what it has, and nobody counts that. Readers of
  /// blocks have little of each, and should stay together.
  bool is_one_of_crowd() const {
    return blocks_.use_count() > kTogether && (!in_blocks_ || result_.bytes >= kExtentBytes);
  }

  /// The batch, if what lies there is the entry that the index means, intact.
  Bytes check(const Bytes& read, std::uint32_t inside, const IndexEntry& entry) const {
    const auto header = decode_entry_header(read.span().subspan(inside), seed_, entry.position);
    if (!header || header->body_length != entry.sharing.prefix_bytes() + entry.length) return {};
    const Bytes body = read.slice(inside + kEntryHeaderBytes, header->body_length);
    if (crc32c(body.span()) != header->body_checksum || !is_meant(*header, body, entry)) return {};
    return body.slice(entry.sharing.prefix_bytes());
  }

  bool is_meant(const EntryHeader& header, const Bytes& body, const IndexEntry& entry) const {
    if (entry.sharing != header.sharing) return false;
    if (header.kind != EntryKind::shared_batch)
      return header.partition == request_.partition && header.base_offset == entry.base_offset;
    const auto prefix = decode_prefix(header, body.span());
    return prefix && std::any_of(prefix->targets.begin(), prefix->targets.end(), [&](const SharedTarget& target) {
             return target.partition == request_.partition && target.base_offset == entry.base_offset;
           });
  }

  void add(Bytes bytes, Offset base, Offset last) {
    if (request_.with_base_offsets) result_.base_offsets.push_back(base);
    result_.bytes += bytes.size();
    added_weight_ += 1 + bytes.size() / ReadLine::kCopiedBytesPerWeight;
    result_.batches.push_back(std::move(bytes));
    next_ = Offset(last.value + 1);
  }

  /// Damage begins with its batch or section, wherever in that the read began: a repair keeps what lies before it.
  void finish_at(Offset first, Errc error, Offset behind) {
    // It may have been cut away or patched meanwhile, and would be held against what comes in its place.
    if (std::exchange(cuts_, store_.cuts) != store_.cuts) return step();
    if (const std::uint32_t number = store_.partitions.find(request_.partition); number != PartitionTable::kNone)
      next_ = std::min(next_, std::max(first, store_.partitions[number].log_start));
    finish(error, behind);
  }

  /// `behind` what is damaged reading can go on.
  void finish(Errc error, Offset behind = Offset(-1)) {
    // What was found before the trouble is good; the next read begins with the trouble.
    if (result_.batches.empty()) result_.error = error;
    if (result_.error != Errc::none) result_.readable_from = behind;
    if (result_.error == Errc::damaged) {
      store_.damages.add(store_.partitions, {request_.partition, next_, Offset(behind.value - 1)});
    }
    leave_line();
    std::exchange(done_, nullptr)(std::move(result_));
  }

  Store& store_;
  ReadRequest request_;
  std::function<void(ReadResult)> done_;
  Offset next_;
  std::uint64_t cuts_ = store_.cuts;
  ReadResult result_;
  std::vector<Wanted> wanted_;
  std::vector<Extent> extents_;
  std::uint32_t seed_ = 0;
  std::size_t open_ = 0;
  std::size_t added_weight_ = 0;          ///< of all that has come into the result
  std::shared_ptr<ReadLine> line_;        ///< while it has a plan, or the turn to make one
  std::size_t counted_ = 0;               ///< there
  std::shared_ptr<SharedBlocks> blocks_;  ///< from the first read of the disk on
  bool in_blocks_ = false;                ///< what is small comes in blocks, which others read as well
  bool one_by_one_ = false;               ///< each batch with a read of its own
};

class TimestampSearch : public std::enable_shared_from_this<TimestampSearch> {
 public:
  using Done = std::function<void(Errc, std::optional<Offset>)>;
  TimestampSearch(Store& store, PartitionId partition, Offset from, Timestamp at, Done done)
      : store_(store), partition_(partition), at_(at), next_(from), done_(std::move(done)) {}

  void step() {
    const std::uint32_t number = store_.partitions.find(partition_);
    if (number == PartitionTable::kNone) return done_(Errc::unknown_partition, std::nullopt);
    const Row& row = store_.partitions[number];
    next_ = std::max(next_, row.log_start);
    for (std::size_t i = row.segment_at(next_); i < row.segments.size(); ++i) {
      const Segment& segment = row.segments[i];
      if (segment.max_timestamp < at_) continue;
      const Offset end = row.segment_end(i);
      next_ = std::max(next_, segment.first_offset);
      if (segment.is_memory()) {
        for (const MemoryBatch& batch : store_.memory.list(segment.place))
          if (batch.max_timestamp >= at_ && batch.last_offset >= next_) return done_(Errc::none, batch.base_offset);
      } else if (!segment.is_sealed()) {
        if (search(batches_of(store_, segment), end)) return;
      } else {
        const SectionCache::Section section = store_.sections.find(segment.file, segment.place);
        if (!section)
          return load_section(store_, segment,
                              [self = shared_from_this()](Errc error, const SectionCache::Section& loaded) {
                                if (!loaded) return self->done_(error, std::nullopt);
                                self->step();
                              });
        if (search(*section, end)) return;
      }
      next_ = std::max(next_, end);
    }
    done_(Errc::none, std::nullopt);
  }

 private:
  bool search(const BatchIndex& index, Offset end) {
    for (std::size_t i = find_batch(index, next_); i < index.size() && index[i].last_offset() < end; ++i)
      if (index[i].max_timestamp >= at_ && !index[i].is_lost()) return done_(Errc::none, index[i].base_offset), true;
    return false;
  }

  Store& store_;
  PartitionId partition_;
  Timestamp at_;
  Offset next_;
  Done done_;
};

}  // namespace

void read_batches(Store& store, ReadRequest request, std::function<void(ReadResult)> done) {
  std::make_shared<ReadOperation>(store, request, std::move(done))->start();
}

void find_timestamp(Store& store, PartitionId partition, Offset from, Timestamp at,
                    std::function<void(Errc, std::optional<Offset>)> done) {
  std::make_shared<TimestampSearch>(store, partition, from, at, std::move(done))->step();
}

void list_batches(Store& store, PartitionId partition, Offset from, std::size_t most,
                  std::function<void(std::vector<BatchPlace>)> done) {
  const std::uint32_t number = store.partitions.find(partition);
  if (number == PartitionTable::kNone) return done({});
  const Row& row = store.partitions[number];
  const std::size_t at = row.segment_at(from);
  if (at == row.segments.size()) return done({});
  const Segment& segment = row.segments[at];
  if (segment.is_memory()) {
    const MemoryLog::List& all = store.memory.list(segment.place);
    std::vector<BatchPlace> found;
    for (auto it = std::partition_point(all.begin(), all.end(),
                                        [from](const MemoryBatch& one) { return one.last_offset < from; });
         it != all.end() && found.size() < most; ++it)
      found.push_back(
          {it->base_offset, it->last_offset, it->max_timestamp, static_cast<std::uint32_t>(it->bytes.size())});
    return done(std::move(found));
  }
  const std::uint64_t file = segment.file;
  const auto list = [first = std::max(from, segment.first_offset), end = row.segment_end(at), file,
                     most](const BatchIndex& index) {
    std::vector<BatchPlace> found;
    for (std::size_t i = find_batch(index, first); i < index.size() && found.size() < most; ++i) {
      const IndexEntry& entry = index[i];
      if (entry.last_offset() >= end || entry.is_lost()) break;
      found.push_back(
          {entry.base_offset, entry.last_offset(), entry.max_timestamp, entry.length, file << 32 | entry.position});
    }
    return found;
  };
  if (!segment.is_sealed()) return done(list(batches_of(store, segment)));
  if (const SectionCache::Section known = store.sections.find(segment.file, segment.place)) return done(list(*known));
  load_section(store, segment, [list, done = std::move(done)](Errc, const SectionCache::Section& loaded) {
    done(loaded ? list(*loaded) : std::vector<BatchPlace>());
  });
}

void load_section(Store& store, const Segment& segment, std::function<void(Errc, SectionCache::Section)> done) {
  const FileInfo* file = store.files.find(segment.file);
  if (!file || !file->handle) return done(Errc::damaged, nullptr);
  ++store.statistics.disk_reads;
  file->handle->read(segment.place, segment.section_length,
                     while_alive(store, [&store, id = file->id, place = segment.place, end = file->end,
                                         done = std::move(done)](IoResult<Bytes> read) {
                       if (!read) store.count_refusal(&Journal::Statistics::failed_reads, read.error());
                       if (!read)
                         return done(read.error().code == IoErrc::too_short ? Errc::damaged : Errc::storage_failed,
                                     nullptr);
                       auto index = decode_section(*read, end);
                       if (!index) return done(Errc::damaged, nullptr);
                       auto section = std::make_shared<const BatchIndex>(std::move(*index));
                       store.sections.insert(id, place, section);
                       done(Errc::none, std::move(section));
                     }));
}

}  // namespace braid::journal
