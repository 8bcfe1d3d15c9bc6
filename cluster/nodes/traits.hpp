// Braid, Apache-2.0.
//
// What a node says of itself at each start: what it is for, where it stands, and how much it understands.
#pragma once

#include <cstdint>
#include <string>

#include "config/settings.hpp"

namespace braid::cluster {

struct ProtocolVersions {
  std::uint16_t oldest = 0, newest = 0;
};

/// Returns the versions of the protocol between nodes that this build speaks. cluster/wire/README.md says when they
/// change.
ProtocolVersions protocol_versions();

inline std::uint16_t protocol_version() {
  return protocol_versions().newest;
}

/// From this version on, a cluster is upgraded one node at a time.
inline constexpr std::uint16_t first_rolling_version = 18;

/// The version of a stored card that has no traits.
inline constexpr std::uint16_t version_without_traits = 2;

struct Traits {
  bool is_broker = true;   ///< has ports for MQTT and AMQP
  bool is_journal = true;  ///< may keep and lead the shards
  bool is_meta = true;     ///< may vote on the catalog
  std::string rack{};
  std::uint16_t version = version_without_traits;  ///< the newest of the protocol between nodes
  friend bool operator==(const Traits&, const Traits&) = default;
};
Traits traits_of(const Settings& settings);

}  // namespace braid::cluster
