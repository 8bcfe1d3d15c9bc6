// Braid, Apache-2.0.
//
// What a loop's partitions remember of producers, as the sweep of retention finds it. Each partition has a limit, but a
// client may fill any number of them. Nothing can be refused here, since a producer's first batch is like any other; so
// when it is too much, those that remember most forget the half that has been idle longest, sweep after sweep.
#pragma once

#include <algorithm>
#include <cstdint>
#include <utility>

#include "persistence/journal/journal.hpp"
#include "persistence/journal/producer_state.hpp"
#include "runtime/memory_budget.hpp"

namespace braid {

class ProducerCensus {
 public:
  /// So many a partition may remember in any case.
  static constexpr std::size_t kFew = 32;

  ProducerCensus(MemoryBudget& budget, std::size_t loops)
      : memory_(budget, MemoryOf::producers), share_bytes_(budget.limit_bytes() / 16 / loops) {}

  /// What a partition is to be left with in this sweep.
  std::size_t most() const { return most_; }

  /// Of one partition, before it forgets any.
  void count(std::size_t producers) {
    producers = std::min(producers, most_);
    counted_ += producers;
    largest_ = std::max(largest_, producers);
  }
  void end_sweep() {
    memory_.set(std::exchange(counted_, 0) * ProducerStates::kBytesEach);
    const std::size_t largest = std::exchange(largest_, 0);
    most_ = memory_.is_full() && memory_.bytes() > share_bytes_ ? std::max(largest / 2, kFew) : SIZE_MAX;
  }

 private:
  DefinedMemory memory_;
  const std::uint64_t share_bytes_;  ///< a loop with less does not pay for others
  std::size_t counted_ = 0, largest_ = 0, most_ = SIZE_MAX;
};

}  // namespace braid
