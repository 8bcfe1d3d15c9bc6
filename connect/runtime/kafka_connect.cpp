// Braid, Apache-2.0.
#include "connect/runtime/kafka_connect.hpp"

#include <algorithm>
#include <set>

#include "config/units.hpp"
#include "config/version.hpp"
#include "connect/migrate/translation.hpp"

namespace braid::connect {
namespace {

struct OtherName {
  std::string_view theirs, ours;
  bool is_of_sinks;
};
constexpr OtherName kOtherNames[] = {{"connector.class", "type", false},
                                     {"tasks.max", "tasks", false},
                                     {"errors.deadletterqueue.topic.name", "dead_letters", false},
                                     {"topics", "from.topics", true},
                                     {"topics.regex", "from.pattern", true}};

std::string their_name(std::string_view ours) {
  const auto found = std::ranges::find(kOtherNames, ours, &OtherName::ours);
  return std::string(found == std::end(kOtherNames) ? ours : found->theirs);
}

Settings our_settings(Settings config) {
  const Preset* const preset = config.contains("connector.class") ? find_preset(config["connector.class"]) : nullptr;
  for (const OtherName& each : kOtherNames)
    if (const auto found = config.find(each.theirs);
        found != config.end() && (!each.is_of_sinks || (preset && is_sink(*preset)))) {
      config[std::string(each.ours)] = found->second;
      config.erase(found);
    }
  return config;
}

const migrate::JavaClass* java_class_of(const Settings& config) {
  const auto name = config.find("connector.class");
  return name == config.end() ? nullptr : migrate::find_java_class(name->second);
}

const Json& member_in(const Json& object, std::string_view name) {
  static const Json none;
  return object.find(name) ? *object.find(name) : none;
}

ext::Response their_error(int status, std::string message) {
  return json_answer(Json::Object{{"error_code", status}, {"message", std::move(message)}}, status);
}

// -- a connector, from what /v1 says of it ----------------------------------------------------------------------------

Json config_of(const Json& it) {
  Settings config;
  for (const auto& [name, value] : settings_from(member_in(it, "settings")).value_or(Settings()))
    config[their_name(name)] = value;
  return settings_json(config);
}

std::int64_t count_tasks(const Json& it) {
  return it.text("state") == "stopped" ? 0
         : it.items("tasks").empty()   ? parse_integer(member_in(it, "settings").text("tasks")).value_or(1)
                                       : std::ssize(it.items("tasks"));
}

Json task_id(const Json& it, std::int64_t task) {
  return Json::Object{{"connector", it.text("name")}, {"task", task}};
}

Json info_of(const Json& it) {
  Json::Array tasks;
  for (std::int64_t i = 0; i < count_tasks(it); ++i) tasks.push_back(task_id(it, i));
  return Json::Object{{"name", it.text("name")},
                      {"config", config_of(it)},
                      {"tasks", std::move(tasks)},
                      {"type", it.text("direction")}};
}

/// `how`: of the connector, or of one of its tasks.
Json::Object state_of(const Json& it, const Json& how, bool is_task) {
  const std::string ours = how.text("state");
  const bool has_failed = ours == "failed" || (is_task && ours == "retrying");
  const char* const state = has_failed           ? "FAILED"
                            : ours == "paused"   ? "PAUSED"
                            : ours == "stopped"  ? "STOPPED"
                            : ours == "starting" ? "UNASSIGNED"
                                                 : "RUNNING";
  Json::Object said{{"state", state}, {"worker_id", "node-" + to_json(member_in(it, "node"))}};
  if (has_failed) said.emplace_back("trace", how.text("error"));
  return said;
}

Json task_status(const Json& it, std::int64_t task) {
  const auto tasks = it.items("tasks");
  Json::Object said = state_of(it, task < std::ssize(tasks) ? tasks[static_cast<std::size_t>(task)] : it, true);
  said.emplace(said.begin(), "id", task);
  return said;
}

Json status_of(const Json& it) {
  Json::Array tasks;
  for (std::int64_t i = 0; i < count_tasks(it); ++i) tasks.push_back(task_status(it, i));
  return Json::Object{{"name", it.text("name")},
                      {"connector", state_of(it, it, false)},
                      {"tasks", std::move(tasks)},
                      {"type", it.text("direction")}};
}

Json tasks_of(const Json& it) {
  Json::Array tasks;
  for (std::int64_t i = 0; i < count_tasks(it); ++i)
    tasks.push_back(Json::Object{{"id", task_id(it, i)}, {"config", config_of(it)}});
  return tasks;
}

Json topics_of(const Json& it) {
  std::set<std::string> topics;
  for (const Json& each : it.items("positions"))
    if (each.find("topic")) topics.insert(each.text("topic"));
  if (const std::string to = member_in(it, "settings").text("to.topic");
      !to.empty() && to.find('$') == std::string::npos)
    topics.insert(to);
  return Json::Object{{it.text("name"), Json::Object{{"topics", Json::Array(topics.begin(), topics.end())}}}};
}

Json offsets_of(const Json& it) {
  Json::Array all;
  for (const Json& each : it.items("positions"))
    if (each.find("task"))
      all.push_back(Json::Object{{"partition", Json::Object{{"task", member_in(each, "task")}}},
                                 {"offset", Json::Object{{"position", each.text("position")}}}});
    else if (member_in(each, "committed") == Json(true))
      all.push_back(Json::Object{{"partition", Json::Object{{"kafka_topic", each.text("topic")},
                                                            {"kafka_partition", member_in(each, "partition")}}},
                                 {"offset", Json::Object{{"kafka_offset", member_in(each, "position")}}}});
  return Json::Object{{"offsets", std::move(all)}};
}

/// What /reset takes; nothing when one of them does not say its partition.
std::optional<Json> places_from(const Json& body) {
  Json::Array places;
  for (const Json& each : body.items("offsets")) {
    const Json &partition = member_in(each, "partition"), &offset = member_in(each, "offset");
    if (!member_in(partition, "task").get<std::int64_t>() &&
        (partition.text("kafka_topic").empty() || !member_in(partition, "kafka_partition").get<std::int64_t>()))
      return std::nullopt;
    places.push_back(Json::Object{{"topic", partition.text("kafka_topic")},
                                  {"partition", member_in(partition, "kafka_partition")},
                                  {"task", member_in(partition, "task")},
                                  {"offset", member_in(offset, "kafka_offset")},
                                  {"position", offset.text("position")},
                                  {"to", offset == Json() ? "earliest" : ""}});
  }
  return places.empty() ? std::nullopt : std::optional<Json>(Json::Object{{"places", std::move(places)}});
}

// -- plugins ----------------------------------------------------------------------------------------------------------

Json definition_of(const Preset& preset, const Option& option, std::int64_t order) {
  const auto usual = usual_of(preset, option);
  const char* const type = option.kind == Option::Kind::secret    ? "PASSWORD"
                           : option.kind == Option::Kind::flag    ? "BOOLEAN"
                           : option.kind == Option::Kind::integer ? "LONG"
                                                                  : "STRING";
  return Json::Object{{"name", their_name(option.name)},
                      {"type", type},
                      {"required", !usual},
                      {"default_value", usual ? Json(*usual) : Json()},
                      {"importance", usual ? "MEDIUM" : "HIGH"},
                      {"documentation", option.about},
                      {"group", "Common"},
                      {"width", "MEDIUM"},
                      {"display_name", their_name(option.name)},
                      {"dependents", Json::Array()},
                      {"order", order}};
}

ext::Response validation_of(const Preset& preset, Settings config) {
  config.try_emplace("connector.class", preset.name);
  if (config["connector.class"] != preset.name) return their_error(400, "connector.class does not match the path");
  const Settings given = our_settings(std::move(config)), shown = shown_settings(given);
  const auto plan = make_plan(given);
  const std::vector<Mistake> mistakes = plan ? std::vector<Mistake>() : plan.error();
  std::vector<Option> schema = schema_of(preset);
  for (const Mistake& each : mistakes)
    if (std::ranges::count(schema, each.option, &Option::name) == 0)
      schema.push_back({each.option, Option::Kind::text, "", ""});
  Json::Array configs;
  for (const Option& option : schema) {
    Json::Array errors;
    for (const Mistake& each : mistakes)
      if (each.option == option.name) errors.push_back(each.text);
    const auto value = shown.find(option.name);
    configs.push_back(
        Json::Object{{"definition", definition_of(preset, option, std::ssize(configs))},
                     {"value", Json::Object{{"name", their_name(option.name)},
                                            {"value", value == shown.end() ? Json() : Json(value->second)},
                                            {"recommended_values", Json::Array()},
                                            {"errors", std::move(errors)},
                                            {"visible", true}}}});
  }
  return json_answer(Json::Object{{"name", preset.name},
                                  {"error_count", std::int64_t{std::ssize(mistakes)}},
                                  {"groups", Json::Array{"Common"}},
                                  {"configs", std::move(configs)}});
}

/// It lists the options that are given, and those that a translation misses.
ext::Response validation_of(const migrate::JavaClass& java, Settings config) {
  config.try_emplace("connector.class", java.name);
  if (java_class_of(config) != &java) return their_error(400, "connector.class does not match the path");
  const migrate::Translation translation = migrate::translate(config);
  Json::Array configs;
  for (const migrate::Finding& each : translation.findings) {
    const bool is_refused = each.outcome == migrate::Outcome::refused;
    configs.push_back(
        Json::Object{{"definition", Json::Object{{"name", each.option},
                                                 {"type", "STRING"},
                                                 {"required", false},
                                                 {"default_value", Json()},
                                                 {"importance", "MEDIUM"},
                                                 {"documentation", each.detail},
                                                 {"group", "Common"},
                                                 {"width", "MEDIUM"},
                                                 {"display_name", each.option},
                                                 {"dependents", Json::Array()},
                                                 {"order", std::int64_t{std::ssize(configs)}}}},
                     {"value", Json::Object{{"name", each.option},
                                            {"value", Json()},
                                            {"recommended_values", Json::Array()},
                                            {"errors", is_refused ? Json::Array{each.detail} : Json::Array()},
                                            {"visible", true}}}});
  }
  return json_answer(Json::Object{{"name", java.name},
                                  {"error_count", std::int64_t{std::ssize(translation.refusals())}},
                                  {"groups", Json::Array{"Common"}},
                                  {"configs", std::move(configs)}});
}

/// For another thread.
ext::Response about_plugins(const std::string& method, const std::vector<std::string>& path, const std::string& body) {
  Json::Array all;
  if (method == "GET" && path.size() == 1) {
    for (const Preset& each : presets())
      all.push_back(Json::Object{{"class", each.name}, {"type", direction_of(each)}, {"version", version}});
    for (const migrate::JavaClass& each : migrate::java_classes())
      all.push_back(
          Json::Object{{"class", each.name}, {"type", each.is_sink ? "sink" : "source"}, {"version", version}});
    return json_answer(all);
  }
  const migrate::JavaClass* const java =
      path.size() > 2 && path[2] == "config" ? migrate::find_java_class(path[1]) : nullptr;
  if (java && method == "GET" && path.size() == 3) return json_answer(all);
  const Preset* const preset = path.size() > 2 && path[2] == "config" ? find_preset(path[1]) : nullptr;
  if (preset && method == "GET" && path.size() == 3) {
    for (const Option& each : schema_of(*preset)) all.push_back(definition_of(*preset, each, std::ssize(all)));
    return json_answer(all);
  }
  if ((!preset && !java) || method != "PUT" || path.size() != 4 || path[3] != "validate")
    return their_error(404, "there is no such plugin, or no such path");
  const auto config = settings_from(parse_json(body).value_or({}));
  if (!config) return their_error(400, "expected an object of texts");
  return java ? validation_of(*java, *config) : validation_of(*preset, *config);
}

// -- requests ---------------------------------------------------------------------------------------------------------

/// One request about one connector. It is copied into its callbacks.
struct TheirCall {
  Front& front;
  std::string name;
  Respond respond;

