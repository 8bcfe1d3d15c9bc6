// Braid, Apache-2.0.
//
// What sessions have to know of gates (gate.hpp) in their headers.
#pragma once

#include <cstdint>

namespace braid {

class Gate;
class HeldAnswer;
class HookedMessage;

/// What the sender of a message can be told.
enum class Feedback : std::uint8_t {
  refusals,
  failures,  ///< It only sends a message again that is not acknowledged, as an MQTT 3 client does.
  none,
};

/// What has become of a message at a gate.
enum class Fate : std::uint8_t {
  passed,
  dropped,  ///< as if it had been stored, or taken by its reader
  refused,  ///< only on its way in
  kept,     ///< not judged: its reader does not get it and it stays; or it is a record that has to be sent again
  open,     ///< it waits
};

}  // namespace braid
