// Braid, Apache-2.0.
//
// The durable summary of a shard's interest: nothing, the hashes of some first levels, or everything.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <set>
#include <utility>

#include "model/ids.hpp"

namespace braid::interest {

struct Summary {
  static constexpr std::size_t kMostFirstLevels = 64;

  bool is_all = false;
  std::set<std::uint64_t> first_levels = {};  ///< As in FilterKey.

  bool covers(std::uint64_t first_level) const { return is_all || first_levels.contains(first_level); }
  bool covers(const Summary& other) const {
    return is_all || (!other.is_all && std::ranges::includes(first_levels, other.first_levels));
  }
  void add(const Summary& other) {
    is_all |= other.is_all;
    first_levels.insert(other.first_levels.begin(), other.first_levels.end());
  }
  friend bool operator==(const Summary&, const Summary&) = default;
};

/// As the catalog has it.
struct StoredSummary {
  /// The ShardLoad::rank of its writer. Tables of lower ranks are out of date.
  std::pair<LeaderEpoch, std::uint64_t> rank = {};
  Summary summary = {};
  friend bool operator==(const StoredSummary&, const StoredSummary&) = default;
};

/// A shard that is left out may be interested in everything.
using StoredSummaries = std::map<ShardId, StoredSummary>;

}  // namespace braid::interest
