// Braid, Apache-2.0.
#include "persistence/journal/footer.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

#include "model/crc32c.hpp"
#include "model/portion.hpp"

namespace braid::journal {
namespace {

constexpr std::uint8_t kDropped = 1, kGapBefore = 2, kHasBatches = 4, kTruncated = 8, kMoved = 16, kErased = 32,
                       kTransactions = 64;
constexpr std::uint8_t kDirectoryFlags =
    kDropped | kGapBefore | kHasBatches | kTruncated | kMoved | kErased | kTransactions;
constexpr std::size_t kSliceEntries = 2000, kPieceBytes = 256u << 10, kChecksumBytes = 4u << 20;

const Segment* find_segment(const Row& row, std::uint32_t file, std::uint32_t list) {
  // From the end: it is among the newest.
  for (auto segment = row.segments.rbegin(); segment != row.segments.rend(); ++segment)
    if (segment->file == file && !segment->is_sealed() && segment->place == list) return &*segment;
  return nullptr;
}

/// What stands before its producers.
void encode_entry_head(const DirectoryEntry& entry, ByteWriter& out) {
  out.varint(entry.partition.value);
  out.varint(entry.shard.value);
  out.u8(static_cast<std::uint8_t>((entry.dropped ? kDropped : 0) | (entry.gap_before ? kGapBefore : 0) |
                                   (entry.segment ? kHasBatches : 0) | (entry.truncated_to ? kTruncated : 0) |
                                   (entry.moved ? kMoved : 0) | (entry.erased ? kErased : 0) |
                                   (entry.transactions ? kTransactions : 0)));
  if (entry.dropped) return;
  out.varint(static_cast<std::uint64_t>(entry.log_start.value));
  if (entry.truncated_to) out.varint(static_cast<std::uint64_t>(entry.truncated_to->value));
  if (entry.erased) {
    out.varint(static_cast<std::uint64_t>(entry.erased->first.value));
    out.varint(static_cast<std::uint64_t>(entry.erased->second.value));
  }
  if (entry.segment) {
    encode_segment(*entry.segment, out);
    out.varint(static_cast<std::uint64_t>(entry.end.value - entry.segment->first_offset.value));
  }
}

bool decode_entry(ByteReader& in, DirectoryEntry& entry, std::uint32_t format_version) {
  entry.partition = PartitionId(in.varint());
  entry.shard = ShardId(in.varint32());
  const std::uint8_t flags = in.u8();
  if (in.failed() || (flags & ~kDirectoryFlags) != 0) return false;
  entry.dropped = flags & kDropped;
  entry.gap_before = flags & kGapBefore;
  entry.moved = flags & kMoved;
  if (entry.dropped) return true;
  const std::uint64_t log_start = in.varint();
  if (log_start > INT64_MAX) return false;
  entry.log_start = Offset(static_cast<std::int64_t>(log_start));
  if (flags & kTruncated) {
    const std::uint64_t end = in.varint();
    if (end > INT64_MAX) return false;
    entry.truncated_to = Offset(static_cast<std::int64_t>(end));
  }
  if (flags & kErased) {
    const std::uint64_t first = in.varint(), last = in.varint();
    if (first > last || last >= INT64_MAX) return false;
    entry.erased = {Offset(static_cast<std::int64_t>(first)), Offset(static_cast<std::int64_t>(last))};
  }
  if (flags & kHasBatches) {
    Segment segment;
    if (!decode_segment(in, segment, format_version)) return false;
    const std::uint64_t length = in.varint();
    if (length == 0 || length > static_cast<std::uint64_t>(INT64_MAX - segment.first_offset.value)) return false;
    entry.segment = segment;
    entry.end = Offset(segment.first_offset.value + static_cast<std::int64_t>(length));
  }
  entry.producers = in.take(in.varint());
  if (flags & kTransactions) entry.transactions = in.take(in.varint());
  return !in.failed();
}

}  // namespace

void encode_segment(const Segment& segment, ByteWriter& out) {
  out.varint(segment.place);
  out.varint(segment.section_length);
  out.varint(segment.bytes);
  out.varint(static_cast<std::uint64_t>(segment.first_offset.value));
  out.varint(zigzag(segment.max_timestamp.value));
  out.varint(segment.max_timestamp_distance);
  out.varint(segment.end_distance);
  out.varint(segment.stored_bytes);
  out.varint(segment.arrived_s);
}

bool decode_segment(ByteReader& in, Segment& segment, std::uint32_t format_version) {
  segment.place = in.varint32();
  segment.section_length = in.varint32();
  segment.bytes = in.varint32();
  const std::uint64_t first = in.varint();
  segment.max_timestamp = Timestamp(in.zigzag64());
  segment.max_timestamp_distance = in.varint32();
  segment.end_distance = in.varint32();
  segment.stored_bytes = format_version == 1 ? segment.bytes : in.varint32();
  segment.arrived_s = format_version == 1 ? 0 : in.varint32();
  if (in.failed() || first > INT64_MAX - std::uint64_t{UINT32_MAX}) return false;
  segment.first_offset = Offset(static_cast<std::int64_t>(first));
  return true;
}

FooterBuilder::FooterBuilder(const FileInfo& file, const PartitionTable& partitions, std::uint32_t position)
    : file_(file), partitions_(partitions), position_(position) {
  footer_.sections.resize(file.lists.size());
}

bool FooterBuilder::step() {
  if (producers_) {
    if (producers_->step(partitions_)) return true;
    add_entry(std::exchange(waiting_, {}), producers_->finish());
    producers_.reset();
    return true;
  }
  // In this order: what was truncated, erased or dropped lies in earlier files, the lists of this one are as that left
  // them. A log may have begun anew behind its drop, and then knows nothing of the starts before.
  std::size_t work = 0;
  const auto more = [&work](std::size_t& next, std::size_t end) {
    return next < end && work++ < portion(kSliceEntries) ? (++next, true) : false;
  };
  while (more(next_truncation_, file_.controls.size()))
    if (const auto& control = file_.controls[next_truncation_ - 1]; is_about_older_files(control)) {
      add_control(control);
      if (control.kind == EntryKind::drop) dropped_at_[control.partition] = next_truncation_;
    }
  while (more(next_list_, footer_.sections.size())) {
    work += add_list(static_cast<std::uint32_t>(next_list_ - 1)) / 32;
    work += footer_.sections[next_list_ - 1].length / 64;
    if (producers_) return true;
  }
  while (more(next_control_, file_.controls.size())) {
    const ControlEntry& control = file_.controls[next_control_ - 1];
    const auto dropped = dropped_at_.find(control.partition);
    if (dropped != dropped_at_.end() && dropped->second == next_control_)
      dropped_at_.erase(dropped);
    else if (dropped == dropped_at_.end() && !is_about_older_files(control))
      add_control(control);
  }
  if (work > portion(kSliceEntries)) return true;
  if (!std::exchange(joined_, true)) {
    end_piece(sections_writer_, footer_.pieces);
    end_piece(directory_writer_, directory_);
    ByteWriter head;
    encode_shards(file_.shards_at_end, head);
    head.varint(entries_);
    directory_bytes_ = static_cast<std::uint32_t>(head.size());
    for (const Bytes& piece : directory_) directory_bytes_ += static_cast<std::uint32_t>(piece.size());
    footer_.pieces.push_back(head.finish());
    std::move(directory_.begin(), directory_.end(), std::back_inserter(footer_.pieces));
  }
  for (std::size_t bytes = 0; next_checksum_ < footer_.pieces.size() && bytes < portion(kChecksumBytes, 128);
       ++next_checksum_) {
    const Bytes& piece = footer_.pieces[next_checksum_];
    checksum_ = crc32c(piece.span(), checksum_);
    footer_.bytes += static_cast<std::uint32_t>(piece.size());
    bytes += piece.size();
  }
  return next_checksum_ < footer_.pieces.size();
}

void FooterBuilder::end_piece(ByteWriter& writer, std::vector<Bytes>& pieces) {
  if (writer.size() > 0) pieces.push_back(std::exchange(writer, ByteWriter(kPieceBytes)).finish());
}

std::size_t FooterBuilder::add_list(std::uint32_t number) {
  const IndexList& list = file_.lists[number];
  const std::uint32_t row_number = partitions_.find(list.partition);
  if (row_number == PartitionTable::kNone) return 0;
  const Row& row = partitions_[row_number];
  DirectoryEntry entry;
  entry.partition = row.partition;
  entry.shard = row.shard;
  entry.log_start = row.log_start;
  entry.gap_before = list.gap_before;
  entry.moved = list.moved;
  entry.end = row.end;
  if (const Segment* live = list.batches.empty() ? nullptr : find_segment(row, file_.id, number)) {
    SectionPlace& place = footer_.sections[number];
    place.position = position_;
    const std::size_t before = sections_writer_.size();
    encode_section(list.batches, sections_writer_);
    place.length = static_cast<std::uint32_t>(sections_writer_.size() - before);
    position_ += place.length;
    if (sections_writer_.size() > portion(kPieceBytes, 64)) end_piece(sections_writer_, footer_.pieces);
    entry.segment = *live;
    entry.segment->place = place.position;
    entry.segment->section_length = place.length;
    entry.segment->arrived_s = arrived_s(file_, list, *live);
    entry.end = Offset(list.batches.back().last_offset().value + 1);
  }
  // The batches before are not the last of their producers, or are known with those behind them.
  if (!list.moved && ProducerEncoder::is_needed(row)) {
    producers_.emplace(row, std::min(entry.end, row.end));
  } else if (!list.moved && row.producers && !row.producers->empty()) {
    ByteWriter producers;
    encode_producers(*row.producers, std::min(entry.end, row.end), producers);
    entry.producers = producers.finish();
  }
  if (!list.moved) entry.transactions.emplace();
  if (!list.moved && row.producers && !row.producers->transactions().empty()) {
    ByteWriter transactions;
    encode_transactions(row.producers->transactions(), std::min(entry.end, row.end), transactions);
    entry.transactions = transactions.finish();
  }
  if (producers_)
    waiting_ = entry;
  else
    add_entry(entry);
  return entry.producers.size() + entry.transactions.value_or(Bytes()).size();
}

void FooterBuilder::add_control(const ControlEntry& control) {
  DirectoryEntry entry;
  entry.partition = control.partition;
  entry.shard = control.shard;
  entry.dropped = control.kind == EntryKind::drop;
  if (control.kind == EntryKind::truncate)
    entry.truncated_to = control.offset;
  else if (control.kind == EntryKind::erase)
    entry.erased = {control.offset, control.last};
  else
    entry.log_start = control.offset;
  add_entry(entry);
}

void FooterBuilder::add_entry(const DirectoryEntry& entry, const std::vector<Bytes>& producers) {
  encode_entry_head(entry, directory_writer_);
  if (!entry.dropped) {
    std::size_t bytes = entry.producers.size();
    for (const Bytes& piece : producers) bytes += piece.size();
    directory_writer_.varint(bytes);
    directory_writer_.raw(entry.producers);
    if (!producers.empty()) end_piece(directory_writer_, directory_);
    directory_.insert(directory_.end(), producers.begin(), producers.end());
    if (entry.transactions) directory_writer_.sized(entry.transactions->view());
  }
  ++entries_;
  if (directory_writer_.size() > portion(kPieceBytes, 64)) end_piece(directory_writer_, directory_);
}

Footer FooterBuilder::finish() {
  FooterTrailer trailer;
  trailer.id = file_.id;
  trailer.entries_end = file_.end;
  trailer.directory_position = position_;
  trailer.directory_length = directory_bytes_;
  trailer.footer_position = position_ + directory_bytes_ - footer_.bytes;
  trailer.checksum = checksum_;
  ByteWriter out(kTrailerBytes);
  encode(trailer, out.grow(kTrailerBytes));
  footer_.pieces.push_back(out.finish());
  footer_.bytes += kTrailerBytes;
  return std::move(footer_);
}

DirectoryReader::DirectoryReader(const FooterTrailer& trailer, Bytes directory)
    : trailer_(trailer), in_(std::move(directory)) {
  if (trailer.version >= kFormatWithShards) {
    if (auto shards = decode_shards(in_))
      shards_ = std::move(*shards);
    else
      in_.fail();
  }
  left_ = in_.varint();
  if (left_ > in_.remaining() / 3) in_.fail();
}

bool DirectoryReader::next(DirectoryEntry& entry) {
  if (in_.failed()) return false;
  if (left_ == 0) {
    if (in_.remaining() != 0) in_.fail();
    return false;
  }
  --left_;
  entry = {};
  if (!decode_entry(in_, entry, trailer_.version)) return in_.fail(), false;
  if (!entry.segment) return true;
  Segment& segment = *entry.segment;
  segment.file = static_cast<std::uint32_t>(trailer_.id);
  if (segment.section_length == 0 || segment.place < kFileHeaderBytes ||
      std::uint64_t{segment.place} + segment.section_length > trailer_.directory_position)
    return in_.fail(), false;
  return true;
}

std::optional<FileDirectory> decode_directory(const FooterTrailer& trailer, const Bytes& directory) {
  DirectoryReader reader(trailer, directory);
  std::vector<DirectoryEntry> entries;
  for (DirectoryEntry entry; reader.next(entry);) entries.push_back(std::move(entry));
  if (reader.failed()) return std::nullopt;
  return FileDirectory{reader.shards(), std::move(entries)};
}

}  // namespace braid::journal
