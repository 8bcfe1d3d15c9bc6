// Braid, Apache-2.0.
#include "persistence/queue/message_reader.hpp"

#include <algorithm>
#include <charconv>

#include "model/batch_builder.hpp"
#include "model/crc32c.hpp"
#include "model/record_batch.hpp"
#include "persistence/queue/batch_mark.hpp"

namespace braid {
namespace {

/// Groups share buckets, so that a queue's memory does not grow with their number.
constexpr std::uint32_t kGroupBuckets = 1024;

void read_queue_headers(const RawRecord& record, MessageReader::Message& message) {
  HeaderReader headers(record.header_bytes, record.header_count);
  HeaderView header;
  while (headers.next(header)) {
    if (!header.value) continue;
    if (header.key == kGroupHeader)
      message.group = static_cast<std::uint16_t>(1 + crc32c(*header.value) % kGroupBuckets);
    if (header.key != kExpirationHeader || message.expiration_ms != MessageReader::kNever) continue;
    std::int64_t value = 0;
    const char* end = header.value->data() + header.value->size();
    const auto parsed = std::from_chars(header.value->data(), end, value);
    if (parsed.ec == std::errc() && parsed.ptr == end && value >= 0) message.expiration_ms = value;
  }
}

}  // namespace

bool MessageReader::feed(Bytes batch, Offset base) {
  const auto header = read_batch_header(batch);
  if (!header || header->size() != batch.size() || header->compression() != Compression::none) return false;
  const Offset end(base.value + header->last_offset_delta + 1);
  if (!empty() && base < loaded_end()) return false;
  if (empty()) {
    position_ = kBatchHeaderBytes;
    at_ = base;
  }
  bytes_ += batch.size();
  batches_.push_back({std::move(batch), base, end, header->base_timestamp});
  return true;
}

void MessageReader::pop() {
  bytes_ -= front().bytes.size();
  batches_[front_].bytes = Bytes();
  if (++front_ == batches_.size() || front_ >= 64) {
    batches_.erase(batches_.begin(), batches_.begin() + static_cast<std::ptrdiff_t>(front_));
    front_ = 0;
  }
  position_ = kBatchHeaderBytes;
  if (!empty()) at_ = front().base;
}

void MessageReader::clear() {
  batches_ = {};
  front_ = 0;
  bytes_ = 0;
  found_ = furthest_ = Offset(-1);
}

bool MessageReader::step(Message& message) {
  const Loaded& loaded = front();
  const std::uint8_t* begin = loaded.bytes.data();
  RecordCursor cursor(begin + position_, begin + loaded.bytes.size());
  RawRecord record;
  if (cursor.at_end() || !read_record(cursor, record)) return false;
  message.begin = position_;
  message.end = static_cast<std::uint32_t>(loaded.bytes.size() - cursor.remaining());
  message.bytes = record.value ? static_cast<std::uint32_t>(record.value->size()) : 0;
  message.arrived = Timestamp(loaded.timestamp.value + record.timestamp_delta);
  message.expiration_ms = kNever;
  message.group = 0;
  if (record.header_count > 0) read_queue_headers(record, message);
  position_ = message.end;
  at_ = Offset(at_.value + 1);
  return true;
}

MessageReader::Look MessageReader::find(Offset offset, Message& message) {
  furthest_ = std::max(furthest_, offset);
  while (!empty() && front().end <= offset) pop();
  if (empty()) return Look::wanted;
  if (front().base > offset) {
    // Either there is a gap in the log, or what came before was let go.
    if (offset < furthest_) {
      clear();
      return Look::wanted;
    }
    gone_until_ = front().base;
    return Look::gone;
  }
  if (offset == found_ && at_.value == offset.value + 1) {
    message = last_;
    return Look::found;
  }
  if (offset < at_) {
    position_ = kBatchHeaderBytes;
    at_ = front().base;
  }
  while (at_ <= offset) {
    if (!step(message)) {
      gone_until_ = front().end;
      return Look::gone;
    }
  }
  found_ = offset;
  last_ = message;
  return Look::found;
}

bool measure_batch(const Bytes& batch, std::vector<std::uint32_t>& sizes) {
  const auto header = read_batch_header(batch);
  if (!header || header->size() != batch.size() || header->compression() != Compression::none ||
      header->base_offset.value != 0 || header->record_count != header->last_offset_delta + 1)
    return false;
  RecordCursor cursor(batch.data() + kBatchHeaderBytes, batch.data() + batch.size());
  RawRecord record;
  for (std::int32_t i = 0; i < header->record_count; ++i) {
    if (cursor.at_end() || !read_record(cursor, record) || record.offset_delta != i) return false;
    sizes.push_back(record.value ? static_cast<std::uint32_t>(record.value->size()) : 0);
  }
  return cursor.at_end();
}

Bytes select_records(const Bytes& batch, const std::vector<bool>& selected) {
  BatchBuilder kept;
  auto walker = BatchWalker::open(batch, batch.size());
  RecordView record;
  for (const bool is_selected : selected)
    if (walker->next(record) && is_selected) kept.add(walker->message(record));
  return kept.empty() ? Bytes() : kept.finish();
}

Bytes front_of(const Bytes& batch, std::uint32_t count) {
  auto walker = BatchWalker::open(batch, batch.size());
  BatchBuilder builder;
  builder.reserve(batch.size());
  RecordView record;
  std::vector<HeaderView> headers;
  for (std::uint32_t i = 0; walker && i < count && walker->next(record); ++i) {
    headers.clear();
    HeaderView header;
    while (record.headers.next(header)) headers.push_back(header);
    builder.add(record.timestamp, record.key, record.value, headers);
  }
  Bytes front = builder.finish();
  if (const auto mark = mark_of(batch)) set_mark(front, *mark);
  return front;
}

}  // namespace braid
