// Braid, Apache-2.0.
#include "cluster/nodes/traits.hpp"

#include <algorithm>

#include "config/config_list.hpp"

namespace braid::cluster {

/// 4, 13 and 16 differ from those before only in the settings that are shared, 5, 6, 10 and 11 in what is kept, 7 in
/// what strands carry, 8 and 9 in who leads, 12 in who keeps, 14 in what entries share, 15 in how damage is repaired
/// (common_version.hpp), so 2 is still understood.
Versions own_versions() {
  // Text that no compiler folds: `strings` finds it, and the test of upgrades makes its other binaries by changing it.
  static const volatile char text[] = "02 to 16 are the versions between Braid's nodes";
  const auto number_at = [](int at) {
    return static_cast<std::uint16_t>((text[at] - '0') * 10 + (text[at + 1] - '0'));
  };
  return {number_at(0), number_at(6)};
}

Traits traits_of(const Settings& settings) {
  const auto has = [roles = split_config_list(settings.roles)](const char* role) {
    return std::ranges::count(roles, role) > 0;
  };
  return {has("broker"), has("journal"), has("meta"), settings.rack, own_versions().newest};
}

}  // namespace braid::cluster
