// Braid, Apache-2.0.
//
// The catalog keeps shared settings as text.
#include "config/shared_settings.hpp"

#include <catch2/catch.hpp>

namespace braid {

TEST_CASE("every value of every shared setting comes back from its text") {
  for (const Setting& setting : settings_table()) {
    INFO(setting.name);
    std::vector<SettingValue> values{setting.get({})};
    if (setting.maximum != 0 && setting.kind != SettingKind::list)
      values.insert(values.end(), {setting.minimum, setting.maximum - 1, setting.maximum});
    if (setting.kind == SettingKind::text) values.emplace_back(std::string(" ${env:HOME}: \"#"));
    if (setting.name == "routes")
      for (const char* filter : {"#", "+/a, b", "{x}/[y]", "null", "a: \"b\"\n", "${env:A}", "*ä\\"})
        values.emplace_back(
            SettingList{{{"filter", filter}, {"topic", "true"}}, {{"filter", "other"}, {"topic", "1"}}});
    for (const SettingValue& value : values) {
      INFO(shared_setting_text(setting, value));
      const auto back = parse_shared_setting(setting.name, shared_setting_text(setting, value));
      CHECK((setting.is_shared ? back && *back == value : !back));
    }
  }
}

}  // namespace braid
