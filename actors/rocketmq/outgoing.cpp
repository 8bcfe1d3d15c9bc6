// Braid, Apache-2.0.
#include "actors/rocketmq/outgoing.hpp"

#include <fmt/format.h>

#include "actors/hooks/hooks.hpp"
#include "actors/queues/delayed_batch.hpp"
#include "actors/rocketmq/handlers.hpp"
#include "actors/rocketmq/memberships.hpp"
#include "codecs/rocketmq/names.hpp"
#include "codecs/rocketmq/records.hpp"
#include "config/delay_levels.hpp"
#include "model/recompression.hpp"

namespace braid::rocketmq {
namespace {

constexpr std::size_t kPreparedHereBytes = 16 << 10;

Result<Bytes, std::string> make_batch(std::vector<Message>& messages, std::int64_t system_flags, std::size_t max_bytes,
                                      Timestamp time) {
  BatchBuilder batch(max_bytes);
  for (Message& each : messages) {
    if (is_compressed(system_flags)) {
      auto plain = inflate_body(each.body, system_flags, max_bytes);
      if (!plain) return plain;
      each.body = std::move(*plain);
    }
    if (!add_record(batch, each, time))
      return Unexpected{
          fmt::format("the request is larger than the topic's max.message.bytes, which is {}", max_bytes)};
  }
  return batch.finish();
}

class Preparation : public std::enable_shared_from_this<Preparation> {
 public:
  Preparation(Session& session, OpenQueue queue, Outgoing outgoing)
      : session_(session), queue_(std::move(queue)), outgoing_(std::move(outgoing)) {}

  void begin() {
    session_.hold();
    const auto made = std::make_shared<Result<Bytes, std::string>>(Bytes());
    const auto work = [made, messages = std::make_shared<std::vector<Message>>(std::move(outgoing_.messages)),
                       flags = outgoing_.system_flags,
                       max_bytes = static_cast<std::size_t>(queue_.topic->settings.max_message_bytes),
                       time = Timestamp(session_.loop().wall_clock().value + outgoing_.delay_ms)] {
      *made = make_batch(*messages, flags, max_bytes, time);
    };
    session_.compute(call().bytes <= kPreparedHereBytes && !is_compressed(outgoing_.system_flags), work,
                     [self = shared_from_this(), made] {
                       *made ? self->admit(**made) : self->give_up({ResponseCode::message_illegal, made->error()});
                     });
  }

 private:
  using Part = std::pair<OpenQueue, Bytes>;

  Call& call() { return outgoing_.receipt.call; }

  void give_up(const Refusal& refusal) {
    session_.refuse(call(), refusal);
    session_.release();
  }

  void admit(const Bytes& batch) {
    session_.recount(call(), std::max(call().bytes, batch.size()));
    session_.admit(queue_.topic, call().is_oneway ? Feedback::none : Feedback::refusals, batch,
                   [self = shared_from_this()](const HookedRecords& judged) { self->take_judged(judged); });
  }

  void take_judged(const HookedRecords& judged) {
    if (judged.must_retry) return give_up({ResponseCode::not_available, judged.reason});
    if (judged.denied != 0) return give_up({ResponseCode::no_permission, judged.reason});
    if (judged.refused != 0) return give_up({ResponseCode::message_illegal, judged.reason});
    if (read_batch_header(judged.records)->record_count != 0) parts_.emplace_back(queue_, judged.records);
    for (const auto& [target, batch] : judged.routed) {
      const std::string name(session_.access.log().name_of(*target));
      const auto queue = session_.access.open_queue(Verb::write, rocketmq_topic_of(name),
                                                    queue_.name.id % std::ssize(target->partitions));
      if (!queue) return give_up(queue.error());
      parts_.emplace_back(*queue, batch);
    }
    compress();
  }

  /// A topic may ask for a codec.
  void compress() {
    const auto batches = std::make_shared<std::vector<std::pair<TopicRef, Bytes>>>();
    bool is_small = true;
    for (const auto& [queue, batch] : parts_) {
      batches->emplace_back(queue.topic.ref(), batch);
      is_small &= queue.topic->settings.compression.value_or(Compression::none) == Compression::none;
    }
    const auto work = [batches] {
      for (auto& [topic, batch] : *batches)
        if (const Compression codec = topic->settings.compression.value_or(Compression::none);
            codec != Compression::none)
          batch = recompress(batch, *read_batch_header(batch), codec, topic->settings.compression_level(), batch.size())
                      .value_or(batch);
    };
    session_.compute(is_small, work, [self = shared_from_this(), batches] {
      for (std::size_t i = 0; i < batches->size(); ++i) self->parts_[i].second = std::move((*batches)[i].second);
      self->send_parts();
      self->session_.release();
    });
  }

  void send_parts() {
    if (outgoing_.producer_group && !parts_.empty()) return prepare_transaction();
    for (auto& [queue, batch] : std::exchange(parts_, {})) {
      ++missing_;
      if (outgoing_.delay_ms != 0) {
        delay(queue, batch);
        continue;
      }
      append(session_, queue, std::move(batch),
             [self = shared_from_this(), id = queue.partition.id](const auto& first) {
               if (first && id == self->queue_.partition.id) self->location_ = {id.value, *first};
               self->finish_part(first ? std::nullopt : std::optional(first.error()));
             });
    }
    finish_part({});
  }

