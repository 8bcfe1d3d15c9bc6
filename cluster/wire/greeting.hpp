// Braid, Apache-2.0.
//
// The first bytes that each end of a connection between nodes sends. Two nodes talk only if their greetings are equal.
//
//   "BRDN" | u16 version | u16 version | u32 checksum of the wire forms
//
// Versions up to 16 sent the oldest and the newest version that they spoke, and no checksum. The version stands twice
// so that such a node reads a range, refuses the connection and can say why.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "model/bytes.hpp"

namespace braid::cluster {

struct Greeting {
  /// The version of the protocol between nodes, or 0 if the peer is not a Braid node.
  std::uint16_t version = 0;
  /// The checksum of the wire forms. It tells apart builds of one version whose messages differ.
  std::uint32_t wire_checksum = 0;
  friend bool operator==(const Greeting&, const Greeting&) = default;
};

inline constexpr std::size_t greeting_bytes = 12;

Greeting own_greeting();
Bytes encode_greeting(Greeting greeting = own_greeting());

/// Reads the greeting at the start of `received`, or returns nothing if more bytes are needed. The checksum is read
/// only from a peer of this node's version.
std::optional<Greeting> decode_greeting(const Bytes& received);

/// Returns why this node cannot talk to the sender of that greeting, or an empty string if it can.
std::string greeting_problem(Greeting theirs);

}  // namespace braid::cluster
