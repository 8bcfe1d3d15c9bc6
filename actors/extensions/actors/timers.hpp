// Braid, Apache-2.0.
//
// Fires the timers of a shard's actors, and the deadlines of their questions, in the order of their times. They are
// entries of the state, and need no other memory.
#pragma once

#include <cstdint>
#include <vector>

#include "actors/extensions/actors/input.hpp"

namespace braid {

class TimerInput final : public QueuedInput {
 public:
  explicit TimerInput(const ActorContext& context) : QueuedInput(context, Dispatcher::Origin::outside) {}

 private:
  /// If no timer is due, it arranges to be woken.
  bool has_letters() override;
  std::size_t take_letters(ext::Transaction& transaction) override;
  void note_committed(std::size_t) override { due_.clear(); }
  Letter letter_at(std::size_t index) const override { return due_[index]; }
  std::uint64_t position_of(std::size_t index) const override { return due_[index].ticket.number; }

  std::vector<Letter> due_;  ///< These point into the state, which changes only when they are committed.
  std::uint64_t alarm_ = 0;
};

}  // namespace braid
