// Braid, Apache-2.0.
//
// A node's history, in memory. Each item has two rings: one with every sample of the recent past, and one with the last
// 24 hours in steps of two minutes. Each scope keeps at most `kMaxItems` items, so the store never takes more than
// 28 MB. Any thread may use it.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "actors/admin/history/ring.hpp"

namespace braid::history {

inline constexpr std::size_t kMaxItems = 200;
/// This limits the samples in the recent ring, and the points of a series in an answer.
inline constexpr std::int64_t kMaxPoints = 360;
inline constexpr std::int64_t kDayStepMs = 120'000, kDayMs = 86'400'000;

/// This is an item's name and, for a queue, its virtual host.
using Key = std::pair<std::string, std::string>;

struct Sample {
  Key key;
  std::vector<float> values;  ///< There is one for each metric of the scope.
  bool is_busy = true;        ///< A full scope drops the item that has not been busy for longest.
};

struct Query {
  Scope scope = Scope::cluster;
  std::optional<std::string> name = {}, vhost = {};
  std::int64_t start_ms = 0, step_ms = 0, points = 0;
  std::uint64_t limit = 0;
};
/// Returns a query whose last point contains `now_ms`, at the finest step that covers `range_ms`.
Query query_until(std::int64_t now_ms, std::int64_t range_ms, std::int64_t interval_ms);

struct Item {
  std::string name, vhost;
  /// For each metric, this holds a value for each point: in thousandths, or -1 if it is not known.
  std::vector<std::vector<std::int64_t>> series;
};
/// Fills the gaps of `items` from another node's answer to the same query, and adds the items that only it has.
void merge(const Query& query, std::vector<Item>& items, const std::vector<Item>& others);
/// Sorts the items, the busiest first, and cuts them to the query's limit.
void keep_busiest(const Query& query, std::vector<Item>& items);

class Store {
 public:
  explicit Store(std::int64_t interval_ms) : interval_ms_(interval_ms) {}

  /// The samples describe the time from `from_ms` to the present, `to_ms`.
  void record(Scope scope, std::int64_t from_ms, std::int64_t to_ms, const std::vector<Sample>& samples);
  std::vector<Key> keys(Scope scope) const;
  /// Leaves out items without any value in the query's range. A query beyond the limits has no items.
  std::vector<Item> read(const Query& query, std::int64_t now_ms) const;

 private:
  struct Track {
    Ring recent, day;
    std::int64_t busy_ms = 0;
  };
  std::optional<Item> read_item(const Query& query, const Key& key, bool is_recent) const;

  const std::int64_t interval_ms_;
  mutable std::mutex mutex_;
  std::array<std::map<Key, Track>, std::size(kScopeNames)> tracks_;
};

}  // namespace braid::history
