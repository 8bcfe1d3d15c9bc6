// Braid, Apache-2.0.
//
// Keeps a copy at whole transactions. A log cannot be truncated, and a failover aborts what is open. So a commit marker
// is copied only together with all records and all other markers of its transaction.
//
// Nothing names a transaction across partitions. The gate therefore relies on these facts:
// - A marker is written after all records of its transaction. So answers that are asked for after it was seen have
// them.
// - A producer ends one transaction in all partitions before it begins the next.
// - Markers of one transaction have one epoch. From Kafka 4.0 on, a client may get a new one for each transaction.
//   Otherwise their times tell: these are equal at a Braid, and near each other at Kafka.
//
// It is pure. What it holds back is fetched again in the next round.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <span>

#include "model/record_batch.hpp"

namespace braid::mirrors {

class CommitGate {
 public:
  /// What the gate knows of one partition.
  struct Memory {
    struct Open {
      ProducerEpoch epoch;
      std::int64_t from;
    };
    std::map<std::int64_t, Open> open = {};  ///< The transactions at the copy's end, by the copy's producer id.
    /// The source's end in the last answer, and in the one before.
    std::int64_t seen_end = -1, earlier_end = -1;
    /// The markers before `settled_end` were seen so long ago that the rest of their transactions has been written.
    std::int64_t settled_end = -1, settling_end = -1;

    /// Takes batches that the copy now has.
    void note_appended(const Bytes& batches);
  };

  struct Answer {
    Memory& memory;
    bool is_usable;  ///< Without it, nothing else is known of the partition.
    std::int64_t copy_end, source_end;
    Bytes batches;  ///< The gate cuts off what has to wait.
  };

  explicit CommitGate(bool splits) : splits_(splits) {}

  /// Takes one answer for each partition of the mirror, all asked for after those of the last call had come.
  void pass(std::span<Answer> answers, std::int64_t now_ms);
  /// Not all that has passed was appended.
  void note_failed_append() { splits_ |= has_passed_commits_; }

  /// The copy may end inside a transaction, because waiting would have held up the mirror.
  bool splits() const { return splits_; }
  /// Returns nothing unless commits are waiting.
  std::optional<std::int64_t> held_since_ms() const { return held_since_ms_; }

 private:
  void remember_ends(std::span<Answer> answers, bool is_complete, std::int64_t now_ms);

  bool splits_;
  bool has_passed_commits_ = false;
  std::optional<std::int64_t> held_since_ms_;
  std::int64_t settling_since_ms_ = 0;
};

}  // namespace braid::mirrors
