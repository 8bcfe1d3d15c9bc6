// Braid, Apache-2.0.
#include "actors/log/routes.hpp"

#include <algorithm>
#include <set>

#include "codecs/mqtt/topic.hpp"

namespace braid {

RouteTable::RouteTable(const std::vector<RouteSetting>& routes, std::uint32_t max_topic_levels)
    : routes_(routes), max_topic_levels_(max_topic_levels) {}

void RouteTable::replace(const std::vector<RouteSetting>& routes, std::uint32_t max_topic_levels) {
  constexpr std::ptrdiff_t most_of_earlier_changes = 64;
  max_topic_levels_ = max_topic_levels;
  if (routes == routes_) return;
  former_.erase(former_.begin(), former_.end() - std::min(std::ssize(former_), most_of_earlier_changes));
  std::set<std::pair<std::string_view, std::string_view>> staying;
  for (const RouteSetting& route : routes) staying.emplace(route.filter, route.topic);
  for (RouteSetting& route : std::exchange(routes_, routes))
    if (!staying.contains({route.filter, route.topic})) former_.push_back(std::move(route));
}

std::string_view RouteTable::home_of(std::string_view name) const {
  for (const auto& route : routes_)
    if (mqtt::matches(route.filter, name)) return route.topic;
  return mqtt::first_level(name);
}

TopicRef RouteTable::topic_for(std::string_view name, const Directory& directory) const {
  auto topic = directory.find(home_of(name));
  return topic && topic->internal ? nullptr : topic;
}

Naming RouteTable::naming_of(std::optional<std::string_view> key, std::string_view topic) const {
  if (!key) return Naming::by_topic;
  Naming naming = Naming::by_key;
  if (home_of(*key) != topic) {
    const std::size_t dot = topic.find('.');
    if (dot == std::string_view::npos || !is_valid_tenant(topic.substr(0, dot)) || key->starts_with('$') ||
        home_of(whole_name_of_key(*key, topic).view()) != topic)
      return Naming::by_topic;
    naming = Naming::by_key_within_tenant;
  }
  // A lower limit is for MQTT's clients, whom it refuses. A record would silently go by its topic's name.
  const std::uint32_t levels = std::max(mqtt::default_max_topic_levels, max_topic_levels_);
  return mqtt::check_topic_name(*key, levels) == mqtt::TopicFault::none ? naming : Naming::by_topic;
}

std::string RouteTable::name_of(std::optional<std::string_view> key, std::string_view topic) const {
  const Naming naming = naming_of(key, topic);
  if (!key || naming == Naming::by_topic) return std::string(topic);
  return naming == Naming::by_key ? std::string(*key) : whole_name_of_key(*key, topic).str();
}

std::vector<std::string_view> RouteTable::filters_of(std::string_view topic) const {
  std::vector<std::string_view> filters;
  for (const RouteSetting& route : routes_)
    if (route.topic == topic) filters.emplace_back(route.filter);
  return filters;
}

void RouteTable::first_levels(const Topic& topic, bool with_former, std::vector<std::string_view>& levels,
                              bool& wildcard) const {
  levels.push_back(topic.name);
  const auto add = [&](const RouteSetting& route) {
    if (route.topic != topic.name) return;
    const auto level = mqtt::first_level(route.filter);
    if (level == "+" || level == "#")
      wildcard = true;
    else
      levels.push_back(level);
  };
  std::ranges::for_each(routes_, add);
  if (with_former) std::ranges::for_each(former_, add);
}

}  // namespace braid
