// Braid, Apache-2.0.
//
// A document for each message, and each once: its _id is what the user says, and it replaces the one that has it; or it
// is the message's place in the log, and one that is there already counts as written.
#pragma once

#include "connect/driver/driver.hpp"

namespace braid::connect::mongodb {

/// For Driver::check_node.
void require_library(const Options& options);
std::unique_ptr<Sink> open_sink(const Task& task);

}  // namespace braid::connect::mongodb
