// Braid, Apache-2.0.
//
// The calls by which operators and bridges reach the persistent sessions of one shard, at its leader.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "actors/log/calls/call.hpp"
#include "actors/sessions/clients.hpp"

namespace braid::mqtt {

struct ListSessions {
  std::string after = {};  ///< A whole client identifier.
  std::uint64_t limit = 0;
  std::string search = {}, prefix = {};  ///< These are compared with the identifier that the client says.
  std::optional<bool> connected = {};
};
struct SessionsListed {
  std::vector<std::string> client_ids = {};  ///< They ascend.
  std::uint64_t total = 0;
  bool has_more = false;
};

struct RemoveSession {
  std::string client_id;
};
struct SessionRemoved {
  bool has_failed = false;
  bool is_in_use = false;  ///< Its client has connected again meanwhile.
};

}  // namespace braid::mqtt

namespace braid::calls {

/// In the answer, `logged` is the number of messages that wait.
template <>
struct CallOf<mqtt::DescribeSessions> : CallTraits<Kind::describe_sessions, mqtt::SessionsDescribed> {};
template <>
struct CallOf<mqtt::ListSessions> : CallTraits<Kind::list_sessions, mqtt::SessionsListed> {};
template <>
struct CallOf<mqtt::RemoveSession> : CallTraits<Kind::remove_session, mqtt::SessionRemoved> {};

}  // namespace braid::calls
