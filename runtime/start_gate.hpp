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
  bool is_open() const { return open_; }
  /// For ever. On the loop.
  void open(Loop& loop) {
    open_ = true;
    let_through(loop, waiting_);
  }
  /// `work` runs now, or on the loop when the gate opens.
  void when_open(std::function<void()> work) {
    if (open_)
      work();
    else
      waiting_->push_back(std::move(work));
  }
  /// Drops what waits.
  void clear() { waiting_->clear(); }

 private:
  using Waiting = std::shared_ptr<std::deque<std::function<void()>>>;
  static constexpr std::size_t kAtOnce = 50;

  static void let_through(Loop& loop, const Waiting& waiting) {
    for (std::size_t i = 0; i < portion(kAtOnce) && !waiting->empty(); ++i) {
      const std::function<void()> work = std::move(waiting->front());
      waiting->pop_front();
      work();
    }
    if (!waiting->empty()) loop.post([&loop, waiting] { let_through(loop, waiting); });
  }

  bool open_ = false;
  Waiting waiting_ = std::make_shared<std::deque<std::function<void()>>>();
};

}  // namespace braid
