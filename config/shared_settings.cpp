// Braid, Apache-2.0.
#include "config/shared_settings.hpp"

#include "config/known_names.hpp"
#include "config/load.hpp"
#include "config/secrets.hpp"

namespace braid {

Result<SettingValue, std::string> parse_shared_setting(std::string_view name, std::string_view text) {
  const Setting* setting = find_setting(name);
  if (!setting) return Unexpected{unknown_setting(std::string(name.substr(0, 100)))};
  if (!setting->is_shared)
    return Unexpected{std::string(name) +
                      " is a per-node setting: change it in the node's settings file, and restart the node"};
  if (setting->kind == SettingKind::list) {
    const auto loaded = load_settings({{}, {}, {std::string(name) + "=" + std::string(text)}, {}});
    if (!loaded) return Unexpected{loaded.error().front().text};
    return setting->get(loaded->settings);
  }
  auto value = parse_setting(*setting, text);
  if (!value) return Unexpected{std::string(name) + ": " + value.error()};
  return value;
}

std::string shared_setting_text(const Setting& setting, const SettingValue& value) {
  const auto* text = std::get_if<std::string>(&value);
  return text ? *text : format_setting(setting, value);
}

std::string shown_value(const Setting& setting, const SettingValue& value) {
  std::string text = shared_setting_text(setting, value);
  const auto* const items = std::get_if<SettingList>(&value);
  return setting.is_secret && !(items ? items->empty() : text.empty()) ? std::string(kSecretPlaceholder)
                                                                       : with_secrets_hidden(text);
}

std::string setting_value_problem(const Setting& setting, const SettingValue& value) {
  if (const auto* text = std::get_if<std::string>(&value)) return secret_problem(*text);
  const auto* items = std::get_if<SettingList>(&value);
  for (const SettingItem& item : items ? *items : SettingList())
    for (const Setting& field : setting.fields) {
      const auto found = item.find(std::string(field.name));
      if (!field.is_secret || found == item.end() || (field.is_read_again && is_reference(found->second))) continue;
      if (const std::string problem = secret_problem(found->second); !problem.empty())
        return std::string(field.name) + ": " + problem;
    }
  return {};
}

void put_in_force(const SharedSettings& shared, const Settings& own, Settings& in_force) {
  for (const Setting& setting : settings_table()) {
    if (!setting.is_shared) continue;
    const auto found = shared.find(setting.name);
    const SettingValue wanted = found == shared.end() ? setting.get(own) : found->second;
    if (setting.get(in_force) != wanted) setting.set(in_force, wanted);
  }
}

Settings in_force(const SharedSettings& shared, const Settings& own) {
  Settings all = own;
  put_in_force(shared, own, all);
  return all;
}

TopicDefaults in_force(const SharedSettings& shared, const TopicDefaults& own) {
  if (shared.empty()) return own;
  constexpr std::string_view section = "topic_defaults.";
  Settings all;
  all.topic_defaults = own;
  for (auto at = shared.lower_bound(section); at != shared.end() && at->first.starts_with(section); ++at)
    find_setting(at->first)->set(all, at->second);
  return all.topic_defaults;
}

std::vector<std::string> overruled_settings(const SharedSettings& shared, const Settings& own) {
  std::vector<std::string> sentences;
  for (const auto& [name, value] : shared)
    if (const Setting& setting = *find_setting(name); setting.get(own) != value)
      sentences.push_back(name + " is '" + shown_value(setting, value) + "' in the cluster, not '" +
                          shown_value(setting, setting.get(own)) +
                          "' as on this node; change it with `braid settings set`");
  return sentences;
}

}  // namespace braid
