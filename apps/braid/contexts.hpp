// Braid, Apache-2.0.
//
// Brokers that the user has given names, in $XDG_CONFIG_HOME/braid/contexts.json. No secret is kept there.
#pragma once

#include <map>

#include "apps/braid/client.hpp"

namespace braid::cli {

struct Contexts {
  static Contexts load();
  void save() const;
  /// An empty name: the one in use, or else this machine's broker.
  Place place_of(const std::string& name) const;
  Json::Array describe() const;

  std::map<std::string, Place> places;
  std::string in_use;
};

}  // namespace braid::cli
