// Braid, Apache-2.0.
#include "actors/log/routes.hpp"

#include "codecs/mqtt/topic.hpp"

namespace braid {

RouteTable::RouteTable(const std::vector<RouteSetting>& routes) : routes_(routes) {}

std::string_view RouteTable::home_of(std::string_view name) const {
  for (const auto& route : routes_)
    if (mqtt::matches(route.filter, name)) return route.topic;
  return mqtt::first_level(name);
}

TopicRef RouteTable::topic_for(std::string_view name, const Directory& directory) const {
  auto topic = directory.find(home_of(name));
  return topic && topic->internal ? nullptr : topic;
}

bool RouteTable::belongs(std::string_view name, const Topic& topic) const {
  return topic.name == home_of(name);
}

bool RouteTable::belongs_within(std::string_view said, const Topic& topic) const {
  const std::size_t dot = topic.name.find('.');
  return dot != std::string::npos && is_valid_tenant(std::string_view(topic.name).substr(0, dot)) &&
         !said.starts_with('$') && belongs(whole_name_of_key(said, topic).view(), topic);
}

void RouteTable::first_levels(const Topic& topic, std::vector<std::string_view>& levels, bool& wildcard) const {
  levels.push_back(topic.name);
  for (const auto& route : routes_) {
    if (route.topic != topic.name) continue;
    const auto level = mqtt::first_level(route.filter);
    if (level == "+" || level == "#")
      wildcard = true;
    else
      levels.push_back(level);
  }
}

}  // namespace braid
