// Braid, Apache-2.0.
//
// Changes by logical replication (the manual's "Streaming Replication Protocol"). The slot makes the server keep its
// log, and is moved only over what is durable here; the position that is committed with the messages says where to go
// on, so each change comes once.
#pragma once

#include "connect/driver/driver.hpp"

namespace braid::connect::postgresql {

std::unique_ptr<Source> open_changes(const Task& task, std::string_view position);

}  // namespace braid::connect::postgresql
