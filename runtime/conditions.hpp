// Braid, Apache-2.0.
//
// Work that waits until something is true. State changes only while a loop of the node turns, so each condition is
// evaluated at the end of a turn, and a node in which nothing happens sleeps.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <vector>

#include "model/ids.hpp"

namespace braid {

class Loop;

/// Names a running timer; never reused while a timer of that number runs. Zero names none.
using TimerId = StrongId<struct TimerIdTag, std::uint64_t>;

class Conditions {
 public:
  static constexpr std::int64_t kNoLimit = INT64_MAX;

  explicit Conditions(Loop& loop) : loop_(loop) {}

  /// Runs `then` at the end of the first turn after which `holds` returns true, or when `limit_ms` has passed. `holds`
  /// must not give the loop work while it returns false. Returns a number for `cancel`.
  std::uint64_t add(std::function<bool()> holds, std::function<void()> then, std::int64_t limit_ms);
  void cancel(std::uint64_t number);

  /// Before the loops turn. Whatever one of them does may satisfy a condition of the others.
  void set_node(const std::vector<Loop*>& loops);
  /// For a thread that is none of those loops, and has changed what they may wait for.
  void wake_node();

  // For the loop itself.
  void note_event() { ++events_; }
  void end_turn();
  void clear();

 private:
  struct Waiter {
    std::function<bool()> holds;
    std::function<void()> then;
    TimerId limit = {};
  };
  /// So many conditions are evaluated in a millisecond at most, however often the loop turns.
  static constexpr std::size_t kEvaluatedPerMs = 100;

  void wake();
  void evaluate();
  void finish(std::uint64_t number);

  Loop& loop_;
  std::vector<Conditions*> others_;
  std::map<std::uint64_t, Waiter> waiters_;
  std::uint64_t last_number_ = 0;
  std::int64_t events_ = 0;  ///< Since the last turn's end. Being woken is no event, or two loops would never rest.
  std::int64_t paused_until_ms_ = 0;
  bool is_evaluation_due_ = false;
  std::atomic<bool> has_waiters_ = false, is_woken_ = false;
};

}  // namespace braid
