// Braid, Apache-2.0.
//
// Topics and schemas as resources.
#include <algorithm>
#include <array>
#include <atomic>
#include <future>

#include "apps/braid/declarative/kinds.hpp"
#include "apps/braid/declarative/target.hpp"
#include "config/topic_settings.hpp"
#include "model/internal_topics.hpp"
#include "model/names.hpp"
#include "schemas/schema.hpp"

namespace braid::cli::declarative {
namespace {

/// The broker syncs its catalog once for all requests that arrive together.
constexpr std::size_t kMaxTopicConnections = 32, kTopicsPerConnection = 8;
/// Omitting it keeps the broker's value, as for Field::is_kept.
constexpr const char* kKeptTopicSetting = "remote.log.copy.disable";

class TopicKind final : public Kind {
 public:
  TopicKind()
      : Kind("topic", "topics", {"name"},
             {{"name", FieldType::text, {}, true},
              {"partitions", FieldType::integer},
              {"config", FieldType::text_map, Json::Object()}}) {}

  /// Only the broker knows all defaults that apply to a topic.
  std::string deletion_by(const Outlook& outlook, const Change& change, std::span<const Change>) const override {
    const Resource& topic = change.resource;
    if (change.action == Change::Action::remove) return "its records are deleted with it";
    if (change.action == Change::Action::create ||
        member_of(topic.spec, "config") == member_of(change.before, "config"))
      return {};
    const Json trial = with_member(alteration(topic, change.before), "dry_run", true);
    return outlook.target.admin().ask("PATCH", path_of(topic), trial).text("can_delete");
  }

  std::vector<Resource> list(Target& target) const override {
    std::vector<Resource> all;
    for (const Json& topic : target.admin().ask_all("/api/v1/topics", "topics")) {
      Resource& resource = all.emplace_back(make(topic));
      resource.set("config", with_member(resource.get("config"), kMirrorSetting, {}));
      resource.instance = topic.text("id");
      resource.is_implicit = member_of(topic, "internal") == Json(true) || topic.text("name") == kInventoryTopic;
    }
    return all;
  }

  void check(const Outlook& outlook, Resource& wanted, const Resource* live) const override {
    if (!live) return check_collision(outlook, wanted.text("name"));
    if (live->is_implicit) throw Invalid{"name", "the broker manages this topic itself"};
    if (!wanted.spec.find("partitions")) wanted.set("partitions", live->get("partitions"));
    if (number_of(wanted.spec, "partitions") < number_of(live->spec, "partitions"))
      throw Invalid{"partitions", "the topic has " + live->text("partitions") + ", and partitions cannot be removed"};
    if (const Json& config = wanted.get("config"); !config.find(kKeptTopicSetting))
      wanted.set("config", with_member(config, kKeptTopicSetting, member_of(live->get("config"), kKeptTopicSetting)));
    if (wanted.spec == live->spec) return;
    const AdminClient::Answer trial = outlook.target.admin().exchange(
        "PATCH", path_of(wanted), with_member(alteration(wanted, live->spec), "dry_run", true));
    if (trial.status == 400) throw Invalid{"", parse_json(trial.body).value_or({}).text("detail")};
  }

  void put(Target& target, Change& change) const override { put_topic(target.admin(), change); }

  void put_all(Target& target, std::span<Change> changes) const override {
    const std::size_t connections = std::min(changes.size() / kTopicsPerConnection, kMaxTopicConnections);
    if (connections < 2) return Kind::put_all(target, changes);
    std::atomic<std::size_t> next = 0;
    const auto work = [&] {
      try {
        AdminClient admin(target.place());
        for (std::size_t i = next++; i < changes.size(); i = next++) {
          put_topic(admin, changes[i]);
          changes[i].is_done = true;
        }
      } catch (const Failure&) {
        next = changes.size();
        throw;
      }
    };
    std::vector<std::future<void>> workers;
    for (std::size_t i = 0; i < connections; ++i) workers.push_back(std::async(std::launch::async, work));
    for (auto& worker : workers) worker.wait();
    for (auto& worker : workers) worker.get();
  }

  void remove(Target& target, const Resource& live) const override { target.admin().ask("DELETE", path_of(live)); }

 private:
  void validate(Resource& topic, const ReadReference&) const override {
    const std::string topic_name = topic.text("name");
    if (const auto problem = topic_name_problem(topic_name); !problem.empty())
      throw Invalid{"name", std::string(problem)};
    if (is_hidden_topic_name(topic_name) || topic_name == kInventoryTopic) throw Invalid{"name", "it is reserved"};
    if (topic.spec.find("partitions") && number_of(topic.spec, "partitions") < 1)
      throw Invalid{"partitions", "expected 1 or more"};
    TopicConfig config;
    for (const auto& [setting, value] : members_of(topic.get("config"))) {
      if (setting == kMirrorSetting)
        throw Invalid{"config." + setting, "only a mirror sets it; remove it from the file"};
      const auto normalized = normalize_topic_config(setting, *value.get<std::string>());
      if (!normalized) throw Invalid{"config." + setting, normalized.error()};
      config[setting] = *normalized;
    }
    if (const std::string conflict = topic_config_conflict(config); !conflict.empty())
      throw Invalid{"config", conflict};
    topic.set("config", Json::Object(config.begin(), config.end()));
  }

