// Braid, Apache-2.0.
//
// Produce: one record batch per partition, each appended on its own. The batch's bytes go to the partition as the slice
// of the receive block that they are; the partition judges and stamps them. Those of a transaction go there by way of
// its coordinator.
#include <map>

#include "actors/core/inflation.hpp"
#include "actors/core/spans.hpp"
#include "actors/kafka/handlers/delaying.hpp"
#include "actors/kafka/handlers/handlers.hpp"
#include "actors/kafka/handlers/transaction_errors.hpp"
#include "actors/kafka/hooked_records.hpp"
#include "actors/kafka/large_requests.hpp"
#include "actors/kafka/leader_hint.hpp"
#include "actors/kafka/old_news.hpp"
#include "actors/kafka/prepared_batch.hpp"
#include "actors/kafka/produce_batch.hpp"
#include "actors/kafka/record_count.hpp"
#include "actors/kafka/session.hpp"
#include "model/record_batch.hpp"

namespace braid::kafka {

namespace {

constexpr std::int16_t kNoAcks = 0, kLeaderAck = 1, kAllAcks = -1;
constexpr std::int16_t kFirstProduceWithIds = 13, kFirstProduceWithLeaderHints = 10, kFirstProduceThatEnrols = 12;

/// Of one connection, which keeps some fifteen kilobytes for them at most.
constexpr std::size_t kMostPutOff = 256;
/// What session, partition and journal keep beside a batch until the disk has answered.
constexpr std::size_t kAppendBytes = 1024;
/// Topics and partitions of a request whose answer is written, and whose memory is freed, in a millisecond or two.
constexpr std::size_t kMostPlacesOnLoop = 10'000;
/// Of records, before a request's next batch is looked into on another thread.
constexpr std::size_t kMostLookedAtBytes = 4 * inflated_here_bytes, kUsualInflation = 16;
/// A request whose batches have grown by so much waits for their appends before it goes on.
constexpr std::size_t kMostGrowthBytes = 8u << 20;
constexpr std::int32_t kLookAtAppendsMs = 10;
/// A batch that comes this long after a refusal was sent by a producer that had heard of it.
constexpr std::int64_t kInFlightMs = 2000;

/// Refusals behind which a producer sends the same batch again.
bool is_for_now(ErrorCode error) {
  using enum ErrorCode;
  constexpr ErrorCode all[] = {kafka_storage_error,
                               not_enough_replicas,
                               not_leader_or_follower,
                               request_timed_out,
                               unknown_topic_or_partition,
                               unknown_topic_id,
                               coordinator_load_in_progress,
                               coordinator_not_available,
                               not_coordinator,
                               concurrent_transactions};
  return std::ranges::find(all, error) != std::end(all);
}

/// It is stored, and what goes with it has failed in a way that producers try again.
bool is_half_done(const Appended& appended) {
  constexpr Errc final[] = {Errc::none, Errc::invalid_record, Errc::batch_too_large, Errc::invalid_timestamp};
  return appended.base_offset.value >= 0 && std::ranges::find(final, appended.error) == std::end(final);
}

struct ProduceWork : std::enable_shared_from_this<ProduceWork> {
  Session& session;
  Call call;
  std::int16_t acks;
  const std::int64_t began_ms = session.loop().now_ms();
  ProduceResponse response;
  std::size_t left = 1;        ///< appends under way, and the handler itself
  ResponseQueue::Held held;    ///< when it is answered before they are done
  ResponseQueue::Held growth;  ///< by another codec, or by hooks
  bool failed = false, is_transactional = false;
  bool is_vast = false;                                                 ///< beyond kMostPlacesOnLoop
  bool may_not_be_late = false;                                         ///< see `have_sent_again`
  std::map<const ProduceResponse::Partition*, NumberedBatch> numbered;  ///< of idempotent producers

  ProduceWork(Session& its_session, const Call& its_call, std::int16_t its_acks)
      : session(its_session), call(its_call), acks(its_acks) {}

