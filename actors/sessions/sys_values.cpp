// Braid, Apache-2.0.
#include "actors/sessions/sys_values.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cmath>

#include "actors/metrics/table.hpp"
#include "config/version.hpp"

namespace braid::mqtt {

namespace {
constexpr std::string_view root = "$SYS/broker/";
constexpr std::array<std::pair<std::string_view, double>, 3> spans = {{{"1min", 1}, {"5min", 5}, {"15min", 15}}};
}  // namespace

void SysValues::set(std::vector<Value>& changed, std::string name, std::string text) {
  auto& said = said_[name];
  if (said == text) return;
  said = text;
  changed.emplace_back(std::string(root) + name, std::move(text));
}

void SysValues::set_load(std::vector<Value>& changed, const std::string& name, std::uint64_t total,
                         std::int64_t passed_ms) {
  auto& load = loads_[name];
  const double minutes = static_cast<double>(passed_ms) / 60000;
  if (minutes > 0) {
    // The sum of a cluster falls when a node leaves.
    const double rate = static_cast<double>(total - std::min(total, load.last)) / minutes;
    for (std::size_t i = 0; i < spans.size(); ++i) {
      const double kept = std::exp(-minutes / spans[i].second);
      load.averages[i] = rate + kept * (load.averages[i] - rate);
    }
    load.last = total;
  }
  for (std::size_t i = 0; i < spans.size(); ++i)
    set(changed, fmt::format("load/{}/{}", name, spans[i].first), fmt::format("{:.2f}", load.averages[i]));
}

std::vector<SysValues::Value> SysValues::update(const LoopMetrics& totals, std::int64_t now_ms) {
  if (started_ms_ < 0) started_ms_ = last_ms_ = now_ms;
  const auto passed_ms = std::max<std::int64_t>(0, now_ms - std::exchange(last_ms_, now_ms));
  most_connections_ = std::max(most_connections_, totals.mqtt_connections);
  std::vector<Value> changed;
  const auto number = [&](std::string_view name, std::uint64_t value) {
    set(changed, std::string(name), std::to_string(value));
  };
  set(changed, "version", fmt::format("braid {}", version));
  set(changed, "uptime", fmt::format("{} seconds", (now_ms - started_ms_) / 1000));
  number("clients/maximum", most_connections_);
  for (const Metric& metric : metrics_table()) {
    const auto* count = std::get_if<std::uint64_t LoopMetrics::*>(&metric.source);
    if (!count) continue;
    if (!metric.sys_topic.empty()) number(metric.sys_topic, totals.**count);
    if (!metric.sys_load.empty()) set_load(changed, std::string(metric.sys_load), totals.**count, passed_ms);
  }
  return changed;
}

}  // namespace braid::mqtt
