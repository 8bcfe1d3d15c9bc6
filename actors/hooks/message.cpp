// Braid, Apache-2.0.
#include "actors/hooks/message.hpp"

#include <stdexcept>

#include "actors/hooks/gate.hpp"
#include "codecs/amqp/properties.hpp"
#include "codecs/mqtt/properties.hpp"
#include "model/batch_builder.hpp"
#include "model/tenant.hpp"
#include "model/utf8.hpp"

namespace braid {
namespace {

constexpr std::size_t kMostReasonBytes = 200;
/// Each is a call of each hook.
constexpr std::size_t kMostKeys = 100;
constexpr std::string_view kKeyHeaders[] = {"CC", "BCC"};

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

HookedHeaders encode_headers(std::span<const HeaderView> headers, Bytes& room) {
  if (headers.empty()) return {HookedHeaders::Form::kafka, {}};
  BatchBuilder alone;
  alone.add(Timestamp(0), std::nullopt, std::nullopt, headers);
  room = alone.finish();
  RecordCursor cursor(room.view().substr(kBatchHeaderBytes));
  RawRecord record;
  read_record(cursor, record);
  return {HookedHeaders::Form::kafka, record.header_bytes, record.header_count};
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
  if (!is_inbound_) throw std::logic_error("set_topic is for a message that is not stored yet");
  if (topic == this->topic()) return;
  changes().topic = topic == parts_.topic ? std::nullopt : std::optional(std::move(topic));
  if (!parts_.has_more_keys) return;
  // It goes there and nowhere else.
  changes_->more_keys.clear();
  changes_->shown_key = 0;
  for (const std::string_view name : kKeyHeaders) set_header(std::string(name), std::nullopt);
}

std::string_view HookedMessage::changed_topic() const {
  if (changes_->shown_key != 0) return changes_->more_keys[changes_->shown_key - 1];
  return changes_->topic ? *changes_->topic : parts_.topic;
}

std::string_view HookedMessage::name_of_record() const {
  if (!gate_) return topic();
  std::string name = gate_->hooks().find_name(*this);
  if (name == key()) return key();
  if (name == topic()) return topic();
  if (!name_ || *name_ != name) name_ = std::make_unique<std::string>(std::move(name));
  return *name_;
}

bool HookedMessage::is_trial() const {
  return parts_.is_repeated || (gate_ && gate_->way_ == Gate::Way::trial);
}

bool HookedMessage::find_more_keys() {
  const amqp::Table table = decoded_or_none(parts_.headers.encoded).headers;
  std::vector<std::string>& keys = changes().more_keys;
  for (const std::string_view name : kKeyHeaders)
    if (const auto found = table.find(name); found && found->type() == amqp::FieldType::array)
      for (const amqp::Field each : found->as_array()) {
        if (keys.size() == kMostKeys) return false;
        if (each.value.is_bytes()) keys.emplace_back(each.value.as_text());
      }
  return true;
}

bool HookedMessage::show_next_key() {
  changes_->shown_key = (changes_->shown_key + 1) % (changes_->more_keys.size() + 1);
  return changes_->shown_key != 0;
}

std::shared_ptr<ext::Postponed> HookedMessage::postpone() {
  if (!is_in_hook_) throw std::logic_error("postpone is for a message that is in a hook");
  if (!waiting_) waiting_ = std::make_shared<WaitingMessage>(*this, *gate_);
  return waiting_;
}

ext::Done HookedMessage::hold() {
  if (!is_inbound_) throw std::logic_error("hold is for a message that is not stored yet");
  return gate_ ? gate_->hold(bytes()) : [](const ext::Status&) {};  // its time is over
}

std::int64_t HookedMessage::time_ms() const {
  return parts_.time_ms < 0 && gate_ ? gate_->hooks().loop().wall_clock().value : parts_.time_ms;
}

Destinations HookedMessage::destinations() const {
  if (!is_inbound_ || !gate_) return {};
  if (parts_.named == Named::by_topic) return {{whole_name(client_.tenant(), topic())}, {}};
  return gate_->hooks().find_destinations(*this);
}

std::string HookedMessage::stored_in() const {
  if (is_inbound_ && parts_.named == Named::by_topic) return std::string(topic());
  const Destinations all = destinations();
  return all.topics.empty() ? "" : std::string(name_within(client_.tenant(), all.topics.front()).value_or(""));
}

void HookedMessage::set_reason(std::string text) {
  changes().reason = sendable_reason(std::move(text));
}

std::string_view HookedMessage::reason() const {
  return changes_ && !changes_->reason.empty() ? std::string_view(changes_->reason)
                                               : "an extension refuses the message";
}

std::string sendable_reason(std::string text) {
  std::size_t end = std::min(text.size(), kMostReasonBytes);
  while (end > 0 && end < text.size() && (text[end] & 0xc0) == 0x80) --end;
  text.resize(end);
  const bool is_text = is_mqtt_utf8(text);
  for (char& each : text)
    if (const auto byte = static_cast<unsigned char>(each); byte < ' ' || byte == 0x7f || (byte > 0x7f && !is_text))
      each = '?';
  return text;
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
