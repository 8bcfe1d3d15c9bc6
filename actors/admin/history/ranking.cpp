// Braid, Apache-2.0.
#include "actors/admin/history/ranking.hpp"

#include <algorithm>
#include <functional>
#include <string>
#include <utility>

namespace braid::history {

void Ranking::begin(std::int64_t now_ms, const std::vector<Key>& tracked) {
  current_ms_ = now_ms;
  current_.clear();
  current_.reserve(previous_.size());
  tracked_ = {tracked.begin(), tracked.end()};
  samples_of_tracked_.clear();
  busiest_.clear();
}

void Ranking::offer(const Key& key, std::uint64_t layout, const Reading& reading) {
  const std::hash<std::string> hash;
  const std::uint64_t id = (hash(key.first) * 31 + hash(key.second)) * 31 + layout;
  current_.push_back({id, {reading[0], reading[1]}});
  const auto before = std::ranges::lower_bound(previous_, id, {}, &Counters::id);
  const bool has_before = before != previous_.end() && before->id == id && current_ms_ > previous_ms_;

  std::vector<float> values(metrics_.size(), kUnknown);
  float busyness = 0;
  for (std::size_t i = 0; i < metrics_.size(); ++i) {
    if (metrics_[i].kind != Metric::Kind::rate)
      values[i] = static_cast<float>(reading[i]);
    else if (has_before && reading[i] >= before->values.at(i))
      values[i] =
          static_cast<float>(reading[i] - before->values[i]) * 1000 / static_cast<float>(current_ms_ - previous_ms_);
    else
      continue;
    if (metrics_[i].counts_as_busy) busyness += values[i];
  }

  const bool is_tracked = tracked_.contains(key);
  if (is_tracked) samples_of_tracked_.emplace(key, values);
  // An idle item may use spare room, but never takes the place of one that has been busy.
  if (busyness == 0 && (is_tracked || tracked_.size() >= kBusiest)) return;
  Rank rank{-busyness, key};
  if (busiest_.size() == kBusiest) {
    if (busiest_.rbegin()->first < rank) return;
    busiest_.erase(std::prev(busiest_.end()));
  }
  busiest_.emplace(std::move(rank), std::move(values));
}

std::vector<Sample> Ranking::finish() {
  std::ranges::sort(current_, {}, &Counters::id);
  previous_ = std::exchange(current_, {});
  previous_ms_ = current_ms_;
  std::vector<Sample> samples;
  samples.reserve(busiest_.size() + samples_of_tracked_.size());
  for (auto& [rank, values] : std::exchange(busiest_, {})) {
    samples_of_tracked_.erase(rank.second);
    samples.push_back({rank.second, std::move(values), true});
  }
  for (auto& [key, values] : std::exchange(samples_of_tracked_, {})) samples.push_back({key, std::move(values), false});
  return samples;
}

}  // namespace braid::history
