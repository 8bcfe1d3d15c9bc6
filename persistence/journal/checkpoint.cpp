// Braid, Apache-2.0.
//
//   magic u64 | version u32 | sequence u64 | position: file u32, offset u32 | shards
//   files: count, then id, end, flags, chain, control entries; without a footer arrivals and shards
//   partitions: each a 1 (plus 2: something of it was erased; plus 4: it has transactions), id, shard, log start, end,
//     end on disk, segments, producers, transactions; then a 0
//   CRC32C of all that
//
// A segment's length stands behind it, so its own `end_distance` is free to say, by a 0, that its sizes are estimated.
// Programs that know nothing of that do not look at it.
//
// Version 1 has the number of partitions before them instead of the ones and the zero; version 2 knows of no batches
// that were moved or erased, version 3 of no shards, version 4 of no transactions.
#include "persistence/journal/checkpoint.hpp"

#include <algorithm>
#include <span>
#include <utility>

#include "model/crc32c.hpp"
#include "model/portion.hpp"
#include "persistence/journal/footer.hpp"
#include "persistence/journal/log_index.hpp"

namespace braid::journal {
namespace {

constexpr std::uint64_t kMagic = 0x4252414944434b50ull;  // "BRAIDCKP"
constexpr std::uint32_t kVersionWithCount = 1, kVersionOfFormat1 = 2, kVersionOfFormat2 = 3;
constexpr std::uint8_t kSealedFile = 1;
constexpr std::uint8_t kRow = 1, kRowErased = 2, kRowWithTransactions = 4;
constexpr std::uint8_t kListGapBefore = 1, kListMoved = 2;
/// About a millisecond's work.
constexpr std::size_t kSliceBytes = 128u << 10;
constexpr std::uint32_t kSliceRows = 4096;

/// Sealed segments have the times themselves.
void encode_arrivals(const FileInfo& file, ByteWriter& out) {
  if (file.sealed) return;
  out.varint(file.arrivals.ranges().size());
  for (const Arrivals::Range& range : file.arrivals.ranges()) {
    out.varint(range.begin);
    out.varint(to_seconds(range.latest));
  }
}

bool decode_arrivals(ByteReader& in, FileInfo& file) {
  if (file.sealed) return true;
  std::uint64_t behind = 0;
  for (std::uint64_t left = in.varint(); left > 0 && !in.failed(); --left) {
    const std::uint32_t begin = in.varint32();
    if (begin < behind) return false;
    behind = std::uint64_t{begin} + 1;
    file.arrivals.add(begin, from_seconds(in.varint32()));
  }
  return !in.failed();
}

void encode_file(const FileInfo& file, std::uint32_t end, ByteWriter& out) {
  out.varint(file.id);
  out.varint(end);
  out.u8(file.sealed ? kSealedFile : 0);
  out.varint(file.previous);
  out.varint(file.previous_end);
  out.varint(file.controls.size());
  for (const ControlEntry& control : file.controls) {
    out.varint(control.partition.value);
    out.varint(control.shard.value);
    out.u8(static_cast<std::uint8_t>(control.kind));
    out.varint(static_cast<std::uint64_t>(control.offset.value));
    if (control.kind == EntryKind::erase) out.varint(static_cast<std::uint64_t>(control.last.value));
  }
  encode_arrivals(file, out);
  if (!file.sealed) encode_shards(file.shards_at_end, out);
}

bool decode_shards_of(std::uint32_t version, ByteReader& in, ShardPositions& to) {
  if (version <= kVersionOfFormat2) return true;
  auto shards = decode_shards(in);
  if (shards) to = std::move(*shards);
  return shards.has_value();
}

bool decode_file(ByteReader& in, Store& store, std::uint32_t version) {
  const std::uint32_t id = in.varint32();
  if (in.failed() || id == 0 || store.files.find(id)) return false;
  FileInfo& file = store.files.insert(id, store.options.directory);
  file.end = file.written = file.synced = file.extent = in.varint32();
  const std::uint8_t flags = in.u8();
  file.sealed = flags & kSealedFile;
  file.previous = in.varint32();
  file.previous_end = in.varint32();
  const std::uint64_t controls = in.varint();
  if (in.failed() || (flags & ~kSealedFile) != 0 || controls > in.remaining() / 4) return false;
  for (std::uint64_t i = 0; i < controls; ++i) {
    ControlEntry control;
    control.partition = PartitionId(in.varint());
    control.shard = ShardId(in.varint32());
    const std::uint8_t kind = in.u8();
    const std::uint64_t offset = in.varint();
    control.kind = static_cast<EntryKind>(kind);
    const std::uint64_t last = control.kind == EntryKind::erase ? in.varint() : offset;
    if (in.failed() || offset > last || last >= INT64_MAX ||
        (control.kind != EntryKind::log_start && control.kind != EntryKind::drop &&
         control.kind != EntryKind::truncate && control.kind != EntryKind::erase))
      return false;
    control.offset = Offset(static_cast<std::int64_t>(offset));
    control.last = Offset(static_cast<std::int64_t>(last));
    file.controls.push_back(control);
  }
  if (version > kVersionOfFormat1 && !decode_arrivals(in, file)) return false;
  return file.sealed || decode_shards_of(version, in, file.shards_at_end);
}

Offset decode_offset(ByteReader& in) {
  const std::uint64_t value = in.varint();
  if (value > INT64_MAX) in.fail();
  return Offset(static_cast<std::int64_t>(value & INT64_MAX));
}

bool decode_stored_segment(ByteReader& in, Store& store, Row& row, std::uint32_t version) {
  Segment segment;
  const std::uint32_t file_id = in.varint32();
  if (!decode_segment(in, segment, version <= kVersionOfFormat1 ? 1 : kFormatVersion)) return false;
  const std::uint64_t length = in.varint();
  FileInfo* file = in.failed() ? nullptr : store.files.find(file_id);
  if (!file || length == 0 || length > static_cast<std::uint64_t>(INT64_MAX - segment.first_offset.value)) return false;
  segment.file = file_id;
  if (!row.segments.empty() && segment.first_offset < row.end) return false;
  const Offset end(segment.first_offset.value + static_cast<std::int64_t>(length));
  segment.is_estimated = segment.is_sealed() && segment.end_distance == 0;
  segment.end_distance = static_cast<std::uint32_t>(std::min<std::uint64_t>(length, Segment::kFar));
  if (!segment.is_sealed()) {
    const std::uint8_t flags = in.u8();
    auto batches = decode_section(in.take(in.varint()), file->end);
    if (!batches || batches->empty()) return false;
    if (batches->front().base_offset != segment.first_offset || batches->back().last_offset().value + 1 != end.value)
      return false;
    segment.place = static_cast<std::uint32_t>(file->lists.size());
    summarize(*batches, segment);
    file->lists.push_back(
        {row.partition, std::move(*batches), (flags & kListGapBefore) != 0, (flags & kListMoved) != 0});
  } else if (!file->sealed || segment.place < kFileHeaderBytes) {
    return false;
  }
  add_segment(store, row, segment, end);
  return true;
}

bool decode_row(ByteReader& in, Store& store, std::uint32_t version, std::uint8_t flags) {
  const PartitionId partition(in.varint());
  const ShardId shard(in.varint32());
  if (in.failed()) return false;
  // Dropped and made anew while the checkpoint was written: what comes later counts.
  if (const std::uint32_t old = store.partitions.find(partition); old != PartitionTable::kNone)
    drop_partition(store, old);
  Row& row = store.partitions[store.partitions.find_or_insert(partition, shard)];
  const Offset log_start = decode_offset(in), end = decode_offset(in), disk_end = decode_offset(in);
  const std::uint64_t segments = in.varint();
  if (in.failed() || segments > in.remaining() / 8 || log_start > end || disk_end > end) return false;
  row.segments.reserve(segments);
  for (std::uint64_t i = 0; i < segments; ++i)
    if (!decode_stored_segment(in, store, row, version)) return false;
  if (row.end > end) return false;
  row.log_start = log_start;
  row.end = end;
  row.disk_end = disk_end;
  row.stored = disk_end.value > 0;
  row.erased = flags & kRowErased;
  ProducerStates producers;
  if (!decode_producers(in, producers)) return false;
  if (flags & kRowWithTransactions) {
    const auto transactions = decode_transactions(in);
    if (!transactions) return false;
    producers.transactions().restore(*transactions);
  }
  if (!producers.empty()) row.producers = std::make_unique<ProducerStates>(std::move(producers));
  return true;
}

bool decode_head(ByteReader& in, CheckpointHead& head) {
  if (in.u64() != kMagic) return false;
  head.version = in.u32();
  if (head.version < kVersionWithCount || head.version > kCheckpointVersion) return false;
  head.sequence = in.u64();
  head.position.file = in.u32();
  head.position.offset = in.u32();
  return !in.failed() && head.position.file != 0 && decode_shards_of(head.version, in, head.shards);
}

/// All but the checksum.
bool decode_tables(const Bytes& bytes, Store& store, CheckpointHead& head) {
  ByteReader in(bytes);
  if (!decode_head(in, head)) return false;
  store.shards.restore(head.shards);
  const std::uint64_t files = in.varint();
  if (in.failed() || files > in.remaining() / 6) return false;
  for (std::uint64_t i = 0; i < files; ++i)
    if (!decode_file(in, store, head.version)) return false;
  std::uint64_t rows = head.version == kVersionWithCount ? in.varint() : 0;
  const auto next_row = [&]() -> std::uint8_t {
    if (head.version == kVersionWithCount) return rows-- > 0 ? kRow : 0;
    return in.u8();
  };
  while (const std::uint8_t flags = next_row())
    if ((flags & ~(kRowErased | kRowWithTransactions)) != kRow || !decode_row(in, store, head.version, flags))
      return false;
  return !in.failed() && in.remaining() == 0;
}

bool checksum_holds(const Bytes& bytes) {
  return bytes.size() >= 4 &&
         load_big<std::uint32_t>(bytes.data() + bytes.size() - 4) == crc32c(bytes.span().first(bytes.size() - 4));
}

}  // namespace

CheckpointEncoder::CheckpointEncoder(const Store& store, const CheckpointHead& head, std::uint32_t first_needed)
    : store_(store), head_(head) {
  for (const auto& [id, file] : store.files.all())
    if (file.is_dead() && id < first_needed)
      dead_files_.push_back(id);
    else if (end_of(file) > 0)
      files_.push_back(id);
}

std::uint32_t CheckpointEncoder::end_of(const FileInfo& file) const {
  if (file.id == head_.position.file) return std::min(file.end, head_.position.offset);
  return file.id < head_.position.file ? file.end : 0;
}

Bytes CheckpointEncoder::next() {
  if (producers_ || !rest_of_row_.empty()) return next_of_row();
  ByteWriter out(kSliceBytes + 4096);
  if (!std::exchange(begun_, true)) {
    out.u64(kMagic);
    out.u32(kCheckpointVersion);
    out.u64(head_.sequence);
    out.u32(head_.position.file);
    out.u32(head_.position.offset);
    encode_shards(head_.shards, out);
    out.varint(files_.size());
  }
  for (; next_file_ < files_.size() && out.size() < kSliceBytes; ++next_file_) {
    const FileInfo& file = *store_.files.find(files_[next_file_]);
    encode_file(file, end_of(file), out);
  }
  if (next_file_ == files_.size()) {
    for (std::uint32_t looked_at = 0; looked_at < portion(kSliceRows, 8) && out.size() < kSliceBytes && !producers_;
         ++looked_at, ++next_row_) {
      if (next_row_ >= store_.partitions.row_limit()) {
        ended_ = true;
        break;
      }
      if (store_.partitions[next_row_].used) encode_row(store_.partitions[next_row_], out);
    }
  }
  if (ended_) out.u8(0);
  checksum_ = crc32c(std::span<const std::uint8_t>(out.data(), out.size()), checksum_);
  if (ended_) out.u32(checksum_);
  return out.finish();
}

Bytes CheckpointEncoder::next_of_row() {
  if (producers_) {
    if (producers_->step(store_.partitions)) return {};
    const std::vector<Bytes> pieces = producers_->finish();
    rest_of_row_.insert(rest_of_row_.begin(), pieces.begin(), pieces.end());
    producers_.reset();
  }
  Bytes piece = std::move(rest_of_row_.front());
  rest_of_row_.pop_front();
  checksum_ = crc32c(piece.span(), checksum_);
  return piece;
}

void CheckpointEncoder::encode_row(const Row& row, ByteWriter& out) {
  // Of the log as it is now, the part that lies before the position.
  Offset end = row.end;
  parts_.clear();
  for (std::size_t i = 0; i < row.segments.size(); ++i) {
    const Segment& segment = row.segments[i];
    if (segment.is_memory()) continue;
    const FileInfo& file = *store_.files.find(segment.file);
    const BatchIndex* batches = segment.is_sealed() ? nullptr : &file.lists[segment.place].batches;
    std::size_t count = end_of(file) == 0 ? 0 : batches ? batches->size() : 1;
    if (batches && file.id == head_.position.file)
      while (count > 0 && (*batches)[count - 1].position >= head_.position.offset) --count;
    if (count > 0) parts_.push_back({i, count});
    if (count > 0 && (!batches || count == batches->size())) continue;
    end = std::max(row.log_start, batches ? (*batches)[count].base_offset : segment.first_offset);
    break;
  }
  const bool has_transactions = row.producers && !row.producers->transactions().empty();
  out.u8(kRow | (row.erased ? kRowErased : 0) | (has_transactions ? kRowWithTransactions : 0));
  out.varint(row.partition.value);
  out.varint(row.shard.value);
  out.varint(static_cast<std::uint64_t>(row.log_start.value));
  out.varint(static_cast<std::uint64_t>(end.value));
  out.varint(static_cast<std::uint64_t>(std::min(row.disk_end, end).value));
  out.varint(parts_.size());
  for (const Part& part : parts_) {
    Segment segment = row.segments[part.segment];
    if (segment.is_estimated) segment.end_distance = 0;
    out.varint(segment.file);
    encode_segment(segment, out);
    if (segment.is_sealed()) {
      out.varint(static_cast<std::uint64_t>(row.segment_end(part.segment).value - segment.first_offset.value));
      continue;
    }
    const IndexList& list = store_.files.find(segment.file)->lists[segment.place];
    const std::span<const IndexEntry> batches(list.batches.data(), part.batches);
    out.varint(static_cast<std::uint64_t>(batches.back().last_offset().value + 1 - segment.first_offset.value));
    ByteWriter section(64 + batches.size() * 10);
    encode_section(batches, section);
    out.u8(static_cast<std::uint8_t>((list.gap_before ? kListGapBefore : 0) | (list.moved ? kListMoved : 0)));
    out.varint(section.size());
    out.raw(section.view());
  }
  if (ProducerEncoder::is_needed(row)) {
    producers_.emplace(row, end);
    if (!has_transactions) return;
    ByteWriter transactions;
    encode_transactions(row.producers->transactions(), end, transactions);
    return rest_of_row_.push_back(transactions.finish());
  }
  if (row.producers)
    encode_producers(*row.producers, end, out);
  else
    out.varint(0);
  if (has_transactions) encode_transactions(row.producers->transactions(), end, out);
}

bool decode_checkpoint(const Bytes& bytes, Store& store, CheckpointHead& head) {
  return checksum_holds(bytes) && decode_tables(bytes.slice(0, bytes.size() - 4), store, head);
}

std::optional<CutCheckpoint> decode_cut_checkpoint(const Bytes& bytes, Disk& disk, const JournalOptions& options) {
  ByteWriter ended(bytes.size() + 1);
  ended.raw(bytes.view());
  ended.u8(0);
  Store store(disk, options);
  CutCheckpoint cut;
  if (!decode_tables(ended.finish(), store, cut.head)) return std::nullopt;
  for (const auto& [id, file] : store.files.all()) cut.file_ends[id] = file.end;
  return cut;
}

std::optional<CheckpointHead> decode_checkpoint_head(const Bytes& bytes) {
  if (!checksum_holds(bytes)) return std::nullopt;
  ByteReader in(bytes);
  CheckpointHead head;
  if (!decode_head(in, head)) return std::nullopt;
  return head;
}

}  // namespace braid::journal