  void fail(ProduceResponse::Partition& place, ErrorCode error, std::string_view reason) {
    if (const NumberedBatch* batch = is_for_now(error) ? numbered_at(place) : nullptr)
      session.put_off_batches().note(*batch, session.loop().now_ms(), kMostPutOff);
    answer_with(place, error, reason);
  }
  const NumberedBatch* numbered_at(const ProduceResponse::Partition& place) const {
    const auto at = numbered.find(&place);
    return at == numbered.end() ? nullptr : &at->second;
  }
  bool would_overtake(const NumberedBatch* batch) {
    return batch && session.put_off_batches().would_overtake(*batch, session.loop().now_ms());
  }
  void answer_with(ProduceResponse::Partition& place, ErrorCode error, std::string_view reason) {
    failed = true;
    place.error_code = error;
    place.base_offset = -1;
    if (!reason.empty()) place.error_message = Text(reason);
  }
  void fail(ProduceResponse::Partition& place, const BatchRefusal& refusal) {
    fail(place, refusal.error, refusal.reason);
    for (const std::int32_t record : refusal.records) place.record_errors.push_back({record, Text(refusal.reason)});
  }
  /// `counted` is the topic if its min.insync.replicas applies to the request.
  void have(ProduceResponse::Partition& place, const PartitionPlacement& partition, const Appended& appended,
            const Topic* counted) {
    place.error_code = ErrorCode::none;
    place.base_offset = appended.base_offset.value;
    place.log_append_time_ms = appended.log_append_time.value;
    place.log_start_offset = appended.log_start.value;
    const NumberedBatch* const of_producer = numbered_at(place);
    // A single node may have answered the next batch already.
    if (of_producer && !session.access().member_status() && is_half_done(appended)) have_sent_again(appended.reason);
    if (appended.error != Errc::none)
      refused(place, partition, appended);
    else if (const NumberedBatch* batch = session.has_gap() ? numbered_at(place) : nullptr)
      session.close_gap(*batch);
    if (of_producer && appended.error == Errc::none) withhold_if_overtaking(place, *of_producer);
    if (counted && appended.error == Errc::none && session.access().has_lost_second_copy(*counted))
      answer_with(place, ErrorCode::not_enough_replicas_after_append, kOneCopyOnly);
    one_done();
  }
  /// A batch that was refused for now may be stored all the same, here or by a former leader, and then only its retry
  /// brings it to the subscribers. But librdkafka takes a later batch's success for that of all before it, and sends
  /// those no more. So the later one has to come again too. A transaction is routed at its commit.
  void withhold_if_overtaking(ProduceResponse::Partition& place, const NumberedBatch& batch) {
    if (!is_transactional && session.put_off_batches().put_off_behind(batch, began_ms - kInFlightMs))
      answer_with(place, ErrorCode::request_timed_out, "it is stored, but the previous batch has to be sent again");
  }
  void refused(ProduceResponse::Partition& place, const PartitionPlacement& partition, const Appended& appended) {
    const NumberedBatch* behind_gap = appended.error == Errc::out_of_order_sequence ? numbered_at(place) : nullptr;
    if (behind_gap && (would_overtake(behind_gap) || may_gap_close(*behind_gap)))
      // In a cluster the usual cause is a leader move. Clients retry both errors in the same way.
      answer_with(place,
                  session.access().member_status() ? ErrorCode::not_leader_or_follower : ErrorCode::kafka_storage_error,
                  "the previous batch has not arrived yet");
    else
      fail(place, to_error_code(appended.error), appended.reason);
    place.log_append_time_ms = -1;
    for (const RecordFault& fault : appended.faults) place.record_errors.push_back({fault.index, Text(fault.reason)});
    if (call.version >= kFirstProduceWithLeaderHints && wants_leader(place.error_code))
      add_leader_hint(session, partition, response, place);
  }
  /// Told of a gap, librdkafka begins a new epoch in all partitions, and so doubles what a leader that is gone has left
  /// unanswered in any. Mostly the batch before was only refused for now: then both come again, in their order.
  bool may_gap_close(const NumberedBatch& behind) {
    return session.access().member_status() && !session.has_gap_lasted(behind);
  }
  void asked_all(std::int32_t timeout_ms) {
    if (acks != kNoAcks && timeout_ms > 0)
      session.set_deadline(call, timeout_ms, [self = shared_from_this()] { self->answer_late(); });
    one_done();
  }
  void answer_late() {
    held = session.hold_beyond_answer(call);
    // A vast answer would have to be written on the loop, where replies still change it.
    may_not_be_late || is_vast ? have_sent_again("it did not finish in time") : session.respond(call, response);
  }
  /// For an idempotent producer, in the place of an error of which its partition knows nothing. The next batch could
  /// succeed, which librdkafka takes for an acknowledgement of all before it.
  void have_sent_again(std::string_view why) { session.disconnect("a batch must be resent: " + std::string(why)); }
  void count_growth(std::size_t bytes) { growth.bytes += session.hold_bytes(bytes).bytes; }
  void release_growth() {
    if (growth.bytes > 0) session.release_held(std::exchange(growth, {}));
  }
  void one_done() {
    if (--left > 0) return;
    release_growth();
    free_elsewhere(numbered);
    if (!is_vast && ends_for_old_news(session, response.responses, &ProduceResponse::Topic::partition_responses))
      return;
    if (session.is_open(call)) return is_vast ? answer_elsewhere() : session.respond(call, response);
    free_elsewhere(response);
    session.release_held(held);
    // A producer that waits for no answer learns of a failure by the end of the connection only.
    if (failed && acks == kNoAcks) session.disconnect("a Produce with acks=0 failed");
  }
  void answer_elsewhere() {
    session.drop_deadline(call);
    respond_with(session, call, kMostPlacesOnLoop, [all = std::move(response)]() mutable { return std::move(all); });
  }
  template <class Part>
  void free_elsewhere(Part& part) {
    if (is_vast) session.loop().offload([gone = std::move(part)]() mutable { gone = Part{}; }, [] {});
  }
};

/// Why nothing of the request can be taken.
ErrorCode check_request(const ProduceRequest& request) {
  if (request.acks != kNoAcks && request.acks != kLeaderAck && request.acks != kAllAcks)
    return ErrorCode::invalid_required_acks;
  return ErrorCode::none;
}

bool is_compressed(const Bytes& batch) {
  const auto header = peek_batch_header(batch.span());
  return header && header->compression() != Compression::none;
}

bool is_idempotent(const Bytes& batch) {
  const auto header = peek_batch_header(batch.span());
  return header && header->has_producer();
}

/// Gives the batches of a request to their partitions, one after the other.
class Appender {
 public:
  Appender(std::shared_ptr<ProduceWork> work, ProduceRequest request)
      : work_(std::move(work)), refused_(check_request(request)), request_(std::move(request)) {
    // Places in the response are made one by one, and stay where they are: appends refer to them.
    work_->response.responses.reserve(request_.topic_data.size());
    if (request_.transactional_id) {
      transaction_ = std::make_shared<OpenTransaction>(
          work_->session.access().open_transaction(Verb::write, request_.transactional_id->view()));
      if (transaction_->is_denied()) refused_ = transaction_->error;
    }
    if (const auto excess = refused_ == ErrorCode::none ? work_->session.access().check_disk() : std::nullopt) {
      refused_ = ErrorCode::policy_violation;
      reason_ = excess->account->is_user() ? "the user has reached its limit max_disk_bytes"
                                           : "the tenant has reached its limit max_disk_bytes";
    }
    if (refused_ != ErrorCode::none || !work_->session.services().disk_space->low()) return;
    if (!work_->session.leads_any()) return;
    // Every client tries this one again, for as long as it was told to (delivery.timeout.ms).
    refused_ = ErrorCode::kafka_storage_error;
    reason_ = "the broker is low on disk space";
    work_->session.hold_back_producer();
  }

