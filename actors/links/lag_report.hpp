// Braid, Apache-2.0.
//
// The lag of one direction of a link, as the admin API and the metrics show it at both ends.
#pragma once

#include <array>
#include <memory>
#include <vector>

#include "actors/hooks/extension.hpp"
#include "codecs/link/frames.hpp"
#include "config/json.hpp"

namespace braid::links {

/// Returns 0 unless the object has a whole number of that name.
std::int64_t integer_in(const Json& object, std::string_view name);

/// Adds up the topics. The result has the longest lag in time, and the first error.
TopicStatus total_of(const std::vector<TopicStatus>& topics);

/// While the sender is not heard, the size of its lag is unknown, which is -1. A lag that it had only grows older.
TopicStatus aged(TopicStatus status, std::int64_t by_ms);

Json::Object lag_json(const TopicStatus& status);
TopicStatus lag_from_json(const Json& object);

/// The metrics are shown for as long as this object exists.
class LagMetrics {
 public:
  LagMetrics(Extension& extension, std::string_view prefix, ext::Broker::Labels labels, std::string_view direction);
  void show(const TopicStatus& status);

 private:
  std::function<std::shared_ptr<ext::Metric>(std::size_t)> add_;
  std::array<std::shared_ptr<ext::Metric>, 5> values_;  ///< One is null, and not shown, while it is unknown.
};

}  // namespace braid::links
