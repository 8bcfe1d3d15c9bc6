// Braid, Apache-2.0.
#include "actors/kafka/hooked_records.hpp"

#include "actors/core/inflation.hpp"
#include "actors/hooks/hooks.hpp"
#include "actors/log/partition/batch_check.hpp"
#include "model/murmur2.hpp"
#include "model/recompression.hpp"
#include "runtime/turn_time.hpp"

namespace braid::kafka {
namespace {

/// By so much a partition's part of an answer may grow before the rest is left for the next.
constexpr std::int64_t kMostGrowthBytes = 64 << 10;
/// Of a record that hooks look at. One takes two bytes of a batch, and sixteen times that when it is shown.
constexpr std::int32_t kMostHeaders = 10'000;

bool is_small(const Bytes& batch, const BatchHeader& header) {
  return header.compression() == Compression::none || batch_records(batch, header, inflated_here_bytes);
}

Next here_or_elsewhere(bool is_quick, std::function<void()> work) {
  if (!is_quick) return {.elsewhere = std::move(work)};
  work();
  return {};
}

Bytes finish_with(Compression codec, HookedBatch& opened) {
  const Bytes batch = opened.finish();
  const auto header = read_batch_header(batch);
  if (!header || header->record_count == 0 || codec == Compression::none) return batch;
  return recompress(batch, *header, codec, std::nullopt, SIZE_MAX).value_or(batch);
}

}  // namespace

Next HookPace::behind(const HookedMessage& message, const Loop& loop) {
  constexpr std::int64_t between_looks_bytes = 4096, of_record_bytes = 256, slice_us = 3000;
  if ((bytes_until_look_ -= of_record_bytes + static_cast<std::int64_t>(message.bytes())) > 0) return {};
  bytes_until_look_ = between_looks_bytes;
  if (turn_began_us == 0 || loop.now_us() - turn_began_us < slice_us) return {};
  return {.elsewhere = [] {}};
}

// -- in ---------------------------------------------------------------------------------------------------------------

HookedProduce::HookedProduce(Session& session, OpenTopic topic, std::int32_t partition, Bytes batch)
    : session_(session),
      client_(session.access()),
      topic_(std::move(topic)),
      name_(session.access().name_of(*topic_)),
      partition_(partition),
      opening_(std::make_shared<Opening>(Opening{std::move(batch)})) {}

Next HookedProduce::open() {
  const std::size_t most = max_inflated_bytes(topic_->settings, session_.services().budget);
  const auto work = [it = opening_, topic = topic_.ref(), now = session_.loop().wall_clock(), most] {
    AppendBatch as_it_came;
    as_it_came.batch = it->batch;
    const CheckedBatch checked = check_batch(as_it_came, {topic->settings, now, most, true});
    if (checked.error != Errc::none)
      return void(it->refusal = {to_error_code(checked.error), to_string(checked.error)});
    auto records = batch_records(it->batch, checked.header, most);
    if (!records) return void(it->refusal = {to_error_code(to_errc(records.error())), to_string(records.error())});
    BatchHeader header = checked.header;
    header.max_timestamp = checked.max_timestamp.value_or(header.max_timestamp);
    it->opened.emplace(it->batch, header, std::move(*records));
  };
  const auto header = read_batch_header(opening_->batch);
  return here_or_elsewhere(!header || opening_->batch.size() < header->size() || is_small(opening_->batch, *header),
                           work);
}

Next HookedProduce::close() {
  is_closed_ = true;
  if (!is_changed()) return {.more = false};
  const Compression codec = topic_->settings.compression.value_or(batch_->header().compression());
  return here_or_elsewhere(codec == Compression::none, [it = opening_, topic = topic_.ref(), codec] {
    it->batch = finish_with(codec, *it->opened);
    if (std::ssize(it->batch) > topic->settings.max_message_bytes)
      it->refusal = {ErrorCode::message_too_large, "an extension has made the batch larger than max.message.bytes"};
  });
}

Next HookedProduce::step(const std::function<std::function<void()>()>& suspend) {
  if (refusal().error != ErrorCode::none || is_closed_) return {.more = false};
  if (!batch_) return open();
  if (!batch_->next()) return close();
  if (batch_->record().header_count > kMostHeaders)
    return refuse(ErrorCode::invalid_record, "the record has more headers than an extension looks at"), Next{};
  HookedMessage message(client_, batch_->parts(name_));
  if (const ext::Verdict verdict = session_.services().store_hooks->before_store(message);
      verdict != ext::Verdict::later)
    return settle(verdict, message), pace_.behind(message, session_.loop());
  message.when_judged(session_.guard([this, resume = suspend()](ext::Verdict verdict, const HookedMessage& judged) {
    if (session_.is_ended()) return;
    settle(verdict, judged);
    resume();
  }));
  return {};
}

void HookedProduce::settle(ext::Verdict verdict, const HookedMessage& message) {
  if (verdict == ext::Verdict::refuse) return refuse(ErrorCode::invalid_record, "an extension refuses the record");
  if (verdict == ext::Verdict::pass && !message.is_routed()) return batch_->keep(message);
  if (verdict == ext::Verdict::pass) route(message);
  batch_->take_out();
}

void HookedProduce::route(const HookedMessage& message) {
  if (batch_->header().is_transactional())
    return refuse(ErrorCode::invalid_record, "an extension routes a record of a transaction elsewhere");
  const OpenTopic to = session_.access().open_topic(Verb::write, message.topic());
  const auto key = batch_->record().key;
  if (!to || to->internal || (!key && to->settings.compacts()))
    return refuse(ErrorCode::invalid_record, "an extension routes the record to a topic that does not take it");
  const auto count = static_cast<std::int32_t>(to->partitions.size());
  const OpenPartition partition = *to.partition(key ? partition_for_key(*key, count).value : partition_ % count);
  BatchBuilder empty(static_cast<std::size_t>(to->settings.max_message_bytes));
  Routed& others = routed.try_emplace(partition.id, Routed{partition, std::move(empty)}).first->second;
  if (!others.records.add(batch_->timestamp(), key, batch_->value_of(message), message.kafka_headers()))
    refuse(ErrorCode::message_too_large, "an extension routes more to a topic than that takes in a batch");
}

void HookedProduce::refuse(ErrorCode error, std::string_view reason) {
  opening_->refusal = {error, reason, {batch_->record().offset_delta}};
}

void append_routed(Session& session, std::map<PartitionId, HookedProduce::Routed>& routed, const Appended& own,
                   const std::function<void(const Appended&)>& done) {
  if (own.error != Errc::none) return done(own);
  const auto state = std::make_shared<std::pair<std::size_t, Appended>>(routed.size(), own);
  for (auto& [id, others] : routed) {
    AppendBatch append;
    append.batch = others.records.finish();
    append.source = &session;
    others.partition.request(&session, std::move(append), [state, done](const Appended& appended) {
      if (appended.error != Errc::none)
        state->second = {.error = appended.error, .reason = appended.reason, .faults = {}};
      if (--state->first == 0) done(state->second);
    });
  }
}

// -- out --------------------------------------------------------------------------------------------------------------

HookedFetch::HookedFetch(Session& session, OpenTopic topic, std::vector<Bytes>& batches, bool may_cut)
    : session_(session),
      client_(session.access()),
      topic_(std::move(topic)),
      name_(topic_ ? session.access().name_of(*topic_) : ""),
      result_(batches),
      read_(topic_ && topic_->internal ? std::vector<Bytes>() : std::exchange(batches, {})),
      room_bytes_(may_cut ? kMostGrowthBytes : INT64_MAX / 2) {}

Next HookedFetch::open_next() {
  if (!topic_ || room_bytes_ < 0) return {.more = false};
  while (!sequence_.next()) {
    if (next_read_ == read_.size()) return {.more = false};
    sequence_ = BatchSequence(read_[next_read_++]);
  }
  if (sequence_.header().is_control()) return result_.push_back(sequence_.batch()), Next{};
  batch_ = std::make_shared<std::optional<HookedBatch>>();
  const auto work = [opened = batch_, batch = sequence_.batch(), header = sequence_.header(), topic = topic_.ref(),
                     most = max_inflated_bytes(topic_->settings, session_.services().budget)] {
    const auto records = batch_records(batch, header, most);
    opened->emplace(batch, header, records.value_or(Bytes()));
    if (records) return;
    (*opened)->take_out();
    BRAID_LOG_LIMITED(warning, "extension", {{"topic", topic->name}},
                      "the batch at {} is withheld, since no hook can look at it: {}", header.base_offset.value,
                      to_string(records.error()));
  };
  return here_or_elsewhere(is_small(sequence_.batch(), sequence_.header()), work);
}

Next HookedFetch::step() {
  if (!batch_) return open_next();
  if (closed_) {
    result_.push_back(*std::exchange(closed_, nullptr));
    room_bytes_ -= std::ssize(result_.back()) - std::ssize(sequence_.batch());
    batch_.reset();
    return {};
  }
  HookedBatch& batch = **batch_;
  if (!batch.next()) return close();
  if (batch.record().header_count > kMostHeaders) {
    BRAID_LOG_LIMITED(warning, "extension", {{"topic", topic_->name}}, "a record with {} headers is withheld",
                      batch.record().header_count);
    return batch.take_out(), Next{};
  }
  HookedMessage message(client_, batch.parts(name_));
  session_.services().delivery_hooks->before_delivery(message) ? batch.keep(message) : batch.take_out();
  return pace_.behind(message, session_.loop());
}

/// An answer is bounded by what it has read, so no batch of it may stay a thousand times as large as it came.
Next HookedFetch::close() {
  const HookedBatch& batch = **batch_;
  const bool has_grown = batch.is_changed() && batch.inflated_bytes() > 2 * sequence_.batch().size();
  const Compression codec = has_grown ? sequence_.header().compression() : Compression::none;
  closed_ = std::make_shared<Bytes>();
  return here_or_elsewhere(codec == Compression::none,
                           [opened = batch_, closed = closed_, codec] { *closed = finish_with(codec, **opened); });
}

bool HookedFetch::is_shut() const {
  return !read_.empty() && session_.services().delivery_hooks->withholds_all();
}

}  // namespace braid::kafka
