// Braid, Apache-2.0.
//
// The spellings of true and false in YAML 1.2.
#pragma once

#include <optional>
#include <string_view>

namespace braid {

constexpr std::optional<bool> parse_yaml_boolean(std::string_view text) {
  if (text == "true" || text == "True" || text == "TRUE") return true;
  if (text == "false" || text == "False" || text == "FALSE") return false;
  return std::nullopt;
}

}  // namespace braid
