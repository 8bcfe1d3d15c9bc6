// Braid, Apache-2.0.
#include "cluster/nodes/traits.hpp"

#include <algorithm>

#include "config/config_list.hpp"

namespace braid::cluster {

ProtocolVersions protocol_versions() {
  // The compiler cannot fold this text, so the upgrade test can make a binary of another version by changing it.
  static const volatile char text[] = "19 to 19 are the versions of the protocol between Braid's nodes";
  const auto number_at = [](int at) {
    return static_cast<std::uint16_t>((text[at] - '0') * 10 + (text[at + 1] - '0'));
  };
  return {number_at(0), number_at(6)};
}

Traits traits_of(const Settings& settings) {
  const auto has = [roles = split_config_list(settings.roles)](const char* role) {
    return std::ranges::count(roles, role) > 0;
  };
  return {has("broker"), has("journal"), has("meta"), settings.rack, protocol_version()};
}

}  // namespace braid::cluster
