// Braid, Apache-2.0.
//
// What all pinned actors share: their timers, and where CAF's defaults (printing through `aout`, ending the process'
// peace of mind) are replaced by a line in the log and an orderly end of the one actor.
#include "runtime/pinned.hpp"

#include <caf/actor_system.hpp>
#include <caf/message_view.hpp>
#include <caf/system_messages.hpp>

#include "runtime/log.hpp"

namespace braid {

Timer& Timer::operator=(Timer&& other) noexcept {
  cancel();
  state_ = std::move(other.state_);
  return *this;
}

Timer::~Timer() {
  cancel();
}

void Timer::cancel() {
  if (state_) state_->stop();
  state_.reset();
}

void Timer::State::link(State** list) {
  head = list;
  next = *list;
  previous = nullptr;
  if (next) next->previous = this;
  *list = this;
}

void Timer::State::unlink() {
  if (!head) return;
  (previous ? previous->next : *head) = next;
  if (next) next->previous = previous;
  head = nullptr;
  next = previous = nullptr;
  loop = nullptr;
}

void Timer::State::stop() {
  if (!loop) return;
  Loop* const at = loop;
  unlink();
  condition != 0 ? at->conditions().cancel(condition) : at->cancel(id);
  callback = nullptr;
}

namespace detail {

OpenPromise::OpenPromise() noexcept = default;

OpenPromise::OpenPromise(caf::local_actor& self, OpenPromise** list) : promise_(self.make_response_promise()) {
  link(list);
}

OpenPromise::OpenPromise(OpenPromise&& other) noexcept {
  take(other);
}

OpenPromise::~OpenPromise() {
  drop();
}

OpenPromise& OpenPromise::operator=(OpenPromise&& other) noexcept {
  if (this == &other) return *this;
  drop();
  take(other);
  return *this;
}

// One that is in no list has been moved from, or is done: most are dropped like that.
void OpenPromise::drop() {
  if (!head_) return;
  if (promise_.pending()) promise_.deliver(caf::make_error(caf::sec::request_receiver_down));
  forget();
}

void OpenPromise::fail(caf::error reason) {
  if (promise_.pending()) promise_.deliver(std::move(reason));
  forget();
}

void OpenPromise::forget() {
  if (!head_) return;
  unlink();
  promise_ = caf::response_promise{};
}

void OpenPromise::link(OpenPromise** list) {
  head_ = list;
  next_ = *list;
  if (next_) next_->previous_ = this;
  *list = this;
}

void OpenPromise::unlink() {
  if (!head_) return;
  (previous_ ? previous_->next_ : *head_) = next_;
  if (next_) next_->previous_ = previous_;
  head_ = nullptr;
  next_ = previous_ = nullptr;
}

void OpenPromise::take(OpenPromise& other) {
  OpenPromise** const list = other.head_;
  if (!list) return;
  promise_ = std::move(other.promise_);
  other.unlink();
  link(list);
}

}  // namespace detail

std::string describe(const caf::error& reason) {
  if (!reason) return "normal";
  if (reason.category() == caf::atom("exit")) return "exit: " + to_string(static_cast<caf::exit_reason>(reason.code()));
  if (reason.category() == caf::atom("system")) {
    std::string text = to_string(static_cast<caf::sec>(reason.code()));
    if (!reason.context().empty()) text += ' ' + to_string(reason.context());
    return text;
  }
  return to_string(reason);
}

namespace detail {

caf::error report_exception(const char* actor, std::uint64_t id, std::exception_ptr thrown) {
  std::string what = "an exception of an unknown type";
  try {
    std::rethrow_exception(std::move(thrown));
  } catch (const std::exception& error) {
    what = error.what();
  } catch (...) {
  }
  BRAID_LOG_LIMITED(error, "runtime", {{"actor", actor}, {"id", id}}, "actor ended by an exception: {}", what);
  return caf::make_error(caf::exit_reason::unhandled_exception);
}

}  // namespace detail

namespace {

void report_failed_allocation(const char* actor, std::uint64_t id) {
  BRAID_LOG_LIMITED(error, "runtime", {{"actor", actor}, {"id", id}}, "not enough memory for a message; it is dropped");
}

void report_unexpected_message(const char* actor, std::uint64_t id, const std::string& content) {
  BRAID_LOG_LIMITED(error, "runtime", {{"actor", actor}, {"id", id}}, "message dropped that nobody handles: {}",
                    content);
}

void report_unexpected_error(const char* actor, std::uint64_t id, const caf::error& reason) {
  BRAID_LOG_LIMITED(warning, "runtime", {{"actor", actor}, {"id", id}}, "unexpected error message: {}",
                    describe(reason));
}

caf::result<caf::message> refuse_message(caf::scheduled_actor* self, caf::message_view& content) {
  report_unexpected_message(self->name(), self->id(), to_string(content.content()));
  return caf::sec::unexpected_message;
}

void set_handlers(caf::scheduled_actor& self) {
  self.set_default_handler(refuse_message);
  // A monitored actor ended: supervisors install a handler of their own.
  self.set_down_handler([](caf::scheduled_actor* actor, caf::down_msg& down) {
    log::debug("runtime", {{"actor", actor->name()}, {"id", actor->id()}}, "an actor that it watches ended: {}",
               describe(down.reason));
  });
  self.set_exit_handler([](caf::scheduled_actor* actor, caf::exit_msg& exit) {
    if (exit.reason) actor->quit(std::move(exit.reason));
  });
  // CAF's default ends the actor; an error that nobody asked for (an answer to a request that was given up) must not.
  self.set_error_handler([](caf::scheduled_actor* actor, caf::error& reason) {
    report_unexpected_error(actor->name(), actor->id(), reason);
  });
  self.set_exception_handler([](caf::scheduled_actor* actor, std::exception_ptr& thrown) -> caf::error {
    return detail::report_exception(actor->name(), actor->id(), thrown);
  });
}

}  // namespace

PinnedBase::PinnedBase(caf::scheduled_actor& actor, OpenRequests::AtHand& at_hand, Loop& loop)
    : actor_(actor), at_hand_(at_hand), loop_(loop) {
  set_handlers(actor);
}

PinnedBase::~PinnedBase() = default;

PinnedBase::Weak::Weak(PinnedBase& pinned) : pinned_(&pinned), actor_(pinned.actor_.ctrl()) {}

PinnedBase::Weak::Weak(const Weak& other) noexcept = default;

PinnedBase::Weak::~Weak() = default;

void PinnedBase::Weak::enter(CallbackRef callback) const {
  if (const caf::strong_actor_ptr alive = actor_.lock()) pinned_->run_entered(callback);
}

void PinnedBase::run_entered(CallbackRef callback) {
  if (running_) return callback();
  if (is_suspended_) return;
  const caf::strong_actor_ptr alive_meanwhile(actor_.ctrl());
  if (actor_.getf(caf::abstract_actor::is_cleaned_up_flag) || !actor_.activate(&loop_)) return;
  actor_.current_mailbox_element(nullptr);
  running_ = true;
  try {
    requests_.arrange(at_hand_);
    callback();
  } catch (const std::bad_alloc&) {
    failed_to_allocate();
  } catch (...) {
    actor_.quit(detail::report_exception(actor_.name(), actor_.id(), std::current_exception()));
  }
  actor_.finalize();
  running_ = false;
  detail::sanitizer_release(&actor_);
}

Timer PinnedBase::make_timer(std::function<void()> callback) {
  auto state = std::make_unique<Timer::State>();
  state->callback = std::move(callback);
  state->loop = &loop_;
  state->link(&timers_);
  return Timer(std::move(state));
}

Timer PinnedBase::when(std::function<bool()> holds, std::function<void()> callback, std::int64_t limit_ms) {
  Timer timer = make_timer(std::move(callback));
  Timer::State* const state = timer.state_.get();
  state->condition = loop_.conditions().add([this, holds = std::move(holds)] { return !is_suspended_ && holds(); },
                                            [this, state] { on_timer(*state); }, limit_ms);
  return timer;
}

void PinnedBase::wait_until(std::function<bool()> holds, std::function<void()> callback, std::int64_t limit_ms) {
  const auto is_due = [this, actor = caf::weak_actor_ptr(actor_.ctrl()), holds = std::move(holds)] {
    const caf::strong_actor_ptr alive = actor.lock();
    return !alive || is_suspended_ || actor_.getf(caf::abstract_actor::is_cleaned_up_flag) || holds();
  };
  loop_.when(is_due, guard(std::move(callback)), limit_ms);
}

void PinnedBase::on_timer(Timer::State& fired) {
  fired.unlink();
  // The callback may restart its timer, which destroys the state that it came from.
  const std::function<void()> call = std::move(fired.callback);
  enter(call);
}

void PinnedBase::failed_to_allocate() {
  report_failed_allocation(actor_.name(), actor_.id());
}

void PinnedBase::enqueue_on_loop(caf::mailbox_element_ptr element) {
  detail::sanitizer_release(&actor_);
  actor_.caf::scheduled_actor::enqueue(std::move(element), &loop_);
}

void PinnedBase::launch_on_loop(bool hide) {
  self_ = caf::strong_actor_ptr(actor_.ctrl());
  actor_.caf::scheduled_actor::launch(&loop_, false, hide);
}

caf::resumable::resume_result PinnedBase::resume_on_loop(caf::execution_unit* unit, std::size_t throughput) {
  running_ = true;
  const auto result = actor_.caf::scheduled_actor::resume(unit, throughput);
  running_ = false;
  detail::sanitizer_release(&actor_);
  return result;
}

caf::invoke_message_result PinnedBase::consume_on_loop(caf::mailbox_element& element) {
  detail::sanitizer_acquire(&actor_);
  if (is_suspended_) return caf::invoke_message_result::skipped;
  try {
    requests_.arrange(at_hand_, element.mid);
    return actor_.caf::scheduled_actor::consume(element);
  } catch (const std::bad_alloc&) {
    failed_to_allocate();
    // The requester gets an error. A promise that the handler has made answers by itself.
    if (element.mid.is_request()) actor_.make_response_promise().deliver(caf::make_error(caf::sec::runtime_error));
    return caf::invoke_message_result::consumed;
  }
}

caf::strong_actor_ptr PinnedBase::leave_loop() {
  delist_from(loop_);
  requests_.clear();
  while (timers_) timers_->stop();
  while (promises_) promises_->drop();
  return std::move(self_);
}

void PinnedBase::suspend() {
  enter([] {});  // One that has not begun yet would begin after its end.
  is_suspended_ = true;
}

void PinnedBase::kill_pinned() {
  // On a loop that has stopped, a message ends its receiver, and what `on_exit` releases may send one to this actor.
  if (std::exchange(killed_, true)) return;
  const caf::strong_actor_ptr alive_meanwhile(actor_.ctrl());
  actor_.context(&loop_);
  actor_.quit(caf::make_error(caf::exit_reason::kill));
  actor_.finalize();
  detail::sanitizer_release(&actor_);
}

}  // namespace braid
