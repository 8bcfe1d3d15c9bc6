// Braid, Apache-2.0.
//
// What a node says of itself at each start: what it is for, where it stands, and how much it understands.
#pragma once

#include <cstdint>
#include <string>

#include "config/settings.hpp"

namespace braid::cluster {

/// Of the protocol between nodes, and of what they keep in common. A binary speaks its own and the one before.
struct Versions {
  std::uint16_t oldest = 0, newest = 0;
};
Versions own_versions();

/// 1 knew no parcels. 3 brought bundles, wishes and the traits themselves.
inline constexpr std::uint16_t version_without_traits = 2, version_of_relays = 3, version_of_wishes = 3;

struct Traits {
  bool is_broker = true;   ///< has ports for MQTT and AMQP
  bool is_journal = true;  ///< may keep and lead the shards
  bool is_meta = true;     ///< may vote on the catalog
  std::string rack{};
  std::uint16_t version = version_without_traits;  ///< the newest that it speaks
  friend bool operator==(const Traits&, const Traits&) = default;
};
Traits traits_of(const Settings& settings);

}  // namespace braid::cluster
