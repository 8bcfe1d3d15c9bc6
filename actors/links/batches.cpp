// Braid, Apache-2.0.
#include "actors/links/batches.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <map>

#include "actors/core/record_headers.hpp"
#include "actors/log/partition/batch_check.hpp"
#include "model/batch_builder.hpp"
#include "model/crc32c.hpp"
#include "model/murmur2.hpp"
#include "model/recompression.hpp"

namespace braid::links {
namespace {

/// A header takes 2 bytes in a record and 40 when it is decoded.
constexpr std::int32_t kMaxHeaders = 100'000;
/// Batches that links wrote in version 0.1.0 do not say so. Their `braid.via` is known by lacking this last character.
constexpr char kEndOfVia = '.';

constexpr std::size_t kViaTokenBytes = 16;

/// Removes all headers of that name, and returns the value of the last.
std::string_view take_header(std::vector<HeaderView>& headers, std::string_view name) {
  std::string_view value;
  for (const HeaderView& each : headers)
    if (each.key == name) value = each.value.value_or("");
  std::erase_if(headers, [&](const HeaderView& each) { return each.key == name; });
  return value;
}

class BatchCutter {
 public:
  explicit BatchCutter(const CutTerms& terms) : terms_(terms), cut_{.next = terms.from} {}

  Cut cut(const PlainRead& read) {
    if (std::ranges::all_of(read.batches, [this](const PlainBatch& each) { return take_records(each); })) {
      cut_.next = read.next.value;
      cut_.epoch = read.epoch.value;
    }
    if (!builder_.empty()) cut_.records = builder_.finish();
    return std::move(cut_);
  }

 private:
  void move_to(std::int64_t next, const BatchHeader& header) {
    cut_.next = next;
    cut_.epoch = header.partition_leader_epoch.value;
  }

  /// Returns false if the cut ends before the end of this batch.
  bool take_records(const PlainBatch& batch) {
    if (cut_.marks.size() >= kMaxMarks / 2) return false;
    const BatchHeader& header = batch.header;
    BatchWalker walker = batch.walk();
    std::optional<RecordView> last;
    bool is_full = false;
    for (RecordView record; walker.next(record);) {
      is_full = !take_record(record, header);
      if (is_full) break;
      if (cut_.marks.empty() || cut_.marks.back().epoch != header.partition_leader_epoch.value) mark(record, header);
      move_to(record.offset.value + 1, header);
      last = record;
    }
    if (last) mark(*last, header);
    if (is_full) return false;
    if (walker.failed()) cut_.unreadable += header.next_offset().value - std::max(cut_.next, header.base_offset.value);
    move_to(header.next_offset().value, header);
    return true;
  }

  bool take_record(const RecordView& record, const BatchHeader& header) {
    const bool is_history = header.is_history() || record.offset.value < terms_.history_end;
    if (header.is_history() && terms_.skips_history) return true;
    if (!builder_.empty() && is_history != cut_.is_history) return false;
    cut_.is_history = is_history;
    if (record.headers.left() > kMaxHeaders - 2) return ++cut_.unreadable, true;
    std::vector<HeaderView> headers = read_headers(record.headers);
    const std::string_view via = take_header(headers, kViaHeader);
    if (!via.empty() && (header.is_linked() || !via.ends_with(kEndOfVia))) {
      if (via.find(token_) != std::string_view::npos) return true;
      headers.push_back({kViaHeader, via});
    } else {
      take_header(headers, kSiteHeader);
    }
    std::size_t bytes = record.key.value_or("").size() + record.value.value_or("").size();
    for (const HeaderView& each : headers) bytes += each.key.size() + each.value.value_or("").size() + 2;
    if (!builder_.empty() && (builder_.bytes() + bytes > terms_.max_bytes || builder_.count() == kMaxBatchRecords))
      return false;
    return builder_.add(record.timestamp, record.key, record.value, headers);
  }

  /// Keeps the first and the last record of each epoch.
  void mark(const RecordView& record, const BatchHeader& header) {
    std::vector<Mark>& marks = cut_.marks;
    const Mark next{record.offset.value, header.partition_leader_epoch.value, fingerprint_of(record)};
    if (!marks.empty() && marks.back().offset == next.offset) return;
    if (marks.size() >= 2 && marks[marks.size() - 2].epoch == next.epoch) marks.pop_back();
    marks.push_back(next);
  }

