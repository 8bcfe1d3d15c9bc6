// Braid, Apache-2.0.
//
// Batches of idempotent producers that were refused for now, and will come again. What a producer had sent behind one
// must not be stored first, as it could be where nothing is known of the producer: librdkafka takes its answer for that
// of all before it. Nor may it be told of a gap: librdkafka then begins a new epoch in all partitions, and doubles what
// had an unknown outcome there. A partition has those that it has refused, a session those that did not get so far.
#pragma once

#include <cstdint>
#include <unordered_map>

#include "model/record_batch.hpp"
#include "runtime/memory_budget.hpp"

namespace braid {

struct NumberedBatch {
  std::uint64_t series;  ///< one producer's batches for one partition
  ProducerEpoch epoch;
  std::int32_t sequence;  ///< -1: a marker

  /// Of a header that has a producer. `place` tells partitions apart, for who has several.
  explicit NumberedBatch(const BatchHeader& header, std::uint64_t place = 0)
      : series(place ^ static_cast<std::uint64_t>(header.producer_id.value)),
        epoch(header.producer_epoch),
        sequence(header.is_control() ? -1 : header.base_sequence) {}

  /// Sequences wrap from 2^31-1 to 0.
  bool is_behind(const NumberedBatch& other) const {
    constexpr std::uint32_t sequences = 1u << 31;
    const auto ahead = (static_cast<std::uint32_t>(sequence) - static_cast<std::uint32_t>(other.sequence)) % sequences;
    return epoch == other.epoch && sequence >= 0 && ahead != 0 && ahead < sequences / 2;
  }
};

class PutOffBatches {
 public:
  /// One that has not come again by then has gone to another node, or was given up.
  static constexpr std::int64_t kept_ms = 60'000;

  explicit PutOffBatches(MemoryBudget& budget) : memory_(budget, true) {}

  /// Keeps the first of each series, and of no more than `most` series.
  void note(const NumberedBatch& batch, std::int64_t now_ms, std::size_t most) {
    forget_if_old(now_ms);
    if (batch.sequence < 0 || would_overtake(batch, now_ms) || firsts_.size() >= most) return;
    firsts_.try_emplace(batch.series, First{batch, noted_ms_ = now_ms});
    count_memory();
  }

  /// Returns true if an earlier batch of the series was noted since then. This one is awaited in its place, because the
  /// producer may have sent that one to another node.
  bool put_off_behind(const NumberedBatch& batch, std::int64_t since_ms) {
    const auto first = firsts_.find(batch.series);
    if (first == firsts_.end() || !batch.is_behind(first->second.batch) || first->second.noted_ms < since_ms)
      return false;
    first->second.batch = batch;
    return true;
  }

  /// If not, and it is of no older epoch, nothing of its series is awaited any more.
  bool would_overtake(const NumberedBatch& batch, std::int64_t now_ms) {
    if (firsts_.empty()) return false;
    forget_if_old(now_ms);
    const auto first = firsts_.find(batch.series);
    if (first == firsts_.end() || batch.epoch < first->second.batch.epoch) return false;
    if (batch.is_behind(first->second.batch) && now_ms - first->second.noted_ms <= kept_ms) return true;
    firsts_.erase(first);
    count_memory();
    return false;
  }

 private:
  struct First {
    NumberedBatch batch;
    std::int64_t noted_ms;
  };
  using Firsts = std::unordered_map<std::uint64_t, First>;

  void forget_if_old(std::int64_t now_ms) {
    if (now_ms - noted_ms_ <= kept_ms) return;
    firsts_.clear();
    count_memory();
  }
  void count_memory() {
    constexpr std::size_t node_bytes = sizeof(Firsts::value_type) + 3 * sizeof(void*);
    if (firsts_.empty()) firsts_ = Firsts();  // with its buckets
    memory_.set(firsts_.empty() ? 0 : firsts_.size() * node_bytes + firsts_.bucket_count() * sizeof(void*));
  }

  Firsts firsts_;
  BudgetShare memory_;
  std::int64_t noted_ms_ = 0;
};

}  // namespace braid
