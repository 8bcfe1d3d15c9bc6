// Braid, Apache-2.0.
//
// A set of loops, a bit each. It is a value that is made for every read and every batch, so it has no memory of its
// own.
#pragma once

#include <array>
#include <bit>
#include <cassert>
#include <cstddef>
#include <cstdint>

#include "model/max_loops.hpp"

namespace braid {

class LoopSet {
 public:
  static constexpr std::size_t word_bits = 64;
  static constexpr std::size_t words = (max_loops + word_bits - 1) / word_bits;

  void insert(std::size_t loop) {
    assert(loop < max_loops);
    words_[loop / word_bits] |= std::uint64_t{1} << loop % word_bits;
  }
  bool contains(std::size_t loop) const { return words_[loop / word_bits] >> loop % word_bits & 1; }
  bool empty() const {
    std::uint64_t any = 0;
    for (const auto word : words_) any |= word;
    return any == 0;
  }
  std::size_t size() const {
    std::size_t count = 0;
    for (const auto word : words_) count += static_cast<std::size_t>(std::popcount(word));
    return count;
  }
  LoopSet& operator|=(const LoopSet& other) {
    for (std::size_t i = 0; i < words; ++i) words_[i] |= other.words_[i];
    return *this;
  }
  /// The loops from `word * word_bits` on, as bits.
  std::uint64_t& word(std::size_t index) { return words_[index]; }

  /// Calls `each(std::size_t loop)`, in ascending order.
  template <class Each>
  void each(Each&& each) const {
    for (std::size_t i = 0; i < words; ++i)
      for (std::uint64_t rest = words_[i]; rest != 0; rest &= rest - 1)
        each(i * word_bits + static_cast<std::size_t>(std::countr_zero(rest)));
  }

  friend bool operator==(const LoopSet&, const LoopSet&) = default;

 private:
  std::array<std::uint64_t, words> words_{};
};

}  // namespace braid
