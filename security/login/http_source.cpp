// Braid, Apache-2.0.
//
// Requests to authentication services, token issuers and trace collectors, with the HTTP client of objects/.
#include <algorithm>
#include <chrono>
#include <filesystem>
#include <thread>

#include "config/address.hpp"
#include "model/text_file.hpp"
#include "objects/http.hpp"
#include "security/crypto.hpp"
#include "security/login/http_post.hpp"
#include "security/login/jwt.hpp"
#include "security/login/sources.hpp"

namespace braid::security {

namespace {

using objects::HttpAnswer;

constexpr std::size_t kMaxDocumentBytes = 1 << 20;
constexpr int kMaxRedirects = 5, kMaxExports = 5;
constexpr std::int64_t kExportTimeoutMs = 3000, kFirstPauseMs = 500, kMaxPausesMs = 60'000;

/// A proxy cannot reach this machine's loopback.
bool is_of_this_machine(std::string_view url) {
  url.remove_prefix(std::min(url.size(), url.find("://") + 3));
  url = url.substr(0, url.find_first_of("/?"));
  url.remove_prefix(url.rfind('@') + 1);
  return url.starts_with("[::1]") || is_loopback(std::string(url.substr(0, url.find(':'))));
}

Result<HttpAnswer, std::string> call(const std::string& ca, std::int64_t timeout_ms, objects::HttpRequest request,
                                     std::string_view body = {}) {
  static const std::atomic<bool> never_stopping = false;
  const Bytes borrowed = Bytes::literal(body);
  if (!body.empty()) request.body = {&borrowed, 1};
  request.headers.emplace_back("Expect:");
  request.most_bytes = kMaxDocumentBytes;
  request.avoids_proxy = request.avoids_proxy || is_of_this_machine(request.url);
  auto answer = objects::send_http({ca}, {timeout_ms, &never_stopping, true}, request);
  if (answer) return std::move(*answer);
  const std::string& why = answer.error().text;
  return Unexpected{why.starts_with("Timeout") ? std::string("no answer in time") : "no answer (" + why + ")"};
}

}  // namespace

Outcome<std::string> post_spans(const TraceSettings& settings, const std::string& body,
                                const std::atomic<bool>& stopping) {
  objects::HttpRequest request{"POST", settings.endpoint, {"Content-Type: application/x-protobuf"}};
  if (!settings.authorization.empty()) request.headers.push_back("Authorization: " + settings.authorization);
  std::int64_t paused_ms = 0;
  for (int attempt = 1;; ++attempt) {
    const auto answer = call(settings.collector_ca, kExportTimeoutMs, request, body);
    if (answer && answer->is_done()) return ok;
    const bool may_retry = !answer || answer->status == 429 || (answer->status >= 502 && answer->status <= 504);
    const std::int64_t backoff_ms = kFirstPauseMs << (attempt - 1);
    std::int64_t pause_ms = backoff_ms / 2 + backoff_ms * static_cast<unsigned char>(random_bytes(1)[0]) / 256;
    if (answer) pause_ms = std::max(pause_ms, std::min(answer->retry_after_s, kMaxPausesMs) * 1000);
    const bool gives_up = !may_retry || attempt == kMaxExports || (paused_ms += pause_ms) > kMaxPausesMs;
    for (; !gives_up && pause_ms > 0 && !stopping; pause_ms -= 50)
      std::this_thread::sleep_for(std::chrono::milliseconds(50));
    if (gives_up || stopping) return Unexpected{answer ? "status " + std::to_string(answer->status) : answer.error()};
  }
}

SourceAnswer ask_http_service(const SourceSettings& settings, const std::string& user, const std::string& password) {
  // Passwords do not pass a proxy that the environment names for other traffic.
  const auto answer = call(
      settings.ca, settings.timeout_ms,
      {.method = "POST", .url = settings.http_url, .headers = {"Content-Type: application/json"}, .avoids_proxy = true},
      to_json(Json::Object{{"username", user}, {"password", password}}));
  if (!answer) return Unexpected{"security.http.url: " + answer.error()};
  const Json said = parse_json(answer->body.view()).value_or({});
  if (answer->status == 401 || answer->status == 403 || answer->status == 404 || said.text("result") == "deny")
    return {std::nullopt};
  // A proxy's page has status 200 too, and a tenant that is no text must not be taken for none.
  if (answer->status != 200 || said.text("result") != "allow" || (said.find("tenant") && said.text("tenant").empty()))
    return Unexpected{"security.http.url: status " + std::to_string(answer->status) + kUnclearAnswer};
  return {Principal{user, said.text("tenant"), read_roles(said.find("roles"))}};
}

Result<std::string, std::string> fetch_document(const SourceSettings& settings, const std::string& place) {
  if (place.starts_with("https://") || place.starts_with("http://")) {
    std::string url = place;
    for (int redirects = 0;; ++redirects) {
      const auto answer = call(settings.ca, settings.timeout_ms, {"GET", url});
      if (!answer) return Unexpected{answer.error()};
      if (answer->status == 200) return std::string(answer->body.view());
      if (answer->location.empty()) return Unexpected{"status " + std::to_string(answer->status)};
      if (redirects == kMaxRedirects || !objects::may_follow(url, answer->location))
        return Unexpected{"it redirects too often, or from TLS to plain text"};
      url = answer->location;
    }
  }
  // At a pipe the thread would wait for ever.
  if (std::error_code error; !std::filesystem::is_regular_file(place, error))
    return Unexpected{error ? error.message() : "it is not a regular file"};
  return read_text_file(place, kMaxDocumentBytes);
}

}  // namespace braid::security
