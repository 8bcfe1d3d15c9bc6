// Braid, Apache-2.0.
//
// A set of shards, with one bit for each.
#pragma once

#include <algorithm>
#include <cstdint>
#include <vector>

#include "model/ids.hpp"

namespace braid {

class ShardSet {
 public:
  bool empty() const { return words_.empty(); }
  bool contains(ShardId shard) const {
    return shard.value / kBits < words_.size() && (words_[shard.value / kBits] >> shard.value % kBits & 1) != 0;
  }
  bool intersects(const ShardSet& other) const {
    for (std::size_t i = 0; i < std::min(words_.size(), other.words_.size()); ++i)
      if ((words_[i] & other.words_[i]) != 0) return true;
    return false;
  }

  void insert(ShardId shard) {
    words_.resize(std::max<std::size_t>(words_.size(), shard.value / kBits + 1));
    words_[shard.value / kBits] |= std::uint64_t{1} << shard.value % kBits;
  }
  void insert(const ShardSet& other) {
    words_.resize(std::max(words_.size(), other.words_.size()));
    for (std::size_t i = 0; i < other.words_.size(); ++i) words_[i] |= other.words_[i];
  }

  friend bool operator==(const ShardSet&, const ShardSet&) = default;

 private:
  static constexpr std::uint32_t kBits = 64;
  std::vector<std::uint64_t> words_;  ///< The last one is never 0.
};

}  // namespace braid
