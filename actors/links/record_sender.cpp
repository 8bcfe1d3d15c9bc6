// Braid, Apache-2.0.
#include "actors/links/record_sender.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cassert>
#include <tuple>

#include "actors/access/topic_creation.hpp"
#include "actors/core/inflation.hpp"
#include "actors/links/retained_sender.hpp"
#include "runtime/log.hpp"

namespace braid::links {
namespace {

constexpr std::int64_t kSlowPartitionMs = 250, kPreviewEveryMs = 1000, kGatherMs = 100;
constexpr std::size_t kMinPlainBytes = 1 << 10, kComputedHereBytes = 8 << 10;
constexpr double kMaxCompressionRatio = 20;
/// A batch is in memory as it was read, uncompressed, and as a frame.
constexpr std::size_t kCopiesOfBatch = 3;

std::string read_failure(Errc error) {
  return fmt::format("the source cannot be read: {}", to_string(error));
}

}  // namespace

RecordSender::RecordSender(Connection& connection)
    : connection_(connection),
      backlog_(*connection.terms().backlog),
      window_(connection.terms().bytes_per_second),
      memory_(connection.services.budget) {}

RecordSender::~RecordSender() {
  for (auto& [number, stream] : streams_) abandon(stream);
}

template <class Callback>
auto RecordSender::for_stream(const Stream& stream, Callback callback) {
  return [this, number = stream.number, callback = std::move(callback)](auto&&... arguments) {
    if (Stream* const found = find(number)) callback(*found, std::forward<decltype(arguments)>(arguments)...);
  };
}

RecordSender::Stream* RecordSender::find(std::uint32_t number) {
  const auto found = streams_.find(number);
  return found == streams_.end() ? nullptr : &found->second;
}

PartitionProgress& RecordSender::progress_of(const Stream& stream) {
  PartitionProgress* const found = backlog_.find(stream.flow->source, stream.topic, stream.index);
  return found ? *found : discarded_progress_;
}

// -- streams ----------------------------------------------------------------------------------------------------------

void RecordSender::start() {
  // The edge has created its sources together with the link.
  if (connection_.terms().accepted || !connection_.may_create_topics()) return;
  for (const Flow& flow : connection_.terms().sent)
    if (const auto topic = connection_.topics().open_records(Verb::replay, flow.source); !topic && !topic.is_denied())
      create_topic(connection_, connection_.topics(), flow.source,
                   connection_.services.settings.kafka_protocol.default_partitions, false,
                   [this](const std::string&) { tick(); });
}

void RecordSender::tick() {
  if (const std::uint64_t version = connection_.topics().version(); std::exchange(topics_version_, version) != version)
    follow_topics();
  std::vector<std::uint32_t> due;
  for (auto& [number, stream] : streams_) {
    if (stream.phase == Stream::Phase::closed && stream.open_at_ms <= connection_.loop().now_ms())
      due.push_back(number);
    // A read may end without records and without parking.
    if (stream.phase == Stream::Phase::open && !stream.is_parked) stream.may_have_records = true;
  }
  for (const std::uint32_t number : due) open(number);
  if (!connection_.terms().accepted) backlog_.measure(connection_, connection_.topics());
  send_next();
}

void RecordSender::follow_topics() {
  const std::vector<Flow>& flows = connection_.terms().sent;
  std::map<const Flow*, kafka::OpenTopic> topics;
  for (const Flow& flow : flows) topics[&flow] = connection_.topics().open_records(Verb::replay, flow.source);
  std::map<const Flow*, std::int32_t> counts;
  for (auto at = streams_.begin(); at != streams_.end();) {
    const kafka::OpenTopic& topic = topics[at->second.flow];
    const bool stays = topic && topic->id == at->second.topic;
    stays ? void(++counts[at->second.flow]) : abandon(at->second);
    at = stays ? std::next(at) : streams_.erase(at);
  }
  for (const Flow& flow : flows) {
    const kafka::OpenTopic& topic = topics[&flow];
    TopicProgress& progress = backlog_.follow(flow.source, topic);
    const bool is_first_look = !topic.is_denied() && seen_flows_.insert(&flow).second;
    for (std::int32_t index = counts[&flow]; topic && index < std::ssize(topic->partitions); ++index) {
      if (streams_.size() == kMaxStreams) {
        progress.partitions[static_cast<std::size_t>(index)].error =
            fmt::format("a link carries at most {} partitions in each direction", kMaxStreams);
        break;
      }
      Stream& stream = streams_[++last_number_];
      stream.number = last_number_;
      stream.flow = &flow;
      stream.topic = topic->id;
      stream.index = index;
      stream.may_have_history = is_first_look;
      stream.partition = *topic.partition(index);
    }
  }
}

void RecordSender::open(std::uint32_t number) {
  Stream& stream = streams_.at(number);
  const kafka::OpenTopic topic = connection_.topics().open_records(Verb::replay, stream.flow->source);
  if (!topic || topic->id != stream.topic) return;
  stream.phase = Stream::Phase::opening;
  stream.max_inflated_bytes = max_inflated_bytes(topic->settings, connection_.services.budget);
  connection_.send_frame(Open{number, stream.flow->source, stream.flow->target, topic->id, stream.index,
                              static_cast<std::int32_t>(topic->partitions.size()),
                              !topic->settings.deletes_old() && topic->settings.compacts()});
}

void RecordSender::take(const Resume& frame) {
  Stream* const stream = find(frame.stream);
  if (!stream || stream->phase != Stream::Phase::opening) return;
  if (frame.target == stream->topic) return close(*stream, "the link leads from this topic to itself");
  stream->phase = Stream::Phase::locating;
  stream->target = frame.target;
  stream->max_batch_bytes = static_cast<std::size_t>(std::max<std::int64_t>(frame.max_batch_bytes, 0));
  Position position = frame.position;
  if (position.marks.size() > kMaxMarks) return connection_.end("protocol error: a position has too many marks");
  const bool is_other_topic = position.topic != stream->topic, skips_history = connection_.terms().starts_at_latest;
  const bool has_history = stream->may_have_history &&
                           (position.topic.is_zero() || (frame.is_redefined && (is_other_topic || skips_history)));
  Beginning beginning{has_history ? connection_.defined_ms() : 0, skips_history && is_other_topic};
  if (is_other_topic) {
    beginning.of_original = position;
    // The receiver has nothing of this topic. What was deleted since the link first saw it counts as lost.
    const std::int64_t first_seen = progress_of(*stream).acknowledged;
    position.next = first_seen < 0 ? INT64_MAX : first_seen;
    position.marks.clear();
  }
  position.next = std::max<std::int64_t>(position.next, 0);
  stream->history_end = is_other_topic ? 0 : frame.history_end;
  find_resume_point(connection_, stream->partition, stream->max_inflated_bytes, position, beginning,
                    for_stream(*stream, [this, position](Stream& it, const ResumePoint& point) {
                      continue_at(it, position, point);
                    }));
}

void RecordSender::continue_at(Stream& stream, const Position& position, const ResumePoint& point) {
  if (point.error != Errc::none) return close(stream, read_failure(point.error));
  const bool is_recreated = !position.topic.is_zero() && position.topic != stream.topic && !point.is_copy;
  if (is_recreated || point.has_diverged) {
    backlog_.note_reset(stream.flow->source);
    BRAID_LOG_LIMITED(warning, "link", {{"link", connection_.terms().name}, {"topic", stream.flow->source}},
                      "{}; partition {} continues at offset {}",
                      is_recreated ? "the topic was recreated" : "the log has lost its end, as after a restore",
                      stream.index, point.offset);
  }
  PartitionProgress& progress = progress_of(stream);
  progress.acknowledged = progress.sent = stream.next = stream.previewed_to = point.offset;
  progress.is_confirmed = true;
  progress.lost = stream.lost = std::max<std::int64_t>(position.lost, 0);
  progress.rejected = position.rejected;
  stream.phase = Stream::Phase::open;
  stream.may_have_records = true;
  stream.is_owed_preview = true;
  stream.history_end = std::max(stream.history_end, point.history_end);
  // The receiver learns where the stream continues even if no record follows.
  if (position.topic != stream.topic || point.has_diverged || point.history_end != 0)
    send(stream, {.from = stream.next, .next = stream.next, .lost = stream.lost, .marks = point.marks});
  send_next();
}

void RecordSender::take(const Ack& frame) {
  Stream* const stream = find(frame.stream);
  if (!stream) return;
  if (frame.batches > stream->unacknowledged.size())
    return connection_.end("protocol error: more batches are acknowledged than were sent");
  PartitionProgress& progress = progress_of(*stream);
  for (std::uint32_t left = frame.batches; left > 0; --left, stream->unacknowledged.pop_front()) {
    const SentBatch& batch = stream->unacknowledged.front();
    window_.note_acknowledged(batch.bytes, batch.sent_ms, connection_.loop().now_ms());
    progress.acknowledged = std::max(progress.acknowledged, batch.next);
  }
  progress.rejected = frame.rejected;
  progress.is_caught_up = stream->is_parked && stream->unacknowledged.empty();
  progress.error.clear();
  stream->backoff.reset();
  send_next();
}

void RecordSender::take(const Refuse& frame) {
  if (Stream* const stream = find(frame.stream)) close(*stream, frame.reason);
}

void RecordSender::close(Stream& stream, const std::string& error) {
  if (std::exchange(progress_of(stream).error, error) != error)
    BRAID_LOG_LIMITED(warning, "link", {{"link", connection_.terms().name}, {"topic", stream.flow->source}},
                      "partition {} is not forwarded, and will be tried again: {}", stream.index, error);
  abandon(stream);
  const std::int64_t now_ms = connection_.loop().now_ms();
  Stream& again = streams_[++last_number_];
  again.number = last_number_;
  again.flow = stream.flow;
  again.topic = stream.topic;
  again.index = stream.index;
  again.may_have_history = stream.may_have_history;
  again.partition = stream.partition;
  again.backoff = stream.backoff;
  again.open_at_ms = now_ms + again.backoff.failed(now_ms, connection_.loop().random());
  streams_.erase(std::uint32_t{stream.number});
  pause_ = connection_.after(0, [this] { send_next(); });
}

void RecordSender::abandon(Stream& stream) {
  for (const SentBatch& each : stream.unacknowledged) window_.note_abandoned(each.bytes);
  if (stream.is_parked)
    connection_.services.partitions.tell(&connection_, stream.partition.id, Unpark{connection_.id()});
  if (preview_ && preview_->stream == stream.number) preview_.reset();
  if (stream.is_working) memory_.set(0);
  progress_of(stream).is_caught_up = false;
}

void RecordSender::wake(PartitionId partition) {
  for (auto& [number, stream] : streams_) {
    if (stream.partition.id != partition) continue;
    stream.is_parked = progress_of(stream).is_caught_up = false;
    stream.may_have_records = true;
  }
  send_next();
}

// -- batches ----------------------------------------------------------------------------------------------------------

void RecordSender::send_next() {
  const std::int64_t now_ms = connection_.loop().now_ms();
  if (pause_.running() || window_.is_full(now_ms) || connection_.topics().is_over_quota(Direction::consume)) return;
  if (const std::int64_t delay_ms = window_.delay_ms(now_ms); delay_ms > 0)
    return void(pause_ = connection_.after(delay_ms, [this] { send_next(); }));
  Stream* const stream = choose_stream();
  if (!stream) return;
  const bool previews = wants_preview(*stream);
  const std::size_t bytes = kCopiesOfBatch * (previews ? kMaxPlainBytes : plain_bytes_for(*stream));
  if (!connection_.services.budget.has_room_for(bytes)) return;
  // Rights may have changed since the last tick, which then closes the stream.
  if (!grant_of(*stream)) return;
  memory_.set(bytes + (preview_ ? preview_->bytes : 0));
  stream->is_working = true;
  stream->last_turn = ++last_turn_;
  pause_ = connection_.after(kSlowPartitionMs, [this] { send_next(); });
  previews ? continue_preview(*stream) : read_backlog(*stream);
}

RecordSender::Stream* RecordSender::choose_stream() {
  const auto rank = [this](const Stream& it) {
    return std::tuple(it.flow->priority, wants_preview(it), UINT64_MAX - it.last_turn);
  };
  const std::int64_t now_ms = connection_.loop().now_ms();
  std::int64_t gathered_ms = INT64_MAX;
  Stream* best = nullptr;
  for (auto& [number, stream] : streams_) {
    if (stream.phase != Stream::Phase::open || stream.is_working || !stream.may_have_records) continue;
    if (stream.is_at_end && !stream.unacknowledged.empty()) continue;
    if (stream.is_at_end && now_ms < stream.gather_until_ms)
      gathered_ms = std::min(gathered_ms, stream.gather_until_ms);
    else if (!best || rank(stream) > rank(*best))
      best = &stream;
  }
  if (!best && gathered_ms != INT64_MAX) gathering_ = connection_.after(gathered_ms - now_ms, [this] { send_next(); });
  return best;
}

void RecordSender::finish_work(Stream& stream) {
  stream.is_working = false;
  memory_.set(preview_ ? preview_->bytes : 0);
  pause_.cancel();
  send_next();
}

std::size_t RecordSender::plain_bytes_for(const Stream& stream) {
  const double bytes = static_cast<double>(window_.frame_bytes(connection_.loop().now_ms())) * stream.compression_ratio;
  return std::clamp(static_cast<std::size_t>(bytes), kMinPlainBytes, kMaxPlainBytes);
}

Grant RecordSender::grant_of(const Stream& stream) {
  return connection_.topics().grant(Verb::replay, stream.flow->source);
}

void RecordSender::read_backlog(Stream& stream) {
  stream.may_have_records = false;
  stream.is_parked = true;
  // The log has a header for each small batch, which the cut leaves out.
  const ReadBatches request{.from = Offset(stream.next),
                            .max_bytes = static_cast<std::uint32_t>(2 * plain_bytes_for(stream)),
                            .park = WakeTarget(&connection_),
                            .token = stream.partition.id.value};
  follow_partition(connection_, connection_.services, stream.partition.id, request,
                   {.grant = grant_of(stream), .stops_at_oversize = true},
                   for_stream(stream, [this](Stream& it, PlainRead read) { take_read(it, std::move(read)); }));
}

void RecordSender::take_read(Stream& stream, PlainRead read) {
  // A wake-up may have overtaken this answer.
  stream.is_parked &= read.is_parked;
  if (read.error == Errc::batch_too_large)
    return close(stream,
                 fmt::format("the batch at offset {} inflates to over {} bytes; raise the source's max.message.bytes",
                             stream.next, stream.max_inflated_bytes));
  if (read.gap != 0) return skip_gap(stream, read.next.value);
  if (read.error != Errc::none) return close(stream, read_failure(read.error));
  if (read.is_at_end) {
    PartitionProgress& progress = progress_of(stream);
    progress.is_caught_up = stream.is_parked && stream.unacknowledged.empty();
    if (progress.is_caught_up) progress.error.clear();
    stream.is_at_end = true;
    return finish_work(stream);
  }
  const auto cut = std::make_shared<Cut>();
  const CutTerms terms{stream.next, plain_bytes_for(stream), stream.target, stream.history_end};
  const auto take_cut = [this, cut, end = read.last_stable.value](Stream& it) {
    if (cut->next == it.next) return finish_work(it);
    if (cut->unreadable != 0)
      BRAID_LOG_LIMITED(warning, "link", {{"link", connection_.terms().name}, {"topic", it.flow->source}},
                        "{} records of partition {} are not forwarded: they cannot be decoded", cut->unreadable,
                        it.index);
    it.may_have_records = true;
    if (std::exchange(it.is_at_end, cut->next >= end) && !it.is_at_end)
      it.preview_at_ms = connection_.loop().now_ms() + kPreviewEveryMs;
    // Whoever subscribes after a record has arrived must find the retained message that was published with it.
    RetainedSender* const retained = it.is_at_end && !cut->records.empty() ? connection_.retained_sender() : nullptr;
    retained ? retained->when_current(for_stream(it, [this, cut](Stream& same) { send_cut(same, *cut); }))
             : send_cut(it, *cut);
  };
  const bool is_small = read.bytes <= kComputedHereBytes;
  connection_.compute(
      is_small, [cut, read = std::move(read), terms] { *cut = cut_batch(read, terms); }, for_stream(stream, take_cut));
}

void RecordSender::send_cut(Stream& stream, const Cut& cut) {
  pass_hooks(stream, {0, false, stream.next, cut.next, cut.epoch, stream.lost + cut.unreadable, cut.marks, cut.records,
                      cut.is_history});
}

void RecordSender::skip_gap(Stream& stream, std::int64_t to) {
  send(stream, {.from = stream.next, .next = to, .lost = stream.lost + to - stream.next});
  stream.may_have_records = true;
  stream.is_at_end = false;
  finish_work(stream);
}

void RecordSender::pass_hooks(Stream& stream, Batch batch) {
  if (batch.records.empty() || !connection_.services.delivery_hooks) return compress_and_send(stream, std::move(batch));
  const auto judged = [this, batch](Stream& it, const HookedRecords& result) {
    if (result.must_retry) return close(it, "a hook cannot check a record now");
    Batch passed = batch;
    passed.records = result.records;
    it.hooks.reset();
    compress_and_send(it, std::move(passed));
  };
  stream.hooks = HookPass::begin(connection_, connection_.caller(), {Gate::Way::out, stream.flow->source},
                                 batch.records, for_stream(stream, judged));
}

void RecordSender::compress_and_send(Stream& stream, Batch batch) {
  const std::size_t plain_bytes = batch.records.size();
  const auto shared = std::make_shared<Batch>(std::move(batch));
  const auto compressed = [this, shared, plain_bytes](Stream& it) {
    const std::size_t bytes = shared->records.size();
    if (plain_bytes > kMaxPlainBytes + kHeaderAllowanceBytes && bytes > it.max_batch_bytes)
      return close(it, fmt::format("the record at offset {} has {} bytes; raise the target's max.message.bytes",
                                   shared->next - 1, bytes));
    if (bytes != 0 && plain_bytes >= kMinPlainBytes / 2)
      it.compression_ratio =
          std::min(static_cast<double>(plain_bytes) / static_cast<double>(bytes), kMaxCompressionRatio);
    send(it, *shared);
    finish_work(it);
  };
  connection_.compute(
      plain_bytes <= kComputedHereBytes, [shared] { shared->records = compress_batch(shared->records); },
      for_stream(stream, compressed));
}

void RecordSender::send(Stream& stream, Batch batch) {
  assert(stream.phase == Stream::Phase::open && "only the receiver's position decides what is sent");
  assert((batch.is_preview || batch.from == stream.next) && "nothing is resent within a stream");
  batch.stream = stream.number;
  if (!batch.is_preview && batch.next < stream.history_end) batch.history_end = stream.history_end;
  const std::int64_t now_ms = connection_.loop().now_ms();
  const std::size_t bytes = connection_.send_frame(batch);
  window_.note_sent(bytes);
  window_.charge(bytes, now_ms);
  connection_.topics().charge(&connection_, Direction::consume, bytes, [this] { send_next(); });
  const auto signed_bytes = static_cast<std::int64_t>(bytes);
  if (batch.is_preview) {
    stream.preview_debt_bytes += signed_bytes;
  } else {
    stream.preview_debt_bytes = std::max<std::int64_t>(stream.preview_debt_bytes - signed_bytes, 0);
    PartitionProgress& progress = progress_of(stream);
    progress.sent = stream.next = batch.next;
    stream.gather_until_ms = now_ms + kGatherMs;
    progress.lost = stream.lost = batch.lost;
  }
  stream.unacknowledged.push_back({stream.next, now_ms, bytes});
}

// -- previews ---------------------------------------------------------------------------------------------------------

bool RecordSender::wants_preview(const Stream& stream) const {
  if (!connection_.terms().latest_first) return false;
  if (preview_) return preview_->stream == stream.number;
  return stream.is_owed_preview ||
         (!stream.is_at_end && stream.preview_debt_bytes == 0 && connection_.loop().now_ms() >= stream.preview_at_ms);
}

void RecordSender::continue_preview(Stream& stream) {
  if (!preview_) preview_ = Preview{stream.number, std::max({stream.next, stream.previewed_to, stream.history_end})};
  if (!preview_->is_complete()) {
    return follow_partition(
        connection_, connection_.services, stream.partition.id,
        {.from = Offset(preview_->next), .max_bytes = kMaxPlainBytes},
        {.grant = grant_of(stream), .reports_gaps = false},
        for_stream(stream, [this](Stream& it, PlainRead read) { scan_for_preview(it, std::move(read)); }));
  }
  Batch batch{.is_preview = true, .records = preview_->values->take_batch(plain_bytes_for(stream))};
  preview_->bytes = preview_->values->bytes();
  if (preview_->values->empty()) end_preview(stream);
  pass_hooks(stream, std::move(batch));
}

void RecordSender::scan_for_preview(Stream& stream, PlainRead read) {
  if (preview_->end < 0) preview_->end = read.last_stable.value;
  if (read.error == Errc::offset_out_of_range && preview_->next < read.log_start.value) {
    preview_->next = read.log_start.value;
    preview_->end = std::max(preview_->end, preview_->next + 1);
    return finish_work(stream);
  }
  if (read.error != Errc::none || read.is_at_end) return end_preview(stream), finish_work(stream);
  const auto cut = std::make_shared<Cut>();
  const CutTerms terms{preview_->next, kMaxPlainBytes, stream.target, stream.history_end, true};
  const auto scanned = [this, cut](Stream& it) {
    const bool has_failed = cut->next == preview_->next;
    preview_->next = cut->next;
    preview_->scanned_bytes += cut->records.size();
    preview_->bytes = preview_->values->bytes();
    // A backlog that the next batch takes whole needs no preview.
    const bool is_short = it.previewed_to <= it.next && preview_->scanned_bytes <= plain_bytes_for(it);
    if (has_failed || (preview_->is_complete() && (is_short || preview_->values->empty()))) end_preview(it);
    finish_work(it);
  };
  connection_.compute(
      false,
      [cut, read = std::move(read), terms, values = preview_->values] {
        *cut = cut_batch(read, terms);
        if (!cut->records.empty()) values->add(cut->records);
      },
      for_stream(stream, scanned));
}

void RecordSender::end_preview(Stream& stream) {
  stream.previewed_to = preview_->next;
  stream.is_owed_preview = false;
  stream.preview_at_ms = connection_.loop().now_ms() + kPreviewEveryMs;
  preview_.reset();
}

}  // namespace braid::links
