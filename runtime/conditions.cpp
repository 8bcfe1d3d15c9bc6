// Braid, Apache-2.0.
#include "runtime/conditions.hpp"

#include <utility>

#include "runtime/loop.hpp"

namespace braid {

std::uint64_t Conditions::add(std::function<bool()> holds, std::function<void()> then, std::int64_t limit_ms) {
  const std::uint64_t number = ++last_number_;
  Waiter& waiter = waiters_.emplace_hint(waiters_.end(), number, Waiter{std::move(holds), std::move(then)})->second;
  if (limit_ms != kNoLimit) waiter.limit = loop_.after(limit_ms, [this, number] { finish(number); });
  has_waiters_ = true;
  return number;
}

void Conditions::cancel(std::uint64_t number) {
  if (const auto waiter = waiters_.extract(number); waiter && waiter.mapped().limit != TimerId{})
    loop_.cancel(waiter.mapped().limit);
}

void Conditions::finish(std::uint64_t number) {
  const auto found = waiters_.find(number);
  if (found == waiters_.end()) return;
  const std::function<void()> then = std::move(found->second.then);
  cancel(number);
  then();
}

void Conditions::set_node(const std::vector<Loop*>& loops) {
  others_.clear();
  for (Loop* each : loops)
    if (each != &loop_) others_.push_back(&each->conditions());
}

void Conditions::wake() {
  if (!has_waiters_ || is_woken_.exchange(true)) return;
  loop_.post([this] {
    is_woken_ = false;
    --events_;
  });
}

void Conditions::wake_node() {
  wake();
  for (Conditions* each : others_) each->wake();
}

void Conditions::end_turn() {
  if (has_waiters_.load(std::memory_order_relaxed)) evaluate();
  if (std::exchange(events_, 0) <= 0 || others_.empty()) return;
  // What this turn has changed is visible before the flags are read.
  std::atomic_thread_fence(std::memory_order_seq_cst);
  for (Conditions* each : others_) each->wake();
}

void Conditions::evaluate() {
  if (const std::int64_t pause_ms = paused_until_ms_ - loop_.now_ms(); pause_ms > 0) {
    if (std::exchange(is_evaluation_due_, true)) return;
    loop_.after(pause_ms, [this] {
      is_evaluation_due_ = false;
      --events_;
    });
    return;
  }
  const std::size_t count = waiters_.size();
  const std::uint64_t newest = last_number_;
  bool has_finished_any = false;
  for (auto at = waiters_.begin(); at != waiters_.end() && at->first <= newest;) {
    const std::uint64_t number = at->first;
    if (!at->second.holds()) {
      ++at;
      continue;
    }
    finish(number);
    has_finished_any = true;
    at = waiters_.upper_bound(number);
  }
  paused_until_ms_ = loop_.now_ms() + static_cast<std::int64_t>(count / kEvaluatedPerMs);
  has_waiters_ = !waiters_.empty();
  if (!has_finished_any) return;
  // That work may have satisfied other conditions, or added some.
  note_event();
  wake();
}

void Conditions::clear() {
  has_waiters_ = false;
  std::exchange(waiters_, {}).clear();
}

}  // namespace braid
