// Braid, Apache-2.0.
#include "actors/admin/streams/endpoint.hpp"

#include <fmt/format.h>

#include "actors/admin/public_url.hpp"
#include "actors/admin/streams/exchange.hpp"
#include "actors/admin/streams/permissions.hpp"

namespace braid::streams {
namespace {

constexpr AdminRoute kRouteWithoutLogin{"GET", "/streams/*", kNothing, nullptr},
    kRouteWithoutBody{"GET", "/streams/*", kLogIn, nullptr},
    kRouteWithBody{"POST", "/streams/*", kLogIn, nullptr, AdminRoute::Body::optional, AdminRoute::kMessageBodyBytes};

bool only_reads(const http::RequestHead& head) {
  return head.method == "GET" || head.method == "HEAD";
}

Result<std::shared_ptr<Exchange>, std::string> make_exchange(Exchange::Context context, HttpRequest& request) {
  const http::RequestHead& head = request.head;
  if (only_reads(head)) {
    auto options = parse_read_options(head, request.query);
    if (!options) return Unexpected{options.error()};
    return make_reading(std::move(context), std::move(*options), head.method == "HEAD");
  }
  if (head.method == "DELETE") return make_writing(std::move(context), Action::remove, {}, {}, {});
  const bool creates = head.method == "PUT";
  auto options = creates ? parse_create_options(head, context.name) : parse_append_options(head, !request.body.empty());
  if (!options) return Unexpected{options.error()};
  std::string url = creates ? public_url(head, request.is_encrypted, request.path) : "";
  return make_writing(std::move(context), creates ? Action::create : Action::append, std::move(*options),
                      std::move(request.body), std::move(url));
}

}  // namespace

FoundRoute find_stream_route(const http::RequestHead& head, std::string_view query) {
  if (head.method == "PUT" || head.method == "POST") return {&kRouteWithBody, {}, {}};
  if (head.method == "OPTIONS" || (only_reads(head) && !find_read_token(head, query).empty()))
    return {&kRouteWithoutLogin, {}, {}};
  if (only_reads(head) || head.method == "DELETE") return {&kRouteWithoutBody, {}, {}};
  FoundRoute refused{nullptr, {}, error_response(405, "wrong_method", "a stream does not take this method")};
  refused.refusal.allow = "GET, HEAD, PUT, POST, DELETE, OPTIONS";
  return refused;
}

std::shared_ptr<Exchange> begin_exchange(PinnedBase& session, Services& services, const Caller& caller,
                                         HttpRequest request, const AdminAnswer& reply) {
  if (request.head.method == "OPTIONS") return reply({204, {}, {}}), nullptr;
  auto name = parse_name(request.path);
  if (!name) return reply(error_response(400, "bad_request", name.error())), nullptr;
  Exchange::Context context{session, services, caller.deputy(), std::move(*name), reply};
  const std::string_view token = only_reads(request.head) ? find_read_token(request.head, request.query) : "";
  context.expires_ms = caller.principal().expires_ms;
  if (!token.empty() && !caller.is_unlimited()) {
    const auto expires_ms =
        enter_with_read_token(context.caller, token, context.name, session.loop().wall_clock().value);
    if (!expires_ms)
      return reply(error_response(401, "not_authorized", "the token has expired, or is not for this stream")), nullptr;
    context.expires_ms = *expires_ms;
  }
  const auto exchange = make_exchange(std::move(context), request);
  if (!exchange) return reply(error_response(400, "bad_request", exchange.error())), nullptr;
  (*exchange)->start();
  return *exchange;
}

}  // namespace braid::streams
