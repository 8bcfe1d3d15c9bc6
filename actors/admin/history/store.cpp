// Braid, Apache-2.0.
#include "actors/admin/history/store.hpp"

#include <algorithm>
#include <cmath>
#include <tuple>

namespace braid::history {
namespace {

/// The recent ring has a few slots to spare, because a query begins at a whole step and takes time to arrive.
constexpr std::int64_t kRecentSlots = kMaxPoints + 8;
constexpr double kMaxThousandths = 9e18;

std::int64_t divide_up(std::int64_t value, std::int64_t divisor) {
  return (value + divisor - 1) / divisor;
}

double busyness(Scope scope, const Item& item) {
  const std::span<const Metric> metrics = metrics_of(scope);
  double sum = 0;
  for (std::size_t i = 0; i < metrics.size(); ++i)
    if (metrics[i].counts_as_busy)
      for (const std::int64_t value : item.series[i]) sum += static_cast<double>(std::max<std::int64_t>(value, 0));
  return sum;
}

bool fits(const Query& query, const Item& item) {
  return item.series.size() == metrics_of(query.scope).size() &&
         std::ranges::all_of(item.series, [&](const auto& values) { return std::ssize(values) == query.points; });
}

}  // namespace

Query query_until(std::int64_t now_ms, std::int64_t range_ms, std::int64_t interval_ms) {
  const std::int64_t step_ms =
      range_ms <= kMaxPoints * interval_ms ? interval_ms : divide_up(range_ms, kMaxPoints * kDayStepMs) * kDayStepMs;
  const std::int64_t points = divide_up(range_ms, step_ms);
  return {.start_ms = (now_ms / step_ms + 1 - points) * step_ms, .step_ms = step_ms, .points = points};
}

void merge(const Query& query, std::vector<Item>& items, const std::vector<Item>& others) {
  for (const Item& other : others) {
    if (!fits(query, other)) continue;
    const auto known =
        std::ranges::find_if(items, [&](const Item& it) { return it.name == other.name && it.vhost == other.vhost; });
    if (known == items.end()) {
      items.push_back(other);
      continue;
    }
    for (std::size_t metric = 0; metric < other.series.size(); ++metric)
      for (std::size_t point = 0; point < other.series[metric].size(); ++point)
        if (std::int64_t& value = known->series[metric][point]; value < 0) value = other.series[metric][point];
  }
}

void keep_busiest(const Query& query, std::vector<Item>& items) {
  std::vector<std::pair<double, Item>> ranked;
  ranked.reserve(items.size());
  for (Item& item : items) {
    const double score = busyness(query.scope, item);
    ranked.emplace_back(score, std::move(item));
  }
  std::ranges::sort(ranked, [](const auto& a, const auto& b) {
    return std::tie(b.first, a.second.name, a.second.vhost) < std::tie(a.first, b.second.name, b.second.vhost);
  });
  items.resize(std::min<std::size_t>(items.size(), query.limit));
  for (std::size_t i = 0; i < items.size(); ++i) items[i] = std::move(ranked[i].second);
}

void Store::record(Scope scope, std::int64_t from_ms, std::int64_t to_ms, const std::vector<Sample>& samples) {
  const std::span<const Metric> metrics = metrics_of(scope);
  const std::lock_guard lock(mutex_);
  std::map<Key, Track>& tracks = tracks_[static_cast<std::size_t>(scope)];
  // No item is dropped before all busy ones are known.
  for (const Sample& sample : samples)
    if (const auto track = tracks.find(sample.key); track != tracks.end() && sample.is_busy)
      track->second.busy_ms = to_ms;
  for (const Sample& sample : samples) {
    auto track = tracks.find(sample.key);
    if (track == tracks.end()) {
      if (!sample.is_busy) continue;
      if (tracks.size() == kMaxItems) {
        const auto idlest = std::ranges::min_element(tracks, {}, [](const auto& it) { return it.second.busy_ms; });
        if (idlest->second.busy_ms == to_ms) continue;
        tracks.erase(idlest);
      }
      Track made{{metrics, interval_ms_, kRecentSlots}, {metrics, kDayStepMs, kDayMs / kDayStepMs}, to_ms};
      track = tracks.emplace(sample.key, std::move(made)).first;
    }
    track->second.recent.add(from_ms, to_ms, sample.values);
    track->second.day.add(from_ms, to_ms, sample.values);
  }
}

std::vector<Key> Store::keys(Scope scope) const {
  const std::lock_guard lock(mutex_);
  const std::map<Key, Track>& tracks = tracks_[static_cast<std::size_t>(scope)];
  std::vector<Key> all;
  all.reserve(tracks.size());
  for (const auto& [key, track] : tracks) all.push_back(key);
  return all;
}

std::optional<Item> Store::read_item(const Query& query, const Key& key, bool is_recent) const {
  const std::lock_guard lock(mutex_);
  const std::map<Key, Track>& tracks = tracks_[static_cast<std::size_t>(query.scope)];
  const auto track = tracks.find(key);
  if (track == tracks.end()) return std::nullopt;
  const Ring& ring = is_recent ? track->second.recent : track->second.day;
  // The node that asks may sample more often than this one.
  const std::int64_t width_ms = std::max(query.step_ms, is_recent ? interval_ms_ : kDayStepMs);
  Item item{key.first, key.second, {}};
  bool has_any = false;
  for (std::size_t metric = 0; metric < metrics_of(query.scope).size(); ++metric) {
    std::vector<std::int64_t>& values = item.series.emplace_back(static_cast<std::size_t>(query.points), -1);
    std::int64_t from_ms = query.start_ms;
    for (std::int64_t& each : values) {
      const float value = ring.read(metric, from_ms, from_ms + width_ms);
      from_ms += query.step_ms;
      if (std::isnan(value)) continue;
      each = std::llround(std::min(static_cast<double>(value) * 1000, kMaxThousandths));
      has_any = true;
    }
  }
  return has_any ? std::optional(std::move(item)) : std::nullopt;
}

std::vector<Item> Store::read(const Query& query, std::int64_t now_ms) const {
  if (query.points < 1 || query.points > kMaxPoints || query.step_ms < 1 || query.step_ms > kDayMs ||
      query.start_ms < now_ms - 2 * kDayMs || query.start_ms > now_ms + kDayMs)
    return {};
  const bool is_recent = query.step_ms < kDayStepMs && query.start_ms > now_ms - kRecentSlots * interval_ms_;
  std::vector<Item> items;
  for (const Key& key : keys(query.scope)) {
    if ((query.name && *query.name != key.first) || (query.vhost && *query.vhost != key.second)) continue;
    if (auto item = read_item(query, key, is_recent)) items.push_back(std::move(*item));
    if (items.size() / 2 > query.limit) keep_busiest(query, items);
  }
  keep_busiest(query, items);
  return items;
}

}  // namespace braid::history
