// Braid, Apache-2.0.
//
// Sends requests to the shards of the extension `links`, which hold definitions, sites and positions.
#pragma once

#include <functional>
#include <string>

#include "actors/hooks/extension.hpp"
#include "actors/log/services.hpp"

namespace braid::links {

inline constexpr const char* kExtensionName = "links";
/// No HTTP request has this method, so /ext/links/ cannot reach the internal paths.
inline constexpr const char* kInternalMethod = "LINK";
inline constexpr const char* kDisabledText = "links are disabled by the setting extensions.links.enabled";

/// Returns null if links are disabled on this node.
Extension* find_extension(LoopServices& services);

/// Returns 0 until the first request has created the shards.
std::size_t count_shards(LogServices& services);

/// Asks the shard with the number `selector` modulo their count. `done` runs later on this loop, and gets the status
/// 503 if the shard does not answer. The body of an error is a sentence.
void ask_state(LogServices& services, std::uint32_t selector, std::string path, std::string body,
               std::function<void(ext::Response)> done);

/// The scopes in which positions are stored. A site's scope is also the key of its entry.
std::string scope_of_site(std::string_view tenant, std::string_view site);
std::string scope_of_link(std::string_view link);
std::string scope_of_bridge(std::string_view bridge);
std::uint32_t selector_of(std::string_view scope);

}  // namespace braid::links