  const CutTerms terms_;
  const std::string token_ = via_token(terms_.target);
  Cut cut_;
  BatchBuilder builder_;
};

}  // namespace

std::string via_token(const TopicId& topic) {
  return fmt::format("{:0{}x}", load_big<std::uint64_t>(topic.bytes.data()), kViaTokenBytes);
}

std::uint32_t fingerprint_of(const RecordView& record) {
  std::uint8_t time[sizeof record.timestamp.value];
  store_big(time, record.timestamp.value);
  return crc32c(record.value.value_or(""), crc32c(record.key.value_or(""), crc32c(time)));
}

std::vector<HeaderView> read_headers(HeaderReader reader) {
  std::vector<HeaderView> headers;
  for (HeaderView each; reader.next(each);) headers.push_back(each);
  return headers;
}

std::string site_path(std::string_view site, std::string_view earlier) {
  return earlier.empty() ? std::string(site) : fmt::format("{}/{}", site, earlier);
}

Cut cut_batch(const PlainRead& read, const CutTerms& terms) {
  return BatchCutter(terms).cut(read);
}

Bytes compress_batch(const Bytes& plain) {
  const auto header = read_batch_header(plain);
  if (!header || header->record_count == 0) return {};
  const Bytes compressed = recompress(plain, *header, Compression::zstd, std::nullopt, SIZE_MAX).value_or(plain);
  return compressed.size() < plain.size() ? compressed : plain;
}

Result<Arrived, BatchError> add_origin(const Bytes& received, const ArrivalTerms& terms) {
  // Hooks may have taken records out, which leaves gaps as compaction does.
  const auto header = validate_batch(received, {.max_bytes = SIZE_MAX, .from_client = false});
  if (!header) return Unexpected{header.error()};
  if (header->is_control() || header->record_count > kMaxBatchRecords) return Unexpected{BatchError::invalid_header};
  auto walker = BatchWalker::open(received, terms.max_inflated_bytes);
  if (!walker) return Unexpected{walker.error()};
  const std::string token = via_token(terms.source), &site = terms.site;
  Arrived arrived;
  BatchBuilder builder;
  for (RecordView record; walker->next(record);) {
    if (record.headers.left() > kMaxHeaders) return Unexpected{BatchError::invalid_record};
    std::vector<HeaderView> headers = read_headers(record.headers);
    const std::string path = site.empty() ? "" : site_path(site, take_header(headers, kSiteHeader));
    if (!site.empty()) headers.push_back({kSiteHeader, path});
    std::string via(take_header(headers, kViaHeader));
    if (via.ends_with(kEndOfVia)) via.pop_back();
    if (!via.empty()) {
      std::string origin = via.substr(0, kViaTokenBytes);
      if (terms.skipped_origins.contains(origin)) continue;
      arrived.origins.insert(std::move(origin));
    }
    via.append(via.empty() ? "" : ",").append(token).push_back(kEndOfVia);
    headers.push_back({kViaHeader, via});
    Timestamp time(std::max<std::int64_t>(record.timestamp.value, -1));
    if (terms.clock_shift_ms != 0 && time.value >= 0 && time.value < INT64_MAX / 2 &&
        std::ranges::count(headers, header::expiration, &HeaderView::key) != 0)
      time = Timestamp(std::max<std::int64_t>(time.value + terms.clock_shift_ms, 0));
    if (!builder.add(time, record.key, record.value, headers)) return Unexpected{BatchError::too_large};
  }
  if (walker->failed()) return Unexpected{BatchError::invalid_record};
  if (!builder.empty()) arrived.plain = builder.finish();
  return arrived;
}

Result<std::vector<PlacedBatch>, std::string> place_records(const Bytes& plain, const Topic& topic,
                                                            SourcePartition source, bool is_history, Timestamp now) {
  const auto count = static_cast<std::int32_t>(topic.partitions.size());
  const auto max_bytes = static_cast<std::size_t>(topic.settings.max_message_bytes);
  const Compression codec = topic.settings.compression.value_or(Compression::none);
  std::vector<PlacedBatch> placed;
  std::map<std::int32_t, BatchBuilder> builders;
  auto walker = BatchWalker::open(plain, plain.size());
  if (!walker) return Unexpected{std::string(to_string(walker.error()))};
  for (RecordView record; walker->next(record);) {
    if (!record.key && topic.settings.compacts())
      return Unexpected{std::string("a record has no key, and the target is compacted; change its cleanup.policy")};
    const std::int32_t partition =
        record.key && source.count != count ? partition_for_key(*record.key, count).value : source.index % count;
    const Timestamp time = time_for_topic(topic.settings, record.timestamp, now);
    const std::vector<HeaderView> headers = read_headers(record.headers);
    BatchBuilder& builder = builders.try_emplace(partition, max_bytes).first->second;
    if (builder.add(time, record.key, record.value, headers)) continue;
    if (!builder.empty()) placed.push_back({topic.id, partition, builder.finish(codec)});
    if (builder.add(time, record.key, record.value, headers)) continue;

    // The source may have accepted this record only because it was compressed.
    BatchBuilder alone;
    alone.add(time, record.key, record.value, headers);
    const bool fits = alone.bytes() <= max_bytes + kHeaderAllowanceBytes;
    Bytes batch = alone.finish(fits ? codec : topic.settings.compression.value_or(Compression::zstd));
    if (batch.size() > max_bytes + kHeaderAllowanceBytes)
      return Unexpected{fmt::format("a record has {} bytes; raise the target's max.message.bytes, which is {}",
                                    batch.size(), max_bytes)};
    placed.push_back({topic.id, partition, std::move(batch)});
  }
  for (auto& [partition, builder] : builders)
    if (!builder.empty()) placed.push_back({topic.id, partition, builder.finish(codec)});
  for (PlacedBatch& each : placed) {
    BatchHeader header = *peek_batch_header(each.batch.span());
    header.attributes |= BatchHeader::kLinkedBit;
    if (is_history) header.attributes |= BatchHeader::kHistoryBit;
    write_batch_header(each.batch.stamp(), header);
  }
  return placed;
}

}  // namespace braid::links
