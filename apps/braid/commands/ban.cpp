// Braid, Apache-2.0.
//
// `braid ban ...`: the setting mqtt.bans, read, changed and set again unless somebody else was faster.
#include "apps/braid/commands.hpp"
#include "config/shared_settings.hpp"
#include "config/units.hpp"

namespace braid::cli {
namespace {

const std::string api_settings = "/api/v1/settings";
constexpr std::string_view bans_setting = "mqtt.bans";
/// Each that fails is another's success.
constexpr int most_ban_tries = 500;

/// Without those that have run out.
Settings bans_in(const Json& answer) {
  Settings settings;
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
  call.show_list(bans_json(bans_in(call.ask("GET", api_settings))),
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

  for (int tries = 1;; ++tries) {
    // With any If-Match the leader of shard 0 answers, whose tag counts: another node may have other settings of its
    // own.
    const AdminClient::Answer before = call.admin().exchange("GET", api_settings, {}, "*");
    const auto listed = parse_json(before.body);
    if (before.status != 200 || !listed) fail_refused(before);
    Settings settings = bans_in(*listed);
    auto& bans = settings.mqtt_protocol.bans;
    const bool was_there = std::erase_if(bans, [&](const BanSetting& each) { return whom(each) == whom(ban); }) != 0;
    if (!adds && !was_there) fail("there is no such ban", exit_code::not_found);
    if (adds) bans.push_back(ban);
    const Setting& row = *find_setting(bans_setting);
    const Json edit = Json::Object{{std::string(bans_setting), shared_setting_text(row, row.get(settings))}};
    const AdminClient::Answer changed =
        call.admin().exchange("PATCH", api_settings, Json::Object{{"settings", edit}}, before.tag);
    if (changed.status == 412 && tries < most_ban_tries) continue;
    if (changed.status != 200) fail_refused(changed);
    return call.say(bans_json(settings), !adds               ? "lifted the ban"
                                         : ban.until.empty() ? "banned"
                                                             : "banned until " + ban.until);
  }
}

}  // namespace braid::cli
