// Braid, Apache-2.0.
#include "connect/rules/live.hpp"

#include <braid/built_in.hpp>
#include "rules/functions/function.hpp"

namespace braid::connect::ruling {

using rules::Field;
using rules::Value;

namespace {

Value name_of_socket(std::string_view address, std::uint16_t port, rules::Evaluation& evaluation) {
  return port == 0 ? Value() : evaluation.copy(std::string(address) + ':' + std::to_string(port));
}

}  // namespace

std::string name_of_routing_key(std::string_view exchange, std::string_view key) {
  if (exchange != "amq.topic") return std::string(key);
  std::string name;
  for (; !key.empty(); key.remove_prefix(1)) {
    const char escaped = key.starts_with("%2E") ? '.' : key.starts_with("%2A") ? '*' : key.starts_with("%25") ? '%' : 0;
    name += escaped != 0 ? escaped : key.front() == '.' ? '/' : key.front();
    if (escaped != 0) key.remove_prefix(2);
  }
  return name;
}

std::string_view name_of_event(ext::Event::Kind kind) {
  using Kind = ext::Event::Kind;
  return kind == Kind::connected      ? "client.connected"
         : kind == Kind::disconnected ? "client.disconnected"
         : kind == Kind::subscribed   ? "session.subscribed"
         : kind == Kind::unsubscribed ? "session.unsubscribed"
                                      : "";
}

Value LiveSubject::field(Field field, rules::Evaluation& evaluation) const {
  switch (field) {
    case Field::event:
      return Value::of_text(event_ ? name_of_event(event_->kind) : kPublishEvent);
    case Field::timestamp:
      return Value::of_integer(message_ ? message_->time_ms() : host_.time_ms());
    case Field::clientid:
      return Value::of_text(client_.id());
    case Field::username:
      return Value::of_text(client_.user());
    case Field::peerhost:
      return Value::of_text(client_.address());
    case Field::protocol:
      return Value::of_text(client_.protocol());
    case Field::node:
      return Value::of_integer(host_.node());
    case Field::peername:
      return name_of_socket(client_.address(), ext::BuiltInClient::of(client_).port(), evaluation);
    default:
      return message_ ? field_of_message(field, evaluation) : field_of_event(field, evaluation);
  }
}

Value LiveSubject::field_of_event(Field field, rules::Evaluation& evaluation) const {
  const ext::ClientEvent& it = ext::ClientEvent::of(*event_);
  const auto if_mqtt = [&it](Value value) { return it.mqtt.level == 0 ? Value() : value; };
  switch (field) {
    case Field::topic:
      return it.name.empty() ? Value() : Value::of_text(it.name);
    case Field::qos:
      return it.qos ? Value::of_integer(*it.qos) : Value();
    case Field::reason:
      return it.kind != ext::Event::Kind::disconnected || it.reason.empty() ? Value() : Value::of_text(it.reason);
    case Field::connected_at:
      return Value::of_integer(it.connected_ms);
    case Field::sockname:
      return name_of_socket(it.local_address, it.local_port, evaluation);
    case Field::keepalive:
      return if_mqtt(Value::of_integer(it.mqtt.keep_alive_s));
    case Field::proto_name:
      return if_mqtt(Value::of_text(it.mqtt.level == 3 ? "MQIsdp" : "MQTT"));
    case Field::proto_ver:
      return if_mqtt(Value::of_integer(it.mqtt.level));
    case Field::clean_start:
      return if_mqtt(Value::of_boolean(it.mqtt.clean_start));
    case Field::expiry_interval:
      return if_mqtt(Value::of_integer(it.mqtt.expiry_s));
    default:
      return {};
  }
}

Value LiveSubject::field_of_message(Field field, rules::Evaluation& evaluation) const {
  const ext::Message& it = *message_;
  switch (field) {
    case Field::payload:
      return Value::of_text(it.value());
    case Field::topic:
      return Value::of_text(it.name());
    case Field::key:
      return it.key().empty() ? Value() : Value::of_text(it.key());
    case Field::headers:
      return evaluation.map_of(it.headers());
    case Field::qos:
      return Value::of_integer(it.qos());
    case Field::retain:
      return Value::of_boolean(it.is_retained());
    case Field::exchange:
      return client_.protocol() == "amqp" ? Value::of_text(it.exchange()) : Value();
    case Field::queue: {
      const std::vector<std::string> all = it.queues();
      return all.empty() ? Value() : evaluation.copy(all.front());
    }
    case Field::id: {
      const std::uint64_t halves[] = {host_.random(), host_.random()};
      return rules::as_hexadecimal({reinterpret_cast<const char*>(halves), sizeof halves}, true, evaluation);
    }
    default:
      return {};
  }
}

Written LiveSubject::written() const {
  rules::Evaluation evaluation(*this, {UINT64_MAX, SIZE_MAX});
  Json::Object fields;
  if (message_) fields.emplace_back("payload", "");
  std::uint32_t done = 1U << static_cast<int>(Field::payload);
  for (const rules::NamedField& each : rules::named_fields()) {
    if (static_cast<std::size_t>(each.number) >= rules::field_count || (done >> each.number & 1) != 0) continue;
    done |= 1U << each.number;
    if (const Value value = evaluation.field(static_cast<Field>(each.number)); !value.is_missing())
      fields.emplace_back(each.name, rules::to_tree(value, evaluation));
  }
  return {rules::WrittenMessage(std::move(fields)), std::string(tenant()), stored_in(), queues()};
}

}  // namespace braid::connect::ruling