  Next operator()() {
    if (prepared_) return append_prepared();
    if (hooked_) return pass_hooks();
    if (t_ == request_.topic_data.size()) {
      work_->free_elsewhere(request_.topic_data);
      work_->asked_all(request_.timeout_ms);
      return {.more = false};
    }
    if (work_->growth.bytes > kMostGrowthBytes && refused_ == ErrorCode::none) {
      if (work_->left > 1) return pause();
      work_->release_growth();
    }
    ProduceRequest::Topic& given = request_.topic_data[t_];
    if (p_ == 0) begin(given);
    if (p_ == given.partition_data.size()) {
      ++t_;
      p_ = 0;
      return {};
    }
    return append(given.partition_data[p_]);
  }

 private:
  bool by_id() const { return work_->call.version >= kFirstProduceWithIds; }
  ProduceResponse::Partition& place() { return work_->response.responses[t_].partition_responses[p_]; }

  void begin(const ProduceRequest::Topic& given) {
    ProduceResponse::Topic& topic = work_->response.responses.emplace_back();
    topic.name = given.name;
    topic.topic_id = given.topic_id;
    topic.partition_responses.reserve(given.partition_data.size());
    Access& access = work_->session.access();
    known_ =
        by_id() ? access.open_topic(Verb::write, given.topic_id) : access.open_topic(Verb::write, given.name.view());
  }

