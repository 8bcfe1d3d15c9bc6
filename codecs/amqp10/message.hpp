// Braid, Apache-2.0.
//
// A message's sections (3.2), found and checked in place.
//
// The other protocols see one payload: the bytes of a body that is one data section, one string or one binary value;
// of any other body, its sections as they are encoded. The rest is the message's envelope, which is stored beside the
// payload so that a reader of AMQP 1.0 gets the bare message byte for byte:
//
//   varint, header to application properties    varint, what stands before the payload in the body    footer
#pragma once

#include <array>

#include "codecs/amqp10/errors.hpp"
#include "codecs/amqp10/value.hpp"
#include "model/byte_io.hpp"

namespace braid::amqp10 {

/// Of all sections but the body together.
inline constexpr std::size_t max_envelope_bytes = 64u << 10;

struct Header {
  bool durable = false;
  std::optional<std::uint32_t> priority, ttl_ms;
  bool first_acquirer = false;
  std::uint32_t delivery_count = 0;

  static constexpr std::uint32_t default_priority = 4;
};

/// The fields of the section "properties", in their order.
enum class Property : std::uint8_t {
  message_id,
  user_id,
  to,
  subject,
  reply_to,
  correlation_id,
  content_type,
  content_encoding,
  absolute_expiry_time,
  creation_time,
  group_id,
  group_sequence,
  reply_to_group_id,
};
inline constexpr std::array<std::string_view, 13> property_names{
    "message-id",       "user-id",          "to",
    "subject",          "reply-to",         "correlation-id",
    "content-type",     "content-encoding", "absolute-expiry-time",
    "creation-time",    "group-id",         "group-sequence",
    "reply-to-group-id"};

struct Message {
  Header header;
  Value annotations, properties, application_properties;  ///< map, list, map; null when left out
  // Whole sections, encoded.
  std::string_view header_section, annotations_section;
  std::string_view bare_head;  ///< properties and application properties
  std::string_view body, footer;
  std::string_view payload;  ///< the end of `body`

  Value property(Property which) const;
  /// Whether the payload is something else than encoded sections.
  bool has_plain_payload() const { return payload.size() < body.size() || body.empty(); }
  /// Of a body that is one amqp-value; else null.
  Value body_value() const;
};

/// What is inside of a body is not looked at. Delivery annotations are for this hop, and end here.
std::optional<Error> decode_message(std::string_view encoded, Message& into);
/// Decodes a request to a service. Its body may come first, which is how RabbitMQ's Python client sends an empty one.
std::optional<Error> decode_request(std::string_view encoded, Message& into);
/// Of a head that the broker has written, for a filter to look at. It may be larger than one that is taken: other
/// protocols allow more, and annotations are added.
std::optional<Error> decode_own_head(std::string_view encoded, Message& into);

void encode_envelope(ByteWriter& out, const Message& message);

struct Envelope {
  Message head;  ///< without a body
  std::string_view before_payload, footer;
};
/// False when that is no envelope for a payload of this size: in a topic it may be anybody's invention.
bool decode_envelope(std::string_view encoded, std::size_t payload_bytes, Envelope& into);

}  // namespace braid::amqp10
