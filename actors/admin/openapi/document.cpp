// Braid, Apache-2.0.
#include "actors/admin/openapi/document.hpp"

#include <fmt/format.h>

#include "actors/admin/http_login.hpp"
#include "actors/admin/http_response.hpp"
#include "actors/admin/openapi/calls.hpp"
#include "actors/admin/openapi/shapes.hpp"
#include "actors/admin/routes.hpp"
#include "config/units.hpp"
#include "config/version.hpp"
#include "security/text.hpp"

namespace braid {
namespace {

/// Whether the path with names is the one with stars.
bool is_path_of(std::string_view named, std::string_view starred) {
  while (!named.empty() && !starred.empty()) {
    const std::string_view name = security::take_until(named, '/'), part = security::take_until(starred, '/');
    if (part == "*" ? !name.starts_with('{') : name != part) return false;
  }
  return named.empty() && starred.empty();
}

Json with_meaning(const Json& object, std::string_view meaning) {
  Json::Object more = *object.get<Json::Object>();
  if (!meaning.empty()) more.emplace_back("description", meaning);
  return more;
}

Json content_of(std::string_view type, Json schema) {
  return Json::Object{{std::string(type), Json::Object{{"schema", std::move(schema)}}}};
}

Json::Array parameters_of(std::string_view path, std::string_view query) {
  Json::Array all;
  while (!path.empty())
    if (const std::string_view part = security::take_until(path, '/'); part.starts_with('{'))
      all.push_back(Json::Object{{"name", part.substr(1, part.size() - 2)},
                                 {"in", "path"},
                                 {"required", true},
                                 {"schema", schema_of("text")}});
  if (query.empty()) return all;
  const Json schema = schema_of(query);
  for (const auto& [name, its] : *schema.find("properties")->get<Json::Object>())
    all.push_back(with_meaning(Json::Object{{"name", name},
                                            {"in", "query"},
                                            {"required", std::ranges::count(schema.items("required"), Json(name)) != 0},
                                            {"schema", its}},
                               meaning_of(name)));
  return all;
}

Json body_of(std::string_view shape, bool is_needed) {
  Json::Object schema = *schema_of(shape.empty() ? "object" : shape).get<Json::Object>();
  for (auto& [key, value] : schema) {
    if (key != "properties") continue;
    Json::Object fields = *value.get<Json::Object>();
    for (auto& [name, field] : fields) field = with_meaning(field, meaning_of(name));
    value = std::move(fields);
  }
  return Json::Object{{"required", is_needed}, {"content", content_of("application/json", std::move(schema))}};
}

Json responses_of(const AdminRoute& route, const CallText& text) {
  const std::string_view path = route.path;
  const std::string_view json = is_registry_path(path) ? kRegistryType : "application/json";
  Json::Object all;
  for (std::string_view statuses = !text.statuses.empty() ? text.statuses
                                   : text.answer.empty()  ? "204"
                                                          : "200";
       !statuses.empty();) {
    const std::string_view status = security::take_until(statuses, ' ');
    Json::Object response{{"description", reason_phrase(static_cast<int>(parse_integer(status).value()))}};
    if (text.answer == "events")
      response.emplace_back("content", content_of("text/event-stream", schema_of("Events")));
    else if (text.answer == "figures")
      response.emplace_back("content", content_of("text/plain", schema_of("text")));
    else if (text.answer == "bytes" && status != "204")
      response.emplace_back("content", content_of("application/octet-stream", schema_of("text")));
    else if (is_paged(route.method, path))
      response.emplace_back("content",
                            Json::Object{{std::string(json), Json::Object{{"schema", schema_of(text.answer)}}},
                                         {"text/event-stream", Json::Object{{"schema", schema_of("Events")}}}});
    else if (!text.answer.empty() && status != "204")
      response.emplace_back("content", content_of(json, schema_of(text.answer)));
    if (route.method == "GET" && has_entity_tag(path))
      response.emplace_back(
          "headers", Json::Object{{"ETag", Json::Object{{"description", "The version of the resource, for If-Match"},
                                                        {"schema", schema_of("text")}}}});
    all.emplace_back(status, std::move(response));
  }
  const Json error = is_registry_path(path)   ? content_of(json, schema_of("RegistryError"))
                     : is_iceberg_path(path)  ? content_of(json, schema_of("IcebergError"))
                     : is_rabbitmq_path(path) ? content_of(json, schema_of("RabbitmqError"))
                                              : content_of("application/problem+json", schema_of("Problem"));
  all.emplace_back("default", Json::Object{{"description", "The request was rejected or failed"}, {"content", error}});
  return all;
}

/// "get_api_v1_topics_topic"
std::string operation_id(std::string_view method, std::string_view path) {
  std::string id;
  for (const char c : fmt::format("{}{}", method, path))
    if (c != '{' && c != '}') id += std::isalnum(c) ? static_cast<char>(std::tolower(c)) : '_';
  return id;
}

Json operation_of(const AdminRoute& route, const FoundCall& call) {
  const CallText text = call.text ? *call.text : CallText{{}, {}, "any"};
  Json::Object operation{{"operationId", operation_id(route.method, call.path)},
                         {"responses", responses_of(route, text)}};
  if (call.text)
    operation.insert(operation.begin(), {{"tags", Json::Array(1, call.section)}, {"summary", text.summary}});
  Json::Array parameters = parameters_of(call.path, text.query);
  if (route.method != "GET" && has_entity_tag(route.path))
    parameters.push_back(
        with_meaning(Json::Object{{"name", "If-Match"}, {"in", "header"}, {"schema", schema_of("text")}},
                     "The ETag from this path's GET. The response is 412 if it has changed"));
  if (can_require_new(route.method, route.path))
    parameters.push_back(
        with_meaning(Json::Object{{"name", "If-None-Match"}, {"in", "header"}, {"schema", schema_of("'*'")}},
                     "Only creates. The response is 412 if the resource exists"));
  if (!parameters.empty()) operation.emplace_back("parameters", std::move(parameters));
  if (route.body != AdminRoute::Body::none)
    operation.emplace_back("requestBody", body_of(text.body, route.body == AdminRoute::Body::needed));
  if (route.need.of == Need::Of::nothing) operation.emplace_back("security", Json::Array());
  return operation;
}

}  // namespace

FoundCall find_call(std::string_view method, std::string_view path) {
  for (const CallSection& section : call_sections())
    for (const CallText& text : section.calls) {
      std::string_view calls = text.calls;
      if (security::take_until(calls, ' ') != method) continue;
      while (!calls.empty())
        if (const std::string_view named = security::take_until(calls, ' '); is_path_of(named, path))
          return {section.name, named, &text};
    }
  return {{}, path};
}

Json openapi_document() {
  std::map<std::string_view, Json::Object> by_path;
  for (const AdminRoute* route : all_routes()) {
    const FoundCall call = find_call(route->method, route->path);
    by_path[call.path].emplace_back(operation_id(route->method, ""), operation_of(*route, call));
  }
  Json::Object paths, schemas, ways;
  Json::Array tags, security;
  for (auto& [path, operations] : by_path) paths.emplace_back(path, std::move(operations));
  for (const NamedShape& each : named_shapes())
    schemas.emplace_back(each.name, with_meaning(schema_of(each.shape), each.meaning));
  for (const CallSection& section : call_sections()) tags.push_back(Json::Object{{"name", section.name}});
  ways.emplace_back("password", Json::Object{{"type", "http"}, {"scheme", "basic"}});
  ways.emplace_back("token", Json::Object{{"type", "http"}, {"scheme", "bearer"}});
  ways.emplace_back("session", Json::Object{{"type", "apiKey"}, {"in", "cookie"}, {"name", kSessionCookie}});
  for (const auto& [name, way] : ways) security.push_back(Json::Object{{name, Json::Array()}});
  return Json::Object{
      {"openapi", "3.1.0"},
      {"info", Json::Object{{"title", "Braid"},
                            {"version", version},
                            {"description",
                             "The admin API. Times are milliseconds since 1970 unless a field's name says otherwise. "
                             "Unknown values are null or omitted. Under /api/v1, parameters and fields that are not "
                             "listed here are rejected. Responses may gain fields."},
                            {"license", Json::Object{{"name", "Apache License 2.0"}, {"identifier", "Apache-2.0"}}}}},
      {"tags", std::move(tags)},
      {"security", std::move(security)},
      {"paths", std::move(paths)},
      {"components", Json::Object{{"schemas", std::move(schemas)}, {"securitySchemes", std::move(ways)}}}};
}

}  // namespace braid
