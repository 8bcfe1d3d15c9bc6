// Braid, Apache-2.0.
//
// The newest names of QoS 2 messages (publish_names.hpp) that one loop has dealt with while it runs. A client whose
// node has failed sends such a message again through another node, which cannot know how far the first copy has come.
#pragma once

#include <algorithm>
#include <cstdint>
#include <deque>
#include <vector>

namespace braid {

class RecentNames {
 public:
  /// It remembers about one name for each 16 bytes, and takes no memory before the first.
  explicit RecentNames(std::uint64_t most_bytes)
      : most_generations_(std::clamp<std::uint64_t>(most_bytes / kSlots / sizeof(std::uint64_t), 2, 32)) {}

  bool contains(std::uint64_t name) const {
    return name != 0 && std::ranges::any_of(generations_, [name](const Slots& it) { return it[find(it, name)] != 0; });
  }

  void add(std::uint64_t name) {
    if (generations_.empty() || newest_count_ == kSlots / 2) {
      if (generations_.size() == most_generations_) generations_.pop_back();
      generations_.emplace_front(kSlots);
      newest_count_ = 0;
    }
    generations_.front()[find(generations_.front(), name)] = name;
    ++newest_count_;
  }

 private:
  static constexpr unsigned kSlotBits = 15;
  static constexpr std::size_t kSlots = 1u << kSlotBits;
  /// An open hash table that is at most half full. A free slot is 0.
  using Slots = std::vector<std::uint64_t>;

  static std::size_t find(const Slots& slots, std::uint64_t name) {
    std::size_t at = name * 0x9e3779b97f4a7c15ull >> (64 - kSlotBits);
    while (slots[at] != 0 && slots[at] != name) at = (at + 1) % kSlots;
    return at;
  }

  const std::size_t most_generations_;
  std::deque<Slots> generations_;  ///< The newest comes first.
  std::size_t newest_count_ = 0;
};

}  // namespace braid
