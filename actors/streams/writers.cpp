// Braid, Apache-2.0.
#include "actors/streams/writers.hpp"

#include <algorithm>

#include "model/portion.hpp"

namespace braid::streams {
namespace {

constexpr std::size_t kWritesOfRound = 2000, kGoodRoundBytes = 1 << 20;
/// While memory is short, a partition still takes this much.
constexpr std::uint64_t kAlwaysWaitingBytes = 1 << 20;

std::uint64_t memory_of(const Writers::Write& write) {
  return sizeof write + write.request.key.size() + write.request.messages.size();
}

}  // namespace

void Writers::add(Write write) {
  if (memory_.bytes() > kAlwaysWaitingBytes && services_.budget.exceeded()) {
    if (write.responder) write.responder->reply({Status::overloaded});
    return;
  }
  memory_.set(memory_.bytes() + memory_of(write));
  waiting_.push_back(std::move(write));
  begin_round_soon();
}

/// The round begins later in this turn of the loop, and so includes the writes that the turn brings.
void Writers::begin_round_soon() {
  if (!indexed_ || !round_.empty() || waiting_.empty() || std::exchange(is_beginning_soon_, true)) return;
  actor_.loop().post(actor_.guard([this] {
    is_beginning_soon_ = false;
    begin_round();
  }));
}

void Writers::begin_round() {
  const auto place = services_.directory.find_partition(partition_);
  if (!place) return callbacks_.on_unknown_outcome();
  const auto max_batch_bytes = static_cast<std::size_t>(place->topic->settings.max_message_bytes);
  BatchBuilder batch;
  Blocked blocked;
  std::vector<Write> deferred;
  for (std::size_t left = portion(kWritesOfRound); left > 0 && !waiting_.empty() && batch.bytes() < kGoodRoundBytes;
       --left, waiting_.pop_front())
    if (!take(waiting_.front(), batch, max_batch_bytes, blocked)) deferred.push_back(std::move(waiting_.front()));
  waiting_.insert(waiting_.begin(), std::make_move_iterator(deferred.begin()), std::make_move_iterator(deferred.end()));
  if (batch.empty()) return begin_round_soon();
  AppendBatch append;
  const Kind kind = round_.front().kind;
  append.batch =
      kind == Kind::control ? batch.finish_control({}) : batch.finish(Compression::none, {.epoch = kEpochOfStreams});
  append.once.again = append.once.is_probe = kind == Kind::repeats;
  append.trusted = true;
  services_.own_partitions.request(&actor_, partition_, std::move(append),
                                   [this](const Appended& appended) { finish_append(appended); });
}

bool Writers::take(Write& write, BatchBuilder& batch, std::size_t max_batch_bytes, Blocked& blocked) {
  const WriteStream& request = write.request;
  if (!blocked.empty() && blocked.contains(request.key)) return false;
  const Timestamp now = actor_.loop().wall_clock();
  const Stream* const stream = readers_.find_stream(request.key);
  if (stream && !stream->is_deleted && request.action != Action::expire &&
      stream->has_expired(services_.expiry_clock.now().value)) {
    Write expiry{{partition_, request.key, Action::expire}};
    memory_.set(memory_.bytes() + memory_of(expiry));
    if (!take(expiry, batch, max_batch_bytes, blocked)) memory_.set(memory_.bytes() - memory_of(expiry));
    if (blocked.contains(request.key)) return false;
    // The topic's limit on a batch leaves no room even for a deletion.
    answer(write, {Status::too_large}, std::nullopt);
    return true;
  }
  Decision decision = decide(stream, request, now.value);
  // A former leader may have stored the first try, and have ended before the subscribers of other protocols had it.
  const bool is_repeat =
      stream && decision.status == Status::duplicate && has_messages(request) && stream->id < first_own_.value;
  if (is_repeat) decision.note.emplace().config.content_type = stream->content_type();
  const Kind kind = is_repeat ? Kind::repeats : has_messages(request) ? Kind::messages : Kind::control;
  const std::size_t bytes = decision.note ? estimate_bytes(request, *decision.note) : 0;
  const bool adds_to_index = !is_repeat && (request.action == Action::create || !request.messages.empty());
  if (kBatchHeaderBytes + bytes > max_batch_bytes) decision = {Status::too_large};
  if (decision.note && adds_to_index && callbacks_.is_index_full()) decision = {Status::index_full};
  if (!decision.note) {
    answer(write, {decision.status}, std::nullopt);
    return true;
  }
  const bool fits = batch.bytes() + bytes <= max_batch_bytes && (round_.empty() || round_.front().kind == kind);
  if (!fits || !is_plain_append(request)) blocked.emplace(request.key);
  if (!fits) return false;
  add_records(batch, request, *decision.note, now);
  round_.push_back({std::move(write), decision.status, kind, batch.count()});
  return true;
}

void Writers::finish_append(const Appended& appended) {
  if (appended.error == Errc::none && !round_.empty() && round_.front().kind == Kind::repeats) {
    for (const Decided& each : std::exchange(round_, {})) answer(each.write, {each.status}, std::nullopt);
    return begin_round_soon();
  }
  if (appended.error == Errc::none) {
    round_base_ = appended.base_offset;
    return note_indexed(indexed_.value_or(Offset(0)));
  }
  if (appended.error == Errc::unknown_outcome || appended.error == Errc::not_leader ||
      appended.error == Errc::unknown_partition || appended.error == Errc::shutting_down)
    return callbacks_.on_unknown_outcome();
  const std::string reason = appended.reason.empty() ? std::string(to_string(appended.error)) : appended.reason;
  const StreamWritten failure{.status = Status::storage_failed, .reason = reason};
  for (const Decided& each : std::exchange(round_, {})) answer(each.write, failure, std::nullopt);
  // Some of these wait for a write of that round, and would have it tried again without end.
  for (const Write& each : std::exchange(waiting_, {})) answer(each, failure, std::nullopt);
}

void Writers::note_indexed(Offset next) {
  if (!indexed_) first_own_ = next;
  indexed_ = next;
  if (round_base_ && next.value >= round_base_->value + round_.back().records_so_far) {
    const std::int64_t base = std::exchange(round_base_, std::nullopt).value_or(next).value;
    for (const Decided& each : std::exchange(round_, {}))
      answer(each.write, {each.status},
             each.write.request.messages.empty() ? std::nullopt : std::optional(base + each.records_so_far));
  }
  begin_round_soon();
}

void Writers::answer(const Write& write, StreamWritten reply, std::optional<std::int64_t> end) {
  memory_.set(memory_.bytes() - memory_of(write));
  if (!write.responder) return;
  if (const Stream* const stream = readers_.find_stream(write.request.key)) {
    reply.info = stream->info();
    const auto& given = write.request.producer;
    if (const Producer* const known = given ? stream->find_producer(given->id) : nullptr) reply.producer = *known;
  }
  if (end && *end != reply.info.tail.offset) {
    // Later writes of the same round follow this one.
    reply.info.tail.offset = *end;
    reply.info.is_closed = false;
  }
  write.responder->reply(reply);
}

void Writers::stop() {
  for (const Decided& each : std::exchange(round_, {}))
    if (each.write.responder) each.write.responder->refuse(Errc::unknown_outcome);
  for (const Write& each : std::exchange(waiting_, {}))
    if (each.responder) each.responder->refuse(Errc::not_leader);
  round_base_.reset();
  memory_.set(0);
}

}  // namespace braid::streams
