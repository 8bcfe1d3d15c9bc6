// Braid, Apache-2.0.
//
// Keeps the ledger of a node (model/usage/ledger.hpp) up to date with what nobody counts as it changes: the sizes of
// the shared pools, and the disk space of topics, queues and delayed messages. Sessions measure their own.
#pragma once

#include "actors/admin/admin_agent.hpp"

namespace braid {

/// `all` are the services of all loops. A node without journals has nothing to measure.
AdminActor spawn_usage_meter(const std::vector<Services*>& all, std::uint64_t max_connections, bool has_journals);

}  // namespace braid
