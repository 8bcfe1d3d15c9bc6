// Braid, Apache-2.0.
//
// `braid ban ...`: the setting mqtt.bans, read, changed and set again.
#include "apps/braid/commands.hpp"
#include "config/shared_settings.hpp"
#include "config/units.hpp"

namespace braid::cli {
namespace {

const std::string api_settings = "/api/v1/settings";
constexpr std::string_view bans_setting = "mqtt.bans";

/// Without those that have run out.
Settings read_bans(Call& call) {
  Settings settings;
  const Json answer = call.ask("GET", api_settings);
  for (const Json& each : answer.items("settings")) {
    if (each.text("setting") != bans_setting) continue;
    const auto value = parse_shared_setting(bans_setting, each.text("value"));
    if (!value) fail(value.error());
    find_setting(bans_setting)->set(settings, *value);
  }
  std::erase_if(settings.mqtt_protocol.bans, [](const BanSetting& ban) {
    return parse_moment_ms(ban.until).value_or(INT64_MAX) <= wall_clock_ms();
  });
  return settings;
}

Json::Array bans_json(const Settings& settings) {
  Json::Array all;
  const SettingValue bans = find_setting(bans_setting)->get(settings);
  for (const SettingItem& ban : std::get<SettingList>(bans)) all.push_back(Json::Object(ban.begin(), ban.end()));
  return all;
}

/// Whom it meets, whatever for and until when.
BanSetting whom(BanSetting ban) {
  ban.until = ban.reason = {};
  return ban;
}

}  // namespace

void ban_list(Call& call) {
  call.show_list(bans_json(read_bans(call)),
                 {"client", "user", "address", "client_pattern", "user_pattern", "until", "reason"});
}

void ban_change(Call& call) {
  const bool adds = call.command.verb() == "add";
  const std::int64_t for_ms = call.duration_ms("for", 0);
  const BanSetting ban{call.text("client"),       call.text("of-user"),
                       call.text("from"),         call.text("client-pattern"),
                       call.text("user-pattern"), for_ms == 0 ? "" : format_moment(wall_clock_ms() + for_ms + 999),
                       call.text("reason")};
  if (whom(ban) == BanSetting{}) fail_usage("expected --client, --of-user, --from, --client-pattern or --user-pattern");

  Settings settings = read_bans(call);
  auto& bans = settings.mqtt_protocol.bans;
  const bool was_there = std::erase_if(bans, [&](const BanSetting& each) { return whom(each) == whom(ban); }) != 0;
  if (!adds && !was_there) fail("there is no such ban", exit_code::not_found);
  if (adds) bans.push_back(ban);
  const Setting& row = *find_setting(bans_setting);
  const Json edit = Json::Object{{std::string(bans_setting), shared_setting_text(row, row.get(settings))}};
  call.ask("PATCH", api_settings, Json::Object{{"settings", edit}});
  call.say(bans_json(settings), !adds ? "lifted the ban" : ban.until.empty() ? "banned" : "banned until " + ban.until);
}

}  // namespace braid::cli
