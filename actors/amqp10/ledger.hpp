// Braid, Apache-2.0.
//
// A sender that has lost its link does not know which of its last deliveries were stored. For links on which the broker
// settles second, a ledger has the tags of those that are stored and that the sender has not settled. It outlives the
// link for a while, so that a sender that resumes (2.6.13) is told, and nothing is stored twice.
//
// The sender may come back on any loop, even before its old connection is known to be dead: so the ledgers are the
// node's, behind locks that no other link takes.
#pragma once

#include <list>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "runtime/memory_budget.hpp"

namespace braid::amqp10 {

using Tags = std::set<std::string, std::less<>>;

class Ledgers {
 public:
  /// How long one is kept without a link.
  static constexpr std::int64_t kept_ms = 300'000;
  /// Of one ledger; twice a sender's credit. A delivery beyond is not remembered, and would be stored again.
  static constexpr std::size_t most_tags = 16384;
  /// A tag has 32 bytes at most (2.8.7), and an entry of a set with one takes about this.
  static constexpr std::size_t most_tag_bytes = 32, entry_bytes = 128;

  explicit Ledgers(MemoryBudget& budget) : most_bytes_(budget.cache_bytes(4)), share_(budget, true) {}

 private:
  friend class Ledger;
  struct Book {
    std::mutex mutex;
    Tags stored;
    std::size_t in_doubt = 0;  ///< on their way to the disk
    std::uint64_t owner = 0;   ///< counts the links that have had it
  };
  struct Suspended {
    const std::string* key;
    std::int64_t until_ms;
    std::uint64_t bytes;
  };
  struct Entry {
    std::shared_ptr<Book> book;
    std::optional<std::list<Suspended>::iterator> suspended;
  };
  void unsuspend(Entry& entry);
  /// Drops what has expired, and the oldest while they take too much.
  void trim(std::int64_t now_ms);

  std::mutex mutex_;  ///< taken when such a link begins and ends, and before that of a book
  std::map<std::string, Entry> entries_;
  std::list<Suspended> suspended_;  ///< the oldest first
  const std::uint64_t most_bytes_;
  std::uint64_t bytes_ = 0;  ///< of the suspended; the others are counted by their connections
  BudgetShare share_;
};

/// A link's hold on its ledger, which is suspended when this is destroyed.
class Ledger {
 public:
  /// `key` says whose link it is, and to where. One that `resumes` takes the ledger over; another begins a new one.
  Ledger(std::shared_ptr<Ledgers> all, Loop& loop, std::string key, bool resumes);
  ~Ledger();
  Ledger(const Ledger&) = delete;
  Ledger& operator=(const Ledger&) = delete;

  /// Before a delivery is stored. False, and it must not be: the link was resumed elsewhere.
  [[nodiscard]] bool begin_storing(const std::string& tag);
  /// Once for each that has begun.
  void end_storing(const std::string& tag, bool is_stored);
  void forget_tag(const std::string& tag);
  bool has_stored(std::string_view tag) const;
  /// Whether a link before this one still waits for the disk.
  bool is_in_doubt() const;
  /// Forgets what the sender has not named, if it has named all. Returns the rest.
  std::vector<std::string> reconcile(const Tags& named, bool are_all);
  /// The link is closed: nothing is kept.
  void close() { is_closed_ = true; }
  std::uint64_t memory_bytes() const;

 private:
  const std::shared_ptr<Ledgers> all_;
  Loop& loop_;
  const std::string key_;
  std::shared_ptr<Ledgers::Book> book_;
  std::uint64_t owner_ = 0;
  std::size_t storing_ = 0;
  bool is_closed_ = false;
};

}  // namespace braid::amqp10
