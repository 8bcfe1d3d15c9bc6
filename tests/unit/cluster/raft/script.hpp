// Braid, Apache-2.0.
//
// Plays a story on the nodes a to e, founded at 1.1. A line is a command and, behind a bar, all that the replica does
// about it (see notation.hpp); without a bar that is not looked at. The invariants are checked throughout.
//
//   a hears bc      what b and c have sent to a arrives
//   a settles bc    a, b and c talk until all is said; every other message is lost
//   a wins bc       b and c time out, a stands and has their votes; its first appends are under way
//   a stalls        its disk syncs nothing until `a syncs`; else disks sync at once
//   a restarts      and loses what was not synced
//   a shows         role, term, last entry, commit index, members
//   a ticks 3, campaigns, proposes x, reads, compacts, fails, recovers (its disk), adds d, promotes d, removes d,
//   transfers b
#pragma once

#include <string_view>

#include "cluster/raft/types.hpp"

namespace braid::raft::testing {

void play(std::string_view founders, const char* script, Limits limits = {});

}  // namespace braid::raft::testing
