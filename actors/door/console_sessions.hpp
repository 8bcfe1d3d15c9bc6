// Braid, Apache-2.0.
//
// A console session lives in the memory of the node that has begun it, and its cookie names that node. Other nodes ask
// there at each request. So a cookie works on every node, a logout takes effect at once, and no change of a leader ends
// a session.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "actors/log/calls/call.hpp"
#include "security/login/verifier.hpp"

namespace braid::calls {

struct CheckConsoleSession {
  std::string secret;
  bool ends_it = false;
};
struct ConsoleSessionChecked {
  std::optional<security::Principal> principal;  ///< It is unset if there is no such session.
};

template <>
struct CallOf<CheckConsoleSession> : CallTraits<Kind::check_console_session, ConsoleSessionChecked> {};

}  // namespace braid::calls

namespace braid {

class Door;

struct SessionCookie {
  NodeId node;
  std::string secret;

  /// Returns nothing if no node can have issued `text`.
  static std::optional<SessionCookie> parse(std::string_view text);
  std::string text() const;
};

/// Checks or ends a session of another node. `done` runs later on this loop. The verdict is `unavailable` if that node
/// does not answer, and `refused` if it has been fenced or has no such session.
void ask_session_node(LogServices& services, NodeId node, calls::CheckConsoleSession request,
                      std::function<void(security::Verdict)> done);

void serve_console_sessions(LogServices& services, const Door& door);

}  // namespace braid
