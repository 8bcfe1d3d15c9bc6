// Braid, Apache-2.0.
#include "actors/rocketmq/sends.hpp"

#include <fmt/format.h>

#include "actors/access/topic_creation.hpp"
#include "actors/hooks/hooks.hpp"
#include "actors/rocketmq/handlers.hpp"
#include "actors/rocketmq/memberships.hpp"
#include "codecs/rocketmq/names.hpp"
#include "codecs/rocketmq/records.hpp"
#include "config/units.hpp"

namespace braid::rocketmq {
namespace {

constexpr std::size_t kMaxGatheredBytes = 256 << 10;
/// The delay queues have one entry for each different delay, and RocketMQ's own timers are to the second.
constexpr std::int64_t kTimerStepMs = 100, kMaxTimerMs = std::int64_t{1} << 50;

/// The first version of the request has the long names.
class SendFields {
 public:
  explicit SendFields(const Command& request) : request_(request), is_long_(request.find("topic") != nullptr) {}
  std::string_view text(std::string_view name, std::string_view letter) const {
    return request_.text(is_long_ ? name : letter);
  }
  std::optional<std::int64_t> number(std::string_view name, std::string_view letter) const {
    return request_.number(is_long_ ? name : letter);
  }

 private:
  const Command& request_;
  const bool is_long_;
};

std::int64_t number_in(std::string_view properties, std::string_view name) {
  const std::string_view text = find_property(properties, name);
  return text.empty() ? 0 : std::clamp<std::int64_t>(parse_integer(text).value_or(0), 0, kMaxTimerMs);
}

std::int64_t requested_delay_ms(Session& session, std::string_view properties) {
  if (properties.find("DEL") == std::string_view::npos) return 0;
  if (const std::int64_t level = number_in(properties, property::delay_level)) return delay_of_level(session, level);
  std::int64_t delay_ms = 1000 * number_in(properties, property::timer_seconds);
  if (delay_ms == 0) delay_ms = number_in(properties, property::timer_ms);
  if (delay_ms == 0) delay_ms = number_in(properties, property::timer_at_ms) - session.loop().wall_clock().value;
  return delay_ms <= 0 ? 0 : (delay_ms + kTimerStepMs - 1) / kTimerStepMs * kTimerStepMs;
}

std::size_t gathering_bytes(const TopicSettings& topic) {
  return std::min(kMaxGatheredBytes, static_cast<std::size_t>(topic.max_message_bytes));
}

/// Returns an upper bound for the size of the request's batch. A key is in its record twice.
std::size_t most_bytes_of(const Outgoing& outgoing) {
  constexpr std::size_t kBytesBesideMessage = 128;
  std::size_t bytes = kBatchHeaderBytes;
  for (const Message& each : outgoing.messages)
    bytes += kBytesBesideMessage + each.body.size() + 3 * each.properties.size();
  return bytes;
}

Unexpected<Refusal> illegal(std::string text) {
  return Unexpected{Refusal{ResponseCode::message_illegal, std::move(text)}};
}

Result<Outgoing, Refusal> read_send(Session& session, const Call& call, const Command& request,
                                    const SendFields& fields) {
  Message message{request.body,
                  std::string(fields.text("properties", "i")),
                  static_cast<std::int32_t>(fields.number("flag", "h").value_or(0)),
                  static_cast<std::int32_t>(
                      std::clamp<std::int64_t>(fields.number("reconsumeTimes", "j").value_or(0), 0, INT32_MAX - 1)),
                  fields.number("bornTimestamp", "g").value_or(0),
                  session.client_host()};
  Outgoing outgoing{
      {call, session.loop().now_us(), std::string(find_property(message.properties, property::unique_key))}};
  outgoing.system_flags = fields.number("sysFlag", "f").value_or(0);
  if (fields.text("batch", "m") == "true" || request.code == static_cast<std::int32_t>(RequestCode::send_batch)) {
    message.properties.clear();
    auto messages = is_compressed(outgoing.system_flags) ? std::nullopt : decode_batch(request.body, message);
    if (!messages) return illegal("the batch is malformed, compressed, or has more than 10,000 messages");
    outgoing.messages = std::move(*messages);
    for (const Message& each : outgoing.messages)
      if (requested_delay_ms(session, each.properties) != 0) return illegal("a message of a batch cannot be delayed");
  } else if (find_property(message.properties, property::is_transactional) == "true" && message.reconsume_times == 0) {
    auto group = session.access.open_producer_group(find_property(message.properties, property::producer_group));
    if (!group) return Unexpected{group.error()};
    outgoing.producer_group = std::move(*group);
    outgoing.check_after_ms = 1000 * number_in(message.properties, property::check_after_seconds);
    outgoing.messages.push_back(std::move(message));
  } else {
    outgoing.delay_ms = requested_delay_ms(session, message.properties);
    outgoing.messages.push_back(std::move(message));
  }
  for (const Message& each : outgoing.messages)
    if (each.properties.size() > kMaxPropertyBytes)
      return illegal("a message's properties are longer than 32,767 bytes");
  outgoing.receipt.count = outgoing.messages.size();
  return outgoing;
}

}  // namespace

void Sends::take(const Call& call, const Command& request) {
  const SendFields fields(request);
  auto outgoing = read_send(session_, call, request, fields);
  if (is_refused(session_, call, outgoing)) return;
  const std::string topic(fields.text("topic", "b"));
  if (const auto name = group_of_retry_topic(topic)) {
    // Orderly consumers send a message here when they give up on it, and others when a send-back has failed.
    const auto group = session_.access.open_group(Verb::read, *name);
    if (is_refused(session_, call, group)) return;
    if (const auto refusal = session_.access.check_retry(outgoing->messages)) return session_.refuse(call, *refusal);
    const std::int64_t most =
        fields.number("maxReconsumeTimes", "l").value_or(session_.memberships().max_retries(*group));
    const bool is_dead = outgoing->messages.front().reconsume_times > most || session_.memberships().is_orderly(*group);
    return store_for_group(*group, is_dead, std::move(*outgoing));
  }
  const auto queues = static_cast<std::int32_t>(
      std::clamp<std::int64_t>(fields.number("defaultTopicQueueNums", "d").value_or(4), 1, kTemplateQueues));
  const auto create = [this, &topic, queues](const auto& done) {
    create_topic(session_, session_.access.log(), braid_topic_of(topic), queues, false, done);
  };
  store_in(
      topic, fields.number("queueId", "e").value_or(-1), std::move(*outgoing),
      [this, topic] { return session_.access.open_topic(Verb::write, topic); },
      session_.services.settings.rocketmq_protocol.auto_create_topics && topic != kTemplateTopic ? Creator(create)
                                                                                                 : Creator());
}

void Sends::store_for_group(const OpenGroup& group, bool is_dead, Outgoing outgoing) {
  const std::string topic = std::string(is_dead ? kDeadLetterPrefix : kRetryPrefix) + group.name;
  if (is_dead) outgoing.delay_ms = 0;
  ++(is_dead ? session_.services.metrics.rocketmq_dead_letters : session_.services.metrics.rocketmq_retried);
  store_in(
      topic, 0, std::move(outgoing),
      [this, topic, is_dead, name = group.name] {
        return is_dead ? session_.access.open_dead_letters(name) : session_.access.open_topic(Verb::write, topic);
      },
      [&](const auto& done) {
        create_topic_of_group(session_, session_.access.log(), group.name, braid_topic_of(topic), done);
      });
}

void Sends::store_in(const std::string& topic, std::int64_t queue, Outgoing outgoing, const Opener& open,
                     const Creator& create) {
  const Call call = outgoing.receipt.call;
  const auto opened = open();
  if (!opened && opened.error().code == ResponseCode::no_topic && create) {
    session_.hold();
    return create([=, this, waiting = std::move(outgoing)](const std::string& error) {
      error.empty() ? store_in(topic, queue, waiting, open, {})
                    : session_.refuse(call, {ResponseCode::no_topic, error});
      flush();
      session_.release();
    });
  }
  if (is_refused(session_, call, opened)) return;
  const std::size_t queues = (*opened)->partitions.size();
  if (queue < 0) queue = static_cast<std::int64_t>(session_.loop().random() % queues);
  if (queue >= static_cast<std::int64_t>(queues))
    return session_.refuse(call,
                           {ResponseCode::system_error, fmt::format("the topic '{}' has no queue {}", topic, queue)});
  const auto id = static_cast<std::int32_t>(queue);
  store({{topic, id}, *opened, *opened->partition(id)}, std::move(outgoing));
}

std::optional<Refusal> Sends::check_space(const OpenQueue& queue) {
  kafka::Access& log = session_.access.log();
  if (const auto excess = log.check_disk()) return Refusal{ResponseCode::not_available, excess->text()};
  if (session_.services.has_no_room_for_publishers())
    return Refusal{ResponseCode::not_available, "the broker is low on disk space"};
  if (log.has_fewer_in_sync(*queue.topic, queue.partition.shard))
    return Refusal{ResponseCode::not_available, "fewer replicas are in sync than min.insync.replicas"};
  return std::nullopt;
}

void Sends::store(const OpenQueue& queue, Outgoing outgoing) {
  const Call& call = outgoing.receipt.call;
  if (const auto refusal = check_space(queue)) return session_.refuse(call, *refusal);
  if (outgoing.delay_ms > session_.services.settings.limits.max_delay_ms)
    return session_.refuse(call, {ResponseCode::message_illegal, "the delay is longer than limits.max_delay"});
  const auto lacks_key = [](const Message& each) { return find_property(each.properties, property::keys).empty(); };
  if (queue.topic->settings.compacts() && std::ranges::any_of(outgoing.messages, lacks_key))
    return session_.refuse(call, {ResponseCode::message_illegal, "a compacted topic requires a key in every message"});
  if (is_plain(queue, outgoing)) return gather(queue, std::move(outgoing));
  flush();
  prepare_and_store(session_, queue, std::move(outgoing));
}

bool Sends::is_plain(const OpenQueue& queue, const Outgoing& outgoing) const {
  const TopicSettings& settings = queue.topic->settings;
  return most_bytes_of(outgoing) <= gathering_bytes(settings) && outgoing.delay_ms == 0 && !outgoing.producer_group &&
         !is_compressed(outgoing.system_flags) &&
         settings.compression.value_or(Compression::none) == Compression::none &&
         !opens_batches(session_.access.log(), queue.topic);
}

void Sends::gather(const OpenQueue& queue, Outgoing outgoing) {
  auto at = gathered_.find(queue.partition.id.value);
  if (at != gathered_.end() &&
      at->second.batch.bytes() + most_bytes_of(outgoing) > gathering_bytes(queue.topic->settings)) {
    flush();
    at = gathered_.end();
  }
  if (at == gathered_.end()) at = gathered_.emplace(queue.partition.id.value, Gathered{queue, BatchBuilder()}).first;
  Gathered& gathered = at->second;
  for (const Message& each : outgoing.messages) add_record(gathered.batch, each, session_.loop().wall_clock());
  gathered.receipts.push_back(std::move(outgoing.receipt));
}

void Sends::flush() {
  for (auto& [id, gathered] : std::exchange(gathered_, {}))
    append(session_, gathered.queue, gathered.batch.finish(),
           [this, id = id, queue = gathered.queue.name.id,
            receipts = std::move(gathered.receipts)](const Result<std::int64_t, Refusal>& first) {
             std::int64_t offset = first.value_or(0);
             for (const Receipt& each : receipts) {
               first ? confirm(session_, each, queue, {id, offset}) : session_.refuse(each.call, first.error());
               offset += static_cast<std::int64_t>(each.count);
             }
           });
}

}  // namespace braid::rocketmq
