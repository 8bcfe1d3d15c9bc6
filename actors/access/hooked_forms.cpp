// Braid, Apache-2.0.
#include "actors/access/hooked_forms.hpp"

#include "actors/access/services.hpp"
#include "actors/routing/broker_names.hpp"
#include "actors/vhosts/bridge_interface.hpp"
#include "actors/vhosts/topic_names.hpp"
#include "codecs/mqtt/topic.hpp"

namespace braid {

HookedMessage::Parts hooked_mqtt(std::string_view name, std::string_view payload, std::string_view properties,
                                 std::uint8_t qos, bool is_retained) {
  return {.named = HookedMessage::Named::by_mqtt,
          .topic = name,
          .key = name,
          .value = payload,
          .headers = {HookedHeaders::Form::mqtt, properties},
          .qos = qos,
          .is_retained = is_retained};
}

HookedMessage::Parts hooked_mqtt(const Delivery& delivery, std::string_view name) {
  const Publication& publication = *delivery.publication;
  auto parts =
      hooked_mqtt(name, publication.payload.view(), publication.properties.view(), delivery.qos, delivery.retain);
  parts.time_ms = publication.published.value;
  return parts;
}

std::shared_ptr<const Publication> revised(std::shared_ptr<const Publication> publication,
                                           const HookedMessage& judged) {
  if (!judged.is_changed()) return publication;
  auto made = std::make_shared<Publication>(*publication);
  if (judged.has_other_value()) made->payload = Bytes::copy(judged.value());
  if (judged.has_other_headers()) made->properties = judged.mqtt_properties();
  return made;
}

bool is_routable_name(std::string_view name, const MqttSettings& settings) {
  return mqtt::check_topic_name(name, settings.max_topic_levels) == mqtt::TopicFault::none &&
         mqtt::is_open_to_clients(name) && !name.starts_with(mqtt::kDelayedPrefix);
}

HookedMessage::Parts hooked_amqp(std::string_view vhost, std::string_view exchange, std::string_view key,
                                 const amqp::BasicProperties& properties, std::string_view encoded,
                                 std::string_view body, bool is_answered) {
  return {.named = HookedMessage::Named::by_routing_key,
          .topic = key,
          .key = key,
          .value = body,
          .headers = {HookedHeaders::Form::amqp, encoded},
          .vhost = vhost,
          .exchange = exchange,
          .qos = is_answered,
          .has_more_keys = properties.has(amqp::PropertyFlag::headers) &&
                           (properties.headers.find("CC") || properties.headers.find("BCC"))};
}

HookedMessage::Parts hooked_amqp(const amqp::MessageRecord& stored, std::string_view queue, Timestamp time,
                                 bool is_answered) {
  return {.named = HookedMessage::Named::by_routing_key,
          .topic = stored.routing_key,
          .key = stored.routing_key,
          .value = stored.body,
          .headers = {HookedHeaders::Form::amqp, stored.properties},
          .exchange = stored.exchange,
          .queue = queue,
          .time_ms = time.value,
          .qos = is_answered};
}

void revise(amqp::MessageRecord& stored, const HookedMessage& judged, Bytes& properties, Bytes& body) {
  if (judged.has_other_headers()) stored.properties = (properties = judged.amqp_properties()).view();
  if (judged.has_other_value()) stored.body = (body = Bytes::copy(judged.value())).view();
}

/// Returns whether the message goes to a stream whose topic stores that name, and so is a record with that name.
static bool is_named_in_stream(Services& services, const HookedMessage& message, std::string_view name) {
  const TopicRef topic =
      services.routes.topic_for(whole_mqtt_name(message.client().tenant(), name), services.directory);
  return topic && std::ranges::count(find_destinations(services, message).topics, topic->name) != 0;
}

std::string find_name(Services& services, const HookedMessage& message) {
  const std::string_view topic = message.topic(), tenant = message.client().tenant();
  if (message.parts().named == HookedMessage::Named::by_routing_key) {
    auto name = amqp::to_topic_name(topic);
    const bool is_named =
        name && (message.exchange() == amqp::bridge_exchange || is_named_in_stream(services, message, *name));
    return is_named ? std::move(*name) : std::string(topic);
  }
  if (tenant.empty()) return services.routes.name_of(message.key(), topic);
  return mqtt_name_within(tenant, services.routes.name_of(message.key(), whole_name(tenant, topic)))
      .value_or(std::string(topic));
}

Destinations find_destinations(Services& services, const HookedMessage& message) {
  Destinations found;
  const auto add_topic_of = [&](std::string_view name) {
    if (const TopicRef topic = services.routes.topic_for(name, services.directory)) found.topics.push_back(topic->name);
  };
  if (message.parts().named == HookedMessage::Named::by_mqtt)
    return add_topic_of(whole_mqtt_name(message.client().tenant(), message.topic())), found;
  const auto vhost = services.amqp.find(message.parts().vhost);
  const Bytes encoded = message.amqp_properties();
  amqp::BasicProperties properties;
  if (!vhost || decode_properties(encoded.view(), amqp::stored_limits, properties)) return found;
  const auto exchange = vhost->topology().publishable(message.exchange());
  if (!exchange) return found;
  const std::string_view key = message.is_routed() ? message.topic() : message.parts().topic;
  const amqp::Routed routed = vhost->topology().route_after_delay(*exchange, {key, properties});
  for (const amqp::QueueNumber number : amqp::without_own_stream(services, *vhost, key, routed).queues) {
    const amqp::QueuePlace& place = vhost->place(number);
    if (place.exclusive_to == amqp::bridge_owner) {
      if (const auto name = amqp::to_topic_name(key)) add_topic_of(*name);
      continue;
    }
    const std::string& queue = found.queues.emplace_back(vhost->topology().queue_name(number));
    if (place.type == amqp::QueueType::stream) found.topics.push_back(amqp::stream_topic(vhost->name(), queue));
  }
  return found;
}

}  // namespace braid
