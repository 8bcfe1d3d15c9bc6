// Braid, Apache-2.0.
//
// What an HTTP session needs in order to serve /streams.
#pragma once

#include <memory>
#include <string>

#include "actors/admin/routes.hpp"
#include "actors/admin/streams/request.hpp"

namespace braid {
class PinnedBase;
struct Services;
}  // namespace braid

namespace braid::streams {

class Exchange;

/// The route says only who must log in and what body is allowed. It has no function.
FoundRoute find_stream_route(const http::RequestHead& head, std::string_view query);

struct HttpRequest {
  const http::RequestHead& head;
  std::string_view path, query;
  std::string body;
  bool is_encrypted = false;
};

/// `reply` runs once, perhaps at once. The request is abandoned when the result is destroyed.
std::shared_ptr<Exchange> begin_exchange(PinnedBase& session, Services& services, const Caller& caller,
                                         HttpRequest request, const AdminAnswer& reply);

}  // namespace braid::streams
