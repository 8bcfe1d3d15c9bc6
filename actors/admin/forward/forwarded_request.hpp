// Braid, Apache-2.0.
//
// The call that takes an admin request to the leader of shard 0, and its answer.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "actors/log/calls/call.hpp"
#include "security/rights.hpp"

namespace braid::calls {

/// The address of a request that the broker itself makes, for which it needs no login.
inline constexpr std::string_view kAddressOfBroker = "broker";

/// The sending node has authenticated the client and checked the request's head. The leader checks the permissions.
struct ForwardedRequest {
  std::string method, path;
  std::map<std::string, std::string> query;
  std::vector<std::pair<std::string, std::string>> headers;  ///< They contain no credentials.
  Bytes body;
  std::optional<security::Principal> principal;  ///< It is unset if no ACL applies to the client.
  std::string address;                           ///< The client's, for ACLs and the audit log.
};

struct ForwardedResponse {
  static constexpr std::size_t kMostBodyBytes = 64 << 20;

  bool is_taken = false;  ///< Otherwise the node does not serve shard 0 now, and has not run the request.
  std::int32_t status = 0;
  Bytes body = {};
  std::string content_type = {}, location = {}, tag = {};
  std::vector<NodeId> unanswered = {};
};

template <>
struct CallOf<ForwardedRequest> : CallTraits<Kind::forward_admin_request, ForwardedResponse> {};

}  // namespace braid::calls
