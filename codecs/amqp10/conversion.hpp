// Braid, Apache-2.0.
//
// Between a message of AMQP 1.0 and the properties of AMQP 0-9-1. Those are what exchanges route by, what dead letters
// are recorded in, and what MQTT and Kafka are mapped from, so a message that has them is at home everywhere. The
// table of what becomes what is in docs/protocol-mapping.md.
#pragma once

#include "codecs/amqp/properties.hpp"
#include "codecs/amqp10/message.hpp"
#include "codecs/amqp10/writer.hpp"

namespace braid::amqp10 {

/// With the other properties they have to fit into a frame of AMQP 0-9-1.
inline constexpr std::size_t max_header_bytes = 120u << 10;

/// Of annotations: those of each delivery, and those of a dead letter.
bool is_said_by_broker(std::string_view annotation);
bool tells_of_death(std::string_view name);

/// The entries of a well-formed map. Left out: keys that are no text of up to 255 bytes, and decimals.
void put_entries(amqp::TableWriter& to, const Value& map);
/// As a map with strings for keys.
void write_table(Writer& to, const amqp::Table& table);

/// Keeps its memory from message to message.
class PropertiesOfMessage {
 public:
  /// Both are good until the next call, and as long as the message.
  void convert(const Message& message);
  const amqp::BasicProperties& properties() const { return properties_; }
  std::string_view encoded() const { return encoded_.view(); }

 private:
  void convert_fields(const Value& list);
  void convert_headers(const Message& message);
  void set_id(const Value& id, std::string& text, std::string_view& field, amqp::PropertyFlag flag,
              std::string_view header);
  void set_text(std::string_view text, std::string_view& field, amqp::PropertyFlag flag);
  amqp::TableWriter& headers();

  amqp::BasicProperties properties_;
  std::optional<amqp::TableWriter> headers_;
  std::string message_id_, correlation_id_, reply_to_, expiration_;
  ByteWriter encoded_;
};

/// A message as it is stored, and what the broker says of it in this delivery.
struct Outgoing {
  std::string_view exchange, routing_key;
  std::string_view properties;  ///< of AMQP 0-9-1, encoded
  std::string_view envelope;    ///< empty: it came by another protocol
  std::string_view payload = {};
  bool was_dead_lettered = false, first_acquirer = false;
  std::uint32_t delivery_count = 0;
  std::optional<std::int64_t> stream_offset = {};
  bool annotates_count = false;  ///< A count above 0 is repeated in `x-delivery-count`, as quorum queues do.
  std::int64_t arrived_ms = 0;   ///< When it entered its queue. For a dead letter that is the time of its last death.
};
struct Written {
  std::size_t head_bytes = 0;  ///< of what was written, whole sections before the body
  std::string_view footer = {};
};
/// All that stands before the payload.
Written write_before_payload(ByteWriter& out, const Outgoing& message);

}  // namespace braid::amqp10
