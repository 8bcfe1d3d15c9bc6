// Braid, Apache-2.0.
//
// Gives the records of topics to actors. A record whose actor lives on another shard is forwarded through the outbox.
#pragma once

#include <string>
#include <vector>

#include "actors/extensions/actors/catalog.hpp"
#include "actors/extensions/actors/input.hpp"

namespace braid {

using TopicFeeds = std::vector<const ActorCatalog::Feed*>;

/// `feeds` outlives the shard's state. It may gain feeds.
void follow_for_actors(const ActorContext& context, const std::string& topic, const TopicFeeds& feeds);

}  // namespace braid
