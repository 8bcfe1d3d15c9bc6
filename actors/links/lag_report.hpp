// Braid, Apache-2.0.
//
// The lag of one direction of a link, as the admin API and the metrics show it at both ends.
#pragma once

#include <array>
#include <memory>
#include <vector>

#include "actors/federation/json_fields.hpp"
#include "actors/hooks/extension.hpp"
#include "codecs/link/frames.hpp"
#include "config/json.hpp"

namespace braid::links {

using federation::integer_of;

/// Adds up the topics. The result has the longest lag in time, and the first error.
TopicStatus total_of(const std::vector<TopicStatus>& topics);

/// While the sender is not heard, the size of its lag is unknown, which is -1. A lag that it had only grows older.
TopicStatus aged(TopicStatus status, std::int64_t by_ms);

Json::Object lag_json(const TopicStatus& status);
TopicStatus lag_from_json(const Json& object);

/// A gauge that is absent while its value is unknown.
class SkewMetric {
 public:
  SkewMetric(Extension& service, const char* name, ext::Broker::Labels labels)
      : service_(service),
        figure_{name, "How far the other side's clock is ahead of this one", false, std::move(labels)} {}
  void show(std::optional<std::int64_t> skew_ms);

 private:
  Extension& service_;
  const Extension::LabelledFigure figure_;
  std::shared_ptr<ext::Metric> value_;
};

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
