// Braid, Apache-2.0.
//
// A read that is at the disk keeps a plan, some 64 bytes for each batch that it will bring: of small batches that is
// nearly as much as they are themselves, long before they come. And it cannot be taken back when whoever asked has
// gone. So the plans of a journal have only so much weight together, and further reads wait in line without one. They
// would have stood behind the same reads at the disk.
//
// A plan weighs its batches, or the KiB that it costs the disk if those are more.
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
  /// Of one plan, and of all. A megabyte has no more batches than the former, however small they are.
  static constexpr std::size_t kPlanWeight = 18'000, kAllWeight = 16 * kPlanWeight;
  /// A turn serves so many reads at most; to copy so many bytes takes as long as a batch does.
  static constexpr std::size_t kCalledAtOnce = 1024, kCopiedBytesPerWeight = 256;
  /// Who is called is counted with kPlanWeight already.
  using Turn = std::function<void(std::shared_ptr<ReadLine>)>;

  static std::shared_ptr<ReadLine> of(Store& store) {
    auto line = store.line.lock();
    if (!line) store.line = line = std::make_shared<ReadLine>();
    return line;
  }

  bool is_full() const { return planned_ >= kAllWeight || !waiting_.empty(); }
  /// Only while it is full.
  void wait(Turn turn) { waiting_.push_back(std::move(turn)); }

  /// A read that was counted with the weight `before` has `now`. Nobody's turn comes inside this call.
  void recount(Store& store, std::size_t before, std::size_t now) {
    planned_ = planned_ - before + now;
    begun_ += now;
    call_soon(store);
  }
  /// So much of a plan lies in shared blocks. That weighs nothing at the disk, but may be copied in this turn.
  void count_copies(std::uint64_t bytes) { begun_ += bytes / kCopiedBytesPerWeight; }

 private:
  bool may_call() const { return planned_ < kAllWeight && !waiting_.empty(); }

  void call_soon(Store& store) {
    if (!may_call() || std::exchange(is_calling_, true)) return;
    store.disk.in_next_turn(while_alive(store, [self = shared_from_this(), &store] { self->call_waiting(store); }));
  }

  /// Each says what it weighs before the next is called, so those that have gone or want little do not take a turn of
  /// the loop each. Who finds its blocks there is served inside its call, and has made room again: so a turn is also
  /// over when it has begun as much as one plan may weigh.
  void call_waiting(Store& store) {
    const std::weak_ptr<const bool> alive(store.alive);
    begun_ = 0;
    for (std::size_t called = 0; called < kCalledAtOnce && begun_ < kPlanWeight && may_call(); ++called) {
      const Turn turn = std::move(waiting_.front());
      waiting_.pop_front();
      planned_ += kPlanWeight;
      turn(shared_from_this());
      if (alive.expired()) return;
    }
    is_calling_ = false;
    call_soon(store);
  }

  std::size_t planned_ = 0;
  std::size_t begun_ = 0;    ///< weight of the plans that were made since it last began to call
  bool is_calling_ = false;  ///< or about to
  std::deque<Turn> waiting_;
};

}  // namespace braid::journal
