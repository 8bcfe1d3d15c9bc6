// Braid, Apache-2.0.
//
// Answers the calls to the partitions that one loop leads.
#pragma once

#include <vector>
#include "runtime/spelling.hpp"

namespace braid {
struct LogServices;
}

namespace braid::calls {

/// Returns the actors that it has started on the loop of `services`.
std::vector<caf::actor> spawn_partition_server(LogServices& services);

}  // namespace braid::calls
