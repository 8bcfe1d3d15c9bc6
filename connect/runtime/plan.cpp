// Braid, Apache-2.0.
#include "connect/runtime/plan.hpp"

#include <algorithm>
#include <cstdlib>
#include <set>

#include "codecs/mqtt/topic.hpp"
#include "config/suggest.hpp"
#include "config/units.hpp"
#include "config/yaml_boolean.hpp"
#include "connect/database/server_url.hpp"
#include "connect/driver/inbox.hpp"
#include "connect/values/conversion.hpp"
#include "model/names.hpp"
#include "model/text_file.hpp"

namespace braid::connect {
namespace {

constexpr std::size_t kMostSettings = 500, kMostSettingsBytes = 64 << 10, kMostSecretBytes = 1 << 20;

std::string secrets_folder;

/// Links within the folder are followed, since Kubernetes mounts secrets that way.
bool leads_out_of_secrets(const std::string& path) {
  using Path = std::unique_ptr<char, void (*)(void*)>;
  const Path file(::realpath(path.c_str(), nullptr), ::free),
      folder(::realpath(secrets_folder.c_str(), nullptr), ::free);
  if (!file || !folder) return false;  // Reading it fails, with the reason.
  const std::string_view within = folder.get();
  return !std::string_view(file.get())
              .starts_with(within.ends_with('/') ? std::string(within) : std::string(within) + '/');
}

/// As for the broker's settings, but not its own secrets: whoever writes a connector says where they are sent.
std::string read_reference(const std::string& reference) {
  const std::size_t begin = reference.find(':') + 1;
  const std::string name = reference.substr(begin, reference.size() - begin - 1);
  if (reference.starts_with("${env:")) {
    if (name.starts_with("BRAID_")) throw Unavailable("variables that start with BRAID_ are reserved for the broker");
    const char* const value = std::getenv(name.c_str());
    if (!value) throw Unavailable("the broker's environment has no variable '" + name + "'");
    return value;
  }
  if (secrets_folder.empty() || !name.starts_with(secrets_folder) || name.find("/../") != std::string::npos ||
      leads_out_of_secrets(name))
    throw Unavailable("'" + name + "' is not below the folder that the setting extensions.connect.secrets names");
  auto content = read_text_file(name, kMostSecretBytes);
  if (!content) throw Unavailable("cannot read '" + name + "': " + content.error());
  return without_final_line_breaks(std::move(*content));
}

/// A pattern that yields this text.
std::string as_literal(std::string text) {
  for (std::size_t at = 0; (at = text.find("${", at)) != std::string::npos; at += 5) text.replace(at, 1, "${$}");
  return text;
}

std::vector<std::string> split_list(std::string_view list, char between = ',') {
  std::vector<std::string> parts;
  for (std::size_t at = 0; at < list.size();) {
    const std::size_t end = std::min(list.find(between, at), list.size());
    std::string part(list.substr(at, end - at));
    part.erase(part.find_last_not_of(' ') + 1).erase(0, part.find_first_not_of(' '));
    if (!part.empty()) parts.push_back(std::move(part));
    at = end + 1;
  }
  return parts;
}

std::string suggestion(std::string_view said, const std::vector<std::string_view>& known) {
  const std::string near(nearest_name(said, known));
  return near.empty() ? "" : ", did you mean '" + near + "'?";
}

/// Headers and properties are whatever a user calls them, such as headers.Authorization.
bool is_secret(const Option* option, const std::string& name) {
  return !option || option->kind == Option::Kind::secret ||
         ((name.starts_with("headers.") || name.starts_with("properties.")) && sounds_secret(name));
}

/// Makes Options of settings.
class Filling {
 public:
  /// With `secrets` references are read; without, what rests on one is taken on trust.
  Filling(const Preset& preset, const Settings& given, std::vector<std::string>* secrets)
      : preset_(preset), schema_(schema_of(preset)), secrets_(secrets) {
    for (const auto& [name, text] : given) take_given(name, text);
    if (!preset.driver->url_schemes.empty() && values.contains("url")) take_url(given);
    const auto is_given = [&](std::string_view name) { return given.contains(name) || from_url_.contains(name); };
    for (const Option& each : schema_)
      if (!each.name.ends_with('*') && !is_given(each.name)) take_usual(each);
    for (const auto& [name, text] : preset.usual)
      if (!is_given(name)) values.insert_or_assign(std::string(name), with_others(name, text));
    for (auto& [name, text] : values) convert(name, text);
    if (const auto zone = values.find("time_zone");
        zone != values.end() && !unread_.contains("time_zone") && !values::Conversion::is_time_zone(zone->second))
      mistakes.push_back({"time_zone", "expected UTC, an offset such as +08:00, or target"});
    if (mistakes.empty() && preset.driver->check) ask_driver();
  }

