// Braid, Apache-2.0.
#include "actors/admin/mcp/tools.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "actors/admin/openapi/calls.hpp"
#include "actors/admin/openapi/shapes.hpp"
#include "actors/admin/routes.hpp"
#include "security/text.hpp"

namespace braid::mcp {
namespace {

struct Tool {
  std::string_view name, method, path;  ///< The path is as in the table of routes.
  std::string_view advice = {};         ///< It follows the route's summary.
  bool writes = false;
  /// An extension's route is not in the tables, so it is described here.
  CallText own_text = {};
};

constexpr Tool kTools[] = {
    {"health", "GET", "/healthz", "Begin here"},
    {"overview", "GET", "/api/v1/overview"},
    {"doctor", "POST", "/api/v1/doctor"},
    {"cluster_status", "GET", "/api/v1/cluster"},
    {"list_topics", "GET", "/api/v1/topics"},
    {"describe_topic", "GET", "/api/v1/topics/*"},
    {"peek_topic", "GET", "/api/v1/topics/*/messages",
     "It consumes nothing. 'from' is start, end, an offset, -N for the last N, or @ and a time in milliseconds"},
    {"list_lag", "GET", "/api/v1/groups", "Sort by lag to find the consumers that are furthest behind"},
    {"describe_group", "GET", "/api/v1/groups/*", "It has the lag of each partition"},
    {"list_queues", "GET", "/api/v1/queues"},
    {"peek_queue", "GET", "/api/v1/queues/*/*/messages", "The default virtual host is /"},
    {"list_clients", "GET", "/api/v1/clients"},
    {"trace_route", "GET", "/api/v1/trace", "Nothing is published"},
    {"list_schemas", "GET", "/subjects", "These are the names in the Schema Registry, such as orders-value"},
    {"get_schema", "GET", "/subjects/*/versions/*", "It has the subject's schema. 'version' is a number or latest"},
    {"test_acl", "POST", "/api/v1/rules/test"},
    {"test_rule",
     "POST",
     "/ext/rules/v1/test",
     "Give the 'name' of a stored rule, or the 'text' of a rule file in YAML. A 'message' has a topic and a payload",
     false,
     {{},
      "Runs a SQL rule on a message, or its tests, without any effect",
      {},
      {},
      "{name?:text text?:text message?:object}"}},
    {"create_topic", "POST", "/api/v1/topics", {}, true},
    {"produce", "POST", "/api/v1/topics/*/messages", {}, true},
    {"reset_offsets", "POST", "/api/v1/groups/*/seek", "Try it with dry_run first", true},
    {"redrive_queue", "POST", "/api/v1/queues/*/*/redrive", "Try it with dry_run first", true},
};

/// A model reads all of an answer, so lists are shorter than in the admin API.
constexpr std::string_view kDefaultToolLimit = "20";

const Tool* find_tool(std::string_view name) {
  const auto* const found = std::ranges::find(kTools, name, &Tool::name);
  return found == std::end(kTools) ? nullptr : found;
}

/// The routes of these tools need only a log-in, and then check one of these on what the call names.
struct InnerNeed {
  std::string_view tool;
  Verb verb;
  Kind kind;
};
constexpr InnerNeed kInnerNeeds[] = {{"describe_group", Verb::describe, Kind::group},
                                     {"reset_offsets", Verb::read, Kind::group},
                                     {"peek_queue", Verb::read, Kind::queue},
                                     {"redrive_queue", Verb::read, Kind::queue},
                                     {"peek_topic", Verb::read, Kind::topic},
                                     {"peek_topic", Verb::replay, Kind::mqtt},
                                     {"produce", Verb::write, Kind::topic}};

bool may_use(const Tool& tool, const security::Rights& rights) {
  if (std::ranges::count(kInnerNeeds, tool.name, &InnerNeed::tool) != 0)
    return std::ranges::any_of(kInnerNeeds, [&](const InnerNeed& inner) {
      return inner.tool == tool.name && rights.has_any_anywhere(inner.verb, inner.kind);
    });
  const Need need = find_route(tool.method, tool.path).route->need;
  if (need.of == Need::Of::cluster)
    return rights.decide(need.verb, kCluster) || (need.admits_tenant_administrator && rights.administers_tenant());
  return need.of < Need::Of::cluster || rights.has_any_anywhere(need.verb, Kind::topic);
}

FoundCall describe(const Tool& tool) {
  const FoundCall call = find_call(tool.method, tool.path);
  return call.text ? call : FoundCall{{}, tool.path, &tool.own_text};
}

/// A tool's schema has to stand alone.
Json without_references(const Json& schema) {
  if (const std::string place = schema.text("$ref"); !place.empty()) {
    const std::string_view name = std::string_view(place).substr(place.rfind('/') + 1);
    return without_references(schema_of(std::ranges::find(named_shapes(), name, &NamedShape::name)->shape));
  }
  if (const auto* const items = schema.get<Json::Array>()) {
    Json::Array copy = *items;
    for (Json& each : copy) each = without_references(each);
    return copy;
  }
  if (!schema.get<Json::Object>()) return schema;
  Json::Object copy = *schema.get<Json::Object>();
  for (auto& [name, value] : copy) value = without_references(value);
  return copy;
}

Json schema_of_part(std::string_view shape) {
  return without_references(schema_of(shape.empty() ? "{}" : shape));
}

/// The arguments are the names in the path, the parameters of the query, and the fields of the body.
Json input_schema(const FoundCall& call) {
  Json::Object properties;
  Json::Array required;
  for (std::string_view path = call.path; !path.empty();) {
    const std::string_view part = security::take_until(path, '/');
    if (!part.starts_with('{')) continue;
    properties.emplace_back(part.substr(1, part.size() - 2), schema_of("text"));
    required.emplace_back(properties.back().first);
  }
  for (const std::string_view shape : {call.text->query, call.text->body}) {
    const Json schema = schema_of_part(shape);
    for (const auto& [name, its] : *schema.find("properties")->get<Json::Object>()) {
      Json::Object described = *its.get<Json::Object>();
      if (!meaning_of(name).empty()) described.emplace_back("description", meaning_of(name));
      properties.emplace_back(name, std::move(described));
    }
    required.insert(required.end(), schema.items("required").begin(), schema.items("required").end());
  }
  return Json::Object{{"type", "object"},
                      {"properties", std::move(properties)},
                      {"required", std::move(required)},
                      {"additionalProperties", false}};
}

std::string text_of_argument(const Json& value) {
  return value.get<std::string>() ? *value.get<std::string>() : to_json(value);
}

}  // namespace

Json::Array list_tools(bool allows_writes, const security::Rights& rights) {
  Json::Array tools;
  for (const Tool& tool : kTools) {
    if ((tool.writes && !allows_writes) || !may_use(tool, rights)) continue;
    const FoundCall call = describe(tool);
    const std::string description = fmt::format("{}.{}{}{}", call.text->summary, tool.advice.empty() ? "" : " ",
                                                tool.advice, tool.advice.empty() ? "" : ".");
    tools.push_back(Json::Object{{"name", tool.name},
                                 {"description", description},
                                 {"inputSchema", input_schema(call)},
                                 {"annotations", Json::Object{{"readOnlyHint", !tool.writes}}}});
  }
  return tools;
}

bool has_tool(std::string_view name, bool allows_writes) {
  const Tool* const tool = find_tool(name);
  return tool && (allows_writes || !tool->writes);
}

Result<RouteCall, std::string> to_route_call(std::string_view name, const Json& arguments) {
  const Tool& tool = *find_tool(name);
  const FoundCall call = describe(tool);
  if (std::string problem = shape_problem(input_schema(call), arguments, "", false, false); !problem.empty())
    return Unexpected{std::move(problem)};
  RouteCall result{std::string(tool.method), {}};
  for (std::string_view path = call.path.substr(1); !path.empty();) {
    const std::string_view part = security::take_until(path, '/');
    const std::string value =
        part.starts_with('{') ? escaped(arguments.text(part.substr(1, part.size() - 2))) : std::string(part);
    // An empty name could make the path that of another route.
    if (value.empty()) return Unexpected{fmt::format("{} must not be empty", part)};
    result.path.append("/").append(value);
  }
  const Json query = schema_of_part(call.text->query), body = schema_of_part(call.text->body);
  if (query.find("properties")->find("limit")) result.query["limit"] = kDefaultToolLimit;
  Json::Object fields;
  for (const auto& [key, value] : *arguments.get<Json::Object>()) {
    if (query.find("properties")->find(key)) result.query[key] = text_of_argument(value);
    if (body.find("properties")->find(key)) fields.emplace_back(key, value);
  }
  if (tool.method != "GET") result.body = to_json(std::move(fields));
  return result;
}

}  // namespace braid::mcp