  /// Two names that differ only in '.' and '_' sort between the two spellings that use just one of these.
  void check_collision(const Outlook& outlook, const std::string& topic_name) const {
    std::string first = "topic " + topic_name, last = first;
    std::ranges::replace(first, '_', '.');
    std::ranges::replace(last, '.', '_');
    const auto search = [&](const std::map<std::string, Resource>& all) {
      for (auto at = all.lower_bound(first); at != all.end() && at->first <= last; ++at)
        if (topic_names_collide(std::string_view(at->first).substr(name.size() + 1), topic_name))
          throw Invalid{"name", "it differs from the " + at->first + " only in '.' and '_'"};
    };
    search(outlook.wanted);
    search(outlook.target.live(*this));
  }

  static std::string path_of(const Resource& topic) { return "/api/v1/topics/" + escape_path(topic.text("name")); }

  /// Returns the body of a PATCH, which resets the settings that the topic no longer declares.
  static Json alteration(const Resource& topic, const Json& before) {
    Json::Object config = members_of(topic.get("config"));
    for (const auto& [setting, value] : members_of(member_of(before, "config")))
      if (!topic.get("config").find(setting)) config.emplace_back(setting, Json());
    Json::Object body{{"config", std::move(config)}};
    if (topic.get("partitions") != member_of(before, "partitions"))
      body.emplace_back("partitions", topic.get("partitions"));
    return body;
  }

  static void put_topic(AdminClient& admin, Change& change) {
    Resource& topic = change.resource;
    if (change.action == Change::Action::create)
      topic.instance = admin.ask("POST", "/api/v1/topics", topic.spec).text("id");
    else
      admin.ask("PATCH", path_of(topic), alteration(topic, change.before));
  }
};

class SchemaKind final : public Kind {
 public:
  SchemaKind()
      : Kind("schema", "schemas", {"subject"},
             {{"subject", FieldType::text, {}, true},
              {"type", FieldType::text, "AVRO"},
              {"compatibility", FieldType::text, ""},
              {"references", FieldType::list, Json::Array()},
              {"schema", FieldType::text, {}, true}}) {}

  std::vector<std::string> needs(const Resource& schema) const override {
    std::vector<std::string> ids;
    for (const Json& reference : schema.spec.items("references")) ids.push_back(id_of_referenced(reference));
    return ids;
  }

  std::vector<Resource> list(Target& target) const override {
    const Json answer = ask_registry(target, "GET", "/schemas?latestOnly=true");
    const Json::Array latest = answer.get<Json::Array>() ? *answer.get<Json::Array>() : Json::Array();
    std::map<std::string, Json> versions;
    for (const Json& each : latest) versions[each.text("subject")] = member_of(each, "version");
    std::vector<Resource> all;
    for (const Json& each : latest) {
      Json::Array references;
      for (const Json& reference : each.items("references"))
        references.push_back(member_of(reference, "version") == versions[reference.text("subject")]
                                 ? with_member(reference, "version", {})
                                 : reference);
      const Json config = ask_registry(target, "GET", "/config/" + escape_path(each.text("subject")));
      Resource& schema = all.emplace_back(make(Json::Object{{"subject", each.text("subject")},
                                                            {"type", member_of(each, "schemaType")},
                                                            {"compatibility", config.text("compatibilityLevel")},
                                                            {"references", std::move(references)},
                                                            {"schema", each.text("schema")}}));
      schema.rank = number_of(each, "id");
    }
    return all;
  }

  void check(const Outlook& outlook, Resource& wanted, const Resource* live) const override {
    const auto is_pending = [&](const Json& each) { return outlook.changing.contains(id_of_referenced(each)); };
    if (std::ranges::any_of(wanted.spec.items("references"), is_pending)) return check_offline(outlook, wanted, live);
    const std::string path = "/subjects/" + escape_path(wanted.text("subject"));
    const Json body = registration(outlook.target, wanted);
    if (live && outlook.target.admin().exchange("POST", path, body).status == 200) {
      for (const char* field : {"type", "references", "schema"}) wanted.set(field, live->get(field));
      return;
    }
    const auto answer =
        outlook.target.admin().exchange("POST", "/compatibility" + path + "/versions?verbose=true", body);
    const Json verdict = parse_json(answer.body).value_or({});
    if (answer.status == 422) throw Invalid{"schema", verdict.text("message")};
    // The registry judges by the level that it has now, so its verdict does not count if the level changes too.
    const bool keeps_level = live && live->get("compatibility") == wanted.get("compatibility");
    if (keeps_level && member_of(verdict, "is_compatible") == Json(false))
      throw Invalid{"schema", "it is incompatible with the registered versions: " + text_of(verdict, "messages")};
  }

