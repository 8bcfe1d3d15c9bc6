// Braid, Apache-2.0.
//
// One partition as a share group reads it: a queue over a topic's log. What became of each record is known by the
// cursor that AMQP's queues and MQTT's sessions have too (persistence/queue/cursor.hpp); what KIP-932 adds is here. A
// record is held for a time only, and so often only, and the batches are a producer's: compressed, compacted, or of a
// transaction, so they are looked into only where a piece of one might have no record.
//
//            first                                        next                first + window
//   finished | locked, finished, or ready again           | never delivered   | not before `first` has moved
//
// No clock, no actors: batches and verdicts in, runs of offsets out.
#pragma once

#include <span>

#include "actors/groups/shares/messages.hpp"
#include "model/record_batch.hpp"
#include "persistence/queue/cursor.hpp"

namespace braid {

struct ShareRules {
  static constexpr std::int64_t kWidestWindow = 10'000;  ///< that the settings allow

  std::int64_t lock_ms = 30'000;
  std::int64_t delivery_limit = 5;
  std::int64_t window = 2000;  ///< in offsets
  bool may_renew = true;
  bool committed_only = false;
  friend bool operator==(const ShareRules&, const ShareRules&) = default;
};

class SharePartition {
 public:
  /// A member's session.
  using Holder = std::uint64_t;

  /// `window`: from encode_window(), or empty. It counts for what lies before `end` only: the log has lost the rest,
  /// and other records will bear these offsets. What was locked is ready again, and that delivery does not count.
  explicit SharePartition(Offset first, const Bytes& window = {}, Offset end = kEndless);

  Offset first() const { return cursor_.first(); }
  /// What is known of the offsets behind first(); empty when nothing is.
  Bytes encode_window() const;
  /// How many of those are finished, without a partition around it.
  static std::int64_t finished_in(const Bytes& window);
  /// The window with a note in it: its topic had so many partitions when the group began to read it.
  static Bytes with_topic_size(const Bytes& window, std::int32_t partitions);
  /// Nothing where an older version has written it.
  static std::optional<std::int32_t> topic_size_in(const Bytes& window);
  /// Whether first() or the window have changed since the last call.
  bool take_change();

  /// Where to read; nothing while the window is full.
  std::optional<Offset> wanted(const ShareRules& rules) const;
  /// Of what a read from `from` has brought, locks what is ready and wanted, and adds it to `into`. Markers, what was
  /// aborted and offsets between batches are finished on the way.
  void acquire(Offset from, std::span<const Bytes> batches, std::span<const AbortedTransaction> aborted, Holder holder,
               const ShareRules& rules, std::int64_t now_ms, RecordsWanted& wanted, RecordsShared::Partition& into);
  /// The log has nothing from wanted() up to here. What is locked there stays so.
  void pass_over(Offset behind, const ShareRules& rules);

  /// All of them or none. Offsets before first() are nobody's business any more.
  kafka::ErrorCode settle(Holder holder, std::span<const VerdictRun> verdicts, const ShareRules& rules,
                          std::int64_t now_ms);
  void release(Holder holder, const ShareRules& rules);
  /// The same, but these deliveries do not count.
  void withdraw(Holder holder);
  /// Releases what was not settled in time; returns who had it.
  std::vector<Holder> expire(std::int64_t now_ms, const ShareRules& rules);
  std::optional<std::int64_t> next_expiry_ms() const;
  std::size_t held_by(Holder holder) const;
  std::size_t bytes() const;

 private:
  static constexpr Offset kEndless{INT64_MAX / 2};
  /// To the cursor all who hold something are one: it has no room for times.
  static constexpr QueueCursor::Holder kLocked = QueueCursor::kLastLasting + 1;
  struct Lock {
    Offset behind;
    Holder holder;
    std::int64_t until_ms;
  };
  using Locks = std::map<Offset, Lock>;  ///< by their first offsets; they do not overlap

  /// Ready, in one piece and within the window; its `delivery` is the one that it would be.
  std::optional<AcquiredRun> next_run(const ShareRules& rules) const;
  void lock(const AcquiredRun& run, Holder holder, std::int64_t until_ms);
  kafka::ErrorCode check(Holder holder, const VerdictRun& run, const ShareRules& rules) const;
  /// The first lock from `at` on; one that reaches over it is cut in two.
  Locks::iterator cut(Offset at);
  Locks::iterator unlock(Locks::iterator lock, bool finished, const ShareRules& rules);
  Locks::iterator remove_lock(Locks::iterator lock);

  QueueCursor cursor_;
  Locks locks_;
  std::map<Holder, std::size_t> held_;
  bool changed_ = false;
};

}  // namespace braid
