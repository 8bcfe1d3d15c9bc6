// Braid, Apache-2.0.
//
// Who wants a message: topic name -> subscriptions, for the sessions of one event loop. A publish must not cost more
// because there are a million subscriptions that it does not match, and a subscription must not cost a kilobyte.
//
// Filters without wildcards, which are nine tenths of most fleets, are one hash from filter to posting list. Filters
// with wildcards are a trie whose edges all lie in one hash of (node, level); '+' and '#' are fields of a node, so a
// topic of L levels looks at no more than the nodes that its own levels and the '+'s beside them lead to. Where one
// filter alone goes on from a node its remaining levels are kept as text (a tail): most filters share their beginning
// with others and their end with all of their kind, so neither costs nodes of its own.
//
// A plain data structure: one owner, no locks. Shared subscriptions are to be taken apart before they come here.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

#include "actors/routing/index/edge_table.hpp"
#include "actors/routing/index/name_table.hpp"
#include "actors/routing/index/posting_lists.hpp"
#include "actors/routing/index/slot_pool.hpp"
#include "codecs/mqtt/topic.hpp"

namespace braid::routing {

/// What publishers elsewhere have to know about this index: whether any filter begins with a given level, and whether
/// any begins with a wildcard. True says that this changed with the call.
struct InterestChange {
  bool first_level = false;     ///< of the filter's own first level: the first came, or the last went
  bool wildcard_first = false;  ///< the same for filters whose first level is a wildcard
};

class SubscriptionIndex {
 public:
  /// The seed keeps clients from choosing names that collide.
  explicit SubscriptionIndex(std::uint64_t seed = 0)
      : levels_(seed), tails_(seed), filters_(seed), first_levels_(seed), edges_(seed) {}

  struct Subscribed {
    bool replaced = false;  ///< the subscriber had the same filter: its options were replaced [MQTT-3.8.4-3]
    InterestChange interest;
  };
  /// `filter` must be valid. A subscriber is a number of the owner's choice.
  Subscribed subscribe(std::string_view filter, const Posting& posting) {
    const InterestChange interest = announce(filter);
    return {put(filter, posting), interest};
  }
  /// The two halves of `subscribe`, for who has something to do between them: the index counts the filter as wanted,
  /// and has it. What was announced must be put, or withdrawn.
  InterestChange announce(std::string_view filter) { return note_interest(filter, true); }
  bool put(std::string_view filter, const Posting& posting);
  InterestChange withdraw(std::string_view filter) { return note_interest(filter, false); }

  struct Unsubscribed {
    bool existed = false;
    InterestChange interest;
  };
  Unsubscribed unsubscribe(std::string_view filter, std::uint32_t subscriber);

  /// Who wants a message, as far as that has been found out. A name may match a million subscriptions, and the way to
  /// them may lead over 2^levels nodes when somebody subscribes to every mixture of names and '+'. So a match can stop
  /// anywhere and go on later, if the index was not changed meanwhile. Kept by the owner, since it keeps its memory.
  class Match {
    friend class SubscriptionIndex;
    struct Step {
      std::uint32_t node;
      std::uint32_t depth;
    };
    struct Level {
      std::string_view text;
      NameTable::Name name;
      bool looked_up;
    };
    std::string_view topic_;
    mqtt::TopicLevels rest_{std::string_view()};
    std::vector<Level> levels_;              ///< of the topic, split as deep as the trie was walked
    std::vector<Step> pending_;              ///< nodes to look at
    std::vector<PostingLists::List> lists_;  ///< found
    std::size_t next_ = 0, from_ = 0;        ///< the list, and the posting in it, to go on with
    std::uint64_t changes_ = 0;              ///< of the index, when the match began
  };
  /// `topic` is a valid name that outlives the match.
  void begin(Match& match, std::string_view topic) const;
  /// Begins once more with the topic of a match that is done, which saves the search. False when the index has changed.
  bool begin_again(Match& match) const {
    match.next_ = 0;
    return match.changes_ == changes_;
  }
  /// Calls `each(std::span<const Posting>)` for filters that match. A subscriber comes up once per filter of its that
  /// does. Looks at no more than `steps` nodes and subscriptions, and takes them off; true when there are no more.
  template <class Each>
  bool go_on(Match& match, std::size_t& steps, Each&& each) const {
    while (true) {
      for (; match.next_ < match.lists_.size(); ++match.next_, match.from_ = 0) {
        const auto postings = postings_.view(match.lists_[match.next_]).subspan(match.from_);
        if (postings.size() > steps) {
          if (steps != 0) each(postings.first(steps));
          match.from_ += std::exchange(steps, 0);
          return false;
        }
        steps -= postings.size();
        each(postings);
      }
      if (match.pending_.empty()) return true;
      if (steps == 0) return false;
      visit(match, steps);
    }
  }
  /// All of it at once; the number of subscriptions.
  template <class Each>
  std::size_t match(std::string_view topic, Each&& each) const {
    Match match;
    std::size_t found = 0, steps = SIZE_MAX;
    begin(match, topic);
    go_on(match, steps, [&](std::span<const Posting> postings) {
      found += postings.size();
      each(postings);
    });
    return found;
  }

