// Braid, Apache-2.0.
#include "actors/log/routes.hpp"

#include <algorithm>
#include <set>

#include "codecs/mqtt/topic.hpp"

namespace braid {

RouteTable::RouteTable(const std::vector<RouteSetting>& routes) : routes_(routes) {}

void RouteTable::replace(const std::vector<RouteSetting>& routes) {
  constexpr std::ptrdiff_t most_of_earlier_changes = 64;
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

bool RouteTable::belongs(std::string_view name, const Topic& topic) const {
  return topic.name == home_of(name);
}

bool RouteTable::belongs_within(std::string_view said, const Topic& topic) const {
  const std::size_t dot = topic.name.find('.');
  return dot != std::string::npos && is_valid_tenant(std::string_view(topic.name).substr(0, dot)) &&
         !said.starts_with('$') && belongs(whole_name_of_key(said, topic).view(), topic);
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
