// Braid, Apache-2.0.
#include "actors/streams/index.hpp"

#include <algorithm>

#include "actors/core/record_headers.hpp"

namespace braid::streams {
namespace {

constexpr std::size_t kMaxSharedContentTypes = 1000;

bool has_message(const RecordView& record) {
  return record.value && !record.value->empty();
}

}  // namespace

Stream* Index::find(std::string_view key) {
  Stream* const stream = streams_.find(key);
  return stream && stream->last_record >= log_start_ ? stream : nullptr;
}

void Index::erase(const Stream& stream) {
  memory_bytes_ -= stream.memory_bytes();
  streams_.erase(stream);
}

void Index::configure(Stream& stream, Config config, std::string_view content_type) {
  config.content_type = is_valid_text(content_type) ? content_type : kDefaultContentType;
  auto shared = content_types_.find(config.content_type);
  if (shared == content_types_.end() && content_types_.size() < kMaxSharedContentTypes)
    shared = content_types_.insert(config.content_type).first;
  stream.configure(config, shared == content_types_.end() ? nullptr : &*shared);
}

std::optional<Source> Index::apply(const RecordView& record, std::int64_t now_ms, bool is_history, bool is_own) {
  if (!record.key || record.key->empty() || record.key->size() > kMaxKeyBytes) return std::nullopt;
  Note note;
  std::string_view content_type;
  HeaderReader headers = record.headers;
  for (HeaderView each; headers.next(each);) {
    if (each.key == header::stream) note = Note::parse(each.value.value_or(""), is_own);
    if (each.key == header::content_type) content_type = each.value.value_or("");
  }

  Stream* found = streams_.find(*record.key);
  if (found && found->last_record < log_start_) erase(*std::exchange(found, nullptr));
  if (!found) {
    if (note.removes || note.unpin != 0 || (!has_message(record) && !note.has_config())) return std::nullopt;
    found = &streams_.add(*record.key, record.offset.value);
    configure(*found, {}, content_type);
    memory_bytes_ += found->memory_bytes();
  }
  Stream& stream = *found;
  memory_bytes_ -= stream.memory_bytes();
  update(stream, record, note, content_type);
  memory_bytes_ += stream.memory_bytes();

  if (stream.last_record == record.offset.value && note.unpin == 0) {
    const std::int64_t written_ms = is_history ? std::clamp<std::int64_t>(record.timestamp.value, 0, now_ms) : now_ms;
    // A read is logged only when half of the time to live has passed since the last record.
    stream.touched_ms = std::max(stream.touched_ms, std::min(now_ms, written_ms + stream.ttl_ms().value_or(0) / 2));
    stream.logged_s = std::max(stream.logged_s, static_cast<std::uint32_t>(written_ms / 1000));
  }
  if (!stream.is_deleted || !stream.pins().empty()) return std::nullopt;
  auto source = stream.source() ? std::optional(*stream.source()) : std::nullopt;
  erase(stream);
  return source;
}

void Index::update(Stream& stream, const RecordView& record, Note& note, std::string_view content_type) {
  if (note.unpin != 0) return stream.remove_pin(note.unpin);
  const bool is_refused = stream.is_closed && !note.has_config() && !note.removes && note.pin == 0;
  if (stream.is_deleted || is_refused) return;
  stream.last_record = record.offset.value;
  stream.is_deleted = note.removes;
  if (!stream.is_created && note.has_config()) {
    stream.is_created = true;
    stream.id = std::min(stream.id, note.id.value_or(stream.id));
    configure(stream, std::move(note.config), content_type);
  }
  if (note.pin != 0) stream.add_pin(note.pin);
  if (stream.is_closed) return;
  if (has_message(record)) stream.add_message(record.offset.value);
  if (note.producer) stream.note_producer(*note.producer);
  if (note.sequence) stream.set_sequence(*note.sequence);
  stream.is_closed = note.closes;
  stream.is_closed_by_producer = note.closes && note.producer;
}

std::vector<std::string> Index::sweep(std::int64_t now_ms, std::size_t count) {
  std::vector<std::string> expired;
  for (Stream* const each : streams_.take_turn(count)) {
    Stream& stream = *each;
    if (stream.last_record < log_start_) {
      erase(stream);
      continue;
    }
    memory_bytes_ -= stream.memory_bytes();
    stream.forget_before(log_start_);
    memory_bytes_ += stream.memory_bytes();
    if (!stream.is_deleted && stream.has_expired(now_ms)) expired.emplace_back(stream.key());
  }
  return expired;
}

}  // namespace braid::streams
