// Braid, Apache-2.0.
//
// The one source of the broker that includes cpp-httplib.
#include <httplib.h>

#include <filesystem>
#include <fstream>

#include "security/login/cutoff.hpp"
#include "security/login/http_post.hpp"
#include "security/login/jwt.hpp"
#include "security/login/sources.hpp"

namespace braid::security {

namespace {

constexpr std::size_t kMaxDocumentBytes = 1 << 20;

struct HttpAnswer {
  int status = 0;
  std::string body;
};

Result<HttpAnswer, std::string> call(const SourceSettings& settings, const std::string& url,
                                     httplib::Request request) try {
  const std::size_t path_at = std::min(url.find('/', url.find("://") + 3), url.size());
  Cutoff cutoff(settings.timeout_ms);
  httplib::Client client(url.substr(0, path_at));
  client.set_socket_options([&cutoff](int socket) { cutoff.watch(socket); });
  const std::chrono::milliseconds timeout(settings.timeout_ms);
  client.set_connection_timeout(timeout);
  client.set_read_timeout(timeout);
  client.set_write_timeout(timeout);
  client.enable_server_certificate_verification(true);
  if (!settings.ca.empty()) client.set_ca_cert_path(settings.ca);
  request.path = path_at == url.size() ? "/" : url.substr(path_at);
  HttpAnswer answer;
  request.content_receiver = [&answer](const char* data, std::size_t size, std::uint64_t, std::uint64_t) {
    return answer.body.append(data, size).size() <= kMaxDocumentBytes;
  };
  const httplib::Result result = client.send(request);
  if (cutoff.has_cut()) return Unexpected{"no answer in time"};
  if (!result) return Unexpected{"no answer (" + httplib::to_string(result.error()) + ")"};
  answer.status = result->status;
  return answer;
} catch (const std::exception&) {
  return Unexpected{"its address or its answer cannot be read"};
}

}  // namespace

Outcome<std::string> post_spans(const TraceSettings& settings, const std::string& body) {
  httplib::Request request;
  request.method = "POST";
  request.set_header("Content-Type", "application/x-protobuf");
  if (!settings.authorization.empty()) request.set_header("Authorization", settings.authorization);
  request.body = body;
  SourceSettings patience;
  patience.ca = settings.collector_ca;
  const auto answer = call(patience, settings.endpoint, std::move(request));
  if (!answer) return Unexpected{answer.error()};
  if (answer->status / 100 != 2) return Unexpected{"status " + std::to_string(answer->status)};
  return ok;
}

SourceAnswer ask_http_service(const SourceSettings& settings, const std::string& user, const std::string& password) {
  httplib::Request request;
  request.method = "POST";
  request.set_header("Content-Type", "application/json");
  request.body = to_json(Json::Object{{"username", user}, {"password", password}});
  const auto answer = call(settings, settings.http_url, std::move(request));
  if (!answer) return Unexpected{"security.http.url: " + answer.error()};
  const Json said = parse_json(answer->body).value_or({});
  if (answer->status == 401 || answer->status == 403 || answer->status == 404 || said.text("result") == "deny")
    return {std::nullopt};
  // A proxy's page has status 200 too, and a tenant that is no text must not be taken for none.
  if (answer->status != 200 || said.text("result") != "allow" || (said.find("tenant") && said.text("tenant").empty()))
    return Unexpected{"security.http.url: status " + std::to_string(answer->status) + kUnclearAnswer};
  return {Principal{user, said.text("tenant"), read_roles(said.find("roles"))}};
}

Result<std::string, std::string> fetch_document(const SourceSettings& settings, const std::string& place) {
  if (place.starts_with("https://") || place.starts_with("http://")) {
    httplib::Request request;
    request.method = "GET";
    auto answer = call(settings, place, std::move(request));
    if (!answer) return Unexpected{answer.error()};
    if (answer->status != 200) return Unexpected{"status " + std::to_string(answer->status)};
    return std::move(answer->body);
  }
  std::error_code error;
  const std::uintmax_t size = std::filesystem::file_size(place, error);
  if (error) return Unexpected{error.message()};
  std::string text(std::min<std::uintmax_t>(size, kMaxDocumentBytes), '\0');
  if (!std::ifstream(place, std::ios::binary).read(text.data(), static_cast<std::streamsize>(text.size())))
    return Unexpected{"it cannot be read"};
  return text;
}

}  // namespace braid::security
