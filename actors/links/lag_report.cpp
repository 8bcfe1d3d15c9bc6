// Braid, Apache-2.0.
#include "actors/links/lag_report.hpp"

#include <algorithm>

namespace braid::links {

std::int64_t integer_in(const Json& object, std::string_view name) {
  const Json* const value = object.find(name);
  return value && value->get<std::int64_t>() ? *value->get<std::int64_t>() : 0;
}

TopicStatus total_of(const std::vector<TopicStatus>& topics) {
  TopicStatus total;
  for (const TopicStatus& each : topics) {
    total.lag_records += each.lag_records;
    total.lag_bytes += each.lag_bytes;
    total.lag_ms = std::max(total.lag_ms, each.lag_ms);
    total.lost += each.lost;
    total.rejected += each.rejected;
    total.resets += each.resets;
    if (total.error.empty() && !each.error.empty()) total.error = each.topic + ": " + each.error;
  }
  return total;
}

TopicStatus aged(TopicStatus status, std::int64_t by_ms) {
  if (status.lag_records > 0) status.lag_ms += std::max<std::int64_t>(by_ms, 0);
  return status;
}

Json::Object lag_json(const TopicStatus& status) {
  return {{"lag_records", status.lag_records},
          {"lag_bytes", status.lag_bytes},
          {"lag_seconds", status.lag_ms / 1000},
          {"lost", status.lost},
          {"rejected", status.rejected},
          {"resets", status.resets},
          {"error", status.error.empty() ? Json() : Json(status.error)}};
}

TopicStatus lag_from_json(const Json& object) {
  return {.lag_records = integer_in(object, "lag_records"),
          .lag_bytes = integer_in(object, "lag_bytes"),
          .lag_ms = 1000 * integer_in(object, "lag_seconds"),
          .lost = integer_in(object, "lost"),
          .rejected = integer_in(object, "rejected"),
          .resets = integer_in(object, "resets"),
          .error = object.text("error")};
}

LagMetrics::LagMetrics(Extension& extension, std::string_view prefix, ext::Broker::Labels labels,
                       std::string_view direction) {
  labels.emplace_back("direction", direction);
  const auto add = [&](const char* name, const char* about, bool is_counter) {
    return extension.find_or_add({std::string(prefix) + name, about, is_counter, labels});
  };
  values_ = {add("lag_records", "Records that the receiver has not committed yet", false),
             add("lag_bytes", "The estimated size of those records in the sender's log", false),
             add("lag_seconds", "The age of the oldest of those records", false),
             add("lost_records", "Records that were deleted or damaged before they were sent", true),
             add("rejected_records", "Records that a hook or a schema of the receiver refused", true)};
}

void LagMetrics::show(const TopicStatus& status) {
  const std::array now{status.lag_records, status.lag_bytes, status.lag_ms / 1000, status.lost, status.rejected};
  for (std::size_t i = 0; i < now.size(); ++i) *values_[i] = now[i];
}

}  // namespace braid::links
