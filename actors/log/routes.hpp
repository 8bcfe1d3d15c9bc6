// Braid, Apache-2.0.
//
// Which topic stores what is published under an MQTT topic name: the first route whose filter matches, else the topic
// that is named as the name's first level, else none (live traffic). Partitions of a topic are chosen by the whole name
// as Kafka's clients choose them by key, so that a name's messages stay in order (docs/protocol-mapping.md).
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "cluster/directory.hpp"
#include "config/settings.hpp"
#include "model/tenant.hpp"

namespace braid {

/// The MQTT name of a record whose key is one within its topic's tenant.
inline Bytes whole_name_of_key(std::string_view key, const Topic& topic) {
  return Bytes::copy(whole_name(std::string_view(topic.name).substr(0, topic.name.find('.')), key));
}

class RouteTable {
 public:
  explicit RouteTable(const std::vector<RouteSetting>& routes);
  /// Remembers the routes that go, for what is on its way by them.
  void replace(const std::vector<RouteSetting>& routes);
  /// Of former ones too.
  bool empty() const { return routes_.empty() && former_.empty(); }

  /// The name of the topic that stores `name` whenever it is there.
  std::string_view home_of(std::string_view name) const;
  /// The topic that stores `name`, or null. Internal topics are never published to.
  TopicRef topic_for(std::string_view name, const Directory& directory) const;
  /// Whether `topic` stores the name. A record has its key for a name then; otherwise that of `belongs_within`, or else
  /// the topic's own.
  bool belongs(std::string_view name, const Topic& topic) const;
  /// The same of a name as the topic's tenant says it: `orders/7` in `dev.orders` (model/tenant.hpp).
  bool belongs_within(std::string_view said, const Topic& topic) const;
  /// First levels that names stored in `topic` may begin with. `wildcard` is set when a route's filter begins with a
  /// wildcard, so that any level may. `with_former`: by routes that have gone lately, too.
  void first_levels(const Topic& topic, bool with_former, std::vector<std::string_view>& levels, bool& wildcard) const;

 private:
  std::vector<RouteSetting> routes_, former_;
};

}  // namespace braid
