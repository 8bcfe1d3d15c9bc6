// Braid, Apache-2.0.
#include "actors/vhosts/message_record.hpp"

#include <array>
#include <charconv>

#include "actors/core/record_headers.hpp"
#include "actors/vhosts/foreign_properties.hpp"
#include "actors/vhosts/interval.hpp"
#include "actors/vhosts/topic_names.hpp"
#include "codecs/amqp10/amendment.hpp"
#include "persistence/queue/message_reader.hpp"

namespace braid::amqp {

namespace {

/// Bits of the first byte of braid.amqp; the upper six are a number.
constexpr std::uint8_t dead_lettered_bit = 1, in_topic_bit = 2, one_doubling = 4;

bool fits_short_string(std::string_view text) {
  return text.size() <= max_short_string_bytes;
}

/// Rewrites the headers of a property block: `edit(field, table)` copies a field, or does not.
template <class Edit, class Finish>
std::string_view rewrite(std::string_view encoded, std::string& scratch, Edit&& edit, Finish&& finish) {
  BasicProperties properties;
  // In a topic the block may be what a client of another protocol made up: nobody gets it.
  if (decode_properties(encoded, stored_limits, properties)) properties = {};
  TableWriter headers;
  for (const Field& field : properties.headers) edit(field, headers);
  finish(headers);
  properties.headers = headers.table();
  if (!properties.headers.empty()) properties.set(PropertyFlag::headers);
  ByteWriter out(encoded.size() + 128);
  encode_properties(out, properties);
  scratch.assign(out.view());
  return scratch;
}

}  // namespace

void append_own_header(std::string& to, const MessageRecordEncoder::Publish& publish) {
  to += static_cast<char>((publish.dead_lettered ? dead_lettered_bit : 0) | (publish.in_topic ? in_topic_bit : 0) |
                          publish.doublings * one_doubling);
  to += static_cast<char>(publish.exchange.size());
  to += publish.exchange;
  to += publish.properties;
}

bool MessageRecordEncoder::add(BatchBuilder& batch, Timestamp arrived, const Publish& publish) {
  own_.clear();
  append_own_header(own_, publish);
  std::array<HeaderView, 6> headers;
  std::size_t count = 0;
  headers[count++] = {header::amqp, own_};
  if (!publish.expiration.empty()) headers[count++] = {header::expiration, publish.expiration};
  if (!publish.bcc.empty()) headers[count++] = {header::bcc, publish.bcc.encoded()};
  if (!publish.envelope.empty()) headers[count++] = {header::amqp10, publish.envelope};
  if (!publish.own_stream.empty()) headers[count++] = {header::own_stream, publish.own_stream};
  if (!publish.group.empty()) headers[count++] = {kGroupHeader, publish.group};
  return batch.add_pieces(arrived, publish.routing_key, publish.body, std::span(headers).first(count));
}

void MessageRecordReader::read(const RecordView& record, MessageRecord& message) {
  HeaderReader headers = record.headers;
  HeaderView one;
  message = {};
  message.body = record.value.value_or(std::string_view());
  message.routing_key = record.key.value_or(std::string_view());
  bool own = false, topic_name = false;
  while (headers.next(one)) {
    const std::string_view value = one.value.value_or(std::string_view());
    if (one.key == header::amqp && value.size() >= 4) {
      const std::size_t exchange_bytes = static_cast<std::uint8_t>(value[1]);
      if (value.size() < 4 + exchange_bytes) continue;
      message.dead_lettered = static_cast<std::uint8_t>(value[0]) & dead_lettered_bit;
      message.doublings = static_cast<std::uint8_t>(value[0]) / one_doubling;
      message.exchange = value.substr(2, exchange_bytes);
      message.properties = value.substr(2 + exchange_bytes);
      own = true;
      topic_name = static_cast<std::uint8_t>(value[0]) & in_topic_bit;
    } else if (one.key == header::amqp10) {
      message.envelope = value;
    } else if (one.key == header::bcc) {
      message.bcc = Array(value);
    } else if (one.key == header::own_stream) {
      message.own_stream = value;
    } else if (one.key == kGroupHeader) {
      message.group = value;
    }
  }
  if (!own) topic_name = message.routing_key.find('/') != std::string_view::npos;
  if (topic_name) {
    key_ = to_routing_key(message.routing_key).value_or(std::string());
    message.routing_key = key_;
  }
  if (!fits_short_string(message.routing_key)) message.routing_key = {};
  if (own) return;
  message.exchange = "amq.topic";  // where the others' messages enter
  convert(record, message);
}

/// All of it or nothing, so that readers of both versions see the same.
void MessageRecordReader::amend(const Bytes& amendment, MessageRecord& message) {
  ByteWriter out;
  if (!amqp10::amend_properties(out, message.properties, amendment)) return;
  const std::size_t properties_bytes = out.size();
  if (!message.envelope.empty() && !amqp10::amend_envelope(out, message.envelope, message.body.size(), amendment))
    return;
  amended_ = out.finish();
  message.properties = amended_.view().substr(0, properties_bytes);
  message.envelope = amended_.view().substr(properties_bytes);
}

void MessageRecordReader::convert(const RecordView& record, MessageRecord& message) {
  ForeignProperties properties(record.timestamp);
  HeaderReader headers = record.headers;
  for (HeaderView one; headers.next(one);) properties.add(one);
  converted_.truncate(0);
  encode_properties(converted_, properties.finish());
  message.properties = converted_.view();
}

std::string_view with_header(std::string_view properties, std::string_view name, const FieldValue& value,
                             std::string& scratch) {
  return rewrite(
      properties, scratch,
      [name](const Field& field, TableWriter& headers) {
        if (field.name != name) headers.put(field.name, field.value);
      },
      [&](TableWriter& headers) { headers.put(name, value); });
}

std::string_view without_header(std::string_view properties, std::string_view name, std::string& scratch) {
  return rewrite(
      properties, scratch,
      [name](const Field& field, TableWriter& headers) {
        if (field.name != name) headers.put(field.name, field.value);
      },
      [](TableWriter&) {});
}

std::optional<std::uint64_t> parse_expiration(std::string_view text) {
  std::uint64_t value = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), value);
  if (error != std::errc() || end != text.data() + text.size() || value > static_cast<std::uint64_t>(longest_life_ms))
    return {};
  return value;
}

}  // namespace braid::amqp
