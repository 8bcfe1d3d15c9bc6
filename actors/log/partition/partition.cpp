// Braid, Apache-2.0.
#include "actors/log/partition/partition.hpp"

#include <cassert>

#include "actors/core/inflation.hpp"
#include "actors/core/spans.hpp"
#include "actors/log/calls/call.hpp"
#include "actors/log/cold_logs.hpp"
#include "actors/log/delivery/remote_routing.hpp"
#include "actors/log/reserved_offsets.hpp"
#include "cluster/shards/lane.hpp"
#include "model/reserved_topics.hpp"
#include "model/transaction_marker.hpp"
#include "runtime/turn_time.hpp"

namespace braid {

namespace {
constexpr std::int64_t kGuestIdleMs = 20;
}  // namespace

Partition::Partition(caf::actor_config& config, Loop& loop, LogServices& services, PartitionHost host, TopicRef topic,
                     PartitionIndex index, std::shared_ptr<ReadersOfResting> guest_of)
    : Pinned(config, loop),
      services_(services),
      log_(services.log_of(topic->partition(index)->shard)),
      host_(std::move(host)),
      guest_of_(std::move(guest_of)),
      topic_(std::move(topic)),
      placement_(*topic_->partition(index)),
      epoch_(services.leader_epoch(placement_)),
      tenure_(services.tenure_of(placement_.shard)),
      high_watermark_(log_.committed_end(placement_.id)),
      put_off_(services.budget) {
  if (guest_of_)
    for (const ParkedReader& reader : guest_of_->take(placement_.id)) parked_.emplace(reader.target.id(), reader);
}

Partition::~Partition() = default;

Partition::behavior_type Partition::make_behavior() {
  watch_idleness();
  find_first_unstable();
  wake_readers();  // of those that it took over: the end that they waited at may not be this one's
  return {
      [this](const AppendBatch& request) { return append(request); },
      [this](const ReadBatches& request) { return read(request); },
      [this](const Unpark& request) { parked_.erase(request.reader); },
      [this](const FindOffset& request) { return find(request); },
      [this](const DeleteRecords& request) { return delete_records(request); },
      [this](const DescribeLog&) {
        ++uses_;
        catch_up();
        const auto state = log_.state(placement_.id);
        return LogDescription{Errc::none, log_start(), high_watermark_, state.end, state.bytes, epoch_};
      },
      [this](const FindEpochEnd& request) { return epoch_end(request); },
      [this](const DescribeProducers&) { return describe_producers(); },
      [this](const Rest&) { rest(); },
      [this](const DrainPartitions&) {
        Promise<PartitionsDrained> promise(this);
        auto later = promise.later();
        drained_.push_back(std::move(promise));
        tell_if_drained();
        return later;
      },
      [this](const TopicRemoved&) { removed(); },
      [this](const TopicChanged& change) { topic_ = change.topic; },
      [this](const MessagesStored& message) { stored(message); },
      [this](const PublishCommitted& request) { return publish_committed(request); },
  };
}

Offset Partition::log_start() const {
  return log_start_from(log_.state(placement_.id).log_start);
}

Errc Partition::check_epoch(const std::optional<LeaderEpoch>& epoch) const {
  // Once the shard has moved, its logs here are a follower's, which may be cut or dropped. A consumer that was told of
  // their ends would start over, or skip records.
  if (services_.is_replicated() && !services_.has_partitions_of(placement_.shard)) return Errc::not_leader;
  // The records that were only in memory leave the log before this actor ends.
  if (tenure_ != services_.tenure_of(placement_.shard) && log_.knows(reservations_of(placement_.id)))
    return Errc::not_leader;
  if (has_lost_manifest()) return Errc::not_leader;
  if (!epoch || epoch->value < 0) return Errc::none;
  if (*epoch < epoch_) return Errc::fenced_leader_epoch;
  if (*epoch > epoch_) return Errc::unknown_leader_epoch;
  return Errc::none;
}

// -- append -----------------------------------------------------------------------------------------------------------

caf::result<Appended> Partition::append(const AppendBatch& request) {
  ++uses_;
  Promise<Appended> promise(this);
  auto later = promise.later();
  if (has_lost_lead() || (request.sender && request.sender->is_over()))
    return refuse(promise, Errc::not_leader, {}), later;
  if (request.is_mirrored) return append_mirrored(request, promise), later;
  if (!topic_->settings.mirror.empty()) return refuse_as_read_only(request, promise), later;
  if (!request.internal && is_inventory_topic(topic_->name))
    return refuse(promise, Errc::invalid_record, "only `braid apply` writes this topic"), later;
  const Timestamp now = loop().wall_clock();
  CheckedBatch checked =
      check_batch(request, {topic_->settings, now, max_inflated_bytes(topic_->settings, services_.budget)});
  if (checked.error != Errc::none) {
    promise.deliver(
        {checked.error, Offset{-1}, Timestamp{-1}, log_start(), std::move(checked.reason), std::move(checked.faults)});
  } else if (waits_for_store() || !staged_.empty()) {
    stamp_time(request.batch, checked, now);
    stage(request, checked.header, promise);
  } else if (!answer_unless_new(request, checked.header, promise)) {
    stamp_time(request.batch, checked, now);
    append_to_log(request, checked.header, promise, now, nullptr);
  }
  return later;
}

void Partition::refuse(Promise<Appended>& promise, Errc error, std::string_view reason) {
  promise.deliver({error, Offset{-1}, Timestamp{-1}, log_start(), std::string(reason), {}});
}

/// Asked before any verdict: told of a gap behind a batch that was refused, librdkafka begins a new epoch in all
/// partitions, and sends again what had an unknown outcome there.
bool Partition::has_lost_lead() const {
  const ShardId shard = placement_.shard;
  if (!services_.is_replicated()) return false;
  return tenure_ != services_.tenure_of(shard) || !services_.serves(shard);
}

void Partition::put_off(const BatchHeader& header) {
  if (!header.has_producer()) return;
  put_off_.note(NumberedBatch(header), loop().now_ms(), services_.settings.kafka_protocol.max_producers_per_partition);
}

bool Partition::answer_unless_new(const AppendBatch& request, const BatchHeader& header, Promise<Appended>& promise) {
  if (header.has_producer()) {
    const auto verdict = judge(header, request);
    if (put_off_.would_overtake(NumberedBatch(header), loop().now_ms()) && !verdict.duplicate)
      return refuse(promise, Errc::unknown_outcome, "the previous batch could not be stored"), true;
    if (verdict.error != Errc::none) return refuse(promise, verdict.error, to_string(verdict.error)), true;
    if (verdict.duplicate) return answer_duplicate(request, header, verdict.original, promise), true;
    Errc error = Errc::none;
    if (const char* why = header.is_transactional() || first_unstable_ ? transaction_refuses(header, error) : nullptr) {
      if (error == Errc::overloaded) put_off(header);
      return refuse(promise, error, why), true;
    }
  }
  if (request.expected_offset && request.expected_offset != log_.state(placement_.id).end)
    return refuse(promise, Errc::offset_out_of_range, "another writer has come first"), true;
  if (is_routing_late() && !request.internal) {
    put_off(header);
    return refuse(promise, Errc::overloaded, "the subscribers of earlier batches cannot be reached"), true;
  }
  if (!request.once.names.empty() && is_racing_with_copy(request.once))
    return refuse(promise, request.once.again ? Errc::unknown_outcome : Errc::invalid_record,
                  "another copy of the message has come first"),
           true;
  if (!request.once.again || !is_stored(request)) {
    if (request.once.is_probe) refuse(promise, Errc::offset_out_of_range, {});
    return request.once.is_probe;
  }
  route(request, 0, promise, {Errc::none, Offset{-1}, Timestamp{-1}, log_start(), {}, {}});
  return true;
}

void Partition::answer_duplicate(const AppendBatch& request, const BatchHeader& header, const ProducerBatch& original,
                                 Promise<Appended>& promise) {
  if (original.last_offset < high_watermark_)
    return answer_retry(request, header.is_transactional(), promise,
                        {Errc::none, original.base_offset, append_time_of(original), log_start(), {}, {}});
  // It was given up with a shard's term, and stays in the log for the next leader to decide on.
  if (pending_.empty()) return refuse(promise, Errc::unknown_outcome, to_string(Errc::unknown_outcome));
  // The first try is still on its way to the disk: its retry is acknowledged behind it.
  Pending& pending = pending_.emplace_back();
  pending.base_offset = original.base_offset;
  pending.last_offset = original.last_offset;
  pending.log_append_time = append_time_of(original);
  pending.duplicate_of_pending = true;
  pending.transactional = header.is_transactional();
  pending.published = request;
  pending.promise = std::move(promise);
}

void Partition::stamp_time(Bytes batch, CheckedBatch& checked, Timestamp now) const {
  if (topic_->settings.timestamp_type == TimestampType::log_append_time) {
    rewrite_to_log_append_time(batch, now);
    checked.header.max_timestamp = now;
  } else if (checked.max_timestamp) {
    rewrite_max_timestamp(batch, *checked.max_timestamp);
    checked.header.max_timestamp = *checked.max_timestamp;
  }
}

void Partition::append_to_log(const AppendBatch& request, const BatchHeader& header, Promise<Appended>& promise,
                              Timestamp now, const Bytes* entry) {
  Pending pending;
  pending.published = request;
  pending.arrived_us = turn_began_us;
  pending.transactional = header.is_transactional();
  pending.is_marker = header.has_producer() && header.is_control();
  pending.is_for_nobody = request.internal || header.is_control() || header.record_count == 0;
  if (pending.is_marker && request.is_mirrored && decode_marker(request.batch) == Marker::commit)
    pending.copied_from = log_.producers(placement_.id).transactions().open_from(header.producer_id);
  pending.log_append_time =
      topic_->settings.timestamp_type == TimestampType::log_append_time ? header.max_timestamp : Timestamp{-1};
  pending.base_offset = log_.state(placement_.id).end;
  pending.last_offset = Offset{pending.base_offset.value + header.last_offset_delta};
  Bytes& batch = pending.published.batch;
  if (!entry) stamp_batch(batch, pending.base_offset, epoch_);

  // Offsets that a store has heard of must not be given out again after a loss of power.
  Durability durability = entry ? Durability::sync : request.durability.value_or(topic_->settings.durability);
  // A transaction that began before its topic went to memory would be open again without its marker, for ever. So would
  // one that is not known here, where a former leader has stored that it is open.
  if (durability == Durability::memory && pending.is_marker) {
    const auto first = log_.producers(placement_.id).transactions().open_from(header.producer_id);
    if (first.value_or(Offset(0)) < log_.state(placement_.id).disk_end) durability = Durability::sync;
  }
  if (durability == Durability::memory && !topic_->internal && services_.is_replicated())
    if (const Errc refused = reserve_offsets(log_, placement_.id, pending.last_offset); refused != Errc::none)
      return put_off(header), refuse(promise, refused, to_string(refused));
  if (const Errc refused = note_names(request.once, pending.base_offset); refused != Errc::none)
    return put_off(header), refuse(promise, refused, to_string(refused));
  const Errc taken = log_.append({.partition = placement_.id,
                                  .batch = entry ? *entry : batch,
                                  .base_offset = pending.base_offset,
                                  .last_offset = pending.last_offset,
                                  .max_timestamp = header.max_timestamp,
                                  .arrived = services_.expiry_clock.at(now),
                                  .durability = durability},
                                 guard([this, number = appends_ + 1](Errc result) { completed(number, result); }));
  if (taken != Errc::none) {
    revoke_names(request.once);
    if (taken != Errc::batch_too_large) put_off(header);
    return refuse(promise, taken, to_string(taken));
  }
  pending.number = ++appends_;
  pending.promise = std::move(promise);
  if (header.has_producer()) note_producer(header, batch, pending.base_offset);
  pending_.push_back(std::move(pending));
}

ProducerStates::Verdict Partition::judge(const BatchHeader& header, const AppendBatch& request) {
  const ProducerStates& producers = log_.producers(placement_.id);
  const auto verdict =
      producers.check(header.producer_id, header.producer_epoch, header.base_sequence, header.last_sequence());
  if (request.begins_at_zero && header.base_sequence != 0 && !producers.all().contains(header.producer_id))
    return {.error = Errc::out_of_order_sequence};
  if (!header.is_control()) return verdict;
  // A marker has no sequence, and whatever anybody has written under that producer id, its coordinator's must get in.
  if (!request.trusted && verdict.error == Errc::invalid_producer_epoch) return verdict;
  return {};
}

void Partition::note_producer(const BatchHeader& header, const Bytes& batch, Offset base_offset) {
  ProducerStates& producers = log_.producers(placement_.id);
  producers.appended(header, batch, base_offset, services_.expiry_clock.now());
  if (header.is_transactional()) first_unstable_ = producers.transactions().first_unstable();
  producers.keep_at_most(services_.settings.kafka_protocol.max_producers_per_partition);
}

/// What the answer to a batch that came again says of its time.
Timestamp Partition::append_time_of(const ProducerBatch& batch) const {
  return topic_->settings.timestamp_type == TimestampType::log_append_time ? batch.timestamp : Timestamp{-1};
}

void Partition::completed(std::uint64_t number, Errc result) {
  // An answer that is taken for another's acknowledges what is not there.
  assert(!pending_.empty() && pending_.front().number == number && "the journal answers in the order of the appends");
  // Retries of a batch wait behind it in the same queue; they share its fate.
  finish_front(result);
  while (!pending_.empty() && pending_.front().duplicate_of_pending) finish_front(result);
  if (result == Errc::none) wake_readers();
  tell_if_drained();
}

void Partition::tell_if_drained() {
  if (pending_.empty() && staged_.empty())
    for (auto& promise : std::exchange(drained_, {})) promise.deliver(PartitionsDrained{});
}

void Partition::finish_front(Errc result) {
  Pending pending = std::move(pending_.front());
  pending_.pop_front();
  Appended answer{result, pending.base_offset, pending.log_append_time, log_start(), {}, {}};
  if (result == Errc::none && !pending.duplicate_of_pending) {
    high_watermark_ = Offset{pending.last_offset.value + 1};
    if (!pending.published.once.names.empty() && (services_.is_replicated() || calls::encodes_local_calls()))
      for (const std::uint64_t name : names_here(pending.published.once)) services_.recent_names.add(name);
    if (pending.is_marker) find_first_unstable();
    return publish(pending, answer);
  }
  if (result == Errc::none) return answer_retry(pending.published, pending.transactional, pending.promise, answer);
  if (pending.transactional) find_first_unstable();
  if (!pending.duplicate_of_pending) {
    revoke_names(pending.published.once);
    if (const auto header = peek_batch_header(pending.published.batch.span())) put_off(*header);
  }
  answer.base_offset = Offset{-1};
  answer.reason = to_string(result);
  pending.promise.deliver(answer);
}

void Partition::publish(Pending& pending, const Appended& answer) {
  if (pending.copied_from) publish_copied_transaction(pending.published.batch, *pending.copied_from);
  if (topic_->internal || pending.is_marker) return pending.promise.deliver(answer);
  if (services_.cold && topic_->settings.is_tiered())
    services_.cold->note_appended(placement_.id, pending.published.batch.size());
  LoopMetrics& metrics = services_.metrics;
  metrics.records_appended += static_cast<std::uint64_t>(pending.last_offset.value - pending.base_offset.value + 1);
  metrics.bytes_appended += pending.published.batch.size();
  metrics.append.add_us(turn_began_us - pending.arrived_us);
  if (services_.spans) [[unlikely]] {
    const auto& all = topic_->partitions;
    const auto own =
        std::partition_point(all.begin(), all.end(), [this](const auto& each) { return each.id < placement_.id; });
    services_.spans->note_batches(SpanRecorder::Step::append, 0, topic_->name,
                                  static_cast<std::int32_t>(own - all.begin()), pending.published.batch, 0,
                                  pending.arrived_us);
  }
  if (pending.transactional) return pending.promise.deliver(answer);  // until PublishCommitted
  if (pending.is_for_nobody) return pending.promise.deliver(answer);
  route(pending.published, pending.arrived_us, pending.promise, answer);
}

// -- names of QoS 2 messages ------------------------------------------------------------------------------------------

bool Partition::is_stored(const AppendBatch& request) const {
  // A probe without names is from a sender that has found the batch in the log itself, and only wants it routed.
  if (request.once.is_probe && request.once.names.empty()) return true;
  // The topic may have got more partitions since the first try.
  return std::ranges::any_of(topic_->partitions, [&](const PartitionPlacement& each) {
    const std::uint64_t name = PublishNames::in_partition(request.once.of(0), each.id);
    return services_.publish_names.has(name) || services_.recent_names.contains(name);
  });
}

/// A retry waits for the outcome of a first copy. A first copy that comes last is from a fenced node, and is refused.
bool Partition::is_racing_with_copy(const OnceNames& once) const {
  const std::vector<std::uint64_t> names = names_here(once);
  if (!once.again)
    return std::ranges::any_of(names, [this](auto name) { return services_.recent_names.contains(name); });
  return services_.is_replicated() && !names.empty() && std::ranges::any_of(pending_, [&](const Pending& each) {
           return std::ranges::count(names_here(each.published.once), names.front()) > 0;
         });
}

std::vector<std::uint64_t> Partition::names_here(const OnceNames& once) const {
  std::vector<std::uint64_t> names;
  for (std::size_t i = 0; i < once.names.size() / sizeof(std::uint64_t); ++i)
    if (const std::uint64_t name = once.of(i)) names.push_back(PublishNames::in_partition(name, placement_.id));
  return names;
}

Errc Partition::note_names(const OnceNames& once, Offset offset) {
  if (once.names.empty()) return Errc::none;
  return services_.publish_names.note(log_, names_here(once), services_.expiry_clock.now(), {placement_.id, offset});
}

void Partition::revoke_names(const OnceNames& once) {
  if (!once.names.empty()) services_.publish_names.revoke(log_, names_here(once), services_.expiry_clock.now());
}

// -- life -------------------------------------------------------------------------------------------------------------

void Partition::removed() {
  Appended gone;
  gone.error = Errc::unknown_partition;
  for (auto& pending : pending_) pending.promise.deliver(gone);
  pending_.clear();
  refuse_staged(gone.error, {});
  for (const auto& [_, retaining] : retaining_)
    send(retaining.receipt.waiter, MessagesStored{retaining.receipt.token, Errc::unknown_outcome});
  quit();
}

/// Woken readers ask again: they learn that the topic is gone, or have a partition started that has failed.
void Partition::on_exit() {
  for (auto& [id, parked] : std::exchange(parked_, {})) send(parked.target, Wake{parked.token});
  remote_routing_.reset();
  Pinned::on_exit();
}

void Partition::rest() {
  // Whoever had the handle has let go of it before Rest was sent, so nothing new comes. What came before it is finished
  // first; parked readers ask again, and the host starts the partition anew for them when this actor has ended. Those
  // of a guest would do so without end.
  if (!guest_of_ || tenure_ != services_.tenure_of(placement_.shard))
    for (auto& [id, parked] : std::exchange(parked_, {})) send(parked.target, Wake{parked.token});
  const auto has_finished = [this] {
    // The retained store of a node that has grown does not answer once its shard has left.
    const bool awaits_services = !staged_.empty() || reading_ != 0 || (!retaining_.empty() && !services_.is_in_cluster);
    return pending_.empty() && storing_.empty() && !awaits_services;
  };
  if (!has_finished()) {
    idle_timer_ = when(has_finished, [this] { rest(); });
    return;
  }
  for (auto& [id, parked] : std::exchange(parked_, {})) guest_of_->keep(placement_.id, std::move(parked));
  quit();
}

void Partition::watch_idleness() {
  uses_at_last_look_ = uses_;
  idle_timer_ = after(guest_of_ ? kGuestIdleMs : services_.settings.storage.idle_partition_timeout_ms, [this] {
    forget_ended_readers();
    const bool idle = uses_ == uses_at_last_look_ && pending_.empty() && (parked_.empty() || guest_of_) &&
                      reading_ == 0 && storing_.empty() && retaining_.empty() && staged_.empty();
    if (idle)
      send(host_, PartitionIdle{placement_.id});
    else
      watch_idleness();
  });
}

}  // namespace braid