  Settings values;
  std::vector<Mistake> mistakes;

 private:
  void take_given(const std::string& name, std::string text) {
    const Option* const option = find_option(schema_, name);
    if (!option) {
      std::vector<std::string_view> known;
      for (const Option& each : schema_) known.push_back(each.name);
      return mistakes.push_back({name, std::string(preset_.name) + " has no such option" + suggestion(name, known)});
    }
    const bool refers = is_reference(text);
    if (!refers && contains_reference(text))
      return mistakes.push_back({name, "${env:NAME} or ${file:PATH} must be the whole value"});
    if (refers && (option->kind > Option::Kind::pattern || find_option(runtime_options(is_sink(preset_)), name)))
      return mistakes.push_back({name, "this option cannot be given by a reference"});
    if (refers && !secrets_) unread_.insert(name);
    if (refers && secrets_) text = read_reference(text);
    // It would turn off what it was given for, such as the check of a signature.
    if (refers && text.empty() && option->kind == Option::Kind::secret)
      return mistakes.push_back({name, "what it refers to is empty"});
    if (secrets_ && (refers || is_secret(option, name))) secrets_->push_back(text);
    if (secrets_)
      for (const std::string_view each : secrets_in(text)) secrets_->emplace_back(each);
    values[name] = refers && option->kind == Option::Kind::pattern ? as_literal(text) : text;
  }

  void take_url(const Settings& given) {
    const std::string& url = values["url"];
    if (url.empty()) return;
    if (!unread_.contains("url")) {
      auto parts = database::options_of_url(url, preset_.driver->url_schemes);
      if (!parts) mistakes.push_back({"url", parts.error()});
      for (auto& [name, text] : parts.value_or({})) {
        if (given.contains(name)) mistakes.push_back({name, "the option url sets this too"});
        if (secrets_ && name == "password") secrets_->push_back(text);
        from_url_.insert(name);
        values[name] = std::move(text);
      }
      if (parts) return;
    }
    // A URL that has not been read may hold the required options.
    for (const char* name : {"database", "user", "uri"}) {
      const Option* const option = find_option(schema_, name);
      if (!option || given.contains(name)) continue;
      unread_.insert(name);
      from_url_.insert(name);
      values[name] = usual_of(preset_, *option).value_or("");
    }
  }

  void take_usual(const Option& option) {
    if (const auto usual = usual_of(preset_, option))
      values.emplace(option.name, *usual);
    else
      mistakes.push_back({std::string(option.name), "this option is required. " + std::string(option.about)});
  }

  /// Puts other options in the place of their "{{name}}".
  std::string with_others(std::string_view name, std::string_view usual) {
    const Option* const option = find_option(schema_, name);
    std::string text(usual);
    for (std::size_t at = 0; option && (at = text.find("{{", at)) != std::string::npos;) {
      const std::size_t end = text.find("}}", at);
      const auto other = values.find(text.substr(at + 2, end - at - 2));
      if (end == std::string::npos || other == values.end()) {
        ++at;
        continue;
      }
      if (unread_.contains(other->first)) unread_.emplace(name);
      const bool is_literal =
          option->kind == Option::Kind::pattern && find_option(schema_, other->first)->kind != Option::Kind::pattern;
      const std::string part = is_literal ? as_literal(other->second) : other->second;
      text.replace(at, end + 2 - at, part);
      at += part.size();
    }
    return text;
  }

