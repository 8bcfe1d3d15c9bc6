// Braid, Apache-2.0.
#include "config/log_components.hpp"

#include <algorithm>

#include "config/config_list.hpp"
#include "config/table.hpp"

namespace braid {

std::optional<std::string> check_log_component(std::string_view name) {
  if (std::find(std::begin(kLogComponents), std::end(kLogComponents), name) != std::end(kLogComponents))
    return std::nullopt;
  std::string all;
  for (const std::string_view each : kLogComponents) all.append(all.empty() ? "" : ", ").append(each);
  return "there is no component '" + std::string(name.substr(0, 100)) + "'; there are " + all;
}

std::optional<std::string> check_log_level(std::string_view name) {
  const auto level = parse_setting(*find_setting("log.level"), name.substr(0, 100));
  return level ? std::nullopt : std::optional(level.error());
}

Result<std::vector<std::pair<std::string, std::string>>, std::string> parse_log_components(std::string_view text) {
  std::vector<std::pair<std::string, std::string>> levels;
  for (const std::string& entry : split_config_list(text)) {
    const std::size_t equals = entry.find('=');
    if (equals == std::string::npos) return Unexpected{"expected COMPONENT=LEVEL, not '" + entry + "'"};
    const auto& [component, level] = levels.emplace_back(entry.substr(0, equals), entry.substr(equals + 1));
    if (const auto wrong = check_log_component(component)) return Unexpected{*wrong};
    if (const auto wrong = check_log_level(level)) return Unexpected{*wrong};
  }
  return levels;
}

}  // namespace braid
