// Braid, Apache-2.0.
//
// The first bytes that each end of a connection between nodes sends. Two nodes talk if they have a version in common.
//
//   "BRDN" | u16 oldest version | u16 newest version
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "cluster/nodes/traits.hpp"
#include "model/bytes.hpp"

namespace braid::cluster {

/// The versions of the cluster protocol that the sender speaks. Both are 0 if it is not a Braid node.
using Greeting = ProtocolVersions;

inline constexpr std::size_t greeting_bytes = 8;

Bytes encode_greeting(Greeting greeting = protocol_versions());

/// Reads the greeting at the start of `received`, or returns nothing if more bytes are needed.
std::optional<Greeting> decode_greeting(const Bytes& received);

/// Returns why this node cannot talk to the sender of that greeting, or an empty string if it can.
std::string greeting_problem(Greeting theirs);

}  // namespace braid::cluster
