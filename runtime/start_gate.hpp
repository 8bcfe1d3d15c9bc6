// Braid, Apache-2.0.
//
// What has to wait until a loop has read what it builds on. When the gate opens it goes through in its order, some each
// turn: twenty thousand clients may have come meanwhile. For the requests of one actor there is request_gate.hpp.
#pragma once

#include <deque>
#include <functional>
#include <memory>
#include <utility>

#include "model/portion.hpp"
#include "runtime/loop.hpp"

namespace braid {

class StartGate {
 public:
  bool is_open() const { return state_->is_open; }
  /// On the loop.
  void open(Loop& loop) {
    if (!std::exchange(state_->is_open, true)) let_through(loop, state_);
  }
  /// What has not gone through yet waits for the next opening.
  void close() { state_->is_open = false; }
  /// `work` runs now, or on the loop when the gate opens.
  void when_open(std::function<void()> work) {
    if (is_open())
      work();
    else
      state_->waiting.push_back(std::move(work));
  }
  /// Drops what waits.
  void clear() { state_->waiting.clear(); }

 private:
  struct State {
    bool is_open = false;
    std::deque<std::function<void()>> waiting;
  };
  static constexpr std::size_t kAtOnce = 50;

  static void let_through(Loop& loop, const std::shared_ptr<State>& state) {
    const auto has_more = [&] { return state->is_open && !state->waiting.empty(); };
    for (std::size_t i = 0; i < portion(kAtOnce) && has_more(); ++i) {
      const std::function<void()> work = std::move(state->waiting.front());
      state->waiting.pop_front();
      work();
    }
    if (has_more()) loop.post([&loop, state] { let_through(loop, state); });
  }

  std::shared_ptr<State> state_ = std::make_shared<State>();
};

}  // namespace braid
