// Braid, Apache-2.0.
//
// Mirrors as jobs of the runner: the commands that define them and change their direction.
#pragma once

#include <memory>

#include "actors/federation/job_table.hpp"

namespace braid::mirrors {

std::unique_ptr<federation::JobManager> make_mirror_manager(federation::JobTable& table);

}  // namespace braid::mirrors
