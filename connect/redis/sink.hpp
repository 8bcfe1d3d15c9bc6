// Braid, Apache-2.0.
//
// A batch is one MULTI ... EXEC. With `positions` its end is set in it too, and WATCH sees to it that of two nodes that
// both believe to lead a partition only one writes.
#pragma once

#include "connect/driver/driver.hpp"

namespace braid::connect::redis {

/// For Driver::check_node.
void require_library(const Options& options);
std::unique_ptr<Sink> open_sink(const Task& task);

}  // namespace braid::connect::redis
