// Braid, Apache-2.0.
#include "cluster/nodes/traits.hpp"

#include <algorithm>

#include "config/config_list.hpp"

namespace braid::cluster {

std::uint16_t protocol_version() {
  // The compiler cannot fold this text, so the upgrade test can make a binary of another version by changing it.
  static const volatile char text[] = "17 is the version of the protocol between Braid's nodes";
  return static_cast<std::uint16_t>((text[0] - '0') * 10 + (text[1] - '0'));
}

Traits traits_of(const Settings& settings) {
  const auto has = [roles = split_config_list(settings.roles)](const char* role) {
    return std::ranges::count(roles, role) > 0;
  };
  return {has("broker"), has("journal"), has("meta"), settings.rack, protocol_version()};
}

}  // namespace braid::cluster
