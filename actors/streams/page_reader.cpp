// Braid, Apache-2.0.
#include "actors/streams/page_reader.hpp"

#include <algorithm>

#include "actors/core/inflation.hpp"

namespace braid::streams {
namespace {

constexpr std::uint64_t kRecentBytes = 1 << 20;
constexpr int kLogReadsOfPage = 500;
/// If the next few messages are this close to each other, one larger read brings them all.
constexpr std::int64_t kDenseMessages = 8, kDenseDistance = 64;
constexpr std::uint32_t kDenseReadBytes = 128 << 10;

bool is_done(const PageReader::Page& page) {
  return page.taken == page.offsets.size() || (!page.messages.empty() && page.messages.bytes() >= page.max_bytes) ||
         (page.taken > 0 && page.log_reads >= kLogReadsOfPage);
}

void add_message(PageReader::Page& page, RecordView record) {
  std::vector<HeaderView> headers;
  for (HeaderView each; record.headers.next(each);) headers.push_back(each);
  page.messages.add(record.timestamp, record.key, record.value, headers);
  ++page.taken;
}

void add_messages(PageReader::Page& page, const PlainRead& read) {
  // A record may be missing, if the topic has been compacted.
  const auto skip_before = [&page](Offset offset) {
    while (!is_done(page) && page.offsets[page.taken] < offset.value) ++page.taken;
  };
  for (const PlainBatch& batch : read.batches) {
    if (is_done(page)) return;
    if (batch.header.last_offset().value < page.offsets[page.taken]) continue;
    BatchWalker walker = batch.walk();
    for (RecordView record; walker.next(record);) {
      skip_before(record.offset);
      if (is_done(page)) return;
      if (record.offset.value == page.offsets[page.taken]) add_message(page, record);
    }
  }
  skip_before(read.next);
}

void answer(PageReader::Page& page) {
  if (page.taken < page.offsets.size()) page.reply.next.offset = page.offsets[page.taken - 1] + 1;
  if (!page.messages.empty()) page.reply.messages = page.messages.finish();
  page.responder.reply(page.reply);
}

}  // namespace

void PageReader::add_recent(const PlainBatch& batch) {
  RecentBatch recent{batch.records, {}};
  if (batch.records.size() + static_cast<std::size_t>(batch.header.record_count) * sizeof(RecordView) > kRecentBytes)
    return;
  recent.records.reserve(static_cast<std::size_t>(batch.header.record_count));
  BatchWalker walker = batch.walk();
  for (RecordView record; walker.next(record);) recent.records.push_back(record);
  if (recent.records.empty()) return;
  recent_bytes_ += recent_.emplace_back(std::move(recent)).bytes();
  for (; recent_bytes_ > kRecentBytes; recent_.pop_front()) recent_bytes_ -= recent_.front().bytes();
}

void PageReader::clear_recent() {
  recent_.clear();
  recent_bytes_ = 0;
}

const RecordView* PageReader::find_recent(std::int64_t offset) const {
  const auto batch = std::partition_point(recent_.begin(), recent_.end(), [offset](const RecentBatch& each) {
    return each.records.back().offset.value < offset;
  });
  if (batch == recent_.end()) return nullptr;
  const auto record = std::ranges::lower_bound(batch->records, Offset(offset), {}, &RecordView::offset);
  return record->offset.value == offset ? &*record : nullptr;
}

bool PageReader::fill_from_recent(Page& page) const {
  while (!is_done(page)) {
    const RecordView* const record = find_recent(page.offsets[page.taken]);
    if (!record) return false;
    add_message(page, *record);
  }
  return true;
}

void PageReader::read(Page page) {
  if (fill_from_recent(page)) return answer(page);
  read_log(reading_.insert(reading_.end(), std::move(page)));
}

void PageReader::read_log(std::list<Page>::iterator page) {
  const std::int64_t from = page->offsets[page->taken];
  const std::size_t ahead = page->taken + kDenseMessages;
  const bool is_dense = ahead < page->offsets.size() && page->offsets[ahead] - from < kDenseMessages * kDenseDistance;
  follow_partition(
      actor_, services_, partition_, {Offset(from), is_dense ? kDenseReadBytes : 1},
      {.reach = FollowTerms::Reach::this_node, .reports_gaps = false}, [this, page](const PlainRead& read) {
        const bool is_undecodable = read.error == Errc::corrupt_batch || read.error == Errc::batch_too_large;
        if ((read.error == Errc::none && !read.is_at_end) || is_undecodable) {
          add_messages(*page, read);
          ++page->log_reads;
          if (!fill_from_recent(*page)) return read_log(page);
        }
        if (page->taken > 0)
          answer(*page);
        else if (read.error == Errc::damaged || read.error == Errc::storage_failed)
          page->responder.reply({Status::storage_failed});
        else  // The caller asks again, and by then the index knows of the new leader or the new log start.
          page->responder.refuse(Errc::not_leader);
        reading_.erase(page);
        on_free();
      });
}

void PageReader::stop() {
  for (const Page& page : reading_) page.responder.refuse(Errc::not_leader);
  reading_.clear();
  clear_recent();
}

}  // namespace braid::streams
