// Braid, Apache-2.0.
//
// A request to the admin port's routes without a socket.
#pragma once

#include <optional>
#include <string>

#include "actors/admin/routes.hpp"

namespace braid::test {

/// `target` is a path, and a query if need be. The fake behind `api` answers at once.
inline AdminResponse ask_admin(AdminApi& api, std::string_view method, std::string_view target,
                               const std::string& body = "") {
  const auto path = target.substr(0, target.find('?'));
  auto found = find_route(method, path);
  if (!found.route) return std::move(found.refusal);
  const auto query = parse_query(target.substr(std::min(path.size() + 1, target.size())));
  if (!query) return error_at(path, 400, "bad_request", "the query is not correctly percent-encoded");
  Result<Json, std::string> json = Json();
  if (found.route->body == AdminRoute::Body::needed || !body.empty()) json = parse_json(body);
  if (!json) return error_at(path, 400, "bad_request", "the body is not JSON: " + json.error());
  std::optional<AdminResponse> answer;
  AdminRequest request{std::move(found.names), *query, std::make_shared<const Json>(std::move(*json)),
                       security::Rights::unlimited(), std::make_shared<security::Accounts>()};
  request.route = found.route;
  found.route->answer(api, request, [&](AdminResponse response) { answer = std::move(response); });
  if (answer.value().make_body) answer->make_body(*answer);
  return std::move(*answer);
}

}  // namespace braid::test