  Next fail(ErrorCode error, std::string_view reason = {}) {
    work_->fail(place(), error, reason);
    ++p_;
    return {};
  }

  Next fail(const BatchRefusal& refusal) {
    work_->fail(place(), refusal);
    ++p_;
    return {};
  }

  /// As its partition would.
  Next refuse(Errc error, const std::string& reason = {}, const std::vector<RecordFault>& faults = {}) {
    work_->refused(place(), *known_.partition(place().index),
                   {error, Offset{-1}, Timestamp{-1}, Offset{-1}, reason, faults});
    ++p_;
    return {};
  }

  /// By what the request calls the topic, since this node may not know it yet.
  const NumberedBatch* note_numbers(const Bytes& batch) {
    const auto header = peek_batch_header(batch.span());
    if (!header || !header->has_producer()) return nullptr;
    const ProduceRequest::Topic& topic = request_.topic_data[t_];
    const auto& id = topic.topic_id.bytes;
    const std::string_view name =
        by_id() ? std::string_view(reinterpret_cast<const char*>(id.data()), id.size()) : topic.name.view();
    const std::uint64_t where = std::hash<std::string_view>{}(name) + (static_cast<std::uint64_t>(place().index) << 40);
    return &work_->numbered.emplace(&place(), NumberedBatch(*header, where)).first->second;
  }

  Next append(ProduceRequest::Partition& data) {
    work_->response.responses[t_].partition_responses.emplace_back().index = data.index;
    Bytes batch = data.records ? data.records->joined() : Bytes{};
    work_->is_transactional = transaction_ != nullptr;
    follows_put_off_ = work_->would_overtake(note_numbers(batch));
    if (refused_ != ErrorCode::none) return fail(refused_, reason_);
    if (!known_.partition(data.index)) return fail(known_.error());
    if (known_->internal) return fail(ErrorCode::invalid_topic_exception, "the topic belongs to the broker");
    if (is_in_cluster_ && !work_->session.access().leads(known_.partition(data.index)->shard))
      return refuse(Errc::not_leader);
    if (request_.acks == kAllAcks &&
        work_->session.access().has_fewer_in_sync(*known_, known_.partition(data.index)->shard))
      return fail(ErrorCode::not_enough_replicas, "fewer replicas are in sync than min.insync.replicas");
    BatchRefusal refusal = check_form(batch, work_->call.version, transaction_ != nullptr);
    if (refusal.error == ErrorCode::none) refusal = work_->session.first_batches().check(batch);
    if (refusal.error != ErrorCode::none) return fail(refusal);
    judged_.reset();
    if (const Hooks* hooks = work_->session.services().store_hooks; !hooks || !hooks->looks_at(known_->name))
      return prepare(std::move(batch));
    hooked_ = std::make_shared<HookedProduce>(HookedProduce::Producer::of(work_->session), known_.ref(),
                                              work_->session.access().name_of(*known_), data.index, std::move(batch),
                                              request_.acks != kNoAcks);
    return {};
  }

  Next pass_hooks() {
    HookedProduce& hooked = *hooked_;
    if (Next next = hooked.step(); next.more) return next;
    judged_ = std::move(hooked_);
    if (hooked.is_put_off() && is_idempotent(hooked.batch()))
      return work_->have_sent_again(hooked.refusal().reason), Next{.more = false};
    if (hooked.refusal().error != ErrorCode::none) return fail(hooked.refusal());
    work_->count_growth(hooked.grown_bytes());
    return hooked.is_empty() ? send(hooked.batch()) : prepare(hooked.batch());
  }

