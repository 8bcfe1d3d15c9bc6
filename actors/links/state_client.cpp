// Braid, Apache-2.0.
#include "actors/links/state_client.hpp"

#include "actors/access/built_in_shards.hpp"
#include "model/murmur2.hpp"

namespace braid::links {

Extension* find_extension(LoopServices& services) {
  return find_built_in(services, kExtensionName);
}

std::size_t count_shards(LogServices& services) {
  const Extension* const extension = find_extension(services);
  return extension ? count_built_in_shards(services, *extension) : 0;
}

void ask_state(LogServices& services, std::uint32_t selector, std::string path, std::string body,
               std::function<void(ext::Response)> done) {
  const Extension* const extension = find_extension(services);
  if (!extension) return services.loop.post([done = std::move(done)] { done({503, kDisabledText}); });
  ask_built_in_shard(services, *extension, selector, {kInternalMethod, std::move(path), {}, std::move(body), {}},
                     std::move(done));
}

std::string scope_of_site(std::string_view tenant, std::string_view site) {
  return std::string("S").append(tenant).append(1, '\0').append(site).append(1, '\0');
}

std::string scope_of_link(std::string_view link) {
  return std::string("L").append(link).append(1, '\0');
}

std::string scope_of_bridge(std::string_view bridge) {
  return std::string("B").append(bridge).append(1, '\0');
}

std::uint32_t selector_of(std::string_view scope) {
  return murmur2(scope);
}

}  // namespace braid::links
