// Braid, Apache-2.0.
#include "actors/streams/write_rules.hpp"

#include <vector>

#include "actors/core/record_headers.hpp"
#include "model/batch_walker.hpp"

namespace braid::streams {
namespace {

/// A note that changes nothing yet.
Note repeat_state(const Stream& stream) {
  Note note{.closes = stream.is_closed, .config = stream.info().config};
  if (stream.is_created) note.id = stream.id;
  return note;
}

bool has_same_source(const Source* present, const WriteStream& request) {
  const auto& wanted = request.config.source;
  if (!present || !wanted) return !present && !wanted;
  return present->topic == wanted->topic && present->key == wanted->key && present->sub_offset == wanted->sub_offset &&
         (!request.has_fork_position || present->position == wanted->position);
}

bool has_same_type(const Stream& stream, const WriteStream& request) {
  return stream.content_type() == request.config.content_type ||
         media_type_of(stream.content_type()) == media_type_of(request.config.content_type);
}

Decision decide_create(const Stream* stream, const WriteStream& request) {
  if (stream && stream->is_deleted) return {Status::deleted};
  // A stream that another protocol has begun takes the configuration of its first PUT.
  if (!stream || (!stream->is_created && !stream->is_closed && !request.config.source))
    return {Status::created, Note{.creates = true, .closes = request.closes, .config = request.config}};
  const Config present = stream->info().config;
  const bool is_same = has_same_type(*stream, request) && present.ttl_s == request.config.ttl_s &&
                       present.expires_ms == request.config.expires_ms && stream->is_closed == request.closes &&
                       has_same_source(stream->source(), request);
  return {is_same ? Status::ok : Status::other_config};
}

Status check_producer(const Producer* known, const Producer& given) {
  if (!known) return given.sequence == 0 ? Status::ok : Status::sequence_gap;
  if (given.epoch < known->epoch) return Status::stale_epoch;
  if (given.epoch > known->epoch) return given.sequence == 0 ? Status::ok : Status::epoch_not_at_zero;
  if (given.sequence <= known->sequence) return Status::duplicate;
  return given.sequence == known->sequence + 1 ? Status::ok : Status::sequence_gap;
}

Decision decide_append(const Stream& stream, const WriteStream& request) {
  const auto& producer = request.producer;
  if (stream.is_closed) {
    if (producer) return {stream.closer() && *stream.closer() == *producer ? Status::duplicate : Status::closed};
    return {request.closes && request.messages.empty() ? Status::ok : Status::closed};
  }
  if (!request.config.content_type.empty() && !has_same_type(stream, request)) return {Status::other_content_type};
  if (const Status status = producer ? check_producer(stream.find_producer(producer->id), *producer) : Status::ok;
      status != Status::ok)
    return {status};
  if (request.sequence && *request.sequence <= stream.sequence()) return {Status::sequence_not_greater};
  Note note = repeat_state(stream);
  note.closes = request.closes;
  note.producer = producer;
  note.sequence = request.sequence;
  return {Status::ok, std::move(note)};
}

std::int32_t count_messages(const Bytes& messages) {
  const auto header = read_batch_header(messages);
  return header ? header->record_count : 0;
}

}  // namespace

Decision decide(const Stream* stream, const WriteStream& request, std::int64_t now_ms) {
  if (request.action == Action::create) return decide_create(stream, request);
  if (!stream) return {Status::not_found};
  if (request.action == Action::unpin)
    return stream->has_pin(request.pin) ? Decision{Status::ok, Note{.unpin = request.pin}} : Decision{};
  if (stream->is_deleted) return {Status::deleted};
  switch (request.action) {
    case Action::append:
      return decide_append(*stream, request);
    case Action::pin: {
      if (stream->id != request.id) return {Status::not_found};
      if (stream->pins().size() >= Stream::kMaxPins) return {Status::too_many_forks};
      Note note = repeat_state(*stream);
      note.pin = request.pin;
      return {Status::ok, std::move(note)};
    }
    case Action::touch:
      return {Status::ok, repeat_state(*stream)};
    default:
      if (request.action == Action::expire && !stream->has_expired(now_ms)) return {};
      return {Status::ok, Note{.removes = true}};
  }
}

bool has_messages(const WriteStream& request) {
  return count_messages(request.messages) != 0;
}

std::size_t estimate_bytes(const WriteStream& request, const Note& note) {
  constexpr std::size_t kFixedBytesOfRecord = 48, kFixedBytesOfNote = 400;
  const auto& source = note.config.source;
  const std::size_t escaped_bytes = (source ? source->topic.size() + source->key.size() : 0) +
                                    (note.producer ? note.producer->id.size() : 0) + note.sequence.value_or("").size();
  const auto records = static_cast<std::size_t>(std::max(count_messages(request.messages), 1));
  return std::max(request.messages.size(), request.key.size()) +
         records * (kFixedBytesOfRecord + note.config.content_type.size()) +
         2 * (kFixedBytesOfNote + 3 * escaped_bytes);
}

void add_records(BatchBuilder& batch, const WriteStream& request, const Note& note, Timestamp now) {
  std::vector<HeaderView> headers;
  const auto add = [&](std::optional<std::string_view> value, const std::string& note_text) {
    if (!note.config.content_type.empty()) headers.push_back({header::content_type, note.config.content_type});
    if (!note_text.empty()) headers.push_back({header::stream, note_text});
    value ? batch.add(now, request.key, value, headers) : batch.add(now, kNoteRecordKey, request.key, headers);
    headers.clear();
  };
  const std::int32_t count = count_messages(request.messages);
  auto walker = BatchWalker::open(request.messages, 0);
  if (!has_messages(request) || !walker) return add(std::nullopt, note.text());
  // The first record creates the stream, and the last one closes it. Both have the rest of the note.
  Note part = note;
  RecordView record;
  for (std::int32_t number = 1; walker->next(record); ++number) {
    for (HeaderView each; record.headers.next(each);)
      if (each.key != header::stream && each.key != header::content_type) headers.push_back(each);
    part.closes = note.closes && number == count;
    add(record.value.value_or(""), number == 1 || part.closes ? part.text() : std::string());
  }
}

}  // namespace braid::streams