  Next prepare(Bytes batch) {
    const Settings& settings = work_->session.services().settings;
    const bool delays = takes_delays(settings.kafka_protocol, known_->name),
               is_checked = judged_ && judged_->is_changed();
    const bool checks = (settings.kafka_protocol.check_compressed_batches || limits_early_records(known_->settings)) &&
                        !is_checked && (is_compressed(batch) || wants_other_codec(known_->settings, batch));
    const std::size_t here_bytes = take_look(batch);
    if (!delays && !checks && !wants_other_codec(known_->settings, batch) && supply_max_timestamp(batch, here_bytes)) {
      if (!known_->settings.compacts()) return send(std::move(batch));
      if (const auto keys = check_keys(batch, here_bytes))
        return keys->error == ErrorCode::none ? send(std::move(batch)) : fail(*keys);
    }
    looked_at_bytes_ = 0;
    const DelayTerms terms{*known_,
                           place().index,
                           work_->session.loop().wall_clock(),
                           max_inflated_bytes(known_->settings, work_->session.services().budget),
                           settings.limits.max_delay_ms,
                           is_checked};
    prepared_ = std::make_shared<PreparedBatch>(PreparedBatch{known_.ref(), terms, checks, delays, std::move(batch)});
    return {.elsewhere = [one = prepared_] { one->prepare(); }};
  }

  /// How much of it may be looked at on the loop. By its size, since a read may bring many requests.
  std::size_t take_look(const Bytes& batch) {
    const std::size_t wanted = batch.size() * (is_compressed(batch) ? kUsualInflation : 1);
    const std::size_t bytes = std::min({wanted, inflated_here_bytes, kMostLookedAtBytes - looked_at_bytes_});
    looked_at_bytes_ += bytes;
    return bytes;
  }

  Next append_prepared() {
    const std::shared_ptr<PreparedBatch> done = std::move(prepared_);
    if (done->refusal.error != ErrorCode::none) return fail(done->refusal);
    if (const CheckedBatch& checked = done->checked; checked.error != Errc::none)
      return refuse(checked.error, checked.reason, checked.faults);
    work_->count_growth(done->grown_bytes());
    return send(std::move(done->batch), std::move(done->delayed));
  }

  /// This one ends, and a successor goes on. The time is the request's.
  Next pause() {
    if (request_.acks != kNoAcks && request_.timeout_ms > 0) {
      if (request_.timeout_ms <= kLookAtAppendsMs) return refused_ = ErrorCode::request_timed_out, Next{};
      request_.timeout_ms -= kLookAtAppendsMs;
    }
    Session& session = work_->session;
    session.hold_requests();
    session.loop().after(kLookAtAppendsMs, session.guard([&session, successor = std::move(*this)]() mutable {
      if (session.is_ended()) return;
      in_slices(session, std::move(successor));
      session.release_requests();
    }));
    return {.more = false};
  }

  Next send(Bytes batch, std::vector<DelayedRecords> delayed = {}) {
    // Until it is known better: this is what the request's deadline answers with.
    place().error_code = ErrorCode::request_timed_out;
    place().base_offset = -1;
    ++work_->left;
    const OpenPartition partition = *known_.partition(place().index);
    AppendBatch append;
    const std::uint64_t records = count_records(batch);
    if (SpanRecorder* spans = work_->session.services().spans) [[unlikely]]
      spans->note_batches(SpanRecorder::Step::receive, work_->session.id(), known_->name, place().index, batch);
    append.batch = std::move(batch);
    append.source = &work_->session;
    append.begins_at_zero = follows_put_off_;  // a partition that knows the producer finds the gap by itself
    const bool counts_copies = request_.acks == kAllAcks && known_->settings.min_in_sync_replicas > 1;
    auto have = [work = work_, t = t_, p = p_, partition, records,
                 counted = counts_copies ? known_.ref() : TopicRef()](const Appended& appended) {
      if (appended.error == Errc::none) work->session.services().metrics.kafka_produced += records;
      work->have(work->response.responses[t].partition_responses[p], partition, appended, counted.get());
    };
    append.trusted = judged_ && judged_->is_changed();
    const bool is_in_transaction = transaction_ && peek_batch_header(append.batch.span())->is_transactional();
    if (!delayed.empty() || has_hooks_to_finish())
      send_with_more(partition, std::move(append), std::move(delayed), is_in_transaction, std::move(have));
    else if (is_in_transaction)
      send_in_transaction(std::move(append), std::move(have));
    else
      partition.request(&work_->session, std::move(append), std::move(have));
    ++p_;
    return {};
  }

  bool has_hooks_to_finish() const { return judged_ && (judged_->held || !judged_->routed.empty()); }

