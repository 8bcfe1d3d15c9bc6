// Braid, Apache-2.0.
//
// Creates a topic at its first use, with the rights of the client that needs it.
#pragma once

#include <functional>
#include <string>

#include "actors/access/kafka_access.hpp"

namespace braid {

/// `done` runs in the context of `self`, possibly at once. It gets a sentence if the topic still does not exist.
void create_topic(PinnedBase& self, kafka::Access& access, const std::string& name, std::int32_t partitions,
                  bool is_compacted, const std::function<void(const std::string& error)>& done);

/// The same for a topic that belongs to a group, and that whoever may read the group may create.
void create_topic_of_group(PinnedBase& self, kafka::Access& access, const std::string& group, const std::string& name,
                           const std::function<void(const std::string& error)>& done);

}  // namespace braid
