// Braid, Apache-2.0.
#include "config/reference.hpp"

#include "config/table.hpp"
#include "config/topic_settings.hpp"
#include "config/units.hpp"

namespace braid {
namespace {

constexpr std::string_view introduction = R"(# Settings

Generated from the table in `config/table.cpp` by `braid settings reference`. A test fails if it is out of date.

Every setting has a default, so no file is required. There are three sources, and each overrides the one before it:

| source | for example |
|---|---|
| a YAML file (`braid serve --config braid.yaml`) | `listeners: {mqtt: {port: 1884}}`, or `listeners.mqtt.port: 1884` |
| the environment | `BRAID_LISTENERS__MQTT__PORT=1884`: two underscores for a dot |
| flags, as many as you need | `--set listeners.mqtt.port=1884` |

An invalid setting stops the start. All errors are listed at once, with file, line, column and the expected value.
`braid serve --check` only validates the settings. `braid settings show` prints every value and its source.

Durations have a unit: `250ms`, `30s`, `5m`, `12h`, `7d`. Sizes are in bytes, or have a unit: `64KiB`, `1GiB` (powers of
1024), `64KB`, `1GB` (powers of 1000). A value may be a reference, `${env:NAME}` or `${file:PATH}`, whose content is
never printed. Changing a setting requires a restart, unless it is marked **shared**. `braid settings set NAME VALUE`
changes a shared setting while the broker runs, and overrides all three sources. In a cluster, shared settings are the
same on all nodes ([cluster.md](cluster.md)).
)";

std::string limits_of(const Setting& setting) {
  switch (setting.kind) {
    case SettingKind::boolean:
      return "true, false";
    case SettingKind::integer:
    case SettingKind::size:
    case SettingKind::duration: {
      auto plain = setting;  // without the word for the special value, so that a limit equal to it stays a number
      plain.special = {};
      auto text = format_setting(plain, setting.minimum) + " to " + format_setting(plain, setting.maximum);
      if (!setting.special.empty()) text += ", `" + std::string(setting.special) + "`";
      return text;
    }
    case SettingKind::choice: {
      std::string text;
      for (const auto word : setting.choices) text += (text.empty() ? "`" : ", `") + std::string(word) + "`";
      return text;
    }
    default:
      return expectation(setting);
  }
}

std::string default_of(const Setting& setting) {
  if (!setting.default_text.empty()) return std::string(setting.default_text);
  return "`" + format_setting(setting, setting.get(Settings{})) + "`";
}

std::string row_of_field(const Setting& field) {
  const std::string usual = field.is_needed              ? "required"
                            : field.default_text.empty() ? "none"
                                                         : "`" + std::string(field.default_text) + "`";
  return "| &emsp;`" + std::string(field.name) + "` | " + usual + " | " + limits_of(field) + " | " +
         std::string(field.text) + " |\n";
}

}  // namespace

std::string settings_reference() {
  std::string page(introduction);
  std::string_view section;
  for (const auto& setting : settings_table()) {
    const auto this_section = setting.name.substr(0, setting.name.find('.'));
    if (this_section != section) {
      section = this_section;
      page += "\n## " + std::string(section) + "\n\n| setting | default | takes | |\n|---|---|---|---|\n";
    }
    page += "| `" + std::string(setting.name) + "` | " + default_of(setting) + " | " + limits_of(setting) + " | " +
            (setting.is_shared ? "**Shared.** " : "") + std::string(setting.text) + " |\n";
    for (const Setting& field : setting.fields) page += row_of_field(field);
  }
  page +=
      "\n"
      "## extensions\n\n"
      "The extensions to load. The settings of each are under `extensions.NAME`: "
      "[extending.md](extending.md#settings).\n\n"
      "## Settings of a topic\n\n"
      "Set them when you create a topic (`braid topic create NAME --config retention.ms=3600000`, or from a Kafka "
      "client).\n"
      "They have Kafka's names and formats. A name that is not listed here is rejected.\n\n"
      "| name | default | takes | |\n"
      "|---|---|---|---|\n";
  for (const auto& config : topic_config_table())
    page += "| `" + std::string(config.name) + "` | " + std::string(config.default_text) + " | " +
            std::string(config.takes) + " | " + std::string(config.text) + " |\n";
  return page;
}

std::vector<ShownSetting> show_settings(const LoadedSettings& loaded) {
  std::vector<ShownSetting> shown;
  for (const auto& setting : settings_table()) {
    const auto origin = loaded.origins.find(setting.name);
    const bool is_default = origin == loaded.origins.end();
    const bool by_reference = !is_default && !origin->second.reference.empty();
    shown.push_back({std::string(setting.name),
                     by_reference ? origin->second.reference : format_setting(setting, setting.get(loaded.settings)),
                     is_default ? "default" : format_origin(origin->second)});
  }
  for (const ExtensionValue& each : loaded.settings.extensions.values)
    if (!each.key.empty())
      shown.push_back({"extensions." + each.extension + '.' + each.key,
                       each.origin.reference.empty() ? each.text : each.origin.reference, format_origin(each.origin)});
  return shown;
}

}  // namespace braid
