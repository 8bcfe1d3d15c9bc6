// Braid, Apache-2.0.
//
// Serves the calls about streams at the leaders of their partitions. README.md has the design.
#pragma once

#include <atomic>
#include <memory>

#include "actors/log/services.hpp"

namespace braid::streams {

/// Call it once for each loop.
void serve_streams(LogServices& services);

}  // namespace braid::streams