  /// Refusals are passed on in their words.
  void ask(std::string method, const std::string& rest, std::string body,
           std::function<void(const Json&, int status)> then, std::map<std::string, std::string> query = {}) const {
    const auto answered = [to = respond, then](const ext::Response& answer) {
      const Json said = parse_json(answer.body).value_or({});
      answer.status >= 400 ? to(their_error(answer.status, said.text("detail"))) : then(said, answer.status);
    };
    front.ask(name, std::move(method), rest, std::move(body), answered, std::move(query));
  }
  void show(std::function<Json(const Json&)> shape, int status = 200) const {
    ask("GET", "", "", [to = respond, shape, status](const Json& it, int) { to(json_answer(shape(it), status)); });
  }
  void order(const char* method, const char* rest, int status) const {
    ask(method, rest, "", [to = respond, status](const Json&, int) { to({status}); });
  }

  void put(const Json& body, std::map<std::string, std::string> query = {}) const {
    std::optional<Settings> config = settings_from(body);
    if (!config) return respond(their_error(400, "expected a configuration: an object of texts"));
    config->try_emplace("name", name);
    // The answer of this check is an error, or holds the connector's settings.
    const auto check = [theirs = *config] {
      const migrate::Translation translation =
          java_class_of(theirs) ? migrate::translate(theirs) : migrate::Translation{our_settings(theirs), {}};
      std::vector<Mistake> mistakes = translation.refusals();
      if (const auto plan = make_plan(translation.settings); mistakes.empty() && !plan)
        for (const Mistake& each : plan.error()) mistakes.push_back({their_name(each.option), each.text});
      if (mistakes.empty()) return json_answer(settings_json(translation.settings));
      return their_error(400, "Connector configuration is invalid:\n" + describe_mistakes(mistakes));
    };
    front.compute(check, [call = *this, query](const ext::Response& checked) {
      if (checked.status != 200) return call.respond(checked);
      call.ask(
          "PUT", "", checked.body, [call](const Json&, int status) { call.show(info_of, status); }, query);
    });
  }

