// Braid, Apache-2.0.
//
// Finds the busiest among any number of topics, queues, groups or connectors. The sampler offers all of them once in a
// round. To compute rates, the ranking remembers 24 bytes of each until the next round.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <set>
#include <vector>

#include "actors/admin/history/store.hpp"

namespace braid::history {

inline constexpr std::size_t kBusiest = 50;

class Ranking {
 public:
  /// These are an item's counters and gauges, in the order of its scope's metrics. Only the first two may be counters.
  using Reading = std::array<std::uint64_t, 4>;

  explicit Ranking(Scope scope) : metrics_(metrics_of(scope)) {}

  /// Begins a round, and drops one that was not finished. `tracked` items are sampled even if they are idle.
  void begin(std::int64_t now_ms, const std::vector<Key>& tracked);
  /// Counters are compared only with those of the same `layout`, which has to change when they would jump.
  void offer(const Key& key, std::uint64_t layout, const Reading& reading);
  /// Returns the samples of the busiest and of the tracked items. It sorts all items, which may take milliseconds.
  std::vector<Sample> finish();

  std::size_t offered() const { return current_.size(); }

 private:
  struct Counters {
    std::uint64_t id;
    std::array<std::uint64_t, 2> values;
  };
  /// The busiest item has the lowest rank.
  using Rank = std::pair<float, Key>;

  std::span<const Metric> metrics_;
  std::vector<Counters> previous_, current_;  ///< `previous_` is sorted by id.
  std::int64_t previous_ms_ = 0, current_ms_ = 0;
  std::set<Key> tracked_;
  std::map<Key, std::vector<float>> samples_of_tracked_;
  std::map<Rank, std::vector<float>> busiest_;
};

}  // namespace braid::history