  /// Of a batch whose answer waits for more than its partition.
  void send_with_more(const OpenPartition& partition, AppendBatch append, std::vector<DelayedRecords> delayed,
                      bool is_in_transaction, std::function<void(const Appended&)> have) {
    if (is_idempotent(append.batch)) {
      work_->may_not_be_late = true;
      have = [work = work_, have](const Appended& all) {
        is_half_done(all) ? work->have_sent_again(all.reason) : have(all);
      };
    }
    if (has_hooks_to_finish())
      have = [judged = judged_, work = work_, have](const Appended& own) {
        finish_hooked(work->session, *judged, own, have);
      };
    if (!delayed.empty()) return send_and_delay(partition, std::move(append), std::move(delayed), std::move(have));
    if (is_in_transaction) return send_in_transaction(std::move(append), std::move(have));
    partition.request(&work_->session, std::move(append), std::move(have));
  }

  /// In this order, so that nothing waits of a batch that its partition refuses.
  void send_and_delay(const OpenPartition& partition, AppendBatch append, std::vector<DelayedRecords> delayed,
                      std::function<void(const Appended&)> have) {
    append.trusted = true;
    const auto delaying = std::make_shared<Delaying>(work_->session, work_->session.access().delays(known_),
                                                     std::move(delayed), std::move(have));
    partition.request(&work_->session, std::move(append), [delaying](const Appended& appended) {
      delaying->appended = appended;
      delaying->go_on();
    });
  }

  void send_in_transaction(AppendBatch append, std::function<void(const Appended&)> have) {
    const BatchHeader header = *peek_batch_header(append.batch.span());
    const TransactionalProducer producer{
        {}, {header.producer_id, header.producer_epoch}, work_->call.version >= kFirstProduceThatEnrols};
    append.begins_at_zero |= producer.ends_epochs;
    // The next one may leave before the coordinator's refusal is here, so until the answer it counts as put off.
    const NumberedBatch* numbered = producer.ends_epochs ? nullptr : work_->numbered_at(place());
    if (numbered) work_->session.put_off_batches().note(*numbered, work_->session.loop().now_ms(), kMostPutOff);
    AppendInTransaction request{producer, known_.ref(), place().index, std::move(append)};
    const auto answered = [work = work_, t = t_, p = p_, have,
                           is_noted = numbered != nullptr](const AppendedInTransaction& answer) {
      ProduceResponse::Partition& place = work->response.responses[t].partition_responses[p];
      if (is_noted) work->would_overtake(work->numbered_at(place));  // it is awaited no more
      if (answer.error == ErrorCode::none) return have(answer.appended);
      work->fail(place, transaction_error(work->call, answer.error),
                 "the transaction's coordinator says: " + std::string(to_string(answer.error)));
      work->one_done();
    };
    Session& session = work_->session;
    if (!calls::RemoteCoordinators::are_needed(*transaction_))
      return session.ask_coordinator<AppendedInTransaction>(*transaction_, std::move(request), answered);
    request.producer.id = transaction_->id;
    session.access().remote_coordinators().append_in_transaction(&session, request, answered);
  }

  std::shared_ptr<ProduceWork> work_;
  const bool is_in_cluster_ = work_->session.services().is_in_cluster;
  ErrorCode refused_;
  std::string_view reason_;
  ProduceRequest request_;
  std::size_t t_ = 0, p_ = 0;  ///< topic and partition that are next
  OpenTopic known_;
  bool follows_put_off_ = false;  ///< the batch at hand
  std::size_t looked_at_bytes_ = 0;
  std::shared_ptr<PreparedBatch> prepared_;
  std::shared_ptr<HookedProduce> hooked_, judged_;      ///< the batch while hooks look at it, and behind that
  std::shared_ptr<const OpenTransaction> transaction_;  ///< null without a transactional id
};

}  // namespace

void produce(Session& session, const Call& call, ProduceRequest request) {
  const auto work = std::make_shared<ProduceWork>(session, call, request.acks);
  std::size_t batches = 0;
  for (const ProduceRequest::Topic& topic : request.topic_data) batches += topic.partition_data.size();
  work->is_vast = request.topic_data.size() + batches > kMostPlacesOnLoop;
  session.count_more(call, std::min(batches, call.request_bytes / kBatchHeaderBytes) * kAppendBytes);
  if (request.acks == kNoAcks) {
    work->held = session.hold_beyond_answer(call);
    session.respond_nothing(call);
  }
  in_slices(session, Appender(work, std::move(request)));
}

}  // namespace braid::kafka
