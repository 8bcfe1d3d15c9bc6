// Braid, Apache-2.0.
//
// What a client may do to a resource, as a set of bits (KIP-430).
#pragma once

#include "actors/door/caller.hpp"

namespace braid::kafka {

inline std::int32_t authorized_operations(const security::Rights& rights, const Resource& resource) {
  const auto bits_of = [&](std::initializer_list<Verb> verbs) {
    std::int32_t bits = 0;
    for (const Verb verb : verbs) bits |= rights.decide(verb, resource) ? 1 << static_cast<int>(verb) : 0;
    return bits;
  };
  const std::int32_t of_all = bits_of({Verb::describe, Verb::describe_configs, Verb::alter_configs});
  if (resource.kind == Kind::group) return of_all | bits_of({Verb::read, Verb::remove});
  if (resource.kind == Kind::topic)
    return of_all | bits_of({Verb::read, Verb::write, Verb::create, Verb::remove, Verb::alter});
  return of_all | bits_of({Verb::create, Verb::alter, Verb::cluster_action, Verb::idempotent_write});
}

}  // namespace braid::kafka
