// Braid, Apache-2.0.
//
// The three kinds of job, and where each job is stored and runs.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "model/murmur2.hpp"

namespace braid::federation {

enum class JobKind : std::uint8_t { link, mirror, bridge };

struct KindFacts {
  JobKind kind;
  std::string_view name, plural;
  char scope;
  std::string_view key_prefix;  ///< Its definitions' keys begin with this. Bridges are defined in the settings.
  std::size_t limit;
  std::array<std::string_view, 4> hidden;  ///< No answer has these fields of a definition.
};

inline constexpr std::array<KindFacts, 3> kKinds{{
    {JobKind::link, "link", "links", 'L', "D", 64, {"password", "key", "proxy_password", "defined_at"}},
    {JobKind::mirror, "mirror", "mirrors", 'M', "MD", 16, {"password", "registry_password", "promoted"}},
    {JobKind::bridge, "bridge", "bridges", 'B', "", 0, {}},
}};

inline const KindFacts& facts_of(JobKind kind) {
  return kKinds.at(static_cast<std::size_t>(kind));
}

inline std::string definition_key(JobKind kind, std::string_view name) {
  return std::string(facts_of(kind).key_prefix).append(name);
}

/// A scope names a job or a site. Its definition, its positions and its work are all at one shard.
inline std::string scope_of(JobKind kind, std::string_view name) {
  return std::string(1, facts_of(kind).scope).append(name).append(1, '\0');
}

inline std::string scope_of_site(std::string_view tenant, std::string_view site) {
  return std::string("S").append(tenant).append(1, '\0').append(site).append(1, '\0');
}

/// The shard of a scope is this number modulo the count of shards.
inline std::uint32_t selector_of(std::string_view scope) {
  return murmur2(scope);
}

}  // namespace braid::federation
