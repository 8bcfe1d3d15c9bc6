// Braid, Apache-2.0.
//
// Links as jobs of the runner. At each shard, this also serves the requests about positions, sites and paths.
#pragma once

#include <memory>

#include "actors/federation/job_table.hpp"

namespace braid::links {

std::unique_ptr<federation::JobManager> make_link_manager(federation::JobTable& table);

}  // namespace braid::links
