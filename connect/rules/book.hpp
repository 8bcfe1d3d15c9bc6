// Braid, Apache-2.0.
//
// The rules in force. Their texts are the state of the extension's one shard; each loop watches that, and a node
// compiles each generation of it once, on another thread, into a Book that never changes.
#pragma once

#include <braid/built_in.hpp>
#include <mutex>

#include "connect/rules/rule.hpp"
#include "rules/index.hpp"

namespace braid::connect::ruling {

/// The state has "rule:NAME", whose value is kEnabled or kDisabled and then its text; and the number of changes so far,
/// under a key that is written behind all others.
inline constexpr std::string_view kRulePrefix = "rule:", kGenerationKey = "~generation";
inline constexpr char kEnabled = '+', kDisabled = '-';

/// Of a rule on this node. They outlive changes of it, and are at /metrics from their first count on.
class Figures {
 public:
  enum Of : std::uint8_t { passed, failed, sent, not_json };
  /// `places` is the same for all of a node: who is at /metrics keeps a copy, so it tells how many are.
  explicit Figures(std::string rule, std::weak_ptr<void> places) : rule_(std::move(rule)), places_(std::move(places)) {}

  void count(Of what, ext::Broker& broker);
  void note_failure(std::string_view why, ext::Broker& broker);
  std::int64_t value(Of what) const { return counts_[what]; }
  std::string last_failure() const;

  /// All actions for a message have succeeded, or the rule has been changed.
  void note_success() {
    if (failures_in_a_row_.load(std::memory_order_relaxed) != 0) failures_in_a_row_ = 0;
  }
  /// Whether it has failed several times since its last success, most recently in the last five minutes.
  bool is_failing() const;
  /// Called once a second, always from the same thread.
  void age();

 private:
  const std::string rule_;
  const std::weak_ptr<void> places_;
  ext::Metric counts_[4] = {};

  std::once_flag is_shown_;
  std::shared_ptr<void> place_;
  std::shared_ptr<ext::Metric> metrics_[4];
  std::atomic<std::int64_t> failures_in_a_row_ = 0;
  std::int64_t failures_seen_ = 0, quiet_s_ = 0;  ///< For `age`.

  mutable std::mutex mutex_;
  std::string last_failure_;
};

struct Entry {
  std::shared_ptr<const std::string> stored;
  std::shared_ptr<Figures> figures = {};
  std::shared_ptr<const Rule> rule = {};  ///< null when this version cannot read it: then `mistake` says why
  std::string mistake = {};

  bool is_enabled() const { return stored->starts_with(kEnabled); }
  bool is_failing() const { return is_enabled() && (!rule || figures->is_failing()); }
  std::string_view text() const { return std::string_view(*stored).substr(1); }
};
using Entries = std::map<std::string, Entry, std::less<>>;

struct Book {
  /// The rules of one tenant that are enabled, by their numbers in its index.
  struct Chapter {
    std::vector<const Entry*> entries;
    rules::Index index;
  };
  std::int64_t generation = 0;
  Entries entries;
  std::map<std::string, Chapter, std::less<>> chapters;

  const Chapter* chapter_of(std::string_view tenant) const {
    const auto found = chapters.find(tenant);
    return found == chapters.end() ? nullptr : &found->second;
  }
};

/// What the instances of a node share.
class Shelf {
 public:
  /// Not on a loop. `entries` are not compiled yet.
  std::shared_ptr<const Book> compile(std::int64_t generation, Entries entries);
  /// Not on a loop. Frees the books that nobody uses any more: that takes too long to leave it to their last user.
  void sweep();

  /// From now on that loop goes by this one.
  void note_in_force(std::size_t loop, std::size_t loops, std::shared_ptr<const Book> book);
  /// The oldest that a loop goes by; null until each has one.
  std::shared_ptr<const Book> in_force() const;

 private:
  std::mutex compiling_;
  std::shared_ptr<const Book> last_compiled_;
  std::vector<std::shared_ptr<const Book>> retired_;
  const std::shared_ptr<void> places_ = std::make_shared<char>();

  mutable std::mutex mutex_;
  std::vector<std::shared_ptr<const Book>> by_loop_;
};

}  // namespace braid::connect::ruling
