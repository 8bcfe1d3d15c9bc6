// Braid, Apache-2.0.
//
// A message with another payload or other application properties, and all else as it came.
#pragma once

#include <map>
#include <string>

#include "codecs/amqp10/message.hpp"

namespace braid::amqp10 {

struct Revision {
  std::optional<std::string_view> payload;  ///< a string stays one if it can; all else becomes a data section
  /// Null, or texts by name; without one the property goes.
  const std::map<std::string, std::optional<std::string>, std::less<>>* properties = nullptr;
};

/// Of the envelope of a payload with so many bytes. Empty when that is none.
Bytes revise_envelope(std::string_view envelope, std::size_t payload_bytes, const Revision& revision);
/// The whole message, encoded.
Bytes revise_message(const Message& message, const Revision& revision);

}  // namespace braid::amqp10
