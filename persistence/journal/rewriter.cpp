// Braid, Apache-2.0.
#include "persistence/journal/rewriter.hpp"

#include <algorithm>
#include <cassert>
#include <utility>

#include "model/crc32c.hpp"
#include "model/portion.hpp"
#include "persistence/journal/log_index.hpp"
#include "persistence/journal/merge_moves.hpp"

namespace braid::journal {
namespace {

constexpr std::size_t kEntriesAtOnce = 1000;
/// What is read along rather than paid for with another read.
constexpr std::uint32_t kRewriteGapBytes = 32u << 10;
constexpr std::uint32_t kRewriteBytes = 1u << 20;
constexpr std::size_t kRewriteExtents = 16;
constexpr std::size_t kBucketBytes = 256u << 10;
/// A microsecond or so each, and five among a million partitions.
constexpr std::size_t kBatchesAtOnce = 750;
/// Not at each call: a bad sector may take seconds to say so, and other files want their turn.
constexpr std::uint32_t kCallsUntilReadAgain = 30;

}  // namespace

void Rewriter::run(std::uint64_t bytes) {
  allowance_ = bytes;
  if (busy_ || bytes == 0) return;
  if (!put_off_.empty() && ++calls_since_put_off_ >= kCallsUntilReadAgain) {
    for (const std::uint32_t id : put_off_)
      if (FileInfo* waiting = store_.files.find(id)) waiting->stays = false;
    put_off_.clear();
    calls_since_put_off_ = 0;
  }
  busy_ = true;
  id_ == 0 ? next_file() : next_batches();
}

void Rewriter::next_file() {
  const FileInfo* sparsest = nullptr;
  const auto share = [](const FileInfo& file) { return static_cast<double>(file.live_bytes) / file.end; };
  for (const auto& [id, file] : store_.files.all())
    if (file.sealed && file.handle && !file.stays && file.live > 0 && (file.is_sparse() || file.is_to_be_saved) &&
        (!sparsest || share(file) < share(*sparsest)))
      sparsest = &file;
  if (!sparsest) return give_up();
  id_ = sparsest->id;
  assert(store_.shards.has_passed(id_));
  read_trailer();
}

void Rewriter::read_trailer() {
  const auto done = [this](IoResult<Bytes> read) {
    if (!read) return put_off_file(), end_file();
    const auto trailer = decode_trailer(read->span());
    if (!trailer || trailer->id != id_) return keep_file();
    read_footer(*trailer);
  };
  file().handle->read(file().disk_bytes - kTrailerBytes, kTrailerBytes, while_alive(store_, done));
}

void Rewriter::read_footer(const FooterTrailer& trailer) {
  trailer_ = trailer;
  const std::size_t length = file().disk_bytes - kTrailerBytes - trailer.footer_position;
  file().handle->read(trailer.footer_position, length, while_alive(store_, [this](IoResult<Bytes> read) {
                        if (!read) return put_off_file(), end_file();
                        footer_ = std::move(*read);
                        directory_.emplace(*trailer_,
                                           footer_.slice(trailer_->directory_position - trailer_->footer_position));
                        collect();
                      }));
}

void Rewriter::collect() {
  DirectoryEntry entry;
  std::size_t work = 0;
  while (work < portion(kEntriesAtOnce) && directory_->next(entry)) {
    work += 1 + (entry.segment ? entry.segment->section_length / 64 : 0);
    collect(entry);
  }
  if (work >= portion(kEntriesAtOnce)) return store_.disk.in_next_turn(while_alive(store_, [this] { collect(); }));
  if (directory_->failed()) file().stays = true;
  directory_.reset();
  footer_ = Bytes();
  next_batches();
}

void Rewriter::collect(const DirectoryEntry& entry) {
  const std::uint32_t number = entry.segment ? store_.partitions.find(entry.partition) : PartitionTable::kNone;
  if (number == PartitionTable::kNone) return;
  Row& row = store_.partitions[number];
  std::optional<BatchIndex> batches;
  for (std::size_t i = 0; i < row.segments.size(); ++i) {
    const Segment& segment = row.segments[i];
    if (segment.file != id_ || !segment.is_sealed() || segment.place != entry.segment->place) continue;
    if (!batches)
      batches = decode_section(footer_.slice(segment.place - trailer_->footer_position, segment.section_length),
                               trailer_->entries_end);
    if (!batches) {
      file().stays = true;
      return;
    }
    const Offset end = row.segment_end(i);
    std::size_t at = find_batch(*batches, segment.first_offset);
    if (at == batches->size() || (*batches)[at].last_offset() >= end) {
      // A gap, and what was around it has been written anew.
      if (erase_range(store_, row, segment.first_offset, end)) --i;
      continue;
    }
    for (; at < batches->size() && (*batches)[at].last_offset() < end; ++at) {
      const IndexEntry& batch = (*batches)[at];
      if (batch.is_lost()) {
        file().stays = true;
        continue;
      }
      const std::size_t buckets = std::clamp<std::size_t>(trailer_->entries_end / kBucketBytes, 1, buckets_.size());
      const std::size_t bucket = std::uint64_t{batch.position} * buckets / trailer_->entries_end;
      buckets_[bucket].push_back({batch.position,
                                  kEntryHeaderBytes + batch.sharing.prefix_bytes() + batch.length,
                                  {row.partition, batch.base_offset}});
    }
  }
}

void Rewriter::next_batches() {
  while (bucket_ < buckets_.size() && next_ == buckets_[bucket_].size()) {
    std::vector<Live>().swap(buckets_[bucket_]);
    ++bucket_;
    next_ = 0;
  }
  if (bucket_ == buckets_.size()) return end_file();
  if (allowance_ == 0) return give_up();
  std::vector<Live>& live = buckets_[bucket_];
  if (next_ == 0)
    std::stable_sort(live.begin(), live.end(), [](const Live& a, const Live& b) { return a.position < b.position; });
  std::vector<Extent> extents;
  std::uint64_t bytes = 0;
  for (const std::size_t from = next_;
       next_ < live.size() && next_ - from < portion(kBatchesAtOnce) && bytes < kRewriteBytes; ++next_) {
    const std::uint32_t begin = live[next_].position, end = begin + live[next_].length;
    if (extents.empty() || begin > extents.back().end + kRewriteGapBytes) {
      if (extents.size() == kRewriteExtents) break;
      extents.push_back({begin, begin, next_, next_});
    }
    bytes += end > extents.back().end ? end - std::max(begin, extents.back().end) : 0;
    extents.back().end = std::max(extents.back().end, end);
    extents.back().behind = next_ + 1;
  }
  allowance_ -= std::min(allowance_, bytes);
  store_.statistics.moved_bytes += bytes;
  open_ = extents.size();
  for (const Extent& extent : extents) read(extent);
}

void Rewriter::read(const Extent& extent) {
  file().handle->read(extent.begin, extent.end - extent.begin,
                      while_alive(store_, [this, extent](IoResult<Bytes> read) {
                        if (read)
                          move(extent, *read);
                        else
                          put_off_file();
                        one_less();
                      }));
}

void Rewriter::move(const Extent& extent, const Bytes& bytes) {
  const std::vector<Live>& live = buckets_[bucket_];
  std::vector<Mover::Move> moves;
  for (std::size_t i = extent.first; i < extent.behind;) {
    const std::uint32_t position = live[i].position;
    const auto header = decode_entry_header(bytes.span().subspan(position - extent.begin), file().seed, position);
    const std::uint32_t prefix = header ? header->sharing.prefix_bytes() : 0;
    const bool is_whole = header && kEntryHeaderBytes + header->body_length == live[i].length;
    const Bytes body =
        is_whole ? bytes.slice(position - extent.begin + kEntryHeaderBytes, header->body_length) : Bytes();
    std::vector<SharedTarget> targets;
    for (; i < extent.behind && live[i].position == position; ++i) targets.push_back(live[i].target);
    if (!is_whole || crc32c(body.span()) != header->body_checksum) {
      file().stays = true;
      continue;
    }
    moves.push_back({*header, std::move(targets), body.slice(prefix), id_});
  }
  // Other replicas keep a dense file as it is, and patches need batches of the same shape.
  if (!file().is_to_be_saved) moves = merge_neighbours(std::move(moves), store_.partitions);
  for (Mover::Move& move : moves) {
    ++open_;
    mover_.move(std::move(move), [this](Errc error) {
      failed_ = failed_ || error != Errc::none;
      one_less();
    });
  }
}

void Rewriter::one_less() {
  if (--open_ > 0) return;
  if (!std::exchange(failed_, false)) return store_.disk.in_next_turn(while_alive(store_, [this] { next_batches(); }));
  // The disk took no more. What is left of the file is looked at anew.
  for (auto& bucket : buckets_) std::vector<Live>().swap(bucket);
  bucket_ = next_ = 0;
  id_ = 0;
  give_up();
}

void Rewriter::keep_file() {
  file().stays = true;
  end_file();
}

void Rewriter::put_off_file() {
  file().stays = true;
  put_off_.insert(id_);
}

void Rewriter::end_file() {
  // What cannot be read stays where it is. Anything else that is left is being written anew: its turn comes again.
  const FileInfo* emptied = store_.files.find(id_);
  if (emptied && emptied->live > 0 && !emptied->stays) allowance_ = 0;
  directory_.reset();
  footer_ = Bytes();
  bucket_ = next_ = 0;
  id_ = 0;
  allowance_ > 0 ? next_file() : give_up();
}

void Rewriter::give_up() {
  busy_ = false;
}

}  // namespace braid::journal
