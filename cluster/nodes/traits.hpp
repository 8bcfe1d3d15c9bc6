// Braid, Apache-2.0.
//
// What a node says of itself at each start: what it is for, where it stands, and how much it understands.
#pragma once

#include <cstdint>
#include <string>

#include "config/settings.hpp"

namespace braid::cluster {

/// Returns the version of the protocol between nodes. A node talks only to nodes of the same version.
std::uint16_t protocol_version();

/// The version of a stored card that has no traits.
inline constexpr std::uint16_t version_without_traits = 2;

struct Traits {
  bool is_broker = true;   ///< has ports for MQTT and AMQP
  bool is_journal = true;  ///< may keep and lead the shards
  bool is_meta = true;     ///< may vote on the catalog
  std::string rack{};
  std::uint16_t version = version_without_traits;  ///< of the protocol between nodes
  friend bool operator==(const Traits&, const Traits&) = default;
};
Traits traits_of(const Settings& settings);

}  // namespace braid::cluster
