// Braid, Apache-2.0.
#include "actors/admin/streams/cors.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "actors/admin/http_login.hpp"
#include "actors/streams/types.hpp"
#include "config/origins.hpp"

namespace braid::streams {
namespace {

constexpr std::string_view kPreflightFields =
    "Access-Control-Allow-Methods: GET, HEAD, PUT, POST, DELETE\r\n"
    "Access-Control-Allow-Headers: Authorization, Content-Type, If-None-Match, Last-Event-ID, Stream-Seq, Stream-TTL, "
    "Stream-Expires-At, Stream-Closed, Stream-Forked-From, Stream-Fork-Offset, Stream-Fork-Sub-Offset, Producer-Id, "
    "Producer-Epoch, Producer-Seq\r\n"
    "Access-Control-Max-Age: 600\r\n";
constexpr std::string_view kExposedFields =
    "Access-Control-Expose-Headers: ETag, Location, Retry-After, Stream-Next-Offset, Stream-Up-To-Date, Stream-Cursor, "
    "Stream-Closed, Stream-TTL, Stream-Expires-At, Stream-SSE-Data-Encoding, Producer-Epoch, Producer-Seq, "
    "Producer-Expected-Seq, Producer-Received-Seq\r\n";

bool is_listed(std::string_view origin, std::string_view origins) {
  return std::ranges::count(split_origins(origins), origin) != 0;
}

/// A browser sends such a request without a preflight, and with whatever password it has cached.
bool is_simple_post_with_password(const http::RequestHead& head) {
  const std::string type = media_type_of(head.field("content-type"));
  return head.method == "POST" && media_type_of(head.field("authorization").substr(0, 5)) == "basic" &&
         (type.empty() || type == "text/plain" || type == "application/x-www-form-urlencoded" ||
          type == "multipart/form-data");
}

}  // namespace

std::string_view check_origin(const http::RequestHead& head, std::string_view origins) {
  if (head.method == "OPTIONS" || !is_cross_site(head) || is_listed(head.field("origin"), origins)) return {};
  if (!is_listed("*", origins)) return "this origin is not in streams.cors_origins";
  if (is_simple_post_with_password(head))
    return "a page that appends text with a password must be named in streams.cors_origins, or use a bearer token";
  return {};
}

std::string cors_fields(const http::RequestHead& head, std::string_view origins) {
  std::string fields(head.method == "OPTIONS" ? kPreflightFields : "");
  if (origins.empty()) return fields;
  fields += "Vary: Origin\r\n";
  const std::string_view origin = head.field("origin");
  if (origin.empty()) return fields;
  const std::string_view allowed = is_listed(origin, origins) ? origin : is_listed("*", origins) ? "*" : "";
  if (!allowed.empty()) fields += fmt::format("Access-Control-Allow-Origin: {}\r\n{}", allowed, kExposedFields);
  return fields;
}

}  // namespace braid::streams
