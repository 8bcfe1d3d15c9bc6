// Braid, Apache-2.0.
//
// Creates a topic that a link needs, as a client's first use of it would.
#pragma once

#include <functional>
#include <string>

#include "actors/access/kafka_access.hpp"

namespace braid::links {

/// `done` runs in the context of `self`, possibly at once. It gets a sentence if the topic still does not exist.
void create_topic(PinnedBase& self, kafka::Access& access, const std::string& name, std::int32_t partitions,
                  bool is_compacted, const std::function<void(const std::string& error)>& done);

}  // namespace braid::links
