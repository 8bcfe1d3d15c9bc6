// Braid, Apache-2.0.
//
// An actor that lives on one loop. CAF would resume it on whatever thread is free; a pinned actor hands itself to its
// loop instead, whoever sends to it, so that it may own sockets, timers and files of that loop without a lock.
//
// Callbacks of the loop (reads, timers, completions) are no messages. They go through `enter`, which makes them look
// like one: the actor's context is set, an exception ends the actor and nothing else, and an actor that quits inside
// one is cleaned up behind it. Everything that may outlive the actor is wrapped in `guard`.
//
// A pinned actor lives until it quits, is told to exit, or fails; unlike other CAF actors it does not vanish when the
// last handle does, because then it would be destroyed on the thread that dropped the handle. What it owns of the loop
// is released in `on_exit` (on the loop); its destructor may run on any thread, later.
#pragma once

#include <caf/actor_config.hpp>
#include <caf/actor_system.hpp>
#include <caf/event_based_actor.hpp>
#include <caf/make_actor.hpp>
#include <caf/typed_event_based_actor.hpp>
#include <exception>
#include <functional>
#include <memory>
#include <new>
#include <type_traits>
#include <utility>

#include "runtime/loop.hpp"
#include "runtime/open_requests.hpp"
#include "runtime/spelling.hpp"
#include "runtime/thread_sanitizer.hpp"

namespace braid {

/// Handle of a timer that `Pinned::after` started: ends it when destroyed or assigned to. The end of its actor ends it
/// too, so an idle handle may be destroyed on any thread, with its actor.
class Timer {
 public:
  Timer() = default;
  Timer(Timer&& other) noexcept = default;
  Timer& operator=(Timer&& other) noexcept;
  ~Timer();
  void cancel();
  bool running() const { return state_ && state_->running(); }
  explicit operator bool() const { return running(); }

  /// A running timer is in the list of its actor.
  struct State {
    Loop* loop = nullptr;  ///< null when not running
    TimerId id;
    std::uint64_t condition = 0;  ///< Unless it is 0, this waits for a condition, and `id` is unused.
    State** head = nullptr;
    State* next = nullptr;
    State* previous = nullptr;
    std::function<void()> callback;

    bool running() const { return loop != nullptr; }
    void link(State** list);
    void unlink();
    void stop();
  };
  explicit Timer(std::unique_ptr<State> state) : state_(std::move(state)) {}

 private:
  friend class PinnedBase;
  std::unique_ptr<State> state_;
};

namespace detail {
/// Logs the exception that ends an actor, and returns the actor's exit reason.
caf::error report_exception(const char* actor, std::uint64_t id, std::exception_ptr thrown);
}  // namespace detail

/// What all pinned actors have, whatever their interface. Code that works in an actor's context takes a pointer to this
/// class, so that it is compiled once and not once for each actor.
class PinnedBase : public PinnedHook {
 public:
  Loop& loop() const { return loop_; }
  /// The actor as `ask` takes it.
  caf::scheduled_actor* caf_actor() const { return &actor_; }

  /// Runs a callback of the loop as if it were a message handler of this actor. Does nothing when the actor has ended.
  /// From the loop's thread only; may be called from inside a handler of this actor, where it just calls `callback`.
  template <class F>
  void enter(F&& callback) {
    run_entered(CallbackRef::to(callback));
  }

  /// Wraps a callback that something outside will keep (journal, disk, offload): runs it in `enter`, drops it when the
  /// actor has ended meanwhile. Does not keep the actor alive. The result must be called on this actor's loop.
  template <class F>
  auto guard(F callback) {
    return [self = Weak(*this), callback = std::move(callback)](auto&&... arguments) mutable {
      const auto call = [&] { callback(std::forward<decltype(arguments)>(arguments)...); };
      self.enter(CallbackRef::to(call));
    };
  }

  /// Runs `callback` in `enter` when `delay_ms` has passed, unless the Timer or the actor has ended before.
  /// A template, since the loop tells kinds of timers apart by the type of what it calls (uv/timer_share.hpp).
  template <class F>
  [[nodiscard]] Timer after(std::int64_t delay_ms, F callback) {
    Timer timer = make_timer(std::move(callback));
    Timer::State* const state = timer.state_.get();
    state->id = loop_.after(delay_ms, [this, state] { on_timer(*state); });
    return timer;
  }

  /// Likewise when `holds` returns true, or after `limit_ms` (conditions.hpp). `holds` does not run in `enter`.
  [[nodiscard]] Timer when(std::function<bool()> holds, std::function<void()> callback,
                           std::int64_t limit_ms = Conditions::kNoLimit);
  /// The same for a wait that only the actor's end cancels.
  void wait_until(std::function<bool()> holds, std::function<void()> callback,
                  std::int64_t limit_ms = Conditions::kNoLimit);

  /// For Promise.
  detail::OpenPromise** open_promises() { return &promises_; }

  void kill_pinned() final;
  /// From now on the actor runs no handler and no callback, until it is killed. Requests for it fail only then.
  void suspend();

