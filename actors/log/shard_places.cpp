// Braid, Apache-2.0.
#include "actors/log/shard_places.hpp"

#include <algorithm>
#include <cstdint>
#include <numeric>

namespace braid {

std::vector<std::size_t> place_shards(const std::vector<std::optional<std::size_t>>& found, std::size_t loops) {
  const std::size_t share = (found.size() + loops - 1) / loops;
  std::vector<std::int64_t> missing(loops, static_cast<std::int64_t>(share)), credit(loops);
  for (const auto& journal : found)
    if (journal && missing[*journal % loops] > 0) --missing[*journal % loops];
  // Nodes with equally many loops should agree, so that a data link joins the two loops of a shard.
  std::vector<std::optional<std::size_t>> chosen = found;
  for (std::size_t shard = 0; shard < chosen.size(); ++shard)
    if (!chosen[shard] && missing[shard % loops] > 0) --missing[chosen[shard].emplace(shard % loops)];
  const std::int64_t all = std::accumulate(missing.begin(), missing.end(), std::int64_t{0});

  std::vector<std::size_t> places;
  for (const auto& journal : chosen) {
    if (journal) {
      places.push_back(*journal);
      continue;
    }
    // Neighbours go to different loops, for they have the partitions of one topic: each loop has its turns as often as
    // it has shards to get.
    for (std::size_t loop = 0; loop < loops; ++loop) credit[loop] += missing[loop];
    const auto next = std::max_element(credit.begin(), credit.end());
    *next -= all;
    places.push_back(static_cast<std::size_t>(next - credit.begin()));
  }
  return places;
}

}  // namespace braid
