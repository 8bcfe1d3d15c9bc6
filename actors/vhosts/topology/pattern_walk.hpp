// Braid, Apache-2.0.
//
// The state of one routing key on its way through the patterns of one topic exchange. KeyIndex advances it.
//
// The walk is depth first, and visits each node at most once. With a node it keeps the set of positions in the key at
// which the node's pattern can have arrived, as a mask of bits. Position 0 is before the first word.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <tuple>
#include <vector>

#include "actors/routing/index/name_table.hpp"

namespace braid::amqp {

/// Calls `each(word)`. An empty text has no words, as in RabbitMQ, but "." has two empty ones.
template <class Each>
void for_each_word(std::string_view text, Each&& each) {
  if (text.empty()) return;
  for (;;) {
    const std::size_t dot = text.find('.');
    each(text.substr(0, dot));
    if (dot == std::string_view::npos) return;
    text.remove_prefix(dot + 1);
  }
}

struct PatternWalk {
  struct Frame {
    std::uint32_t node;
    std::uint32_t next_child;  ///< 0 is the child for '#', 1 that for '*', and the others follow `names`.
  };

  std::uint64_t version = 0;  ///< That of the exchange's patterns when the walk began.
  std::size_t words = 0;
  std::size_t width = 0;  ///< The number of integers in a mask.
  bool has_names = false;
  std::vector<Frame> frames = {};
  std::vector<std::uint64_t> masks = {};             ///< One for each frame.
  std::vector<routing::NameTable::Name> names = {};  ///< The key's distinct words that occur in any binding.
  std::vector<std::uint64_t> positions = {};         ///< A mask of all words, and then one for each of `names`.
  std::vector<std::uint32_t> matched = {};           ///< The nodes whose patterns match the whole key.
};

/// Lets a publisher spread long matches over several turns of its loop (Vhost::prepare).
class MatchProgress {
 private:
  friend class KeyIndex;
  /// A step takes 10 to 30 ns.
  static constexpr std::int64_t kStepsPerTurn = 20'000;
  /// The keys are the exchange's root, the routing key, and whether the first word must be spelled out.
  using Walks = std::map<std::tuple<std::uint32_t, std::string, bool>, PatternWalk>;

  std::shared_ptr<Walks> walks_;  ///< Null unless the current message has a long walk.
  std::int64_t steps_left_ = kStepsPerTurn;
  bool is_complete_ = true;
};

}  // namespace braid::amqp
