// Braid, Apache-2.0.
//
// Lets another part of the node follow which MQTT filters have subscribers.
#pragma once

#include <cstdint>
#include <functional>
#include <string_view>

#include "actors/routing/interface.hpp"

namespace braid {

struct FilterChange {
  std::string_view filter;  ///< It is whole, and without the prefix of a shared subscription.
  std::uint64_t client;     ///< These two are as in Subscribe.
  std::uint32_t tenant;
  bool is_added;
};
using FilterWatcher = std::function<void(const FilterChange&)>;

/// Reports the router's present subscriptions, and then each change. `watcher` runs on the router's loop, and replaces
/// any earlier one. This function may be called from any loop.
void watch_filters(const RouterActor& router, FilterWatcher watcher);

}  // namespace braid