  /// Could any filter match a name with this first level? May say yes in vain, never no.
  bool interested(std::string_view first_level) const;
  bool has_first_level(std::string_view first_level) const {
    return first_levels_.find(first_level) != NameTable::none;
  }
  bool has_wildcard_first() const { return wildcard_first_ > 0; }
  /// Calls `each(std::string_view)` for every literal first level.
  template <class Each>
  void each_first_level(Each&& each) const {
    first_levels_.each([&](std::string_view text) { each(text); });
  }

  /// Calls `visit` for each distinct filter, in no particular order. It must not change the index.
  void each_filter(const std::function<void(std::string_view, std::span<const Posting>)>& visit) const;

  std::size_t subscriptions() const { return subscriptions_; }
  std::size_t memory_bytes() const;

 private:
  static constexpr std::uint32_t none = UINT32_MAX;
  struct Node {
    std::uint32_t plus = none;                       ///< child of '+'
    std::uint32_t edges = 0;                         ///< children by name
    PostingLists::List here = PostingLists::empty;   ///< filters that end at this node
    PostingLists::List below = PostingLists::empty;  ///< filters that end with '#' behind it
    /// The one filter that goes on from here, while it is alone: there are no children then. Never at the root.
    NameTable::Name tail = NameTable::none;
    PostingLists::List tail_list = PostingLists::empty;
    bool no_children() const { return plus == none && edges == 0; }
    bool unused() const {
      return no_children() && here == PostingLists::empty && below == PostingLists::empty && tail == NameTable::none;
    }
  };

  bool put_exact(std::string_view filter, const Posting&);
  bool remove_exact(std::string_view filter, std::uint32_t subscriber);
  bool put_wildcard(std::string_view filter, const Posting&);
  bool remove_wildcard(std::string_view filter, std::uint32_t subscriber);
  std::uint32_t child_of(std::uint32_t node, std::string_view level) const;
  std::uint32_t add_child(std::uint32_t node, std::string_view level);
  /// Another filter goes on from the node: the first level of its tail becomes a child.
  void split_tail(std::uint32_t node);
  void prune_path();
  InterestChange note_interest(std::string_view filter, bool gained);
  /// Looks at nodes until there are no more, or no more steps.
  void visit(Match& match, std::size_t& steps) const;

  NameTable levels_;                             ///< one reference per edge
  NameTable tails_;                              ///< one reference per node
  NameTable filters_;                            ///< exact ones, one reference each
  NameTable first_levels_;                       ///< one reference per subscription
  std::vector<PostingLists::List> exact_lists_;  ///< by the filter's number
  EdgeTable edges_;
  SlotPool<Node> nodes_;
  std::uint32_t root_ = none;
  PostingLists postings_;
  std::size_t subscriptions_ = 0;
  std::uint64_t changes_ = 0;  ///< ever
  std::size_t wildcard_first_ = 0;

  /// A step down in the path of the filter that is being changed.
  struct PathStep {
    std::uint32_t parent;
    NameTable::Name level;  ///< none for '+'
    std::uint32_t child;
  };
  std::vector<PathStep> path_;
};

}  // namespace braid::routing