  void patch(const Json& body) const {
    if (!settings_from(body)) return respond(their_error(400, "expected an object of texts and nulls"));
    ask("GET", "", "", [call = *this, body](const Json& it, int) {
      Settings config = *settings_from(config_of(it));
      for (const auto& [option, value] : *body.get<Json::Object>()) config.erase(option);
      config.merge(*settings_from(body));
      call.put(settings_json(config));
    });
  }

  void move_offsets(const std::optional<Json>& where) const {
    if (!where) return respond(their_error(400, "expected offsets, each with its partition"));
    ask("GET", "", "", [call = *this, where](const Json& it, int) {
      if (it.text("state") != "stopped")
        return call.respond(their_error(400, "the connector has to be STOPPED for that"));
      call.ask("POST", "/reset", to_json(*where), [call](const Json&, int) {
        call.respond(json_answer(Json::Object{{"message", "The offsets of this connector have been changed."}}));
      });
    });
  }

  /// A restart of one is that of all.
  void about_task(std::int64_t task, bool restarts) const {
    ask("GET", "", "", [call = *this, task, restarts](const Json& it, int) {
      if (task < 0 || task >= count_tasks(it)) return call.respond(their_error(404, "the connector has no such task"));
      restarts ? call.order("POST", "/restart", 204) : call.respond(json_answer(task_status(it, task)));
    });
  }

