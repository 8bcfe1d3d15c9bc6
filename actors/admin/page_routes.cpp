// Braid, Apache-2.0.
//
// The files of the page.
#include "actors/admin/page.hpp"
#include "actors/admin/routes.hpp"
#include "codecs/http/request_parser.hpp"

namespace braid {
namespace {

std::string_view media_type_of(std::string_view path) {
  if (path.ends_with(".js")) return "text/javascript; charset=utf-8";
  if (path.ends_with(".css")) return "text/css; charset=utf-8";
  return path.ends_with(".svg") ? "image/svg+xml" : "text/html; charset=utf-8";
}

void serve_page(AdminApi&, const AdminRequest& request, AdminAnswer reply) {
  std::string path = request.names.empty() ? "index.html" : request.names.front();
  if (request.names.size() > 1) path += '/' + request.names.back();
  const std::string_view file = page_file(path);
  if (file.empty()) return reply(error_response(404, "not_found", "the console has no such file"));
  reply({200, Json(), {}, std::string(file), media_type_of(path)});
}

/// Clients of a schema registry probe its root, and expect an empty object.
void serve_root(AdminApi& api, const AdminRequest& request, AdminAnswer reply) {
  const std::string_view accepted = request.head->field("accept");
  if (accepted.find("json") == std::string_view::npos || accepted.find("text/html") != std::string_view::npos)
    return serve_page(api, request, std::move(reply));
  reply({200,
         Json(),
         {},
         "{}",
         accepted.find(kRegistryType) != std::string_view::npos ? kRegistryType : "application/json"});
}

constexpr AdminRoute kPageRoutes[] = {
    {"GET", "/", kNothing, serve_root},
    {"GET", "/page/*", kNothing, serve_page},
    {"GET", "/page/*/*", kNothing, serve_page},
};

}  // namespace

std::span<const AdminRoute> page_routes() {
  return kPageRoutes;
}

}  // namespace braid
