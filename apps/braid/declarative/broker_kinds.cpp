// Braid, Apache-2.0.
//
// Connectors and SQL rules as resources.
#include <algorithm>

#include "apps/braid/declarative/kinds.hpp"
#include "apps/braid/declarative/manifest.hpp"
#include "apps/braid/declarative/target.hpp"
#include "connect/runtime/plan.hpp"

namespace braid::cli::declarative {
namespace {

/// Returns null if the extension is disabled.
Json ask_extension_list(Target& target, const std::string& path) {
  const AdminClient::Answer answer = target.admin().exchange("GET", path);
  if (answer.status == 404) return {};
  if (answer.status != 200) fail_refused(answer);
  return parse_json(answer.body).value_or({});
}

/// Sends a text to an extension for checking, and throws its objection.
Json check_with_extension(Target& target, const std::string& extension, const std::string& call, const Json& spec) {
  const AdminClient::Answer answer =
      target.admin().exchange("POST", "/ext/" + extension + "/v1/" + call, Json::Object{{"text", yaml_text(spec)}});
  Json said = parse_json(answer.body).value_or({});
  if (answer.status == 200) return said;
  if (answer.status == 404) throw Invalid{"", "the setting extensions." + extension + ".enabled is off"};
  if (answer.status != 400) fail_refused(answer);
  // The position refers to the text that was sent, so only the field on that line is reported.
  const std::string detail = said.text("detail"), excerpt = said.text("excerpt");
  const std::string field = excerpt.substr(0, excerpt.find(':'));
  throw Invalid{spec.find(field) ? field : "",
                detail.starts_with("line ") ? detail.substr(detail.find(": ") + 2) : detail};
}

/// The fields are the options of the connector's type, with dots for what is nested.
class ConnectorKind final : public Kind {
 public:
  ConnectorKind() : Kind("connector", "connectors", {}, {}) {}

  std::vector<Resource> declare(const Json& given, const ReadReference&) const override {
    if (!given.get<Json::Object>()) throw Invalid{"", "expected a mapping with a connector's name, type and options"};
    connect::Settings options;
    flatten(given, "", options);
    for (const auto& [option, shown] : connect::shown_settings(options))
      if (shown != options[option]) throw Invalid{option, "a secret must be a reference: ${env:NAME} or ${file:PATH}"};
    // An export has placeholders for secrets that were written out. `check` deals with those.
    if (find_placeholder(options).empty())
      if (const auto plan = connect::make_plan(options); !plan)
        throw Invalid{plan.error().front().option, plan.error().front().text};
    return {resource_of(options)};
  }

  std::vector<Resource> list(Target& target) const override {
    const Json answer = ask_extension_list(target, "/ext/connect/v1/connectors");
    std::vector<Resource> all;
    for (const Json& each : answer.items("connectors"))
      all.push_back(resource_of(connect::settings_from(member_of(each, "settings")).value_or(connect::Settings())));
    return all;
  }

  void check(const Outlook& outlook, Resource& wanted, const Resource* live) const override {
    if (live && live->spec == wanted.spec) return;
    if (const std::string option = find_placeholder(*connect::settings_from(wanted.spec)); !option.empty())
      throw Invalid{option, "replace the hidden secret with ${env:NAME} or ${file:PATH}"};
    check_with_extension(outlook.target, "connect", "validate", wanted.spec);
  }

  void put(Target& target, Change& change) const override {
    target.admin().ask("POST", "/ext/connect/v1/apply", Json::Object{{"text", yaml_text(change.resource.spec)}});
  }

  void remove(Target& target, const Resource& live) const override {
    target.admin().ask("DELETE", "/ext/connect/v1/connectors/" + escape_path(live.text("name")));
  }

 private:
  static void flatten(const Json& mapping, const std::string& prefix, connect::Settings& options) {
    for (const auto& [key_name, value] : members_of(mapping)) {
      const std::string option = prefix + key_name;
      if (value.get<Json::Object>()) {
        flatten(value, option + '.', options);
        continue;
      }
      std::string text = scalar_text(value).value_or("");
      for (const Json& item : mapping.items(key_name)) {
        const auto part = scalar_text(item);
        if (!part || part->find(',') != std::string::npos) throw Invalid{option, "expected texts without commas"};
        text += (text.empty() ? "" : ",") + *part;
      }
      if (!options.emplace(option, text).second) throw Invalid{option, "it is given twice"};
    }
  }

  static std::string find_placeholder(const connect::Settings& options) {
    for (const auto& [option, text] : options)
      if (hides_secret(text)) return option;
    return {};
  }

  Resource resource_of(const connect::Settings& options) const {
    Json::Object spec(options.begin(), options.end());
    std::stable_partition(spec.begin(), spec.end(),
                          [](const Json::Member& each) { return each.first == "name" || each.first == "type"; });
    Resource connector{this, {}, std::move(spec)};
    connector.id = id_of(name, {connector.text("name")});
    return connector;
  }
};

class RuleKind final : public Kind {
 public:
  RuleKind()
      : Kind("rule", "rules", {"name"},
             {{"name", FieldType::text, {}, true},
              {"about", FieldType::text, ""},
              {"tenant", FieldType::text, ""},
              kept_field("enabled", FieldType::boolean, true),
              {"sql", FieldType::text, {}, true},
              {"on_failure", FieldType::text, ""},
              {"actions", FieldType::list, Json::Array()},
              {"tests", FieldType::list, Json::Array()}}) {}

  std::vector<Resource> list(Target& target) const override {
    std::vector<Resource> all;
    for (std::string after;;) {
      const Json page = ask_extension_list(target, with_query("/ext/rules/v1/rules", "after", after));
      for (const Json& each : page.items("rules")) {
        const Json rule = target.admin().ask("GET", "/ext/rules/v1/rules/" + escape_path(each.text("name")));
        const Json written = with_member(json_of_yaml(rule.text("text")), "name", each.text("name"));
        all.push_back(make(with_member(written, "enabled", rule.text("state") != "disabled")));
      }
      if ((after = page.text("next")).empty()) return all;
    }
  }

  void check(const Outlook& outlook, Resource& wanted, const Resource* live) const override {
    if (live && live->spec == wanted.spec) return;
    const Json results = check_with_extension(outlook.target, "rules", "test", wanted.spec);
    for (const Json& test : results.items("tests"))
      if (member_of(test, "passed") == Json(false)) throw Invalid{"tests", "a test fails: " + test.text("why")};
  }

  void put(Target& target, Change& change) const override {
    const Json rule = with_member(change.resource.spec, "enabled", change.resource.get("enabled"));
    target.admin().ask("POST", "/ext/rules/v1/apply", Json::Object{{"text", yaml_text(rule)}});
  }

  void remove(Target& target, const Resource& live) const override {
    target.admin().ask("DELETE", "/ext/rules/v1/rules/" + escape_path(live.text("name")));
  }
};

}  // namespace

const Kind& connector_kind() {
  static const ConnectorKind kind;
  return kind;
}

const Kind& rule_kind() {
  static const RuleKind kind;
  return kind;
}

}  // namespace braid::cli::declarative
