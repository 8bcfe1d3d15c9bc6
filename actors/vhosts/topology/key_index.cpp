// Braid, Apache-2.0.
//
// See key_index.hpp.
#include "actors/vhosts/topology/key_index.hpp"

#include <algorithm>
#include <atomic>
#include <cassert>

namespace braid::amqp {

using routing::NameTable;

namespace {

constexpr std::string_view any_word = "*";
constexpr std::string_view any_words = "#";

/// Versions are unique in the process, so a walk cannot be taken for one of another index.
std::uint64_t next_version() {
  static std::atomic<std::uint64_t> last = 0;
  return ++last;
}

std::uint64_t pair_of(std::uint32_t node, Destination destination) {
  return static_cast<std::uint64_t>(node) << 32 | destination.word();
}

}  // namespace

KeyIndex::Root KeyIndex::make_root() {
  const Root root = nodes_.take();
  nodes_[root].version = next_version();
  return root;
}

std::uint32_t KeyIndex::child(std::uint32_t node, std::string_view word) const {
  if (nodes_[node].edges == 0) return none;
  const NameTable::Name name = words_.find(word);
  return name == NameTable::none ? none : edges_.find(node, name);
}

std::uint32_t KeyIndex::make_child(std::uint32_t node, std::string_view word) {
  const NameTable::Name known = words_.find(word);
  if (known != NameTable::none) {
    const std::uint32_t there = edges_.find(node, known);
    if (there != none) return there;
  }
  const std::uint32_t made = nodes_.take();
  const NameTable::Name name = words_.retain(word);
  edges_.insert(node, name, made);
  nodes_[node].edge_names ^= name;
  ++nodes_[node].edges;
  return made;
}

std::uint32_t KeyIndex::make_wildcard(std::uint32_t node, std::string_view wildcard) {
  const bool hash = wildcard == any_words;
  const std::uint32_t there = hash ? nodes_[node].hash : nodes_[node].star;
  if (there != none) return there;
  const std::uint32_t made = nodes_.take();
  nodes_[made].is_hash = hash;
  (hash ? nodes_[node].hash : nodes_[node].star) = made;
  return made;
}

void KeyIndex::put(std::uint32_t node, Destination destination) {
  if (postings_.put(nodes_[node].here, {destination.word(), 0, false, false, 0})) ++more_[pair_of(node, destination)];
}

void KeyIndex::remove(std::uint32_t node, Destination destination) {
  const auto more = more_.find(pair_of(node, destination));
  if (more == more_.end()) {
    [[maybe_unused]] const bool was_there = postings_.remove(nodes_[node].here, destination.word());
    assert(was_there);
  } else if (--more->second == 0) {
    more_.erase(more);
  }
}

void KeyIndex::bind_key(Root root, std::string_view key, Destination destination) {
  put(make_child(root, key), destination);
}

void KeyIndex::unbind_key(Root root, std::string_view key, Destination destination) {
  const std::uint32_t node = child(root, key);
  assert(node != none);
  remove(node, destination);
  path_.assign(1, {root, node, words_.find(key)});
  prune_path();
}

/// Takes a pattern apart. "#.#" means what "#" means, and "#.*" what "*.#" means: wildcards that follow each other are
/// put in one order, so that the trie has one node for them and a walk one way.
void KeyIndex::normalize(std::string_view pattern) {
  pattern_.clear();
  bool hash = false;
  for_each_word(pattern, [&](std::string_view word) {
    if (word == any_words) {
      hash = true;
      return;
    }
    if (word != any_word && hash) {
      pattern_.push_back(any_words);
      hash = false;
    }
    pattern_.push_back(word);
  });
  if (hash) pattern_.push_back(any_words);
}

std::size_t KeyIndex::count_words_after_wildcard() const {
  const auto first = std::ranges::find_if(pattern_, [](auto word) { return word == any_word || word == any_words; });
  return first == pattern_.end() ? 0 : static_cast<std::size_t>(pattern_.end() - first) - 1;
}

void KeyIndex::bind_pattern(Root root, std::string_view pattern, Destination destination) {
  normalize(pattern);
  nodes_[root].version = next_version();
  words_after_wildcards_ += count_words_after_wildcard();
  std::uint32_t node = root;
  for (const std::string_view word : pattern_)
    node = word == any_word || word == any_words ? make_wildcard(node, word) : make_child(node, word);
  put(node, destination);
}

void KeyIndex::unbind_pattern(Root root, std::string_view pattern, Destination destination) {
  normalize(pattern);
  nodes_[root].version = next_version();
  words_after_wildcards_ -= count_words_after_wildcard();
  path_.clear();
  std::uint32_t node = root;
  for (const std::string_view word : pattern_) {
    const bool wildcard = word == any_word || word == any_words;
    std::uint32_t next = none;
    if (wildcard)
      next = word == any_words ? nodes_[node].hash : nodes_[node].star;
    else
      next = child(node, word);
    assert(next != none);
    path_.push_back({node, next, wildcard ? NameTable::none : words_.find(word)});
    node = next;
  }
  remove(node, destination);
  prune_path();
}

void KeyIndex::prune_path() {
  for (; !path_.empty() && nodes_[path_.back().child].unused(); path_.pop_back()) {
    const PathStep& step = path_.back();
    Node& parent = nodes_[step.parent];
    if (step.word != NameTable::none) {
      edges_.erase(step.parent, step.word);
      words_.release(step.word);
      --parent.edges;
      parent.edge_names ^= step.word;
    } else {
      (parent.hash == step.child ? parent.hash : parent.star) = none;
    }
    nodes_.give(step.child);
  }
}

std::size_t KeyIndex::memory_bytes() const {
  return words_.memory_bytes() + edges_.memory_bytes() + nodes_.memory_bytes() + postings_.memory_bytes() +
         more_.size() * (sizeof(std::uint64_t) * 4);
}

}  // namespace braid::amqp
