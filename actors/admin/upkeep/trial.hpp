// Braid, Apache-2.0.
//
// Takes a traced message through the way in, without effects: the ACLs and the quota of its sender, and then the
// broker's own checks at a gate. Hooks of extensions are not called, since they may have effects.
#pragma once

#include <functional>
#include <string>

#include "actors/access/access.hpp"
#include "actors/admin/call/call.hpp"
#include "actors/hooks/message.hpp"

namespace braid {

struct TrialStage {
  const char* kind;  ///< "acl", "quota" or "check"
  std::string name, why;
  Fate fate = Fate::passed;
};

/// Returns what the ACLs and then the disk quota say about the message. It ends with the first that refuses.
std::vector<TrialStage> try_rights(Services& services, const ConnectionAccess& sender,
                                   const HookedMessage::Parts& message);

/// Checks the message against mirrors, and against schemas if it has a value. `done` gets nothing if it passes.
void try_checks(AdminCall& call, const Caller& sender, const HookedMessage::Parts& message,
                std::function<void(std::optional<TrialStage>)> done);

}  // namespace braid
