// Braid, Apache-2.0.
//
// Matches a routing key against the patterns of a topic exchange. See pattern_walk.hpp.
#include <algorithm>

#include "actors/vhosts/topology/key_index.hpp"

namespace braid::amqp {
namespace {

constexpr std::size_t kBits = 64;
/// A walk of fewer steps is cheaper to repeat than to save.
constexpr std::int64_t kShortWalkSteps = 200;
constexpr std::size_t kMostSavedWalks = 1024;

std::uint64_t bit_of(std::size_t position) {
  return std::uint64_t{1} << position % kBits;
}

/// Moves the positions of `from` that are before one of `words` past that word. Returns whether there are any.
bool pass_word(const std::uint64_t* from, const std::uint64_t* words, std::uint64_t* to, std::size_t width) {
  std::uint64_t carry = 0, any = 0;
  for (std::size_t i = 0; i < width; ++i) {
    const std::uint64_t before = from[i] & words[i];
    any |= to[i] = before << 1 | carry;
    carry = before >> (kBits - 1);
  }
  return any != 0;
}

}  // namespace

void KeyIndex::begin_walk(PatternWalk& walk, Root root, std::string_view key, bool by_first_word) const {
  walk.version = nodes_[root].version;
  walk.words = key.empty() ? 0 : static_cast<std::size_t>(std::ranges::count(key, '.')) + 1;
  walk.width = walk.words / kBits + 1;
  walk.has_names = false;
  walk.frames.clear();
  walk.names.clear();
  walk.matched.clear();
  walk.positions.assign(walk.width, UINT64_MAX);
  walk.positions.back() = bit_of(walk.words) - 1;
  if (walk.masks.size() < walk.width) walk.masks.resize(walk.width);
  std::fill_n(walk.masks.begin(), walk.width, 0);
  walk.masks.front() = 1;
  enter(walk, root);
  if (by_first_word) walk.frames.back().next_child = 2;
}

void KeyIndex::enter(PatternWalk& walk, std::uint32_t node) const {
  const std::size_t width = walk.width;
  std::uint64_t* const mask = &walk.masks[walk.frames.size() * width];
  if (nodes_[node].is_hash) {
    // '#' takes any number of words, so all positions from the first one on are reached.
    std::uint64_t* const first = std::find_if(mask, mask + width, [](std::uint64_t bits) { return bits != 0; });
    *first |= ~*first + 1;
    std::fill(first + 1, mask + width, UINT64_MAX);
    mask[width - 1] &= walk.positions[width - 1] | bit_of(walk.words);
  }
  if (nodes_[node].here != routing::PostingLists::empty && (mask[width - 1] & bit_of(walk.words)) != 0)
    walk.matched.push_back(node);
  walk.frames.push_back({node, 0});
}

void KeyIndex::find_names(PatternWalk& walk, std::string_view key) const {
  walk.has_names = true;
  std::size_t position = 0;
  for_each_word(key, [&](std::string_view word) {
    if (const auto name = words_.find(word); name != routing::NameTable::none) {
      const auto index = static_cast<std::size_t>(std::ranges::find(walk.names, name) - walk.names.begin());
      if (index == walk.names.size()) {
        walk.names.push_back(name);
        walk.positions.resize(walk.positions.size() + walk.width);
      }
      walk.positions[(index + 1) * walk.width + position / kBits] |= bit_of(position);
    }
    ++position;
  });
}

bool KeyIndex::advance(PatternWalk& walk, std::string_view key, std::int64_t& steps_left) const {
  const std::size_t width = walk.width;
  while (!walk.frames.empty()) {
    if (steps_left <= 0) return false;
    steps_left -= static_cast<std::int64_t>(width);
    PatternWalk::Frame& frame = walk.frames.back();
    const Node& node = nodes_[frame.node];
    if (walk.masks.size() < (walk.frames.size() + 1) * width) walk.masks.resize((walk.frames.size() + 1) * width);
    std::uint64_t* const mask = &walk.masks[(walk.frames.size() - 1) * width];
    std::uint32_t child = none;
    if (frame.next_child == 0) {
      ++frame.next_child;
      if ((child = node.hash) != none) std::copy_n(mask, width, mask + width);
    }
    if (child == none && frame.next_child == 1) {
      ++frame.next_child;
      if (node.star != none && pass_word(mask, walk.positions.data(), mask + width, width)) child = node.star;
    }
    if (child == none && node.edges != 0) {
      if (!walk.has_names) find_names(walk, key);
      for (; child == none && frame.next_child - 2 < walk.names.size(); ++frame.next_child) {
        const auto name = walk.names[frame.next_child - 2];
        --steps_left;
        if ((node.edges > 1 || node.edge_names == name) &&
            pass_word(mask, &walk.positions[(frame.next_child - 1) * width], mask + width, width))
          child = edges_.find(frame.node, name);
      }
    }
    child == none ? walk.frames.pop_back() : enter(walk, child);
  }
  return true;
}

std::span<const std::uint32_t> KeyIndex::collect(Root root, std::string_view key, bool by_first_word) {
  if (preparing_) return collect_in_parts(root, key, by_first_word);
  if (const auto walks = prepared_.lock()) {
    const auto found = walks->find({root, std::string(key), by_first_word});
    if (found != walks->end() && found->second.version == nodes_[root].version && found->second.frames.empty())
      return found->second.matched;
  }
  begin_walk(walk_, root, key, by_first_word);
  std::int64_t steps_left = INT64_MAX;
  advance(walk_, key, steps_left);
  return walk_.matched;
}

std::span<const std::uint32_t> KeyIndex::collect_in_parts(Root root, std::string_view key, bool by_first_word) {
  MatchProgress& progress = *preparing_;
  if (!progress.is_complete_) return {};
  auto& walks = progress.walks_;
  if (!walks || !walks->contains({root, std::string(key), by_first_word})) {
    begin_walk(walk_, root, key, by_first_word);
    const std::int64_t allowed = walks && walks->size() == kMostSavedWalks ? INT64_MAX : kShortWalkSteps;
    std::int64_t steps_left = allowed;
    const bool is_finished = advance(walk_, key, steps_left);
    short_steps_ += allowed - steps_left;
    if (is_finished) return walk_.matched;
    if (!walks) walks = std::make_shared<MatchProgress::Walks>();
    walks->emplace(std::tuple(root, std::string(key), by_first_word), walk_);
  }
  PatternWalk& walk = walks->at({root, std::string(key), by_first_word});
  if (walk.version != nodes_[root].version) begin_walk(walk, root, key, by_first_word);
  progress.is_complete_ = advance(walk, key, progress.steps_left_);
  if (!progress.is_complete_) return {};
  walk = {.version = walk.version, .matched = std::move(walk.matched)};
  return walk.matched;
}

void KeyIndex::begin_preparing(MatchProgress& progress) {
  if (progress.is_complete_) progress.walks_.reset();
  // Earlier messages may have used up this turn.
  progress.is_complete_ = progress.steps_left_ > 0;
  preparing_ = &progress;
  short_steps_ = 0;
}

bool KeyIndex::end_preparing() {
  MatchProgress& progress = *std::exchange(preparing_, nullptr);
  // Short walks are repeated in each turn. If they counted at once, they could leave no steps for the long ones.
  progress.steps_left_ = progress.is_complete_ ? progress.steps_left_ - short_steps_ : MatchProgress::kStepsPerTurn;
  prepared_ = progress.walks_;
  return progress.is_complete_;
}

}  // namespace braid::amqp
