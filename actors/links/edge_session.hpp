// Braid, Apache-2.0.
//
// The edge's end of one connection of a link.
#pragma once

#include <memory>
#include <string>

#include "actors/links/connection.hpp"
#include "actors/links/definition.hpp"

namespace braid::links {

/// What a connection tells its link. Both are on one loop.
struct SessionState {
  bool was_welcomed = false, has_ended = false;
  std::string site, end_reason;
  std::int64_t last_contact_ms = 0;
  std::vector<TopicStatus> pull;
  std::optional<std::int64_t> clock_skew_ms;
  Json flows;  ///< As Connection::incoming_flows returns them.
};

struct EdgeSessionParts {
  Definition link;
  std::shared_ptr<Backlog> backlog;
  std::shared_ptr<Traffic> traffic;
  std::shared_ptr<SessionState> state;
};

/// The session ends when it gets DrainSession.
LinkActor spawn_edge_session(Services& services, Caller caller, std::unique_ptr<Stream> stream, EdgeSessionParts parts);

}  // namespace braid::links
