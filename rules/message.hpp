// Braid, Apache-2.0.
//
// What the engine asks of its caller: the fields of a message, each when an expression first wants it, and what lies
// outside of the message.
#pragma once

#include <optional>
#include <string>

#include "config/json.hpp"
#include "rules/value.hpp"

namespace braid::rules {

class Evaluation;

/// Named as in expressions. `user_properties`, `pub_props`, `flags`, `publish_received_at` and `value` follow from
/// them.
enum class Field : std::uint8_t {
  payload,  ///< its bytes, as a text
  topic,
  key,
  headers,    ///< a map
  timestamp,  ///< ms since 1970
  partition,
  offset,
  clientid,
  username,
  peerhost,
  protocol,
  qos,
  retain,      ///< true or false
  properties,  ///< a map: MQTT 5's, by EMQX's names such as 'Content-Type'
  exchange,
  queue,
  event,  ///< "message.publish", "client.connected", ...
  node,
  peername,  ///< "10.0.0.7:52312"
  // Only events have these.
  sockname,
  reason,
  keepalive,
  proto_name,
  proto_ver,
  clean_start,
  expiry_interval,
  connected_at,  ///< Where it is missing, expressions see the timestamp.
  id,
};
inline constexpr std::size_t field_count = static_cast<std::size_t>(Field::id) + 1;

/// What a selector names (selector.hpp). Both parts mean what its Naming wants them to.
struct Property {
  std::int32_t number = 0;
  std::string name = {};
};

/// What these return shows bytes that outlive the Evaluation, or was made by it. What is not there is `Value()`.
/// Exceptions of the Evaluation have to pass through them.
class Message {
 public:
  virtual Value field(Field, Evaluation&) const { return {}; }
  /// The payload as its schema reads it, for paths into it. Nothing: it is read as JSON.
  virtual std::optional<Value> decoded_payload(Evaluation&) const { return std::nullopt; }
  /// The same for the key.
  virtual std::optional<Value> decoded_key(Evaluation&) const { return std::nullopt; }
  /// The type marks (model/logical_type.hpp) of a payload that is JSON.
  virtual std::string_view payload_types() const { return {}; }
  virtual Value property(const Property&, Evaluation&) const { return {}; }

 protected:
  ~Message() = default;
};

/// A function that needs what is not given here fails.
class Surroundings {
 public:
  virtual std::optional<std::int64_t> time_ms() const { return std::nullopt; }  ///< since 1970
  virtual std::optional<std::uint64_t> roll_dice() const { return std::nullopt; }
  /// For `schema_decode` and `schema_check`. `type`: a message of Protobuf, or empty. The error is a sentence.
  virtual Result<Json, std::string> decode(std::string_view subject, std::string_view bytes, std::string_view type,
                                           Evaluation& evaluation) const;
  virtual ~Surroundings() = default;
};

}  // namespace braid::rules
