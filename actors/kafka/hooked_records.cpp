// Braid, Apache-2.0.
#include "actors/kafka/hooked_records.hpp"

#include "actors/core/inflation.hpp"
#include "actors/log/partition/batch_check.hpp"
#include "model/murmur2.hpp"

namespace braid::kafka {

// -- in ---------------------------------------------------------------------------------------------------------------

HookedProduce::Producer HookedProduce::Producer::of(Session& session) {
  return {session.services(), make_gate(session, session.services(), Gate::Way::in),
          std::make_shared<CallerView>(session.access()),
          [&session](std::string_view name) { return session.access().open_topic(Verb::write, name); }};
}

HookedProduce::HookedProduce(Producer producer, TopicRef topic, std::string_view name, std::int32_t partition,
                             Bytes batch, bool is_answered)
    : producer_(std::move(producer)),
      topic_(std::move(topic)),
      name_(name),
      partition_(partition),
      opening_(std::make_shared<Opening>(Opening{std::move(batch)})),
      is_answered_(is_answered) {}

Next HookedProduce::open() {
  const std::size_t most = max_inflated_bytes(topic_->settings, producer_.services.budget);
  const auto work = [it = opening_, topic = topic_, now = producer_.services.loop.wall_clock(), most] {
    AppendBatch as_it_came;
    as_it_came.batch = it->batch;
    const CheckedBatch checked = check_batch(as_it_came, {topic->settings, now, most, true});
    if (checked.error != Errc::none)
      return void(it->refusal = {to_error_code(checked.error), to_string(checked.error)});
    auto records = batch_records(it->batch, checked.header, most);
    if (!records) return void(it->refusal = {to_error_code(to_errc(records.error())), to_string(records.error())});
    BatchHeader header = checked.header;
    header.max_timestamp = checked.max_timestamp.value_or(header.max_timestamp);
    if (header.compression() != Compression::none) it->inflated_bytes = records->size();
    it->opened.emplace(it->batch, header, std::move(*records));
  };
  const auto header = read_batch_header(opening_->batch);
  return here_or_elsewhere(
      !header || opening_->batch.size() < header->size() || is_quickly_opened(opening_->batch, *header), work);
}

Next HookedProduce::close() {
  is_closed_ = true;
  if (!is_changed()) return {};
  const Compression codec = topic_->settings.compression.value_or(batch_->header().compression());
  return here_or_elsewhere(codec == Compression::none, [it = opening_, topic = topic_, codec] {
    it->batch = it->opened->finish(codec);
    if (std::ssize(it->batch) > topic->settings.max_message_bytes)
      it->refusal = {ErrorCode::message_too_large, "an extension has made the batch larger than max.message.bytes"};
  });
}

std::size_t HookedProduce::grown_bytes() const {
  return held || is_changed() ? opening_->inflated_bytes : 0;
}

Next HookedProduce::step() {
  if (refusal().error != ErrorCode::none || is_closed_) return held = producer_.gate->take_holds(), Next{.more = false};
  return batch_ ? judge_record() : open();
}

/// And some behind it, while they pass as they are.
Next HookedProduce::judge_record() {
  constexpr int plain_records_of_step = 16;
  for (int left = plain_records_of_step; left > 0; --left) {
    if (!is_asking_ && !batch_->next()) return close();
    if (batch_->record().header_count > HookedBatch::kMostHeaders)
      return refuse(ErrorCode::invalid_record, "the record has more headers than an extension looks at"), Next{};
    HookedMessage message(client_, [this] {
      HookedMessage::Parts parts = batch_->parts(name_, is_answered_);
      parts.feedback = is_answered_ ? Feedback::refusals : Feedback::none;
      return parts;
    });
    const Fate fate = producer_.gate->ask(message);
    if ((is_asking_ = fate == Fate::open)) return {.waits_at = producer_.gate.get()};
    if (fate == Fate::refused) return refuse(ErrorCode::invalid_record, reason_ = message.reason()), Next{};
    if (fate == Fate::kept)
      return void(opening_->refusal = {ErrorCode::kafka_storage_error, "a hook cannot check a record now"}), Next{};
    if (fate == Fate::passed && message.is_routed()) route(message);
    fate == Fate::passed && !message.is_routed() ? batch_->keep(message) : batch_->take_out();
    if (message.is_changed()) break;
  }
  return {};
}

void HookedProduce::route(const HookedMessage& message) {
  if (batch_->header().is_transactional())
    return refuse(ErrorCode::invalid_record, "an extension routes a record of a transaction elsewhere");
  const OpenTopic to = producer_.open_to_write(message.topic());
  const auto key = batch_->record().key;
  if (!to || to->internal || (!key && to->settings.compacts()))
    return refuse(ErrorCode::invalid_record, "an extension routed the record to a topic that does not accept it");
  const auto count = static_cast<std::int32_t>(to->partitions.size());
  const OpenPartition partition = *to.partition(key ? partition_for_key(*key, count).value : partition_ % count);
  BatchBuilder empty(static_cast<std::size_t>(to->settings.max_message_bytes));
  Routed& others = routed.try_emplace(partition.id, Routed{partition, std::move(empty)}).first->second;
  if (!others.records.add(batch_->timestamp(), key, batch_->value_of(message), message.kafka_headers()))
    refuse(ErrorCode::message_too_large, "an extension routed more to a topic than fits in one of its batches");
}

void HookedProduce::refuse(ErrorCode error, std::string_view reason) {
  opening_->refusal = {error, reason, {batch_->record().offset_delta}};
}

void finish_hooked(Session& session, HookedProduce& judged, const Appended& own,
                   const std::function<void(const Appended&)>& done) {
  if (own.error != Errc::none) return done(own);
  const auto state = std::make_shared<std::pair<std::size_t, Appended>>(judged.routed.size() + 1, own);
  const auto one_less = [state, done](const Appended& appended) {
    if (appended.error != Errc::none) {
      state->second.error = appended.error;
      state->second.reason = appended.reason;
    }
    if (--state->first == 0) done(state->second);
  };
  for (auto& [id, others] : judged.routed) {
    AppendBatch append;
    append.batch = others.records.finish();
    append.source = &session;
    others.partition.request(&session, std::move(append), one_less);
  }
  if (!judged.held) return one_less({});
  judged.held->then([one_less](const ext::Status& status) {
    // Every client tries this one again.
    one_less({.error = status ? Errc::none : Errc::storage_failed, .reason = status.text, .faults = {}});
  });
}

// -- out --------------------------------------------------------------------------------------------------------------

HookedFetch::HookedFetch(Session& session, const OpenTopic& topic, std::vector<Bytes>& batches, Offset from,
                         bool may_cut)
    : client_(session.access()), gate_(make_gate(session, session.services(), Gate::Way::out)) {
  if (!topic) batches.clear();
  if (!topic || topic->internal) return;
  const std::size_t most = max_inflated_bytes(topic->settings, session.services().budget);
  read_.emplace(session.loop(), *gate_, client_,
                HookedRead::Terms{std::string(session.access().name_of(*topic)), most, from, may_cut}, batches);
}

}  // namespace braid::kafka
