// Braid, Apache-2.0.
//
// Routing key -> destinations, for all direct, fanout and topic exchanges of a virtual host at once. Each exchange is a
// root of one trie whose edges lie in one hash of (node, word), so that an exchange with one binding costs a node and
// an edge, and a publish looks only at nodes that its own words lead to. A direct exchange has whole keys for words; a
// fanout exchange has its destinations at the root.
//
// '*' and '#' are fields of a node, as '+' is in the index of MQTT's subscriptions (actors/routing/index, whose tables
// are used here). But AMQP's '#' stands for any number of words in the middle too, so a match follows all ways
// through a node at once (pattern_walk.hpp).
//
// A plain data structure: one owner, no locks.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

#include "actors/routing/index/edge_table.hpp"
#include "actors/routing/index/name_table.hpp"
#include "actors/routing/index/posting_lists.hpp"
#include "actors/routing/index/slot_pool.hpp"
#include "actors/vhosts/topology/pattern_walk.hpp"
#include "actors/vhosts/topology/types.hpp"

namespace braid::amqp {

class KeyIndex {
 public:
  using Root = std::uint32_t;

  /// The seed keeps clients from choosing keys that collide.
  explicit KeyIndex(std::uint64_t seed) : words_(seed), edges_(seed) {}

  Root make_root();
  /// Nothing may be bound to it any more.
  void drop_root(Root root) { nodes_.give(root); }

  /// A destination may be bound several times by one key: it goes when it was unbound as often.
  void bind_key(Root root, std::string_view key, Destination);
  void unbind_key(Root root, std::string_view key, Destination);
  void bind_pattern(Root root, std::string_view pattern, Destination);
  void unbind_pattern(Root root, std::string_view pattern, Destination);
  void bind_all(Root root, Destination to) { put(root, to); }
  void unbind_all(Root root, Destination to) { remove(root, to); }

  /// Each calls `each(Destination)`, for a topic pattern match perhaps several times with the same. A node that has
  /// matched is passed over until end_matches(), so that many keys do not cost keys times destinations. The index must
  /// not be changed before that.
  template <class Each>
  void match_key(Root root, std::string_view key, Each&& each) {
    const std::uint32_t node = child(root, key);
    if (node != none) visit(node, each);
  }
  /// `by_first_word`: patterns that begin with a wildcard are left out.
  template <class Each>
  void match_pattern(Root root, std::string_view key, Each&& each, bool by_first_word = false) {
    for (const std::uint32_t node : collect(root, key, by_first_word)) visit(node, each);
  }
  template <class Each>
  void match_all(Root root, Each&& each) {
    visit(root, each);
  }
  void end_matches() {
    for (const std::uint32_t node : matched_) nodes_[node].has_matched = false;
    matched_.clear();
  }

  /// Whether a key can reach many nodes. Up to its first wildcard, a pattern lies on the key's own path.
  bool may_match_long() const { return words_after_wildcards_ > kFewWords; }
  /// Between these two, matches work within the budget of `progress`, and an unfinished one matches nothing. The second
  /// returns whether all have finished. Later matches then use the results, until `progress` serves another message.
  void begin_preparing(MatchProgress& progress);
  bool end_preparing();

  std::size_t memory_bytes() const;

 private:
  using List = routing::PostingLists::List;
  static constexpr std::uint32_t none = UINT32_MAX;
  static constexpr std::size_t kFewWords = 500;

  struct Node {
    std::uint32_t star = none;
    std::uint32_t hash = none;
    std::uint32_t edges = 0;    ///< children by word
    bool is_hash = false;       ///< stands for any number of words
    bool has_matched = false;   ///< is in matched_
    std::uint64_t version = 0;  ///< Of a root. It changes with the patterns below it.
    /// The XOR of the names of its edges, which is the name itself if there is one edge.
    routing::NameTable::Name edge_names = 0;
    List here = routing::PostingLists::empty;
    bool unused() const { return star == none && hash == none && edges == 0 && here == routing::PostingLists::empty; }
  };
  /// One step down the path of the pattern that is being changed.
  struct PathStep {
    std::uint32_t parent;
    std::uint32_t child;
    routing::NameTable::Name word;  ///< none for '*' and '#'
  };

  template <class Each>
  void visit(std::uint32_t node, Each&& each) {
    const List list = nodes_[node].here;
    if (list == routing::PostingLists::empty || std::exchange(nodes_[node].has_matched, true)) return;
    matched_.push_back(node);
    for (const routing::Posting& posting : postings_.view(list)) each(Destination::from_word(posting.subscriber()));
  }
  std::uint32_t child(std::uint32_t node, std::string_view word) const;
  std::uint32_t make_child(std::uint32_t node, std::string_view word);
  std::uint32_t make_wildcard(std::uint32_t node, std::string_view wildcard);
  void put(std::uint32_t node, Destination);
  void remove(std::uint32_t node, Destination);
  void prune_path();
  void normalize(std::string_view pattern);
  std::size_t count_words_after_wildcard() const;

  // key_index_walk.cpp
  std::span<const std::uint32_t> collect(Root root, std::string_view key, bool by_first_word);
  std::span<const std::uint32_t> collect_in_parts(Root root, std::string_view key, bool by_first_word);
  void begin_walk(PatternWalk& walk, Root root, std::string_view key, bool by_first_word) const;
  /// Returns false if the steps have run out before the walk's end.
  bool advance(PatternWalk& walk, std::string_view key, std::int64_t& steps_left) const;
  /// The node's mask must follow that of the last frame.
  void enter(PatternWalk& walk, std::uint32_t node) const;
  void find_names(PatternWalk& walk, std::string_view key) const;

  routing::NameTable words_;  ///< one reference per edge
  routing::EdgeTable edges_;
  routing::SlotPool<Node> nodes_;
  routing::PostingLists postings_;
  /// (node, destination) that are bound more than once, and how often more.
  std::unordered_map<std::uint64_t, std::uint32_t> more_;

  std::size_t words_after_wildcards_ = 0;
  PatternWalk walk_;
  MatchProgress* preparing_ = nullptr;
  std::int64_t short_steps_ = 0;  ///< Of the walks that have finished at once while preparing.
  std::weak_ptr<MatchProgress::Walks> prepared_;
  std::vector<std::uint32_t> matched_;
  std::vector<std::string_view> pattern_;
  std::vector<PathStep> path_;
};

}  // namespace braid::amqp
