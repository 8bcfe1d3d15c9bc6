// Braid, Apache-2.0.
#include "actors/hooks/message.hpp"

#include <stdexcept>

#include "codecs/amqp/properties.hpp"
#include "codecs/mqtt/properties.hpp"

namespace braid {
namespace {

/// In a topic they may be what a client of another protocol made up.
amqp::BasicProperties decoded_or_none(std::string_view encoded) {
  amqp::BasicProperties properties;
  return amqp::decode_properties(encoded, amqp::stored_limits, properties) ? amqp::BasicProperties{} : properties;
}

}  // namespace

void decode_headers(const HookedHeaders& headers, std::vector<ext::Header>& into) {
  switch (headers.form) {
    case HookedHeaders::Form::mqtt:
      for (const mqtt::Property& each : mqtt::PropertyRange(headers.encoded))
        if (each.id == mqtt::PropertyId::user_property) into.push_back({each.name, each.text});
      return;
    case HookedHeaders::Form::amqp:
      for (const amqp::Table table = decoded_or_none(headers.encoded).headers; const amqp::Field& each : table)
        if (each.value.is_bytes()) into.push_back({each.name, each.value.as_text()});
      return;
    case HookedHeaders::Form::kafka:
      HeaderReader reader(headers.encoded, headers.count);
      for (HeaderView each; reader.next(each);) into.push_back({each.key, each.value.value_or("")});
  }
}

std::span<const ext::Header> HookedMessage::headers() const {
  if (headers_) return *headers_;
  decode_headers(parts_.headers, headers_.emplace());
  if (!changes_) return *headers_;
  std::erase_if(*headers_, [this](const ext::Header& each) { return is_replaced(each.name); });
  for (const auto& [name, value] : changes_->headers)
    if (value) headers_->push_back({name, *value});
  return *headers_;
}

void HookedMessage::set_topic(std::string topic) {
  if (!storing_) throw std::logic_error("set_topic is for a message that is not stored yet");
  changes().topic = topic == parts_.topic ? std::nullopt : std::optional(std::move(topic));
}

void HookedMessage::set_header(std::string name, std::optional<std::string> value) {
  headers_.reset();
  changes().headers.insert_or_assign(std::move(name), std::move(value));
}

Bytes HookedMessage::mqtt_properties() const {
  if (!has_other_headers()) return Bytes::copy(parts_.headers.encoded);
  mqtt::PropertyWriter writer;
  std::string_view left = parts_.headers.encoded;
  for (mqtt::PropertyIterator at(left); at != std::default_sentinel; left = at.rest(), ++at)
    if (at->id != mqtt::PropertyId::user_property || !is_replaced(at->name))
      writer.encoded(left.substr(0, left.size() - at.rest().size()));
  for (const auto& [name, value] : changes_->headers)
    if (value) writer.user(name, *value);
  return writer.finish();
}

Bytes HookedMessage::amqp_properties() const {
  if (!has_other_headers()) return Bytes::copy(parts_.headers.encoded);
  amqp::BasicProperties properties = decoded_or_none(parts_.headers.encoded);
  amqp::TableWriter table;
  for (const amqp::Field& each : properties.headers)
    if (!is_replaced(each.name)) table.put(each.name, each.value);
  for (const auto& [name, value] : changes_->headers)
    if (value && name.size() <= amqp::max_short_string_bytes) table.put(name, std::string_view(*value));
  properties.headers = table.table();
  properties.set(amqp::PropertyFlag::headers);
  ByteWriter encoded;
  amqp::encode_properties(encoded, properties);
  return encoded.finish();
}

std::vector<HeaderView> HookedMessage::kafka_headers() const {
  std::vector<HeaderView> all;
  HeaderReader reader(parts_.headers.encoded, parts_.headers.count);
  for (HeaderView each; reader.next(each);)
    if (!is_replaced(each.key)) all.push_back(each);
  if (changes_)
    for (const auto& [name, value] : changes_->headers)
      if (value) all.push_back({name, *value});
  return all;
}

}  // namespace braid
