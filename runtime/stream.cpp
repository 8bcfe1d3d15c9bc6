// Braid, Apache-2.0.
//
// Addresses and close reasons as people read them.
#include "runtime/stream.hpp"

#include <cstring>

#include "config/address.hpp"

namespace braid {

std::string Address::text() const {
  return is_path() ? ip : HostPort{ip, port}.text();
}

Result<std::unique_ptr<Listener>, std::string> Network::listen_at_path(const std::string&, unsigned, Accepted) {
  return Unexpected{std::string("this network has no Unix sockets")};
}

Result<std::array<std::unique_ptr<Stream>, 2>, std::string> Network::open_pair() {
  return Unexpected{std::string("this network has no Unix sockets")};
}

std::string CloseReason::text() const {
  switch (kind) {
    case Kind::peer_closed:
      return "the peer closed the connection";
    case Kind::failed:
      return system_error == 0 ? "the connection broke" : std::strerror(system_error);
    case Kind::closed:
      return "closed";
    case Kind::close_timeout:
      return "closed; the peer did not take everything in time";
    case Kind::aborted:
      return "aborted";
    case Kind::stalled:
      return "the peer did not read what was sent to it any more";
    case Kind::over_budget:
      return "memory budget exceeded, and this peer used more than others";
  }
  return "unknown";
}

}  // namespace braid
