// Braid, Apache-2.0.
#include "config/federation_options.hpp"

#include <string>

#include "config/table.hpp"

namespace braid {

Result<FederationOptions, SettingsMistake> read_federation_options(const Settings& settings) {
  constexpr std::int64_t kMaxShards = 256;
  FederationOptions options;
  for (const ExtensionValue& each : settings.extensions.values) {
    if (!is_federation_section(each.extension) || each.key.empty()) continue;
    const std::string name = "extensions." + each.extension + '.' + each.key;
    const bool is_count = name == "extensions.links.shards";
    if (!is_count && each.key != "enabled")
      return Unexpected{SettingsMistake{each.origin, "unknown setting '" + name + "'"}};
    Setting setting{};
    setting.kind = is_count ? SettingKind::integer : SettingKind::boolean;
    setting.minimum = 1;
    setting.maximum = kMaxShards;
    const auto value = parse_setting(setting, each.text);
    if (!value) return Unexpected{SettingsMistake{each.origin, name + ": expected " + expectation(setting)}};
    if (is_count)
      options.shards = static_cast<std::size_t>(std::get<std::int64_t>(*value));
    else
      (each.extension == "links" ? options.has_links : options.has_mirrors) = std::get<bool>(*value);
  }
  return options;
}

}  // namespace braid
