// Braid, Apache-2.0.
//
// A message as clients send and receive it, whatever protocol carries it.
#pragma once

#include <algorithm>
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
  /// The other AMQP properties of a received message, by their names in the specification.
  std::vector<std::pair<std::string, std::string>> properties = {};
};
using Records = std::vector<Record>;
/// False: no more is wanted.
using TakeRecord = std::function<bool(Record&)>;

/// Headers that are properties in MQTT 5 and AMQP, named as the log has them (docs/protocol-mapping.md).
inline constexpr std::string_view kContentType = "braid.content-type", kReplyTo = "braid.reply-to",
                                  kCorrelationId = "braid.correlation-id";

/// The header or annotation in which a stream queue gives the offset of a message.
inline constexpr std::string_view kStreamOffset = "x-stream-offset";

/// Why the other side has not taken a record.
struct Refusal {
  std::string reason;
  bool is_unroutable = false;
  bool is_for_now = false;  ///< as by a full queue. Nothing is known of the records behind it
};
using Refusals = std::map<std::size_t, Refusal>;  ///< by the record's place

/// Records on their way. It ends before the first that is refused for now, when all before that have their answer.
struct Sending {
  std::size_t end;
  std::map<std::uint64_t, std::size_t> open = {};  ///< places, by the number that the protocol gives them
  Refusals refusals = {};
  std::size_t unsent = 0;  ///< the place behind the last that was open

  void await_answer(std::uint64_t number, std::size_t place) {
    open.emplace_hint(open.end(), number, place);
    unsent = place + 1;
  }
  /// All records before it have their answer.
  std::size_t first_unanswered() const {
    std::size_t first = std::min(end, unsent);
    for (const auto& each : open) first = std::min(first, each.second);
    return first;
  }
  void refuse(std::size_t place, Refusal refusal) {
    if (refusal.is_for_now) end = std::min(end, place);
    refusals[place] = std::move(refusal);
  }
  bool awaits_answers() const {
    return std::any_of(open.begin(), open.end(), [this](const auto& each) { return each.second < end; });
  }
};

}  // namespace braid::clients
