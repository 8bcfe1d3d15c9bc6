// Braid, Apache-2.0.
#pragma once

#include <memory>

#include "actors/access/rocketmq_access.hpp"

namespace braid::rocketmq {

void spawn_session(Access access, std::unique_ptr<Stream> stream);

}  // namespace braid::rocketmq
