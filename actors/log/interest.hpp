// Braid, Apache-2.0.
//
// Which loops have subscribers that a publish may concern. A partition that commits a batch, or a session that
// publishes, visits only those loops, and none when nobody subscribes: a Kafka-only workload pays one look-up per
// batch. Kept per first level of the topic name, since that is what a topic is named by.
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <string_view>
#include <unordered_map>

#include "actors/log/loop_set.hpp"
#include "actors/log/published.hpp"

namespace braid {

class InterestTable {
 public:
  void note(const InterestChanged& change) {
    Part& part = parts_[change.loop.value / LoopSet::word_bits];
    const std::uint64_t bit = std::uint64_t{1} << change.loop.value % LoopSet::word_bits;
    if (change.wildcard_first) part.wildcard = change.interested ? part.wildcard | bit : part.wildcard & ~bit;
    std::uint32_t& count = part.level_counts[change.loop.value % LoopSet::word_bits];
    for (const Bytes& level : change.first_levels) {
      if (change.interested) {
        std::uint64_t& loops = part.levels[level.str()];
        if (!(loops & bit)) ++count;
        loops |= bit;
      } else if (auto at = part.levels.find(level.view()); at != part.levels.end() && (at->second & bit)) {
        --count;
        if ((at->second &= ~bit) == 0) part.levels.erase(at);
      }
    }
    part.with_levels = count > 0 ? part.with_levels | bit : part.with_levels & ~bit;
  }

  /// Loops with any subscriber at all.
  LoopSet any() const {
    LoopSet result;
    for (std::size_t i = 0; i < parts_.size(); ++i) result.word(i) = parts_[i].wildcard | parts_[i].with_levels;
    return result;
  }

  /// Loops with a filter that can match names beginning with this level. `$` levels are not matched by filters that
  /// begin with a wildcard [MQTT-4.7.2-1].
  LoopSet loops(std::string_view first_level) const {
    LoopSet result;
    const bool wildcards_count = !first_level.starts_with('$');
    for (std::size_t i = 0; i < parts_.size(); ++i) {
      const Part& part = parts_[i];
      if (wildcards_count) result.word(i) = part.wildcard;
      if (part.levels.empty()) continue;
      // Heterogeneous look-up, so that asking does not allocate.
      if (const auto at = part.levels.find(first_level); at != part.levels.end()) result.word(i) |= at->second;
    }
    return result;
  }

 private:
  struct Hash {
    using is_transparent = void;
    std::size_t operator()(std::string_view text) const { return std::hash<std::string_view>{}(text); }
  };
  /// Of 64 loops: a node with fewer has one table with a word for each level.
  struct Part {
    std::uint64_t wildcard = 0, with_levels = 0;
    std::array<std::uint32_t, LoopSet::word_bits> level_counts{};  ///< by loop
    std::unordered_map<std::string, std::uint64_t, Hash, std::equal_to<>> levels;
  };
  std::array<Part, LoopSet::words> parts_;
};

}  // namespace braid
