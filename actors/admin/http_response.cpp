// Braid, Apache-2.0.
#include "actors/admin/http_response.hpp"

#include <fmt/format.h>

#include <array>
#include <ctime>

#include "actors/admin/http_login.hpp"
#include "actors/admin/page.hpp"

namespace braid {
namespace {

/// RFC 9110, section 5.6.7: "Sun, 06 Nov 1994 08:49:37 GMT".
std::string http_date(Timestamp when) {
  constexpr std::array kDays = {"Sun", "Mon", "Tue", "Wed", "Thu", "Fri", "Sat"};
  constexpr std::array kMonths = {"Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec"};
  const std::time_t seconds = when.value / 1000;
  std::tm utc{};
  ::gmtime_r(&seconds, &utc);
  return fmt::format("{}, {:02} {} {} {:02}:{:02}:{:02} GMT", kDays.at(static_cast<std::size_t>(utc.tm_wday)),
                     utc.tm_mday, kMonths.at(static_cast<std::size_t>(utc.tm_mon)), utc.tm_year + 1900, utc.tm_hour,
                     utc.tm_min, utc.tm_sec);
}

/// Counts down for each value and each 64 bytes of text; negative when there are more.
void count_down(const Json& value, std::int64_t& left) {
  if (--left < 0) return;
  if (const auto* text = value.get<std::string>()) left -= static_cast<std::int64_t>(text->size() / 64);
  if (const auto* list = value.get<Json::Array>())
    for (auto at = list->begin(); at != list->end() && left >= 0; ++at) count_down(*at, left);
  if (const auto* members = value.get<Json::Object>())
    for (auto at = members->begin(); at != members->end() && left >= 0; ++at) count_down(at->second, left);
}

}  // namespace

std::string_view reason_phrase(int status) {
  constexpr std::pair<int, std::string_view> kPhrases[] = {
      {200, "OK"},
      {201, "Created"},
      {202, "Accepted"},
      {204, "No Content"},
      {304, "Not Modified"},
      {400, "Bad Request"},
      {401, "Unauthorized"},
      {403, "Forbidden"},
      {404, "Not Found"},
      {405, "Method Not Allowed"},
      {408, "Request Timeout"},
      {409, "Conflict"},
      {410, "Gone"},
      {411, "Length Required"},
      {412, "Precondition Failed"},
      {413, "Content Too Large"},
      {414, "URI Too Long"},
      {415, "Unsupported Media Type"},
      {421, "Misdirected Request"},
      {422, "Unprocessable Content"},
      {429, "Too Many Requests"},
      {431, "Request Header Fields Too Large"},
      {500, "Internal Server Error"},
      {503, "Service Unavailable"},
      {504, "Gateway Timeout"},
      {505, "HTTP Version Not Supported"},
      {507, "Insufficient Storage"},
  };
  for (const auto& [code, phrase] : kPhrases)
    if (code == status) return phrase;
  return "";
}

bool is_soon_written(const Json& body) {
  std::int64_t left = 1000;
  count_down(body, left);
  return left >= 0;
}

std::vector<Bytes> http_response(const AdminResponse& response, const HttpFraming& framing) {
  const bool is_json = response.text_type.empty() && !response.body.get<std::nullptr_t>();
  const std::string written = is_json ? to_json(response.body) + "\n" : std::string();
  const std::string& body = is_json ? written : response.text;
  const std::string_view type = !is_json              ? response.text_type
                                : response.is_problem ? "application/problem+json"
                                                      : "application/json";
  std::string head = fmt::format("HTTP/1.1 {} {}\r\nDate: {}\r\nCache-Control: {}\r\n", response.status,
                                 reason_phrase(response.status), http_date(framing.now), response.cache_control);
  head += "Content-Security-Policy: default-src 'none'; frame-ancestors 'none'";
  if (!response.is_of_console)
    head += "; sandbox";
  else if (type.starts_with("text/html"))
    head.append("; ").append(kPagePolicy);
  head += "\r\nCross-Origin-Resource-Policy: same-origin\r\nX-Content-Type-Options: nosniff\r\n";
  head.append(response.fields).append(framing.fields);
  // Some clients read only one challenge.
  if (response.status == 401 && !framing.is_for_script && !response.fields.starts_with("WWW-Authenticate"))
    head += "WWW-Authenticate: Basic realm=\"Braid\", charset=\"UTF-8\"\r\n";
  if (const auto& secret = response.session)
    head += fmt::format("Set-Cookie: {}={}; Path=/; HttpOnly; SameSite=Strict{}{}\r\n", kSessionCookie, *secret,
                        framing.encrypted ? "; Secure" : "", secret->empty() ? "; Max-Age=0" : "");
  if (!response.allow.empty()) head += fmt::format("Allow: {}\r\n", response.allow);
  if (!type.empty()) head += fmt::format("Content-Type: {}\r\n", type);
  if (!response.location.empty()) head += fmt::format("Location: {}\r\n", response.location);
  if (!response.tag.empty()) head += fmt::format("ETag: {}\r\n", response.tag);
  if (framing.node) head += fmt::format("Braid-Node: {}\r\n", *framing.node);
  std::string unanswered;
  for (const NodeId node : response.unanswered)
    unanswered += fmt::format("{}{}", unanswered.empty() ? "" : ", ", node.value);
  if (!unanswered.empty()) head += fmt::format("Braid-Unanswered-Nodes: {}\r\n", unanswered);
  // A proxy is not to gather the pieces.
  if (response.outlet) head += "X-Accel-Buffering: no\r\n";
  if (response.outlet && !framing.is_1_0) head += "Transfer-Encoding: chunked\r\n";
  if (response.status != 204 && response.status != 304 && !response.outlet)
    head += fmt::format("Content-Length: {}\r\n", body.size());
  if (!framing.keep_alive)
    head += "Connection: close\r\n";
  else if (framing.is_1_0)
    head += "Connection: keep-alive\r\n";
  head += "\r\n";
  std::vector<Bytes> chunks;
  chunks.push_back(Bytes::copy(head));
  if (!body.empty() && !framing.without_body) chunks.push_back(Bytes::copy(body));
  return chunks;
}

}  // namespace braid
