// Braid, Apache-2.0.
//
// The files of the page.
#include <map>
#include <mutex>

#include "actors/admin/page.hpp"
#include "actors/admin/routes.hpp"
#include "codecs/http/request_parser.hpp"
#include "model/compression.hpp"

namespace braid {
namespace {

std::string_view media_type_of(std::string_view path) {
  if (path.ends_with(".js")) return "text/javascript; charset=utf-8";
  if (path.ends_with(".css")) return "text/css; charset=utf-8";
  if (path.ends_with(".yaml")) return "text/plain; charset=utf-8";
  return path.ends_with(".svg") ? "image/svg+xml" : "text/html; charset=utf-8";
}

/// Returns true if the header Accept-Encoding names gzip, and does not give it the weight 0.
bool accepts_gzip(std::string_view accepted) {
  const std::size_t at = accepted.find("gzip");
  if (at == std::string_view::npos) return false;
  const std::string_view rest = accepted.substr(at, accepted.find(',', at) - at);
  return rest.find('=') == std::string_view::npos || rest.find_first_of("123456789") != std::string_view::npos;
}

/// Compresses each file only once, because anybody may ask for it. The result is empty if memory is short.
std::string gzipped(std::string_view file) {
  static std::mutex mutex;
  static std::map<const char*, std::string> known;
  const std::lock_guard lock(mutex);
  std::string& text = known[file.data()];
  if (ByteWriter writer; text.empty() && compress(Compression::gzip, file, writer, 9)) text = writer.finish().view();
  return text;
}

void serve_page(AdminApi&, const AdminRequest& request, AdminAnswer reply) {
  std::string path = request.names.empty() ? "index.html" : request.names.front();
  if (request.names.size() > 1) path += '/' + request.names.back();
  const std::string_view file = page_file(path);
  if (file.empty()) return reply(error_response(404, "not_found", "the console has no such file"));
  AdminResponse response{200, Json(), {}, {}, media_type_of(path)};
  response.is_of_console = true;
  response.fields = "Vary: Accept-Encoding\r\n";
  if (!accepts_gzip(request.head->field("accept-encoding"))) {
    response.text = file;
    return reply(std::move(response));
  }
  response.make_body = [file](AdminResponse& made) {
    made.text = gzipped(file);
    if (made.text.empty())
      made.text = file;
    else
      made.fields += "Content-Encoding: gzip\r\n";
  };
  reply(std::move(response));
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
