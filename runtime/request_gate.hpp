// Braid, Apache-2.0.
//
// Requests of one actor that have to wait: until it has read what it answers from, and when they or those before them
// are more than a turn of the loop allows. They wait here, in their order; nothing of theirs happens in between. Small
// requests, which is nearly all of them, pass without a detour. A request that waits when the actor ends is answered
// with an error (Promise).
//
//   void Keeper::clear(const Clear& request, Promise<Cleared> promise) {  // a handler
//     if (clear_some(...)) return;                                        // spends steps, and stops when none is left
//     gate_.go_on(this, [=] { return clear_some(...); });                 // the rest in the next turns
//   }
#pragma once

#include <algorithm>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <utility>

#include "model/portion.hpp"
#include "runtime/spelling.hpp"

namespace braid {

class RequestGate {
 public:
  /// What an actor does at once; a step is about a microsecond of work.
  static constexpr std::size_t steps_per_turn = 2000;

  bool is_open() const { return open_; }
  /// For ever, and what waits is done.
  template <class Self>
  void open(Self* self) {
    open_ = true;
    let_through(self);
  }
  /// Drops what waits: for an actor's end.
  void clear() {
    waiting_.clear();
    unfinished_ = nullptr;
  }

  std::size_t steps_left() const { return steps_; }
  void spend(std::size_t steps) { steps_ -= std::min(steps_, steps); }
  /// Calls `work()` once in each of the next turns until it returns true, and does nothing else meanwhile.
  template <class Self>
  void go_on(Self* self, std::function<bool()> work) {
    unfinished_ = std::move(work);
    steps_ = 0;
    resume_later(self);
  }
  /// Before such work returns false, or is given to `go_on`: it need not be called before `release`.
  void hold() { is_held_ = true; }
  template <class Self>
  void release(Self* self) {
    if (std::exchange(is_held_, false)) resume_later(self);
  }
  bool is_busy() const { return unfinished_ != nullptr; }

  /// In a handler: `return gate_.when_open(this, request, &Keeper::declare);`
  template <class Request, class Reply, class Self>
  caf::result<Reply> when_open(Self* self, const Request& request, void (Self::*work)(const Request&, Promise<Reply>)) {
    Promise<Reply> promise(self);
    auto later = promise.later();
    if (lets_through()) {
      (self->*work)(request, std::move(promise));
    } else {
      wait(self, [self, request, work, held = std::make_shared<Promise<Reply>>(std::move(promise))] {
        (self->*work)(request, std::move(*held));
      });
    }
    return later;
  }
  /// The same for a message that has no answer.
  template <class Message, class Self>
  void when_open(Self* self, const Message& message, void (Self::*work)(const Message&)) {
    if (lets_through())
      (self->*work)(message);
    else
      wait(self, [self, message, work] { (self->*work)(message); });
  }

 private:
  bool lets_through() const { return open_ && steps_ > 0 && waiting_.empty(); }

  template <class Self>
  void wait(Self* self, std::function<void()> work) {
    waiting_.push_back(std::move(work));
    if (open_) resume_later(self);
  }
  template <class Self>
  void resume_later(Self* self) {
    if (is_held_ || std::exchange(resumes_, true)) return;
    self->loop().post(self->guard([this, self] {
      resumes_ = false;
      steps_ = portion(steps_per_turn);
      let_through(self);
    }));
  }
  template <class Self>
  void let_through(Self* self) {
    if (auto work = std::exchange(unfinished_, nullptr); work && !work()) return go_on(self, std::move(work));
    while (steps_ > 0 && !waiting_.empty()) {
      const std::function<void()> work = std::move(waiting_.front());
      waiting_.pop_front();
      spend(1);
      work();
    }
    if (!waiting_.empty()) resume_later(self);
  }

  bool open_ = false, is_held_ = false;
  bool resumes_ = false;  ///< in the next turn
  std::size_t steps_ = portion(steps_per_turn);
  std::function<bool()> unfinished_;
  std::deque<std::function<void()>> waiting_;
};

}  // namespace braid
