// Braid, Apache-2.0.
//
// Changes that are made only if nobody else has made one since their author looked (RFC 9110, section 13.1.1). The GET
// of a path gives the tag of what can be changed there; a change with If-Match asks that GET again first. One
// with `If-None-Match: *` is made only if that GET finds nothing.
//
// Such changes take turns, and in a cluster all are forwarded to the leader of shard 0. As a change is answered when it
// is applied on every loop, of two with the same tag one is refused.
#pragma once

#include "actors/admin/routes.hpp"
#include "runtime/loop.hpp"

namespace braid {

/// With its quotes. It tells nothing of `state` that cannot be guessed.
std::string entity_tag(std::string_view state);

/// An answer all of which can be changed.
AdminResponse tagged(Json body);

struct ConditionalChange {
  std::string path;
  std::string if_match;  ///< It is empty if the resource must not exist.
  /// Either may drop the answer's callback: then the client is gone.
  std::function<void(AdminAnswer)> look, change;
  AdminAnswer reply;
};
void change_if_matches(Loop& loop, ConditionalChange asked);

}  // namespace braid
