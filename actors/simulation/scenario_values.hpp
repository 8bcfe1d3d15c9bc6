// Braid, Apache-2.0.
//
// Reads and checks the values of a scenario file.
#pragma once

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "config/units.hpp"
#include "config/yaml.hpp"
#include "config/yaml_boolean.hpp"
#include "runtime/random.hpp"

namespace braid::simulation {

using Names = std::vector<std::string_view>;
inline constexpr std::int64_t kDayMs = std::int64_t{24} * 3600 * 1000;

/// The functions below throw it, and `read_scenario` catches it.
struct ScenarioMistake {
  int line;
  std::string text;
};

inline void expect(bool holds, const YamlNode& at, const std::string& what) {
  if (!holds) throw ScenarioMistake{at.line, "expected " + what};
}

inline const std::string& text_in(const YamlNode& node) {
  expect(node.kind == YamlNode::Kind::scalar, node, "one value");
  return node.text;
}
inline std::int64_t number_in(const YamlNode& node, std::int64_t least, std::int64_t most) {
  const auto number = parse_integer(text_in(node));
  expect(number && *number >= least && *number <= most, node, fmt::format("a number from {} to {}", least, most));
  return *number;
}
inline std::int64_t duration_in(const YamlNode& node, std::int64_t least_ms = 0) {
  const auto ms = parse_duration_ms(text_in(node));
  expect(ms && *ms >= least_ms && *ms <= kDayMs, node, fmt::format("a duration from {}ms to 1d", least_ms));
  return *ms;
}
inline std::size_t choice_in(const YamlNode& node, const Names& names) {
  auto found = std::ranges::find(names, text_in(node));
  if (const auto truth = parse_yaml_boolean(node.text); truth && found == names.end())
    found = std::ranges::find(names, std::string_view(*truth ? "true" : "false"));
  expect(found != names.end(), node, fmt::format("one of {}; not '{}'", fmt::join(names, ", "), node.text));
  return static_cast<std::size_t>(found - names.begin());
}
/// One value is a list of one.
inline std::span<const YamlNode> items_in(const YamlNode& node) {
  return node.kind == YamlNode::Kind::sequence ? std::span(node.items) : std::span(&node, 1);
}
inline const YamlNode& drawn_from(const YamlNode& node, Random& chance) {
  const auto items = items_in(node);
  expect(!items.empty(), node, "a value");
  return items[chance.below(items.size())];
}

using Members = std::map<std::string, const YamlNode*, std::less<>>;
/// Without `known`, it accepts any names.
inline Members members_in(const YamlNode& node, const Names& known = {}) {
  expect(node.kind == YamlNode::Kind::mapping, node, "names with values");
  Members members;
  for (std::size_t i = 0; i < node.keys.size(); ++i) {
    if (!known.empty()) choice_in(node.keys[i], known);
    expect(members.emplace(text_in(node.keys[i]), &node.values[i]).second, node.keys[i], "each name once");
  }
  return members;
}

}  // namespace braid::simulation