  void restart(const std::map<std::string, std::string>& query) const {
    const auto says = [&](const char* word) {
      return query.contains(word) && (query.at(word) == "true" || query.at(word) == "True");
    };
    if (!says("includeTasks") && !says("onlyFailed")) return order("POST", "/restart", 204);
    ask("GET", "", "", [call = *this, only_failed = says("onlyFailed")](const Json& it, int) {
      if (only_failed && it.text("error").empty()) return call.respond(json_answer(status_of(it), 202));
      call.ask("POST", "/restart", "", [call](const Json&, int) { call.show(status_of, 202); });
    });
  }
};

void about_connector(const TheirCall& call, const ext::Request& request, std::span<const std::string> rest) {
  const bool is_of_task = rest.size() == 3 && rest[0] == "tasks";
  const std::string what = request.method + (rest.empty()       ? ""
                                             : is_of_task       ? " task " + rest[2]
                                             : rest.size() == 1 ? ' ' + rest[0]
                                                                : " ?");
  const Json body = parse_json(request.body).value_or({});
  if (what == "GET") return call.show(info_of);
  if (what == "GET config") return call.show(config_of);
  if (what == "GET status") return call.show(status_of);
  if (what == "GET tasks") return call.show(tasks_of);
  if (what == "GET topics") return call.show(topics_of);
  if (what == "GET offsets") return call.show(offsets_of);
  if (what == "PUT config") return call.put(body);
  if (what == "PATCH config") return call.patch(body);
  if (what == "DELETE") return call.order("DELETE", "", 204);
  if (what == "PUT pause") return call.order("POST", "/pause", 202);
  if (what == "PUT resume") return call.order("POST", "/resume", 202);
  if (what == "PUT stop") return call.order("POST", "/stop", 204);
  if (what == "POST restart") return call.restart(request.query);
  if (what == "DELETE offsets") return call.move_offsets(Json::Object{{"to", "earliest"}});
  if (what == "PATCH offsets") return call.move_offsets(places_from(body));
  if (what == "GET task status" || what == "POST task restart")
    return call.about_task(parse_integer(rest[1]).value_or(-1), request.method == "POST");
  call.respond(their_error(404, "a connector has no such path, or not for this method"));
}

void create_connector(Front& front, const Json& body, const Respond& respond) {
  std::string state = body.find("initial_state") ? body.text("initial_state") : "running";
  for (char& c : state) c = static_cast<char>(c | 32);
  const std::string name = body.find("name") ? body.text("name") : member_in(body, "config").text("name");
  TheirCall{front, name, respond}.put(member_in(body, "config"), {{"new", ""}, {"state", state}});
}

Json listed(const Json::Array& all, bool is_expanded) {
  Json::Array names;
  Json::Object expanded;
  for (const Json& each : all)
    is_expanded ? void(expanded.emplace_back(each.text("name"),
                                             Json::Object{{"status", status_of(each)}, {"info", info_of(each)}}))
                : names.push_back(each.text("name"));
  return is_expanded ? Json(expanded) : Json(names);
}

}  // namespace

void answer_as_kafka_connect(Front& front, const ext::Request& request, std::span<const std::string> path,
                             const Respond& respond) {
  const std::string first = path.empty() ? "" : path.front();
  if (first == "connector-plugins")
    return front.compute([method = request.method, copy = std::vector(path.begin(), path.end()),
                          body = request.body] { return about_plugins(method, copy, body); },
                         respond);
  if (first == "connectors" && path.size() > 1)
    return about_connector({front, path[1], respond}, request, path.subspan(2));
  const std::string what = path.size() > 1 ? "" : request.method + " /" + first;
  // Tools look at the version for what they may call.
  if (what == "GET /")
    return respond(json_answer(Json::Object{
        {"version", "4.0.0"}, {"commit", "braid-" + std::string(version)}, {"kafka_cluster_id", "braid"}}));
  if (what == "POST /connectors") return create_connector(front, parse_json(request.body).value_or({}), respond);
  if (what != "GET /connectors" && what != "GET /health")
    return respond(their_error(404, "there is no such path, or not for this method"));
  const auto shape = [is_health = first == "health",
                      is_expanded = request.query.contains("expand")](const Json::Array& all) {
    return is_health ? Json(Json::Object{{"status", "healthy"}, {"message", "All shards of connectors run."}})
                     : listed(all, is_expanded);
  };
  front.list(shape, [respond](const ext::Response& answer) {
    respond(answer.status == 200 ? answer : their_error(answer.status, "the connectors are starting; try again"));
  });
}

}  // namespace braid::connect
