// Braid, Apache-2.0.
//
// What an extension, or a client of its protocol, publishes: in its order, and all of a turn together.
#include "actors/door/caller_view.hpp"
#include "actors/extensions/agent.hpp"
#include "actors/extensions/output_tap.hpp"
#include "actors/hooks/gate.hpp"
#include "actors/routing/broker_names.hpp"
#include "model/murmur2.hpp"

namespace braid {
namespace {

/// What a message costs beside its bytes.
constexpr std::size_t kSendingBytes = 256;
constexpr std::size_t kSentAtOnce = 1000;

ext::Status status_from(mqtt::ReasonCode reason) {
  if (!is_failure(reason)) return {};
  return {reason == mqtt::ReasonCode::packet_too_large ? ext::Status::Code::invalid : ext::Status::Code::unknown,
          std::string(to_string(reason))};
}

}  // namespace

std::vector<HeaderView> headers_of(const ext::Outgoing& message) {
  std::vector<HeaderView> headers;
  for (const auto& [name, value] : message.headers) headers.push_back({name, value});
  return headers;
}

void ExtensionAgent::send_message(Way way, ext::Outgoing message, ext::Done then) {
  const bool works_on_any_node = shard_epoch_ || (serves_protocol_ && !services.hosts.empty());
  if (!mqtt_ || (!works_on_any_node && !services.shard_life.is_here() && !acts_for_hooks_elsewhere()))
    return refuse(then);
  // A connection is not read meanwhile; an instance can only be told.
  if (!has_stream() && sending_bytes_ > services.settings.limits.max_inflight_bytes)
    return soon([this, then] { finish(then, status_from(Errc::overloaded)); });
  if (extension_output_tap) extension_output_tap(message.topic, message.value);
  std::size_t bytes =
      kSendingBytes + message.topic.size() + message.value.size() + (message.key ? message.key->size() : 0);
  for (const auto& [header, value] : message.headers) bytes += header.size() + value.size();
  ++sending_;
  memory_.set(sending_bytes_ += bytes);
  outbox_.push_back({way, std::move(message), [this, bytes, then = std::move(then)](const ext::Status& status) {
                       --sending_;
                       memory_.set(sending_bytes_ -= bytes);
                       finish(then, status);
                       reconsider_flow();
                     }});
  if (!std::exchange(is_sending_due_, true)) send_soon();
}

void ExtensionAgent::send_soon() {
  if (shard_epoch_ || acts_for_hooks_elsewhere()) return soon([this] { send_waiting(); });
  if (extension.has_message_hooks && services.shard_life.phase() == ShardLife::Phase::loading)
    return when_not_loading([this] { send_soon(); });
  when_ready([this] { send_waiting(); });
}

void ExtensionAgent::send_waiting() {
  for (std::size_t i = 0; i < kSentAtOnce && !outbox_.empty() && !awaits_hook_; ++i) {
    Sending next = std::move(outbox_.front());
    outbox_.pop_front();
    const bool is_hooked = services.store_hooks && (has_stream() || services.store_hooks->has_own_check());
    if (!is_hooked) send_now(next);
    is_hooked && !pass_hooks(next) ? outbox_.push_front(std::move(next)) : void(++last_sent_);
  }
  is_sending_due_ = !outbox_.empty() || awaits_hook_;
  if (is_sending_due_ && !awaits_hook_) soon([this] { send_waiting(); });
  for (auto& [id, gathered] : std::exchange(gathered_, {})) send_gathered(gathered);
  if (mqtt_->publisher()) mqtt_->publisher()->flush(this, std::bind_front(&ExtensionAgent::published, this));
  published({}, mqtt::ReasonCode::success);
}

bool ExtensionAgent::pass_hooks(Sending& sending) {
  ext::Outgoing& said = sending.message;
  const bool is_by_name = sending.way == Way::by_name;
  std::string_view whole = said.topic;
  const std::uint32_t most_levels = services.settings.mqtt_protocol.max_topic_levels;
  if (is_by_name ? mqtt::check_topic_name(whole, most_levels) != mqtt::TopicFault::none || !mqtt_->allow_publish(whole)
                 : !kafka_->open_topic(Verb::write, whole))
    return send_now(sending), true;  // which says why not
  if (!in_gate_) in_gate_ = make_gate(*this, services, has_stream() ? Gate::Way::in : Gate::Way::from_extension);
  const CallerView client(caller_);
  // As it will be stored.
  std::string_view key;
  if (is_by_name || said.key) key = is_by_name ? said.topic : *said.key;
  Bytes room;
  HookedMessage message(client, {.named = is_by_name ? HookedMessage::Named::by_mqtt : HookedMessage::Named::by_topic,
                                 .topic = said.topic,
                                 .key = key,
                                 .value = said.value,
                                 .headers = encode_headers(headers_of(said), room),
                                 .is_retained = said.retain});
  const Fate fate = in_gate_->ask(message, {last_sent_, 0});
  if ((awaits_hook_ = fate == Fate::open)) {
    in_gate_->when_free([this] {
      awaits_hook_ = false;
      send_waiting();
      reconsider_flow();
    });
    return false;
  }
  if (const auto held = in_gate_->take_holds())
    sending.then = [held, then = sending.then](const ext::Status& own) {
      own ? held->then([then](const ext::Status& released) {
        then(released ? released : ext::Status{ext::Status::Code::unknown, released.text});
      })
          : then(own);
    };
  // Only a schema refuses what an instance sends.
  const ext::Status::Code refusal = has_stream() ? ext::Status::Code::denied : ext::Status::Code::invalid;
  if (fate == Fate::refused) return sending.then({refusal, std::string(message.reason())}), true;
  if (fate != Fate::passed) return sending.then({}), true;
  if (message.is_changed()) {
    ext::Outgoing revised{std::string(message.topic()), said.key, std::string(message.value()), {}, said.retain};
    for (const ext::Header& each : message.headers()) revised.headers.emplace_back(each.name, each.value);
    said = std::move(revised);
  }
  return send_now(sending), true;
}

void ExtensionAgent::send_now(const Sending& sending) {
  if (services.disk_space->low())
    return sending.then({ext::Status::Code::unavailable, "the broker is low on disk space"});
  if (const ext::Status begun = sending.way == Way::by_name ? publish_now(sending) : append_now(sending); !begun)
    sending.then(begun);
}

ext::Status ExtensionAgent::publish_now(const Sending& sending) {
  using namespace mqtt;
  const ext::Outgoing& message = sending.message;
  if (check_topic_name(message.topic, services.settings.mqtt_protocol.max_topic_levels) != TopicFault::none ||
      !is_open_to_clients(message.topic) || message.topic.starts_with(kDelayedPrefix))
    return {ext::Status::Code::invalid, "invalid MQTT topic for publishing"};
  if (std::string_view whole = message.topic; !mqtt_->allow_publish(whole))
    return {ext::Status::Code::denied, fmt::format("no ACL allows publishing to '{}'", message.topic)};
  PropertyWriter block;
  for (const auto& [header, value] : message.headers) block.user(header, value);
  Publish publish;
  publish.payload = message.value;
  publish.qos = QoS::at_least_once;
  publish.retain = message.retain;
  if (parse_properties(block.view(), place(PacketType::publish), Sender::client, UINT16_MAX, publish.properties))
    return {ext::Status::Code::invalid, "the message has too many headers"};
  const Acknowledger::Receipt receipt = acknowledger_.open(PacketId(1), publish.qos);
  unacknowledged_.push_back(sending.then);
  if (!has_stream() && mqtt_->tenant().empty()) mqtt_->speak_for_tenant_of(message.topic);
  mqtt_->publish(message.topic, publish, acknowledger_, receipt, loop().wall_clock(), {});
  acknowledger_.close(receipt);
  return {};
}

void ExtensionAgent::published(const std::vector<mqtt::Acknowledger::Receipt>& receipts, mqtt::ReasonCode reason) {
  for (const auto receipt : receipts) acknowledger_.finish(receipt, reason);
  acknowledger_.drain([this](const mqtt::Acknowledger::Ready& ready) {
    const ext::Done then = std::move(unacknowledged_.front());
    unacknowledged_.pop_front();
    then(status_from(ready.reason));
  });
}

ext::Status ExtensionAgent::append_now(const Sending& sending) {
  const ext::Outgoing& record = sending.message;
  const kafka::OpenTopic topic = kafka_->open_topic(Verb::write, record.topic);
  if (!topic) return status_from(topic, record.topic);
  if (!can_take(*topic, record)) return status_from(Errc::invalid_record);
  const kafka::OpenPartition partition = *topic.partition(partition_of(*topic, record, loop().index().value));
  BatchBuilder empty(static_cast<std::size_t>(topic->settings.max_message_bytes));
  Gathered& gathered = gathered_.try_emplace(partition.id, Gathered{partition, std::move(empty)}).first->second;
  const auto add = [&] {
    return gathered.batch.add(loop().wall_clock(), record.key, record.value, headers_of(record));
  };
  if (!add()) {
    send_gathered(gathered);
    if (!add()) return status_from(Errc::batch_too_large);
  }
  gathered.waiting.push_back(sending.then);
  return {};
}

void ExtensionAgent::send_gathered(Gathered& gathered) {
  if (gathered.batch.empty()) return;
  AppendBatch request;
  request.batch = gathered.batch.finish();
  request.source = this;
  gathered.partition.request(this, std::move(request),
                             [waiting = std::exchange(gathered.waiting, {})](const Appended& reply) {
                               for (const ext::Done& then : waiting) then(status_from(reply.error));
                             });
}

bool can_take(const Topic& topic, const ext::Outgoing& record) {
  return !topic.internal && (record.key || !topic.settings.compacts());
}

std::int32_t partition_of(const Topic& topic, const ext::Outgoing& record, std::uint64_t sender) {
  const std::size_t count = topic.partitions.size();
  return record.key ? partition_for_key(*record.key, static_cast<std::int32_t>(count)).value
                    : static_cast<std::int32_t>(sender % count);
}

}  // namespace braid
