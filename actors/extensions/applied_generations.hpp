// Braid, Apache-2.0.
//
// The hooks of a built-in extension run on every node, and each follows the definitions in the extension's log. A
// change of those is answered when all nodes apply it, so that no message that is published afterwards escapes it.
#pragma once

#include <functional>
#include <string>

#include "actors/log/calls/call.hpp"

namespace braid::calls {

struct FindApplied {
  std::string extension;
};
struct AppliedFound {
  std::int64_t generation = 0;  ///< All loops apply this one, or a later one.
};

template <>
struct CallOf<FindApplied> : CallTraits<Kind::find_applied, AppliedFound> {};

}  // namespace braid::calls

namespace braid {

void serve_applied_generations(LogServices& services);

/// Calls `done` when every other unfenced node applies that generation, or with false at the deadline.
void await_applied_generation(PinnedBase& self, LogServices& services, const std::string& extension,
                              std::int64_t generation, std::int64_t deadline_ms, const std::function<void(bool)>& done);

}  // namespace braid
