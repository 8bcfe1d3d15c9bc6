// Braid, Apache-2.0.
#include "actors/links/lag_report.hpp"

#include <algorithm>

namespace braid::links {

TopicStatus total_of(const std::vector<TopicStatus>& topics) {
  TopicStatus total;
  for (const TopicStatus& each : topics) {
    const bool is_known = total.lag_records >= 0 && each.lag_records >= 0;
    total.lag_records = is_known ? total.lag_records + each.lag_records : -1;
    total.lag_bytes = is_known ? total.lag_bytes + each.lag_bytes : -1;
    total.lag_ms = std::max(total.lag_ms, each.lag_ms);
    total.lost += each.lost;
    total.rejected += each.rejected;
    total.resets += each.resets;
    if (total.error.empty() && !each.error.empty()) total.error = each.topic + ": " + each.error;
  }
  if (total.lag_records < 0 && total.lag_ms == 0) total.lag_ms = -1;
  return total;
}

TopicStatus aged(TopicStatus status, std::int64_t by_ms) {
  status.lag_ms = status.lag_records > 0 || status.lag_ms > 0 ? status.lag_ms + std::max<std::int64_t>(by_ms, 0) : -1;
  status.lag_records = status.lag_bytes = -1;
  return status;
}

Json::Object lag_json(const TopicStatus& status) {
  const auto if_known = [](std::int64_t value, std::int64_t unit = 1) {
    return value < 0 ? Json() : Json(value / unit);
  };
  return {{"lag_records", if_known(status.lag_records)},
          {"lag_bytes", if_known(status.lag_bytes)},
          {"lag_seconds", if_known(status.lag_ms, 1000)},
          {"lost", status.lost},
          {"rejected", status.rejected},
          {"resets", status.resets},
          {"error", status.error.empty() ? Json() : Json(status.error)}};
}

TopicStatus lag_from_json(const Json& object) {
  return {.lag_records = integer_of(object, "lag_records", -1),
          .lag_bytes = integer_of(object, "lag_bytes", -1),
          .lag_ms = std::max<std::int64_t>(1000 * integer_of(object, "lag_seconds", -1), -1),
          .lost = integer_of(object, "lost"),
          .rejected = integer_of(object, "rejected"),
          .resets = integer_of(object, "resets"),
          .error = object.text("error")};
}

void SkewMetric::show(std::optional<std::int64_t> skew_ms) {
  if (skew_ms.has_value() != (value_ != nullptr)) value_ = skew_ms ? service_.find_or_add(figure_) : nullptr;
  if (skew_ms) *value_ = *skew_ms / 1000;
}

LagMetrics::LagMetrics(Extension& extension, std::string_view prefix, ext::Broker::Labels labels,
                       std::string_view direction) {
  labels.emplace_back("direction", direction);
  add_ = [&extension, start = "links_" + std::string(prefix), labels = std::move(labels)](std::size_t index) {
    static constexpr std::tuple<const char*, const char*, bool> kLagMetrics[] = {
        {"lag_records", "Records that the receiver has not committed yet", false},
        {"lag_bytes", "The estimated size of those records in the sender's log", false},
        {"lag_seconds", "The age of the oldest of those records", false},
        {"lost_records", "Records that were deleted or damaged before they were sent", true},
        {"rejected_records", "Records that an ACL, a hook or a schema of the receiver refused", true}};
    const auto& [name, about, is_counter] = kLagMetrics[index];
    return extension.find_or_add({start + name, about, is_counter, labels});
  };
}

void LagMetrics::show(const TopicStatus& status) {
  const std::int64_t seconds = status.lag_ms < 0 ? -1 : status.lag_ms / 1000;
  const std::array now{status.lag_records, status.lag_bytes, seconds, status.lost, status.rejected};
  for (std::size_t i = 0; i < now.size(); ++i) {
    if ((now[i] >= 0) != (values_[i] != nullptr)) values_[i] = now[i] >= 0 ? add_(i) : nullptr;
    if (values_[i]) *values_[i] = now[i];
  }
}

}  // namespace braid::links
