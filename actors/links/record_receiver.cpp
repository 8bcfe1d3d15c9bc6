// Braid, Apache-2.0.
#include "actors/links/record_receiver.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cassert>

#include "actors/access/topic_creation.hpp"
#include "actors/core/inflation.hpp"
#include "actors/hooks/hooks.hpp"
#include "actors/links/path_claims.hpp"
#include "actors/links/send_window.hpp"
#include "actors/links/subscribed_filters.hpp"
#include "actors/routing/preview_flag.hpp"
#include "codecs/mqtt/topic.hpp"
#include "model/names.hpp"
#include "runtime/log.hpp"

namespace braid::links {
namespace {

constexpr std::size_t kBytesBesideFrame = 1024, kEnoughPreparedBytes = 1 << 20, kPreparedHereBytes = 8 << 10;
/// A source that is recreated and then restored has an earlier id again.
constexpr std::size_t kMaxIdsOfPartition = 3;
/// After this time it asks again whether another flow still brings the records that this one skips.
constexpr std::int64_t kSkipForMs = 2000;

}  // namespace

RecordReceiver::Stream* RecordReceiver::find(std::uint32_t number) {
  const auto found = streams_.find(number);
  return found == streams_.end() ? nullptr : &found->second;
}

void RecordReceiver::take(Open frame) {
  if (!is_valid_topic_name(frame.source) || !is_valid_topic_name(frame.target) || frame.partition < 0 ||
      frame.partition >= frame.partitions || frame.topic.is_zero())
    return connection_.end("protocol error: a stream has an invalid topic or partition");
  waiting_.push_back({std::move(frame), kBytesBesideFrame});
  waiting_bytes_ += kBytesBesideFrame;
  prepare_next();
}

void RecordReceiver::take(Batch frame) {
  if (frame.from < 0 || frame.next < frame.from || frame.marks.size() > kMaxMarks)
    return connection_.end("protocol error: a batch has an invalid position");
  frame.records = frame.records.compact();
  const std::size_t bytes = kBytesBesideFrame + frame.records.size();
  waiting_.push_back({std::move(frame), bytes});
  waiting_bytes_ += bytes;
  prepare_next();
}

bool RecordReceiver::has_enough() const {
  return waiting_bytes_ > SendWindow::kMaxBytes || memory_.should_wait();
}

std::map<std::string, std::string> RecordReceiver::open_flows() const {
  std::map<std::string, std::string> flows;
  for (const auto& [number, stream] : streams_)
    if (stream.is_open) flows.try_emplace(stream.source.source, stream.source.target);
  return flows;
}

std::string RecordReceiver::waiting_target(const std::string& source) const {
  const auto found = waiting_flows_.find(source);
  return found == waiting_flows_.end() ? std::string() : found->second;
}

void RecordReceiver::count_memory() {
  // A request is in memory as batches, in its encoded form, and at the shard.
  memory_.set(waiting_bytes_ + prepared_bytes_ + 3 * committing_bytes_);
}

void RecordReceiver::refuse(std::uint32_t stream, const std::string& reason) {
  connection_.send_frame(Refuse{stream, reason});
  if (const auto gone = streams_.extract(stream)) numbers_.erase(gone.mapped().key);
}

void RecordReceiver::refuse_current(const std::string& reason) {
  refuse(std::visit([](const auto& frame) { return frame.stream; }, waiting_.front().frame), reason);
  finish_preparing();
}

// -- the first stage --------------------------------------------------------------------------------------------------

void RecordReceiver::prepare_next() {
  count_memory();
  if (is_preparing_ || next_step_.running()) return;
  if (waiting_.empty() || prepared_bytes_ >= kEnoughPreparedBytes) return commit_prepared();
  // A batch grows when it is inflated. Waiting frames are counted too, so one that waits with nothing prepared or
  // committing could wait for itself.
  const auto may_go_on = [this] {
    return !connection_.services.budget.exceeded() || (prepared_.empty() && !is_committing_);
  };
  if (!may_go_on()) {
    next_step_ = connection_.when(may_go_on, [this] { prepare_next(); });
    return commit_prepared();
  }
  is_preparing_ = true;
  if (const auto* open = std::get_if<Open>(&waiting_.front().frame))
    return prepare_open(*open, connection_.may_create_topics());
  prepare_batch(current_batch());
}

void RecordReceiver::finish_preparing(std::optional<Prepared> prepared) {
  waiting_bytes_ -= waiting_.front().bytes;
  waiting_.pop_front();
  hooks_.reset();
  if (prepared) prepared_bytes_ += prepared_.emplace_back(std::move(*prepared)).bytes;
  // The next frame has its turn later, so that many small frames make neither a long handler nor a deep stack.
  connection_.loop().post(connection_.guard([this] {
    is_preparing_ = false;
    prepare_next();
    connection_.reconsider_flow();
  }));
}

void RecordReceiver::prepare_open(const Open& frame, bool may_create) {
  const auto& accepted = connection_.terms().accepted;
  const auto is_this = [&](const Flow& flow) { return flow.source == frame.source && flow.target == frame.target; };
  if (accepted && std::ranges::none_of(*accepted, is_this)) return refuse_current("the link does not pull this topic");
  const kafka::OpenTopic topic = connection_.topics().open_records(Verb::write, frame.target);
  if (topic.is_denied()) return refuse_current(fmt::format("no ACL allows writing to the topic '{}'", frame.target));
  if (!topic && may_create)
    return create_topic(connection_, connection_.topics(), frame.target, frame.partitions, frame.is_compacted,
                        [this, frame](const std::string& error) {
                          error.empty() ? prepare_open(frame, false) : refuse_current(error);
                        });
  if (!topic) return refuse_current(fmt::format("the topic '{}' does not exist at the receiver", frame.target));
  if (topic->internal) return refuse_current(fmt::format("the topic '{}' is internal", frame.target));
  if (const std::string origin = via_token(frame.topic); !origins_of(frame, topic->id).claimed.contains(origin))
    return claim(frame, topic->id, {origin}, [this, frame] { prepare_open(frame, false); });

  const std::string key = fmt::format("{} {} {}", frame.source, frame.target, frame.partition);
  if (const auto replaced = numbers_.extract(key)) streams_.erase(replaced.mapped());
  if (streams_.contains(frame.stream)) return connection_.end("protocol error: a stream is opened twice");
  // The streams of deleted topics stay until the connection ends.
  if (streams_.size() >= 2 * kMaxStreams) return connection_.end("the link has opened too many streams");
  numbers_[key] = frame.stream;
  streams_[frame.stream] = {frame, key, topic->id};
  finish_preparing(Prepared{frame.stream, StoreEntry{key}, kBytesBesideFrame});
}

void RecordReceiver::prepare_batch(const Batch& frame) {
  const Stream* const stream = find(frame.stream);
  if (!stream) return finish_preparing();
  if (!stream->is_open) return connection_.end("protocol error: a batch has come before its stream's position");
  const kafka::OpenTopic topic = connection_.topics().open_records(Verb::write, stream->source.target);
  if (!topic || topic->id != stream->target)
    return refuse_current(topic.is_denied()
                              ? fmt::format("no ACL allows writing to the topic '{}'", stream->source.target)
                              : "the target topic was deleted");
  if (frame.records.empty()) return take_arrived(topic, {});

  const auto header = read_batch_header(frame.records);
  const bool is_small =
      !header || (frame.records.size() <= kPreparedHereBytes && is_quickly_opened(frame.records, *header));
  Origins& origins = origins_of(stream->source, stream->target);
  if (connection_.loop().now_ms() - origins.skipped_at_ms > kSkipForMs) origins.skipped.clear();
  const auto result = std::make_shared<Result<Arrived, BatchError>>(Arrived());
  const ArrivalTerms terms{stream->source.topic, connection_.terms().site,
                           max_inflated_bytes(topic->settings, connection_.services.budget),
                           connection_.clock_shift_ms(), origins.skipped};
  const auto work = [result, records = frame.records, terms] { *result = add_origin(records, terms); };
  connection_.compute(is_small, work, [this, result, topic] {
    if (*result) return take_arrived(topic, **result);
    if (result->error() == BatchError::inflates_too_large)
      return refuse_current("a record is too large when it is inflated; raise the target's max.message.bytes");
    connection_.end(fmt::format("protocol error: a record batch is malformed: {}", to_string(result->error())));
  });
}

void RecordReceiver::take_arrived(const kafka::OpenTopic& topic, const Arrived& arrived) {
  const Batch& frame = current_batch();
  const Stream* const stream = find(frame.stream);
  if (!stream) return finish_preparing();
  if (arrived.plain.empty())
    return frame.is_preview ? finish_preparing(Prepared{frame.stream, {}, kBytesBesideFrame}) : prepare_entry({}, 0);
  Origins& known = origins_of(stream->source, stream->target);
  std::set<std::string> unknown = arrived.origins;
  std::erase_if(unknown, [&known](const std::string& origin) { return known.claimed.contains(origin); });
  if (unknown.empty()) return admit(topic, arrived.plain);
  // One answer then covers all origins of the batch, however long it takes.
  unknown.merge(known.skipped);
  claim(stream->source, stream->target, std::move(unknown), [this] { prepare_batch(current_batch()); });
}

RecordReceiver::Origins& RecordReceiver::origins_of(const Open& source, const TopicId& target) {
  return origins_[{source.source, target}];
}

void RecordReceiver::claim(const Open& source, const TopicId& target, std::set<std::string> origins,
                           std::function<void()> then) {
  if (origins_.size() > 2 * kMaxStreams) return connection_.end("the link has opened too many streams");
  const Terms& terms = connection_.terms();
  const std::string label = fmt::format("the {} '{}'", terms.site.empty() ? "link" : "site", terms.name);
  const PathRequest request{
      target, terms.scope, source.source, source.target, label, via_token(source.topic), std::move(origins)};
  claim_origins(connection_.services, request,
                connection_.guard([this, source, request, then = std::move(then)](PathVerdict verdict) {
                  if (verdict.is_waiting && std::holds_alternative<Batch>(waiting_.front().frame))
                    waiting_flows_[source.source] = source.target;
                  else
                    waiting_flows_.erase(source.source);
                  if (!verdict.error.empty()) return refuse_current(verdict.error);
                  Origins& known = origins_of(source, request.target);
                  std::ranges::set_difference(request.origins, verdict.skipped,
                                              std::inserter(known.claimed, known.claimed.end()));
                  known.skipped = std::move(verdict.skipped);
                  known.skipped_at_ms = connection_.loop().now_ms();
                  then();
                }));
}

void RecordReceiver::admit(const kafka::OpenTopic& topic, const Bytes& plain) {
  // Hooks must see each record once, and subscribers must get none that has not been judged.
  if (current_batch().is_preview && opens_batches(connection_.topics(), topic))
    return finish_preparing(Prepared{current_batch().stream, {}, kBytesBesideFrame});
  if (current_batch().is_preview) return publish_preview(*topic, plain);
  hooks_ = braid::admit(connection_, connection_.topics(), topic, Feedback::none, plain,
                        [this, target = topic.ref()](const HookedRecords& records) { place(target, records); });
}

void RecordReceiver::place(const TopicRef& topic, const HookedRecords& records) {
  const Stream* const stream = find(current_batch().stream);
  if (!stream) return finish_preparing();
  if (records.must_retry) return refuse_current(records.reason);
  struct Part {
    TopicRef topic;
    Bytes records;
    SourcePartition source;
  };
  std::vector<Part> parts{{topic, records.records, {stream->source.partition, stream->source.partitions}}};
  std::size_t bytes = records.records.size();
  for (const auto& [target, routed] : records.routed) {
    bytes += routed.size();
    parts.push_back({target, routed, {stream->source.partition, 0}});
  }
  const std::int64_t rejected = records.denied + records.refused + records.dead_letters;
  if (rejected != 0)
    BRAID_LOG_LIMITED(warning, "link", {{"link", connection_.terms().name}, {"topic", topic->name}},
                      "{} records are rejected: {}", rejected, records.reason);
  const auto result = std::make_shared<Result<std::vector<PlacedBatch>, std::string>>(std::vector<PlacedBatch>());
  const auto work = [result, parts, is_history = current_batch().is_history, now = connection_.loop().wall_clock()] {
    for (const Part& part : parts) {
      auto placed = place_records(part.records, *part.topic, part.source, is_history, now);
      if (!placed) return void(*result = std::move(placed));
      std::ranges::move(*placed, std::back_inserter(**result));
    }
  };
  connection_.compute(bytes <= kPreparedHereBytes, work, [this, result, rejected] {
    *result ? prepare_entry(std::move(**result), rejected) : refuse_current(result->error());
  });
}

void RecordReceiver::prepare_entry(std::vector<PlacedBatch> batches, std::int64_t rejected) {
  const Batch& frame = current_batch();
  Stream* const stream = find(frame.stream);
  if (!stream) return finish_preparing();
  assert(stream->is_open && "a write names the serial number of the position that was read");
  Position& position = stream->stored.positions.front();
  stream->stored.history_end = frame.history_end;
  stream->stored.defined_ms = connection_.terms().defined_ms;
  advance(position, frame);
  position.rejected += rejected;
  std::size_t bytes = kBytesBesideFrame;
  for (const PlacedBatch& each : batches) bytes += each.batch.pinned();
  StoreEntry entry{stream->key, encode_positions(stream->stored), stream->serial++, std::move(batches)};
  finish_preparing(Prepared{frame.stream, std::move(entry), bytes, position.rejected});
}

void RecordReceiver::publish_preview(const Topic& topic, const Bytes& plain) {
  Services& services = connection_.services;
  BatchBuilder live;
  auto walker = BatchWalker::open(plain, plain.size());
  for (RecordView record; plain.size() <= 4 * kMaxPlainBytes && walker && walker->next(record);) {
    std::vector<HeaderView> headers = read_headers(record.headers);
    headers.push_back({kPreviewHeader, "true"});
    live.add(record.timestamp, services.routes.name_of(record.key, topic.name), record.value, headers);
  }
  const auto done = [this, stream = current_batch().stream](const auto&) {
    finish_preparing(Prepared{stream, {}, kBytesBesideFrame});
  };
  if (live.empty()) return done(0);
  const std::string flags(static_cast<std::size_t>(live.count()), kPreviewFlag);
  const PublishBatch batch{nullptr, live.finish(), Bytes::copy(flags),
                           link_client_number(connection_.terms().peer_cluster_id), connection_.source()};
  if (services.routes_across_nodes())
    return ask(
        &connection_, services.origin, Retain{batch, {}}, [done](const PublishRouted& it) { done(it); },
        [done](const caf::error& it) { done(it); });
  services.interested_loops(topic).each([&](std::size_t loop) { connection_.send(services.routers[loop], batch); });
  done(0);
}

// -- the second stage -------------------------------------------------------------------------------------------------

void RecordReceiver::commit_prepared() {
  if (is_committing_ || prepared_.empty()) return;
  is_committing_ = true;
  committing_bytes_ = std::exchange(prepared_bytes_, 0);
  std::vector<Prepared> committed = std::exchange(prepared_, {});
  std::vector<StoreEntry> entries;
  for (Prepared& each : committed)
    if (each.entry) entries.push_back(std::exchange(*each.entry, {}));
  count_memory();
  store(connection_.services, connection_.terms().scope, entries,
        connection_.guard([this, committed = std::move(committed)](const std::vector<StoreResult>& results) {
          is_committing_ = false;
          committing_bytes_ = 0;
          take_results(committed, results);
          commit_prepared();
          prepare_next();
          connection_.reconsider_flow();
        }));
  if (!waiting_.empty()) connection_.loop().post(connection_.guard([this] { prepare_next(); }));
}

void RecordReceiver::take_results(const std::vector<Prepared>& committed, const std::vector<StoreResult>& results) {
  std::map<std::uint32_t, Ack> acks;
  auto next_result = results.begin();
  for (const Prepared& each : committed) {
    const StoreResult* const result = each.entry ? &*next_result++ : nullptr;
    Stream* const stream = find(each.stream);
    if (!stream) continue;
    if (result && !result->error.empty()) {
      refuse(each.stream, result->error);
    } else if (result && !stream->is_open) {
      resume(*stream, *result);
    } else {
      if (result) stream->committed_rejected = each.rejected;
      Ack& ack = acks[each.stream];
      ack = {each.stream, ack.batches + 1, stream->committed_rejected};
    }
  }
  for (const auto& [stream, ack] : acks) connection_.send_frame(ack);
}

void RecordReceiver::resume(Stream& stream, const StoreResult& result) {
  auto stored = decode_positions(result.value);
  const kafka::OpenTopic topic = connection_.topics().open_records(Verb::write, stream.source.target);
  if (!stored) return refuse(stream.source.stream, "the stored position cannot be read");
  if (!topic) return refuse(stream.source.stream, "the target topic was deleted");

  std::vector<Position>& positions = stored->positions;
  // The counts go on when the source is recreated. The sender notices that by the id of the position that it gets.
  const Position newest = positions.empty() ? Position() : positions.front();
  const auto known = std::ranges::find(positions, stream.source.topic, &Position::topic);
  const bool is_known = known != positions.end();
  Position own = is_known ? *known : Position{stream.source.topic};
  own.lost = newest.lost;
  own.rejected = stream.committed_rejected = newest.rejected;
  if (is_known) positions.erase(known);
  positions.insert(positions.begin(), own);
  positions.resize(std::min(positions.size(), kMaxIdsOfPartition));

  if (newest.topic != stream.source.topic) stored->history_end = 0;
  stream.stored = std::move(*stored);
  stream.serial = result.serial;
  stream.is_open = true;
  const std::size_t max_bytes =
      std::min(static_cast<std::size_t>(topic->settings.max_message_bytes) + kHeaderAllowanceBytes,
               connection_.max_frame_bytes() - kBytesBesideFrame);
  connection_.send_frame(Resume{stream.source.stream, is_known ? own : newest, stream.target,
                                static_cast<std::int64_t>(max_bytes), stream.stored.history_end,
                                stream.stored.defined_ms != connection_.terms().defined_ms});
}

}  // namespace braid::links
