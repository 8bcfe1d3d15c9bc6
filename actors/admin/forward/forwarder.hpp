// Braid, Apache-2.0.
//
// Sends an admin request that needs a once-per-cluster service to the leader of shard 0, as one call. A request waits a
// few seconds for a leader. It is sent again only if no leader has run it, or if it is a GET.
#pragma once

#include <cstddef>
#include <map>
#include <memory>
#include <string>

#include "actors/admin/routes.hpp"

namespace braid {

struct Services;

/// Each loop has one.
class RequestForwarder : public std::enable_shared_from_this<RequestForwarder> {
 public:
  explicit RequestForwarder(Services& services) : services_(services) {}

  /// Returns false if this node has the services of shard 0, and is not handing them over.
  bool is_needed() const;
  /// `reply` runs once, on this loop. `is_local` says that the request comes from no connection.
  void forward(const Caller& caller, const http::RequestHead& head, const std::string& path,
               std::map<std::string, std::string> query, const std::string& body, AdminAnswer reply,
               bool is_local = false);

 private:
  class Request;

  Services& services_;
  std::size_t sending_bytes_ = 0;  ///< The large bodies that this loop has sent in the last moments.
};

}  // namespace braid
