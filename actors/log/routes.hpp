// Braid, Apache-2.0.
//
// Which topic stores what is published under an MQTT topic name: the first route whose filter matches, else the topic
// that is named as the name's first level, else none (live traffic). Partitions of a topic are chosen by the whole name
// as Kafka's clients choose them by key, so that a name's messages stay in order (docs/protocol-mapping.md).
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/directory.hpp"
#include "config/settings.hpp"
#include "model/tenant.hpp"

namespace braid {

/// The MQTT name of a record whose key is one within its topic's tenant.
inline Bytes whole_name_of_key(std::string_view key, std::string_view topic) {
  return Bytes::copy(whole_name(topic.substr(0, topic.find('.')), key));
}

/// Where the name of a stored record comes from.
enum class Naming : std::uint8_t {
  by_topic,              ///< It has no key, or its key is no MQTT topic that its topic stores.
  by_key,                ///< For example, `orders/7` in `orders`.
  by_key_within_tenant,  ///< For example, `orders/7` in `dev.orders` (model/tenant.hpp).
};

class RouteTable {
 public:
  explicit RouteTable(const std::vector<RouteSetting>& routes, std::uint32_t max_topic_levels = 0);
  /// Remembers the routes that go, for what is on its way by them.
  void replace(const std::vector<RouteSetting>& routes, std::uint32_t max_topic_levels = 0);
  /// Of former ones too.
  bool empty() const { return routes_.empty() && former_.empty(); }

  /// The name of the topic that stores `name` whenever it is there.
  std::string_view home_of(std::string_view name) const;
  /// The topic that stores `name`, or null. Internal topics are never published to.
  TopicRef topic_for(std::string_view name, const Directory& directory) const;
  /// These two decide what a record is called, for subscriptions, bindings, ACLs, rules, hooks and traces alike.
  /// `topic` and the name include the tenant.
  Naming naming_of(std::optional<std::string_view> key, std::string_view topic) const;
  std::string name_of(std::optional<std::string_view> key, std::string_view topic) const;
  /// The filters of the routes that lead to the topic.
  std::vector<std::string_view> filters_of(std::string_view topic) const;

  /// First levels that names stored in `topic` may begin with. `wildcard` is set when a route's filter begins with a
  /// wildcard, so that any level may. `with_former`: by routes that have gone lately, too.
  void first_levels(const Topic& topic, bool with_former, std::vector<std::string_view>& levels, bool& wildcard) const;

 private:
  std::vector<RouteSetting> routes_, former_;
  std::uint32_t max_topic_levels_;
};

}  // namespace braid
