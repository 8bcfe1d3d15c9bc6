// Braid, Apache-2.0.
//
// Shared settings as resources. The spec has a value as the broker shows it, and `secret` has it whole if that differs.
#include "apps/braid/declarative/kinds.hpp"
#include "apps/braid/declarative/target.hpp"
#include "config/secrets.hpp"
#include "config/shared_settings.hpp"
#include "config/topic_changes.hpp"
#include "model/text_file.hpp"

namespace braid::cli::declarative {
namespace {

Json with_reference_read(const std::string& setting, const Json& value, const ReadReference& read) {
  const auto* const text = value.get<std::string>();
  if (!text || !is_reference(*text)) return value;
  std::string content = without_final_line_breaks(read(setting, *text));
  if (content.empty()) throw Invalid{setting, *text + " is empty"};
  return content;
}

/// As in a settings file, a reference is a whole value, or a secret field in a list.
Json with_references_read(const Setting& setting, const Json& value, const ReadReference& read) {
  const std::string name(setting.name);
  if (!value.get<Json::Array>()) return with_reference_read(name, value, read);
  Json::Array items = *value.get<Json::Array>();
  for (Json& item : items)
    for (const Setting& field : setting.fields)
      if (const Json* given = item.find(field.name); given && field.is_secret)
        item = with_member(item, field.name, with_reference_read(name, *given, read));
  return items;
}

/// Returns the defaults with this one value. A value that cannot be read stays at its default.
Settings settings_with(const Setting& setting, const std::string& text) {
  Settings settings;
  if (const auto value = parse_shared_setting(setting.name, text)) setting.set(settings, *value);
  return settings;
}

std::string deletion_by_defaults(const Outlook& outlook, const TopicDefaults& before, const TopicDefaults& after) {
  for (const auto& [id, live] : outlook.target.live(topic_kind())) {
    TopicConfig config;
    for (const auto& [name, value] : members_of(outlook.find(id)->get("config")))
      config[name] = scalar_text(value).value_or("");
    const std::string_view how = deletion_by_change(parse_topic_config(config, before).value_or({}),
                                                    parse_topic_config(config, after).value_or({}));
    if (!live.is_implicit && !how.empty()) return "in the " + id + ", " + std::string(how);
  }
  return {};
}

/// Returns what the setting limits, as the overview counts it, or nothing if a lower value deletes nothing.
std::string_view limited_by(std::string_view setting) {
  if (setting == "mqtt.retained_expiry") return "retained";
  return setting == "mqtt.max_session_expiry_s" || setting == "mqtt.max_offline_sessions" ? "sessions" : "";
}

std::int64_t limit_in(const Settings& settings, const Setting& setting) {
  const std::int64_t limit = std::get<std::int64_t>(setting.get(settings));
  return !setting.special.empty() && limit == setting.special_value ? INT64_MAX : limit;
}

class SharedSettingKind final : public Kind {
 public:
  SharedSettingKind()
      : Kind("setting", "settings", {"name"}, {{"name", FieldType::text, {}, true}, {"value", FieldType::text}}) {}

  std::vector<Resource> declare(const Json& given, const ReadReference& read) const override {
    const std::string setting_name = given.text("name");
    const Json& written = member_of(given, "value");
    if (written == Json()) throw Invalid{"", setting_name + ": expected a value"};
    const Setting* const setting = find_setting(setting_name);
    // An export of 0.1.0 has placeholders, which `check` accepts if they stand for what the broker has.
    if (written == Json(kSecretPlaceholder)) return {make(given)};
    const Json value = setting && setting->is_shared ? with_references_read(*setting, written, read) : written;
    const auto parsed = parse_shared_setting(setting_name, scalar_text(value).value_or(to_json(value)));
    if (!parsed && value != written) throw Invalid{setting_name, "what it refers to is not " + expectation(*setting)};
    if (!parsed) throw Invalid{"", parsed.error()};
    const std::string whole = shared_setting_text(*setting, *parsed), shown = shown_value(*setting, *parsed);
    if (const std::string problem = setting_value_problem(*setting, *parsed); !problem.empty() && !hides_secret(whole))
      throw Invalid{setting_name, problem};
    Resource resource = make(Json::Object{{"name", setting_name}, {"value", shown}});
    if (whole != shown && !hides_secret(whole)) resource.secret = whole;
    return {std::move(resource)};
  }

  std::string deletion_by(const Outlook& outlook, const Change& change, std::span<const Change>) const override {
    const std::string setting_name = change.resource.text("name");
    const std::string_view limited = limited_by(setting_name);
    const Setting* const setting = find_setting(setting_name);
    if (!setting || (limited.empty() && !setting_name.starts_with("topic_defaults."))) return {};
    const bool resets = change.action == Change::Action::remove;
    const Settings before = settings_with(*setting, change.before.text("value")),
                   after = resets ? Settings() : settings_with(*setting, change.resource.text("value"));
    if (limited.empty()) return deletion_by_defaults(outlook, before.topic_defaults, after.topic_defaults);
    if (limit_in(after, *setting) >= limit_in(before, *setting) ||
        number_of(member_of(outlook.target.admin().ask("GET", "/api/v1/overview"), "counts"), limited) == 0)
      return {};
    return limited == "retained" ? "retained messages expire sooner" : "sessions end sooner, with their messages";
  }

  std::vector<Resource> list(Target& target) const override {
    const Json answer = target.admin().ask("GET", "/api/v1/settings");
    const Settings defaults;
    std::vector<Resource> all;
    for (const Json& each : answer.items("settings")) {
      const Setting* known = find_setting(each.text("setting"));
      all.emplace_back(make(with_member(each, "name", each.text("setting")))).is_implicit =
          each.text("from") == "node" ||
          (known && shared_setting_text(*known, known->get(defaults)) == each.text("value"));
    }
    return all;
  }

  /// Only the broker can compare a secret.
  void check(const Outlook& outlook, Resource& wanted, const Resource* live) const override {
    const std::string setting_name = wanted.text("name");
    if (!live || live->spec != wanted.spec) {
      const std::string problem = wanted.secret.empty() ? secret_problem(wanted.text("value")) : "";
      if (!problem.empty()) throw Invalid{setting_name, problem};
    } else if (!wanted.secret.empty()) {
      const Json values = Json::Object{{"settings", Json::Object{{setting_name, wanted.secret}}}};
      const Json answer = outlook.target.admin().ask("POST", "/api/v1/settings/compare", values);
      if (answer.items("differing").empty()) wanted.secret.clear();
    }
  }

  void put(Target& target, Change& change) const override { put_all(target, {&change, 1}); }

  /// Settings can depend on each other, so they change in one request.
  void put_all(Target& target, std::span<Change> changes) const override {
    Json::Object values;
    for (const Change& change : changes)
      values.emplace_back(change.resource.text("name"), whole_value(change.resource));
    target.admin().ask("PATCH", "/api/v1/settings", Json::Object{{"settings", std::move(values)}});
    for (Change& change : changes) change.is_done = true;
  }

  void remove(Target& target, const Resource& live) const override {
    target.admin().ask("PATCH", "/api/v1/settings",
                       Json::Object{{"settings", Json::Object{{live.text("name"), Json()}}}});
  }
};

}  // namespace

std::string whole_value(const Resource& setting) {
  return setting.secret.empty() ? setting.text("value") : setting.secret;
}

const Kind& setting_kind() {
  static const SharedSettingKind kind;
  return kind;
}

}  // namespace braid::cli::declarative
