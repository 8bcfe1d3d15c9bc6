// Braid, Apache-2.0.
//
// Finding the route of a request, and the errors that all routes share.
#include "actors/admin/routes.hpp"

#include <algorithm>
#include <array>

namespace braid {
namespace {

int hex_digit(char c) {
  if (c >= '0' && c <= '9') return c - '0';
  if (c >= 'a' && c <= 'f') return c - 'a' + 10;
  if (c >= 'A' && c <= 'F') return c - 'A' + 10;
  return -1;
}

/// Nothing when it is not in percent form.
std::optional<std::string> unescaped(std::string_view text, bool plus_is_blank = false) {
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

bool is_about_this_node(std::span<const AdminRoute> table) {
  return table.data() == health_routes().data() || table.data() == node_routes().data() ||
         table.data() == member_routes().data();
}

std::array<std::span<const AdminRoute>, 9> tables() {
  return {health_routes(),  node_routes(),     member_routes(),           cluster_routes(), topic_routes(),
          account_routes(), rabbitmq_routes(), rabbitmq_account_routes(), schema_routes()};
}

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

/// Whether the path is one of RabbitMQ's management API.
bool is_rabbitmq_path(std::string_view path) {
  return path.starts_with("/api/") && !path.starts_with("/api/v1/");
}

AdminResponse no_such_path(std::string_view path) {
  if (is_rabbitmq_path(path)) return rabbitmq_error(404, "Object Not Found", "Not Found");
  if (is_registry_path(path)) return registry_error(404, "HTTP 404 Not Found");
  std::string known;
  for (const auto table : tables())
    for (const AdminRoute& route : table)
      if (route.method == "GET" && route.path.find('*') == std::string_view::npos)
        known.append(known.empty() ? "" : ", ").append(route.path);
  return error_response(404, "not_found", "there is no such path; there are " + known);
}

AdminResponse wrong_method(std::string_view path, std::string allow) {
  auto response = error_at(path, 405, "method_not_allowed", "this path has " + allow);
  response.allow = std::move(allow);
  return response;
}

}  // namespace

FoundRoute find_route(std::string_view method, std::string_view path) {
  if (method == "HEAD") method = "GET";
  if (is_registry_path(path) && path.ends_with('/')) path.remove_suffix(1);
  std::string allow;
  for (const auto table : tables())
    for (const AdminRoute& route : table) {
      const auto parts = match(route.path, path);
      if (!parts) continue;
      if (route.method != method) {
        allow.append(allow.empty() ? "" : ", ").append(route.method);
        continue;
      }
      FoundRoute found{&route, {}, {}, !is_about_this_node(table)};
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
      return 400;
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

AdminResponse error_response(int status, std::string_view code, std::string message) {
  return {
      status,
      Json(Json::Object{{"error", Json(Json::Object{{"code", Json(code)}, {"message", Json(std::move(message))}})}}),
      {}};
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

AdminResponse error_at(std::string_view path, int status, std::string_view code, std::string message) {
  if (is_registry_path(path)) return registry_error(status, std::move(message));
  return is_rabbitmq_path(path) ? rabbitmq_error(status, code, std::move(message))
                                : error_response(status, code, std::move(message));
}

}  // namespace braid
