// Braid, Apache-2.0.
//
// Settings of Kafka's groups and its subscriptions to client metrics (config/resource_config.hpp), as the catalog keeps
// them and every loop has them. What has nothing set is not here.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "config/resource_config.hpp"

namespace braid {

struct ResourceConfigs {
  /// Never null, and shared with the versions before and after.
  using ByName = std::map<std::string, std::shared_ptr<const ResourceConfig>, std::less<>>;
  ByName groups;  ///< by whole names: a tenant's has the tenant in it
  ByName client_metrics;

  ByName& of(ResourceKind kind) { return kind == ResourceKind::group ? groups : client_metrics; }
  const ByName& of(ResourceKind kind) const { return kind == ResourceKind::group ? groups : client_metrics; }
  /// Empty when it has none.
  const ResourceConfig& find(ResourceKind kind, std::string_view name) const {
    static const ResourceConfig none;
    const auto found = of(kind).find(name);
    return found == of(kind).end() ? none : *found->second;
  }
};
/// As it was at some moment: a change makes another.
using ResourceConfigsRef = std::shared_ptr<const ResourceConfigs>;

}  // namespace braid