  void convert(const std::string& name, std::string& text) {
    using Is = Option::Kind;
    const Option* const option = find_option(schema_, name);
    if (!option) return mistakes.push_back({name, "its preset sets it, and has no such option"});
    std::optional<std::int64_t> number;
    if (option->kind <= Is::secret) return;
    if (option->kind == Is::pattern) return check_pattern(name, text);
    if (option->kind == Is::choice && std::ranges::count(split_list(option->choices, ' '), text) != 0) return;
    if (const auto flag = parse_yaml_boolean(text); flag && option->kind == Is::flag)
      return void(text = *flag ? "1" : "0");
    if (option->kind == Is::integer) number = parse_integer(text);
    if (option->kind == Is::duration) number = parse_duration_ms(text);
    if (option->kind == Is::size) number = parse_size_bytes(text);
    if (number && *number >= option->least && *number <= option->most) return void(text = std::to_string(*number));
    mistakes.push_back({name, "expected " + expectation_of(*option)});
  }

  void check_pattern(const std::string& name, const std::string& text) try {
    if (!text.empty()) Pattern{text};
  } catch (const std::invalid_argument& wrong) {
    mistakes.push_back({name, wrong.what()});
  }

  void ask_driver() try {
    const auto found = preset_.driver->check(Options(values));
    if (found && !unread_.contains(found->first)) mistakes.push_back({found->first, found->second});
  } catch (const std::exception& thrown) {
    if (unread_.empty()) mistakes.push_back({"type", thrown.what()});
  }

