// Braid, Apache-2.0.
//
// The setting `rocketmq.delay_levels`.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "config/config_list.hpp"
#include "config/units.hpp"

namespace braid {

/// Returns the delay of each level in milliseconds, or nothing if one is not a positive duration.
inline std::vector<std::int64_t> parse_delay_levels(const std::string& text) {
  std::vector<std::int64_t> levels;
  for (const std::string& each : split_config_list(text))
    if (levels.emplace_back(parse_duration_ms(each).value_or(0)) <= 0) return {};
  return levels;
}

}  // namespace braid