  void put(Target& target, Change& change) const override {
    const Resource& schema = change.resource;
    const std::string subject = escape_path(schema.text("subject")), level = schema.text("compatibility");
    if (level != change.before.text("compatibility"))
      ask_registry(target, level.empty() ? "DELETE" : "PUT", "/config/" + subject,
                   Json::Object{{"compatibility", level}});
    // A change of the level alone registers nothing, even if the file has an older version of the schema.
    if (with_member(schema.spec, "compatibility", {}) != with_member(change.before, "compatibility", {}))
      ask_registry(target, "POST", "/subjects/" + subject + "/versions", registration(target, schema));
  }

  /// The deletion is soft, so records that name the schema's id stay readable.
  void remove(Target& target, const Resource& live) const override {
    ask_registry(target, "DELETE", "/subjects/" + escape_path(live.text("subject")));
  }

 private:
  void validate(Resource& schema, const ReadReference& read) const override {
    if (is_reference(schema.text("schema"))) schema.set("schema", read("schema", schema.text("schema")));
    if (!schemas::language_named(schema.text("type"))) throw Invalid{"type", "expected AVRO, JSON or PROTOBUF"};
    const std::set<std::string> levels{"",        "NONE", "BACKWARD",           "BACKWARD_TRANSITIVE",
                                       "FORWARD", "FULL", "FORWARD_TRANSITIVE", "FULL_TRANSITIVE"};
    if (!levels.contains(schema.text("compatibility")))
      throw Invalid{"compatibility", "expected NONE, BACKWARD, FORWARD or FULL, or one of these with _TRANSITIVE"};
    for (const Json& each : schema.spec.items("references"))
      if (each.text("name").empty() || each.text("subject").empty() ||
          members_of(each).size() != (number_of(each, "version") > 0 ? 3U : 2U))
        throw Invalid{"references", "each has a name, a subject, and optionally a version from 1"};
  }

  static std::string id_of_referenced(const Json& reference) { return id_of("schema", {reference.text("subject")}); }

  /// Returns null for a GET of something that does not exist.
  static Json ask_registry(Target& target, const std::string& method, const std::string& path, const Json& body = {}) {
    const AdminClient::Answer answer = target.admin().exchange(method, path, body);
    Json said = parse_json(answer.body).value_or({});
    if (answer.status == 200) return said;
    if (answer.status == 404 && method == "GET") return {};
    if (answer.status != 401 && said.find("message")) fail(said.text("message"));
    fail_refused(answer);
  }

  /// A reference without a version means the latest version.
  static Json registration(Target& target, const Resource& schema) {
    Json::Array references;
    for (const Json& each : schema.spec.items("references")) {
      const std::string latest = "/subjects/" + escape_path(each.text("subject")) + "/versions/latest";
      references.push_back(
          number_of(each, "version") > 0
              ? each
              : with_member(each, "version", member_of(ask_registry(target, "GET", latest), "version")));
    }
    return Json::Object{
        {"schemaType", schema.get("type")}, {"schema", schema.get("schema")}, {"references", std::move(references)}};
  }

  static void gather_imports(const Outlook& outlook, const Resource& schema, std::set<std::string>& seen,
                             std::vector<schemas::Import>& imports) {
    for (const Json& each : schema.spec.items("references")) {
      const Resource* imported = outlook.find(id_of_referenced(each));
      if (!imported || !seen.insert(each.text("name")).second) continue;
      gather_imports(outlook, *imported, seen, imports);
      imports.push_back({*member_of(each, "name").get<std::string>(), *imported->get("schema").get<std::string>()});
    }
  }

  /// The registry cannot check a schema whose references are not registered yet, so it is parsed here.
  static void check_offline(const Outlook& outlook, Resource& wanted, const Resource* live) try {
    std::set<std::string> seen;
    std::vector<schemas::Import> imports;
    gather_imports(outlook, wanted, seen, imports);
    schemas::Work work;
    schemas::parse_schema(*schemas::language_named(wanted.text("type")), wanted.text("schema"), imports, work);
    if (!live) return;
    // A new version of a referenced schema makes a new version of this one, which the spec has to show.
    Json::Array references;
    for (const Json& each : wanted.spec.items("references"))
      references.push_back(each.find("version") ? each : with_member(each, "version", -1));
    wanted.set("references", references);
  } catch (const schemas::Refusal& refusal) {
    throw Invalid{"schema", refusal.message};
  }
};

}  // namespace

const Kind& topic_kind() {
  static const TopicKind kind;
  return kind;
}

const Kind& schema_kind() {
  static const SchemaKind kind;
  return kind;
}

}  // namespace braid::cli::declarative