  const Preset& preset_;
  const std::vector<Option> schema_;
  std::vector<std::string>* const secrets_;
  std::set<std::string, std::less<>> unread_, from_url_;
};

void check_topic(const char* option, const std::string& topic, std::vector<Mistake>& mistakes) {
  if (const std::string problem(topic_name_problem(topic)); !problem.empty())
    mistakes.push_back({option, "'" + topic + "' is not a valid topic name: " + problem});
}

void plan_sink(Plan& plan, std::vector<Mistake>& mistakes) {
  plan.topics = split_list(plan.options.text("from.topics"));
  for (const std::string& each : plan.topics) check_topic("from.topics", each, mistakes);
  if (std::ranges::count(plan.topics, plan.dead_letters) != 0)
    mistakes.push_back({"from.topics", "it would read its own dead letters"});
  if (plan.dead_letters == inbox_of(plan.name)) mistakes.push_back({"dead_letters", "that is its inbox"});
  plan.names = split_list(plan.options.text("from.names"));
  for (const std::string& each : plan.names)
    if (!mqtt::valid_topic_filter(each) || !is_valid_topic_name(mqtt::first_level(each)))
      mistakes.push_back(
          {"from.names", "expected MQTT filters whose first level is written out, such as sensors/#; for '" + each +
                             "' let a rule hand the messages to this connector"});
  if (const std::string& text = plan.options.text("from.pattern"); !text.empty()) {
    const auto pattern = NamePattern::compile(text);
    pattern ? void(plan.topic_pattern = *pattern) : mistakes.push_back({"from.pattern", pattern.error()});
  }
}

void plan_source(Plan& plan, std::vector<Mistake>& mistakes) {
  const std::string &topic = plan.options.text("to.topic"), &name = plan.options.text("to.name");
  // What is given comes before what the preset has.
  plan.is_to_name =
      !name.empty() && (topic.empty() || (plan.given.contains("to.name") && !plan.given.contains("to.topic")));
  if ((topic.empty() && name.empty()) || (plan.given.contains("to.name") && plan.given.contains("to.topic")))
    return mistakes.push_back({"to.topic", "expected either this or to.name"});
  plan.to.emplace(plan.is_to_name ? name : topic);
  if (plan.to->literals().size() > 1) return;
  if (!plan.is_to_name) return check_topic("to.topic", topic, mistakes);
  if (!mqtt::valid_topic_name(name)) mistakes.push_back({"to.name", "expected an MQTT topic, without wildcards"});
}

void plan_common(Plan& plan, std::vector<Mistake>& mistakes) {
  plan.name = plan.options.text("name");
  if (!is_connector_name(plan.name))
    return mistakes.push_back({"name", "expected 1 to 64 letters, digits, '-', '_' and '.'"});
  plan.dead_letters = plan.options.text("dead_letters");
  if (plan.dead_letters.empty()) plan.dead_letters = "connect-dead-" + plan.name;
  check_topic("dead_letters", plan.dead_letters, mistakes);
  if (const std::string& text = plan.options.text("transform"); !text.empty()) plan.transform.emplace(text);
  try {
    if (const std::string& text = plan.options.text("filter"); !text.empty()) plan.filter.emplace(text);
  } catch (const std::invalid_argument& wrong) {
    mistakes.push_back({"filter", wrong.what()});
  }
}

std::optional<Mistake> check_whole(const Settings& given) {
  std::size_t bytes = 0;
  for (const auto& [name, text] : given) bytes += name.size() + text.size();
  if (given.size() > kMostSettings || bytes > kMostSettingsBytes)
    return Mistake{"", "a connector may have at most 500 settings and 64KiB of them"};
  const auto type = given.find("type");
  if (type == given.end()) return Mistake{"type", "this option is required; `braid connect plugins` lists the types"};
  if (find_preset(type->second)) return std::nullopt;
  std::vector<std::string_view> known;
  for (const Preset& each : presets()) known.push_back(each.name);
  return Mistake{"type",
                 "'" + type->second + "' is not a type in `braid connect plugins`" + suggestion(type->second, known)};
}

}  // namespace

Settings with_earlier_time_zone(Settings stored) {
  const auto type = stored.find("type");
  const Preset* const preset = type == stored.end() ? nullptr : find_preset(type->second);
  if (preset && find_option(schema_of(*preset), "time_zone")) stored.try_emplace("time_zone", "target");
  return stored;
}

Result<PlanRef, std::vector<Mistake>> make_plan(const Settings& given) {
  if (const auto mistake = check_whole(given)) return Unexpected{std::vector{*mistake}};
  const Preset& preset = *find_preset(given.find("type")->second);
  Filling filled(preset, given, nullptr);
  if (!filled.mistakes.empty()) return Unexpected{filled.mistakes};
  const auto plan = std::make_shared<Plan>(Plan{given, &preset, Options(std::move(filled.values))});
  plan_common(*plan, filled.mistakes);
  is_sink(preset) ? plan_sink(*plan, filled.mistakes) : plan_source(*plan, filled.mistakes);
  if (!filled.mistakes.empty()) return Unexpected{filled.mistakes};
  return PlanRef(plan);
}

void set_secrets_folder(std::string folder) {
  secrets_folder = folder.empty() || folder.ends_with('/') ? folder : folder + '/';
}

std::string read_secret_file(const std::string& path) {
  return read_reference("${file:" + path + "}");
}

Options resolve_options(const Plan& plan, std::vector<std::string>& secrets) {
  Filling filled(*plan.preset, plan.given, &secrets);
  // One may be a part of another, whose rest would be left to be seen.
  std::ranges::sort(secrets, std::greater(), [](const std::string& each) { return each.size(); });
  if (!filled.mistakes.empty()) throw Unavailable(describe_mistakes(filled.mistakes));
  return Options(std::move(filled.values));
}

Settings shown_settings(const Settings& given) {
  const auto type = given.find("type");
  const Preset* const preset = type == given.end() ? nullptr : find_preset(type->second);
  const std::vector<Option> schema = preset ? schema_of(*preset) : runtime_options(true);
  Settings shown = given;
  for (auto& [name, text] : shown) {
    if (text.empty() || is_reference(text)) continue;
    if (is_secret(find_option(schema, name), name)) text = kHidden;
    text = with_secrets_hidden(text);
  }
  return shown;
}

Json settings_json(const Settings& settings) {
  return Json::Object(settings.begin(), settings.end());
}

std::optional<Settings> settings_from(const Json& object) {
  if (!object.get<Json::Object>()) return std::nullopt;
  Settings settings;
  for (const auto& [name, value] : *object.get<Json::Object>()) {
    if (value.get<Json::Array>() || value.get<Json::Object>()) return std::nullopt;
    if (!value.get<std::nullptr_t>())
      settings[name] = value.get<std::string>() ? *value.get<std::string>() : to_json(value);
  }
  return settings;
}

}  // namespace braid::connect
