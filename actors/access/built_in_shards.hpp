// Braid, Apache-2.0.
//
// Sends requests to the shards of a built-in extension in which a part of the broker keeps its state. The first request
// creates the shards.
#pragma once

#include <functional>
#include <string_view>

#include "actors/hooks/extension.hpp"
#include "actors/log/services.hpp"

namespace braid {

/// Returns null if the extension is disabled on this node.
Extension* find_built_in(LoopServices& services, std::string_view name);

/// Returns 0 until the shards exist.
std::size_t count_built_in_shards(LogServices& services, const Extension& extension);

/// Asks the shard with the number `selector` modulo their count. `done` runs later on this loop, and gets the status
/// 503 if the shard does not answer.
void ask_built_in_shard(LogServices& services, const Extension& extension, std::uint32_t selector, ext::Request request,
                        std::function<void(ext::Response)> done);

}  // namespace braid
