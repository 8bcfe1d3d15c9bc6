// Braid, Apache-2.0.
//
// `braid serve`, `braid settings ...` and `braid log ...`.
#include <algorithm>

#include <unistd.h>
#include <atomic>
#include <cerrno>
#include <csignal>
#include <cstring>

#include "actors/extensions/loader.hpp"
#include "actors/node/broker.hpp"
#include "apps/braid/commands.hpp"
#include "apps/braid/declarative/kinds.hpp"
#include "apps/braid/declarative/manifest.hpp"
#include "apps/braid/files.hpp"
#include "config/known_names.hpp"
#include "config/reference.hpp"
#include "config/table.hpp"
#include "model/text_file.hpp"

namespace braid::cli {
namespace {

Result<std::string, std::string> read_file(const std::string& path) {
  return read_text_file(path, 1 << 20);
}

std::map<std::string, std::string> read_environment() {
  std::map<std::string, std::string> environment;
  for (char** variable = environ; variable && *variable; ++variable) {
    const std::string text(*variable);
    const auto equals = text.find('=');
    if (equals != std::string::npos) environment.emplace(text.substr(0, equals), text.substr(equals + 1));
  }
  return environment;
}

/// Those that extensions ask for, under their whole names.
std::vector<ExtensionCode::Setting> settings_of_extensions(const Settings& settings) {
  std::vector<ExtensionCode::Setting> all;
  for (const auto& extension : load_extensions(settings).value_or(ExtensionList()))
    for (const auto& [key, value, about] : extension->code().settings)
      all.push_back({"extensions." + extension->name + '.' + key, value, about});
  return all;
}

void explain_of_extension(Call& call) {
  const auto all = settings_of_extensions(load_named_settings(call).settings);
  const auto found = std::ranges::find(all, call.operands[0], &ExtensionCode::Setting::key);
  if (found == all.end()) fail("no loaded extension has the setting '" + call.operands[0] + "'", exit_code::not_found);
  const Json explained = Json::Object{{"setting", found->key},
                                      {"says", found->about},
                                      {"value", found->value},
                                      {"changes", "with `braid extension reload`, or the node's next start"}};
  call.show(explained, [&] { print_members(call.out, explained, {"setting", "says", "value", "changes"}); });
}

/// For `braid extension reload`. Only the settings file, and the files that it refers to, can have changed.
void remember_sources(const SettingsSources& sources, const std::vector<std::string>& extension_files) {
  set_extension_settings_reader([=]() -> Result<ExtensionSettings, std::vector<SettingsMistake>> {
    SettingsSources current = sources;
    if (current.file) {
      auto text = read_file(current.file->name);
      if (!text)
        return Unexpected{std::vector<SettingsMistake>{{{}, "cannot read the settings file: " + text.error()}}};
      current.file->text = std::move(*text);
    }
    auto loaded = load_settings(current);
    if (!loaded) return Unexpected{loaded.error()};
    std::ranges::copy(extension_files, std::back_inserter(loaded->settings.extensions.load));
    return std::move(loaded->settings.extensions);
  });
}

/// A terminal that is closed may say so twice, by its shell and by the kernel, and a second SIGTERM ends at once.
void stop_at_hangup(int) {
  static std::atomic_flag has_come;
  if (!has_come.test_and_set()) ::kill(::getpid(), SIGTERM);
}

}  // namespace

LoadedSettings load_named_settings(Call& call) {
  SettingsSources sources;
  sources.environment = read_environment();
  sources.flags = call.all("set");
  sources.read_file = read_file;
  if (const std::string file = call.text("config"); !file.empty()) {
    auto text = read_file(file);
    if (!text) fail("cannot read the settings file '" + file + "': " + text.error());
    sources.file = SettingsFile{file, std::move(*text)};
  }
  remember_sources(sources, call.all("extension"));
  auto loaded = load_settings(sources);
  if (loaded)
    for (const std::string& file : call.all("extension")) loaded->settings.extensions.load.push_back(file);
  const auto extensions = loaded ? load_extensions(loaded->settings) : Unexpected{loaded.error()};
  if (extensions) return std::move(*loaded);
  for (const auto& mistake : extensions.error()) call.err << format_mistake(mistake) << '\n';
  fail(counted(std::ssize(extensions.error()), "error") +
       " in the settings; see docs/reference/settings.md or `braid settings reference`");
}

void serve(Call& call) {
  const Settings settings = load_named_settings(call).settings;
  if (!call.has("check")) {
    // Who sends it means "read your files again", which needs no signal. A passing broker ends with its terminal.
    std::signal(SIGHUP, SIG_IGN);
    call.exit_code = run_broker(settings);
    return;
  }
  if (const auto fit = check_named_files(settings); !fit) fail(fit.error());
  call.out << "the settings are valid\n";
}

void run_passing_broker(Call& call, Settings settings, const std::function<void(const Settings&)>& beside) {
  const std::string temporary = from_environment("TMPDIR");
  settings.storage.path = (temporary.empty() ? "/tmp" : temporary) + "/braid-dev-XXXXXX";
  if (!::mkdtemp(settings.storage.path.data()))
    fail("cannot create '" + settings.storage.path + "': " + std::strerror(errno));
  if (std::signal(SIGHUP, SIG_IGN) != SIG_IGN) std::signal(SIGHUP, stop_at_hangup);  // but not under nohup
  beside(settings);
  call.exit_code = run_broker(settings);
  remove_path(settings.storage.path);
}

void dev(Call& call) {
  run_passing_broker(call, load_named_settings(call).settings, [](const Settings&) {});
}

void settings_list(Call& call) {
  const Json answer = call.ask("GET", "/api/v1/settings");
  call.show_list(answer, answer.items("settings"), {"setting", "value", "from"});
}

std::string with_references_resolved(const std::string& name, const std::string& text) try {
  if (!contains_reference(text)) return text;
  const Setting* const setting = find_setting(name);
  const Json list = setting && setting->kind == SettingKind::list ? declarative::json_of_yaml(text) : Json();
  const Json given = Json::Object{{"name", name}, {"value", list.get<Json::Array>() ? list : Json(text)}};
  return declarative::whole_value(declarative::setting_kind().declare(given, declarative::references_of("")).front());
} catch (const declarative::Invalid& invalid) {
  fail(declarative::Source().problem(invalid).text);
}

void settings_set(Call& call) {
  std::vector<std::string> words = call.operands;
  const bool sets = call.command.verb() == "set";
  if (sets && words.size() > 1 && words[0].find('=') == std::string::npos) {
    words[1] = words[0] + '=' + words[1];
    words.erase(words.begin());
  }
  std::map<std::string, Json> edits;
  for (const std::string& word : words) {
    const std::size_t equals = word.find('=');
    if (sets == (equals == std::string::npos))
      fail_usage(sets ? "expected NAME VALUE, or NAME=VALUE" : "expected only names");
    edits[word.substr(0, equals)] =
        sets ? Json(with_references_resolved(word.substr(0, equals), word.substr(equals + 1))) : Json();
  }
  const Json answer =
      call.ask("PATCH", "/api/v1/settings", Json::Object{{"settings", Json::Object(edits.begin(), edits.end())}});
  call.show(answer, [&] {
    for (const Json& each : answer.items("settings"))
      if (edits.contains(each.text("setting")))
        print_table(call.out, {{each.text("setting") + " = " + each.text("value")}});
  });
}

void settings_show(Call& call) {
  Json::Array list;
  const LoadedSettings loaded = load_named_settings(call);
  std::vector<ShownSetting> shown = show_settings(loaded);
  for (const ExtensionCode::Setting& each : settings_of_extensions(loaded.settings))
    if (std::ranges::count(shown, each.key, &ShownSetting::name) == 0)
      shown.push_back({each.key, each.value, "default"});
  for (const auto& setting : shown)
    if (call.command.verb() == "show" || setting.origin != "default")
      list.push_back(Json::Object{{"setting", setting.name}, {"value", setting.value}, {"from", setting.origin}});
  call.show_list(list, {"setting", "value", "from"});
}

void settings_explain(Call& call) {
  const Setting* setting = find_setting(call.operands[0]);
  if (!setting && call.operands[0].starts_with("extensions.")) return explain_of_extension(call);
  if (!setting) fail(unknown_setting(call.operands[0]), exit_code::not_found);
  const Json explained = Json::Object{
      {"setting", setting->name},
      {"says", setting->text},
      {"takes", expectation(*setting)},
      {"default",
       setting->default_text.empty() ? format_setting(*setting, setting->get({})) : std::string(setting->default_text)},
      {"changes", setting->is_shared ? "on all nodes, by `braid settings set`" : "with the node's next start"}};
  call.show(explained, [&] { print_members(call.out, explained, {"setting", "says", "takes", "default", "changes"}); });
}

void settings_page(Call& call) {
  call.out << settings_reference();
}

void log_levels(Call& call) {
  Json::Object change, components;
  for (const std::string& word : call.operands) {
    const std::size_t equals = word.find('=');
    const std::string level = word.substr(equals + 1);
    if (equals == std::string::npos)
      change.emplace_back("level", level);
    else
      components.emplace_back(word.substr(0, equals), level.empty() ? Json() : Json(level));
  }
  change.emplace_back("components", std::move(components));
  const Json answer = call.ask(call.operands.empty() ? "GET" : "PATCH", "/api/v1/log", change);
  Json::Array levels{Json::Object{{"component", "*"}, {"level", answer.text("level")}}};
  if (const auto* others = member_of(answer, "components").get<Json::Object>())
    for (const auto& [name, level] : *others) levels.push_back(Json::Object{{"component", name}, {"level", level}});
  call.show_list(answer, levels, {"component", "level"});
}

}  // namespace braid::cli
