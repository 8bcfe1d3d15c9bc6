// Braid, Apache-2.0.
//
// A message as clients send and receive it, whatever protocol carries it.
#pragma once

#include <functional>
#include <map>
#include <optional>

#include "config/json.hpp"

namespace braid::clients {

struct Record {
  std::string topic;  ///< or MQTT's name, or AMQP's exchange
  std::optional<std::string> key = {}, value = {};
  std::vector<std::pair<std::string, std::optional<std::string>>> headers = {};
  std::int32_t partition = -1;  ///< these three: -1 where there is none
  std::int64_t offset = -1, timestamp_ms = -1;
  Json::Object more = {};  ///< what only one protocol has
  std::string id = {};     ///< AMQP's message-id
};
using Records = std::vector<Record>;
/// False: no more is wanted.
using TakeRecord = std::function<bool(Record&)>;

/// Headers that are properties in MQTT 5 and AMQP, named as the log has them (docs/protocol-mapping.md).
inline constexpr std::string_view kContentType = "braid.content-type", kReplyTo = "braid.reply-to",
                                  kCorrelationId = "braid.correlation-id";

/// Why the other side will never take a record.
struct Refusal {
  std::string reason;
  bool is_unroutable = false;
};
using Refusals = std::map<std::size_t, Refusal>;  ///< by the record's place

}  // namespace braid::clients
