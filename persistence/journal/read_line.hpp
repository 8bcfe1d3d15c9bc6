// Braid, Apache-2.0.
//
// A read that is at the disk keeps a plan, some 64 bytes for each batch that it will bring: of small batches that is
// nearly as much as they are themselves, long before they come, and also when whoever asked has gone. So the plans of
// a journal have so many batches together, and further reads wait in line without one. They would have stood behind
// the same reads at the disk.
#pragma once

#include <cstddef>
#include <deque>
#include <functional>
#include <memory>
#include <utility>

#include "persistence/journal/store.hpp"

namespace braid::journal {

/// Kept by the reads that it counts, as the disk's callbacks keep those: who waits is dropped with them.
class ReadLine : public std::enable_shared_from_this<ReadLine> {
 public:
  /// Of one plan, and of all. A megabyte has no more than the former, however small they are.
  static constexpr std::size_t kPlanBatches = 18'000, kAllBatches = 16 * kPlanBatches;
  /// Who is called is counted with kPlanBatches already.
  using Turn = std::function<void(std::shared_ptr<ReadLine>)>;

  static std::shared_ptr<ReadLine> of(Store& store) {
    auto line = store.line.lock();
    if (!line) store.line = line = std::make_shared<ReadLine>();
    return line;
  }

  bool is_full() const { return planned_ >= kAllBatches; }
  /// Only while it is full.
  void wait(Turn turn) { waiting_.push_back(std::move(turn)); }

  /// A read that was counted with `before` batches has `now`. Nobody's turn comes inside this call.
  void recount(Store& store, std::size_t before, std::size_t now) {
    planned_ = planned_ - before + now;
    for (; !is_full() && !waiting_.empty(); waiting_.pop_front()) {
      planned_ += kPlanBatches;
      store.disk.in_next_turn(
          while_alive(store, [self = shared_from_this(), turn = std::move(waiting_.front())] { turn(self); }));
    }
  }

 private:
  std::size_t planned_ = 0;
  std::deque<Turn> waiting_;
};

}  // namespace braid::journal