  void delay(const OpenQueue& queue, const Bytes& batch) {
    const auto taken = [self = shared_from_this()](bool is_taken) {
      LoopMetrics& metrics = self->session_.services.metrics;
      ++(is_taken ? metrics.delayed_taken : metrics.delayed_refused);
      self->finish_part(is_taken
                            ? std::nullopt
                            : std::optional(Refusal{
                                  ResponseCode::not_available,
                                  "a delayed message cannot be stored now, or limits.max_delayed_bytes is reached"}));
    };
    ask(
        &session_, session_.access.log().delays(queue.topic),
        delay_for_partition(queue.topic->id, queue.name.id, rounded_delay_ms(outgoing_.delay_ms), batch,
                            session_.loop().wall_clock()),
        [taken](const Published& reply) { taken(reply.error == QueueErrc::none && reply.refused.empty()); },
        [taken](const caf::error&) { taken(false); });
  }

  void prepare_transaction() {
    const std::int64_t usual_ms = session_.services.settings.rocketmq_protocol.transaction_timeout_ms;
    HalfMessage half{
        queue_.name,
        {},
        session_.loop().wall_clock().value + (outgoing_.check_after_ms != 0 ? outgoing_.check_after_ms : usual_ms)};
    for (const auto& [queue, batch] : std::exchange(parts_, {}))
      half.parts.push_back({queue.topic->id, queue.name.id, batch});
    session_.memberships().add_producer(*outgoing_.producer_group);
    session_.access.ask_state<Prepare>(
        session_, *outgoing_.producer_group, {std::move(half)}, [self = shared_from_this()](const auto& id) {
          self->location_.offset = id.value_or(0);
          self->finish_part(id ? std::nullopt : std::optional(Refusal{ResponseCode::not_available, id.error()}));
        });
  }

  void finish_part(std::optional<Refusal> refusal) {
    if (refusal) refusal_ = std::move(refusal);
    if (--missing_ == 0)
      refusal_ ? session_.refuse(call(), *refusal_) : confirm(session_, outgoing_.receipt, queue_.name.id, location_);
  }

  Session& session_;
  const OpenQueue queue_;
  Outgoing outgoing_;
  std::vector<Part> parts_;
  std::size_t missing_ = 1;
  Location location_;
  std::optional<Refusal> refusal_;
};

}  // namespace

std::int64_t delay_of_level(const Session& session, std::int64_t level) {
  const std::vector<std::int64_t> levels = parse_delay_levels(session.services.settings.rocketmq_protocol.delay_levels);
  return levels.at(static_cast<std::size_t>(std::clamp<std::int64_t>(level, 1, std::ssize(levels)) - 1));
}

void append(Session& session, const OpenQueue& queue, Bytes batch,
            std::function<void(Result<std::int64_t, Refusal>)> done) {
  AppendBatch request;
  request.batch = std::move(batch);
  request.trusted = true;
  request.source = &session;
  queue.partition.request(
      &session, std::move(request),
      [&session, topic = queue.topic.ref(), done = std::move(done)](const Appended& appended) {
        if (appended.error == Errc::none && session.access.log().has_lost_second_copy(*topic))
          return done(Unexpected{Refusal{ResponseCode::not_available, std::string(kafka::kOneCopyOnly)}});
        if (appended.error == Errc::none) return done(appended.base_offset.value);
        if (appended.error != Errc::batch_too_large && appended.error != Errc::invalid_record)
          return done(Unexpected{unavailable(appended.error)});
        done(Unexpected{Refusal{ResponseCode::message_illegal,
                                appended.reason.empty() ? std::string(to_string(appended.error)) : appended.reason}});
      });
}

void confirm(Session& session, const Receipt& receipt, std::int32_t queue, Location first) {
  LoopMetrics& metrics = session.services.metrics;
  metrics.rocketmq_produced += receipt.count;
  metrics.rocketmq_send.add_us(session.loop().now_us() - receipt.began_us);
  if (receipt.call.is_oneway) return session.drop(receipt.call);
  const bool is_stored = first.partition != Location::kNoPartition;
  std::string ids = message_id(session.store_host(), first.physical());
  for (Location next = first; ++next.offset < first.offset + static_cast<std::int64_t>(receipt.count);)
    ids.append(1, ',').append(message_id(session.store_host(), next.physical()));
  Fields fields{{"msgId", std::move(ids)},
                {"queueId", std::to_string(queue)},
                {"queueOffset", std::to_string(is_stored ? first.offset : 0)}};
  if (!receipt.unique_key.empty()) fields.emplace_back("transactionId", receipt.unique_key);
  session.respond(receipt.call, ResponseCode::success, std::move(fields));
}

void prepare_and_store(Session& session, const OpenQueue& queue, Outgoing outgoing) {
  std::make_shared<Preparation>(session, queue, std::move(outgoing))->begin();
}

}  // namespace braid::rocketmq
