// Braid, Apache-2.0.
//
// Finding the route of a request, and the errors that all routes share.
#include "actors/admin/routes.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "actors/admin/http_response.hpp"
#include "actors/admin/mcp/authorization_routes.hpp"
#include "actors/admin/page.hpp"
#include "config/suggest.hpp"

namespace braid {
namespace {

int hex_digit(char c) {
  if (c >= '0' && c <= '9') return c - '0';
  if (c >= 'a' && c <= 'f') return c - 'a' + 10;
  if (c >= 'A' && c <= 'F') return c - 'A' + 10;
  return -1;
}

enum class About {
  this_node,   ///< It is answered whatever the other nodes do.
  cluster,     ///< It is answered here, when this node has caught up with the catalog.
  shard_zero,  ///< It needs a service that only the leader of shard 0 has, and is forwarded there.
};

struct RouteTableOf {
  std::span<const AdminRoute> (*routes)();
  About about;
};
constexpr RouteTableOf kRouteTables[] = {
    {health_routes, About::this_node},
    {node_routes, About::this_node},
    {member_routes, About::this_node},
    {overview_routes, About::this_node},
    {history_routes, About::this_node},
    {client_routes, About::this_node},
    {session_routes, About::cluster},
    {upkeep_routes, About::this_node},
    {extension_routes, About::this_node},
    {backup_routes, About::cluster},
    {storage_routes, About::cluster},
    {trace_routes, About::shard_zero},
    {passage_routes, About::cluster},
    {cluster_routes, About::cluster},
    {place_routes, About::cluster},
    {topic_routes, About::cluster},
    {topic_change_routes, About::cluster},
    {topic_message_routes, About::cluster},
    {stream_token_routes, About::cluster},
    {mqtt_routes, About::cluster},
    {group_routes, About::cluster},
    {queue_routes, About::cluster},
    {queue_message_routes, About::cluster},
    {redrive_routes, About::shard_zero},  // One node refuses a second redrive of the same queue.
    {exchange_routes, About::cluster},
    {binding_routes, About::cluster},
    {account_routes, About::cluster},
    {login_routes, About::this_node},
    {quota_routes, About::cluster},
    {federation_routes, About::cluster},
    {mirror_routes, About::cluster},
    {rabbitmq_routes, About::shard_zero},
    {rabbitmq_broker_routes, About::cluster},
    {rabbitmq_node_health_routes, About::this_node},
    {rabbitmq_data_health_routes, About::cluster},
    {rabbitmq_account_routes, About::cluster},
    {schema_routes, About::shard_zero},
    {iceberg_routes, About::shard_zero},
    {mcp::authorization_routes, About::this_node},
    {page_routes, About::this_node},
};

constexpr std::pair<std::string_view, std::string_view> kUsualHints[] = {
    {"not_authorized", "send a user and its password (Basic), or a token (Bearer)"},
    {"denied", "`braid acl test` shows which ACL decides"},
    {"unknown_topic", "GET /api/v1/topics lists the topics"},
    {"topic_exists", "PATCH /api/v1/topics/NAME changes it"},
    {"unknown_queue", "GET /api/v1/queues lists the queues"},
    {"unknown_vhost", "the virtual host / is written %2F"},
    {"unknown_group", "GET /api/v1/groups lists the groups"},
    {"unknown_session", "only persistent sessions are listed; GET /api/v1/clients lists the connected clients"},
    {"group_not_empty", "stop its consumers first"},
    {"changed_meanwhile", "GET it again, and send the new ETag in If-Match"},
    {"wrong_content_type", "with curl: -H 'Content-Type: application/json'"},
    {"not_leader", "GET /api/v1/shards shows the leader of each shard"},
    {"timed_out", "it may or may not have been done"},
    {"unknown_outcome", "it may or may not have been done"},
};

/// Takes the first part of a path off its front.
std::string_view next_part(std::string_view& path) {
  path.remove_prefix(1);
  const auto part = path.substr(0, path.find('/'));
  path.remove_prefix(part.size());
  return part;
}

/// What stood for the stars; nothing when the path is another.
std::optional<std::vector<std::string_view>> match(std::string_view pattern, std::string_view path) {
  std::vector<std::string_view> names;
  while (!pattern.empty() && path.starts_with('/')) {
    const auto wanted = next_part(pattern), part = next_part(path);
    if (wanted == "*")
      names.push_back(part);
    else if (wanted != part)
      return std::nullopt;
  }
  if (!pattern.empty() || !path.empty()) return std::nullopt;
  return names;
}

AdminResponse no_such_path(std::string_view path) {
  if (is_rabbitmq_path(path)) return rabbitmq_error(404, "Object Not Found", "Not Found");
  if (is_iceberg_path(path)) return iceberg_error(404, "there is no such path");
  if (is_registry_path(path)) return registry_error(404, "HTTP 404 Not Found");
  std::vector<std::string_view> known;
  for (const AdminRoute* route : all_routes())
    if (route->path.find('*') == std::string_view::npos) known.push_back(route->path);
  const std::string_view near = nearest_name(path.substr(0, 64), known);
  return error_response(404, "not_found", "there is no such path",
                        near.empty() ? "/api/openapi.json lists all paths" : fmt::format("did you mean {}?", near));
}

AdminResponse wrong_method(std::string_view path, std::string allow) {
  auto response = error_at(path, 405, "method_not_allowed", "this path has " + allow);
  response.allow = std::move(allow);
  return response;
}

}  // namespace

std::optional<std::string> unescaped(std::string_view text, bool plus_is_blank) {
  std::string result;
  for (std::size_t i = 0; i < text.size(); ++i) {
    if (text[i] != '%') {
      result += plus_is_blank && text[i] == '+' ? ' ' : text[i];
      continue;
    }
    const int high = i + 2 < text.size() ? hex_digit(text[i + 1]) : -1;
    const int low = high >= 0 ? hex_digit(text[i + 2]) : -1;
    if (low < 0) return std::nullopt;
    result += static_cast<char>(high * 16 + low);
    i += 2;
  }
  return result;
}

std::string escaped(std::string_view text) {
  std::string result;
  for (const char c : text) {
    const bool is_plain =
        (c >= '0' && c <= '9') || ((c | 32) >= 'a' && (c | 32) <= 'z') || c == '-' || c == '.' || c == '_';
    result += is_plain ? std::string(1, c) : fmt::format("%{:02X}", static_cast<unsigned char>(c));
  }
  return result;
}

bool is_rabbitmq_path(std::string_view path) {
  return path.starts_with("/api/") && !path.starts_with("/api/v1/") && path != "/api/openapi.json";
}

AdminResponse with_unanswered(AdminResponse response, std::string_view path, std::set<NodeId> nodes) {
  response.unanswered = std::move(nodes);
  if (response.unanswered.empty() || response.outlet || !path.starts_with("/api/v1/")) return response;
  response.make_body = [make = std::move(response.make_body)](AdminResponse& made) {
    if (make) make(made);
    if (!made.body.get<Json::Object>()) return;
    Json::Array ids;
    for (const NodeId node : made.unanswered) ids.emplace_back(node.value);
    Json::Object body = *made.body.get<Json::Object>();
    body.emplace_back("unanswered_nodes", std::move(ids));
    made.body = std::move(body);
  };
  return response;
}

std::vector<const AdminRoute*> all_routes() {
  std::vector<const AdminRoute*> all;
  for (const RouteTableOf& table : kRouteTables)
    for (const AdminRoute& route : table.routes())
      if (!is_page_path(route.path)) all.push_back(&route);  // files are no calls
  return all;
}

FoundRoute find_route(std::string_view method, std::string_view path) {
  if (method == "HEAD") method = "GET";
  if ((is_registry_path(path) || is_rabbitmq_path(path)) && path.ends_with('/')) path.remove_suffix(1);
  if (is_extension_path(path)) {
    const auto rest = unescaped(path.substr(path.find('/', 1) + 1));
    if (!rest) return {nullptr, {}, no_such_path(path)};
    const char* const methods = path.starts_with("/in/") ? "POST, PUT" : "GET, POST, PUT, PATCH, DELETE";
    return {route_to_extension(method, path), {*rest}, wrong_method(path, methods), false, true};
  }
  std::string allow;
  for (const RouteTableOf& table : kRouteTables)
    for (const AdminRoute& route : table.routes()) {
      const auto parts = match(route.path, path);
      if (!parts) continue;
      if (route.method != method) {
        allow.append(allow.empty() ? "" : ", ").append(route.method);
        continue;
      }
      FoundRoute found{&route,
                       {},
                       {},
                       table.about != About::this_node,
                       table.about == About::shard_zero || route.runs_at_shard_zero};
      for (const auto part : *parts) {
        auto name = unescaped(part);
        if (!name) return {nullptr, {}, no_such_path(path)};
        found.names.push_back(std::move(*name));
      }
      return found;
    }
  return {nullptr, {}, allow.empty() ? no_such_path(path) : wrong_method(path, std::move(allow))};
}

std::optional<std::map<std::string, std::string>> parse_query(std::string_view query) {
  std::map<std::string, std::string> values;
  while (!query.empty()) {
    const auto pair = query.substr(0, query.find('&'));
    query.remove_prefix(std::min(query.size(), pair.size() + 1));
    if (pair.empty()) continue;
    const auto equals = std::min(pair.find('='), pair.size());
    auto name = unescaped(pair.substr(0, equals), true);
    auto value = unescaped(pair.substr(std::min(equals + 1, pair.size())), true);
    if (!name || !value) return std::nullopt;
    values.insert_or_assign(std::move(*name), std::move(*value));
  }
  return values;
}

bool may_manage(const security::Rights& rights, Verb verb, std::string_view vhost) {
  if (rights.decide(verb, kCluster)) return true;
  const std::string& tenant = rights.principal().tenant;
  return (tenant.empty() || tenant == vhost) && (rights.has_any(Verb::all, {Kind::queue, {}, vhost}) ||
                                                 rights.has_any(Verb::all, {Kind::exchange, {}, vhost}));
}

int status_of(Errc code) {
  switch (code) {
    case Errc::unknown_topic:
    case Errc::unknown_partition:
      return 404;
    case Errc::topic_exists:
      return 409;
    case Errc::invalid_topic_name:
    case Errc::invalid_partitions:
    case Errc::invalid_setting:
    case Errc::offset_out_of_range:
    case Errc::invalid_record:
    case Errc::invalid_timestamp:
      return 400;
    case Errc::not_allowed:
      return 403;
    case Errc::over_quota:
      return 429;
    case Errc::batch_too_large:
      return 413;
    case Errc::storage_failed:
    case Errc::not_leader:
    case Errc::overloaded:
    case Errc::shutting_down:
      return 503;
    case Errc::timed_out:
    case Errc::unknown_outcome:
      return 504;
    default:
      return 500;
  }
}

AdminResponse error_response(int status, std::string_view code, std::string message, std::string hint) {
  for (const auto& [of, usual] : kUsualHints)
    if (hint.empty() && of == code) hint = usual;
  Json::Object problem{{"type", fmt::format("urn:braid:problem:{}", code)},
                       {"title", reason_phrase(status)},
                       {"status", status},
                       {"code", code},
                       {"detail", std::move(message)}};
  if (!hint.empty()) problem.emplace_back("hint", std::move(hint));
  return {.status = status, .body = std::move(problem), .allow = {}, .is_problem = true};
}

AdminResponse error_response(const AdminError& error) {
  std::string code(to_string(error.code));
  std::replace(code.begin(), code.end(), ' ', '_');
  return error_response(status_of(error.code), code, error.text);
}

AdminResponse rabbitmq_error(int status, std::string_view error, std::string reason) {
  return {status, Json(Json::Object{{"error", Json(error)}, {"reason", Json(std::move(reason))}}), {}};
}

AdminResponse rabbitmq_error(const AdminError& error) {
  const int status = status_of(error.code);
  return rabbitmq_error(status, status == 400 ? "bad_request" : to_string(error.code), error.text);
}

AdminResponse error_at(std::string_view path, int status, std::string_view code, std::string message,
                       std::string hint) {
  if (is_iceberg_path(path)) return iceberg_error(status, std::move(message));
  if (is_registry_path(path)) return registry_error(status, std::move(message));
  return is_rabbitmq_path(path) ? rabbitmq_error(status, code, std::move(message))
                                : error_response(status, code, std::move(message), std::move(hint));
}

AdminResponse denial_at(std::string_view path, const std::string& user, std::string message) {
  return error_at(path, user == security::kAnonymous ? 401 : 403, "denied", std::move(message));
}

}  // namespace braid
