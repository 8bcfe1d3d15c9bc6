// Braid, Apache-2.0.
//
// `braid migrate mosquitto`: what config/mosquitto/ makes of a mosquitto.conf, and the users and rules that it names.
#include "apps/braid/commands.hpp"
#include "apps/braid/files.hpp"
#include "config/check.hpp"
#include "config/mosquitto/conf.hpp"
#include "model/utf8.hpp"
#include "security/spellings/mosquitto.hpp"

namespace braid::cli {
namespace {

/// Where Mosquitto has no ACL file everybody may everything; here nobody may what no rule allows.
constexpr std::string_view everything_for_all = "pattern readwrite #\npattern read $SYS/#\n";

std::vector<SettingsFile> included_files(const std::string& directory) {
  std::vector<SettingsFile> files;
  if (!exists(directory)) fail("there is no include_dir '" + directory + "'");
  for (const std::string& name : list_directory(directory))
    if (const std::string path = directory + '/' + name; name.ends_with(".conf"))
      files.push_back({path, read_text(path)});
  return files;
}

std::string read_text_or(const std::string& file, std::string_view without_one) {
  const std::string text = file.empty() ? std::string(without_one) : read_text(file);
  if (!is_mqtt_utf8(text)) fail("'" + file + "' is not valid UTF-8");
  return text;
}

Json finding_json(const mosquitto::Finding& finding) {
  constexpr const char* outcomes[] = {"taken", "not needed", "left out"};
  return Json::Object{{"option", finding.option},
                      {"place", finding.place},
                      {"outcome", outcomes[static_cast<int>(finding.outcome)]},
                      {"detail", finding.text}};
}

}  // namespace

void migrate_mosquitto(Call& call) {
  const auto migration = mosquitto::migrate({call.operands[0], read_text(call.operands[0])}, included_files);
  const bool has_rules = migration.settings.security.authentication == Authentication::required;
  const std::string passwords = read_text_or(migration.password_file, ""),
                    acl = read_text_or(migration.acl_file, has_rules ? everything_for_all : "");
  security::Accounts tried;
  const auto users = security::import_mosquitto_passwords(tried, passwords);
  if (!users) fail(migration.password_file + ": " + users.error());
  const auto rules = security::import_mosquitto_acl(tried, acl);
  if (!rules) fail(migration.acl_file + ": " + rules.error());

  Json::Array findings, conflicts;
  for (const auto& finding : migration.findings) findings.push_back(finding_json(finding));
  for (const auto& [setting, text] : check_settings(migration.settings)) conflicts.push_back(setting + ": " + text);
  if (call.has("write")) {
    if (exists(call.text("write"))) fail("'" + call.text("write") + "' already exists");
    replace_file(call.text("write"), mosquitto::to_settings_file(migration.settings));
  }
  const Json imported =
      call.has("import") ? call.ask("POST", "/api/v1/mosquitto", Json::Object{{"passwords", passwords}, {"acl", acl}})
                         : Json();
  warn_of_skipped_users(call, imported);

  const auto user_count = static_cast<std::int64_t>(*users - imported.items("skipped").size()),
             line_count = static_cast<std::int64_t>(*rules);
  call.show(
      Json::Object{{"options", findings}, {"conflicts", conflicts}, {"users", user_count}, {"acl_lines", line_count}},
      [&] {
        print_items(call.out, findings, {"place", "option", "outcome", "detail"});
        call.out << '\n';
        for (const Json& conflict : conflicts) print_table(call.out, {{"fix by hand: " + text_of(conflict)}});
        call.out << (call.has("write") ? "wrote the settings to " + call.text("write")
                                       : "--write FILE writes the settings")
                 << '\n'
                 << (call.has("import") ? "imported " : "--import would import ") << counted(user_count, "user")
                 << " and " << counted(line_count, "line") << " of ACLs"
                 << (has_rules && migration.acl_file.empty() ? ", which allow everything to everyone" : "")
                 << "\nsessions and retained messages are not migrated\n";
      });
}

}  // namespace braid::cli