 protected:
  /// `actor` is this object. `at_hand` is the vector in which CAF keeps its open requests.
  PinnedBase(caf::scheduled_actor& actor, OpenRequests::AtHand& at_hand, Loop& loop);
  ~PinnedBase() override;

  /// An allocation failed in a handler or callback. Most often it was a large one, made for a client: that client's
  /// session ends (ConnectionActor), while what many depend on goes on with the next message.
  virtual void failed_to_allocate();

 private:
  template <class Base>
  friend class Pinned;

  /// Refers to a callable without owning it.
  struct CallbackRef {
    void (*call)(void*);
    void* callable;

    template <class F>
    static CallbackRef to(F& callable) {
      return {[](void* it) { (*static_cast<F*>(it))(); }, const_cast<std::remove_const_t<F>*>(&callable)};
    }
    void operator()() const { call(callable); }
  };

  /// Refers to an actor without keeping it alive.
  class Weak {
   public:
    explicit Weak(PinnedBase& pinned);
    Weak(const Weak& other) noexcept;
    Weak(Weak&& other) noexcept = default;
    ~Weak();

    void enter(CallbackRef callback) const;

   private:
    PinnedBase* pinned_;
    caf::weak_actor_ptr actor_;
  };

  void run_entered(CallbackRef callback);
  Timer make_timer(std::function<void()> callback);
  void on_timer(Timer::State& fired);

  // Pinned's overrides of CAF's virtual functions call these.
  void enqueue_on_loop(caf::mailbox_element_ptr element);
  void launch_on_loop(bool hide);
  caf::resumable::resume_result resume_on_loop(caf::execution_unit* unit, std::size_t throughput);
  caf::invoke_message_result consume_on_loop(caf::mailbox_element& element);
  /// Stops the timers and fails the open promises. Returns the reference that has kept the actor alive.
  caf::strong_actor_ptr leave_loop();

  bool running_ = false;  ///< inside a handler or `enter`; the loop's thread only
  bool killed_ = false;
  bool is_suspended_ = false;
  caf::scheduled_actor& actor_;
  OpenRequests::AtHand& at_hand_;
  Loop& loop_;
  caf::strong_actor_ptr self_;  ///< from launch to cleanup
  Timer::State* timers_ = nullptr;
  detail::OpenPromise* promises_ = nullptr;
  OpenRequests requests_;
};

/// `Base` is caf::event_based_actor, caf::typed_event_based_actor<...> or a typed handle's `base`.
template <class Base>
class Pinned : public Base, public PinnedBase {
 public:
  Pinned(caf::actor_config& config, Loop& loop)
      : Base(config), PinnedBase(*this, this->multiplexed_responses_.container(), loop) {}

  // What follows overrides CAF; actors have no business with it, except `on_exit`, which they may override and which
  // runs on the loop.

  void enqueue(caf::strong_actor_ptr from, caf::message_id id, caf::message content, caf::execution_unit*) override {
    enqueue_on_loop(caf::make_mailbox_element(std::move(from), id, {}, std::move(content)));
  }
  void enqueue(caf::mailbox_element_ptr element, caf::execution_unit*) override { enqueue_on_loop(std::move(element)); }
  void launch(caf::execution_unit*, bool, bool hide) override { launch_on_loop(hide); }
  caf::resumable::resume_result resume(caf::execution_unit* unit, std::size_t throughput) override {
    return resume_on_loop(unit, throughput);
  }
  caf::invoke_message_result consume(caf::mailbox_element& element) override { return consume_on_loop(element); }
#ifdef BRAID_THREAD_SANITIZER
  void intrusive_ptr_release_impl() override {
    detail::sanitizer_release(caf_actor());
    Base::intrusive_ptr_release_impl();
  }
  void on_destroy() override {
    detail::sanitizer_acquire(caf_actor());
    Base::on_destroy();
  }
#endif
  void initialize() override {
    enlist_at(loop_);
    Base::initialize();
  }
  bool cleanup(caf::error&& reason, caf::execution_unit* unit) override {
    const caf::strong_actor_ptr last = leave_loop();
    return Base::cleanup(std::move(reason), unit);
  }
};

/// Makes an actor on `loop`; its constructor gets (actor_config&, Loop&, arguments...) and runs on the calling thread,
/// `make_behavior` runs on the loop. From any thread. The handle is typed if the class is.
template <class Actor, class... Arguments>
auto spawn_on(Loop& loop, Arguments&&... arguments) {
  auto& system = loop.system();
  caf::actor_config config(&loop);
  using Handle = caf::infer_handle_from_class_t<Actor>;
  auto handle = caf::make_actor<Actor, Handle>(system.next_actor_id(), system.node(), &system, config, loop,
                                               std::forward<Arguments>(arguments)...);
  static_cast<Actor*>(caf::actor_cast<caf::abstract_actor*>(handle))->launch(&loop, false, false);
  return handle;
}

}  // namespace braid
