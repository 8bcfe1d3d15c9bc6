// Braid, Apache-2.0.
//
// How the real loop turns, sleeps, is woken and ends.
#include "runtime/uv/uv_loop.hpp"

#include <pthread.h>

#include <algorithm>
#include <caf/resumable.hpp>
#include <cassert>
#include <chrono>
#include <exception>

#include "persistence/compaction/key_hash.hpp"
#include "runtime/catching_up.hpp"
#include "runtime/coarse_clock.hpp"
#include "runtime/freed_memory.hpp"
#include "runtime/log.hpp"
#include "runtime/post_ahead.hpp"
#include "runtime/uv/timer_share.hpp"
#include "runtime/uv/uv_disk.hpp"
#include "runtime/uv/uv_network.hpp"

namespace braid {
namespace {

/// Messages that one actor may handle before the next one's turn, if they take less than a millisecond together, which
/// is looked at behind each: any one may be all that a handler is allowed. And how long and how many actors run before
/// the loop looks at its sockets again.
constexpr std::size_t kMessagesPerResume = 128;
constexpr std::size_t kResumesPerTurn = 512;
constexpr std::int64_t kTurnMs = 2;
/// By an actor that is resumed ahead: clients can keep that one busy too, and the others are to get on all the same.
constexpr std::ptrdiff_t kNeverPassed = 16;
/// Work of the turn's end may ask for more of it; what still asks after so many rounds goes on in the next turn.
constexpr int kEndRounds = 16;
/// What the turn's end sends to actors of the loop goes on before the sockets are looked at, which costs a system call:
/// a message on its way from one connection through a queue to another takes one turn. Not for ever: sockets wait.
constexpr int kTurnRounds = 3;

thread_local const UvLoop* current_loop = nullptr;

std::int64_t monotonic_us() {
  return static_cast<std::int64_t>(uv_hrtime() / 1000);
}

}  // namespace

UvLoop::UvLoop(caf::actor_system& system, LoopIndex index, std::uint64_t seed, std::shared_ptr<ListenTable> listening,
               std::uint64_t page_cache_bytes_per_second)
    : Loop(&system), index_(index), seed_(seed), wheel_(monotonic_us() / 1000), clock_(index) {
  if (uv_loop_init(&uv_) != 0)
    throw std::runtime_error("no event loop: libuv cannot start one; check the limit on open files");
  bell_.start(uv_);
  uv_timer_init(&uv_, &next_timer_);
  network_ = std::make_unique<UvNetwork>(*this, std::move(listening));
  disk_ = std::make_unique<UvDisk>(*this, page_cache_bytes_per_second);
}

UvLoop::~UvLoop() {
  request_stop();
  join();
}

void UvLoop::start() {
  started_ = true;
  thread_ = std::thread([this] { run(); });
}

void UvLoop::request_stop() {
  if (std::exchange(asked_to_stop_, true)) return;
  post([this] { stopping_ = true; });
}

void UvLoop::join() {
  if (thread_.joinable()) {
    thread_.join();
  } else if (!stopped()) {
    // Never started: ended by the caller.
    current_loop = this;
    shut_down();
    current_loop = nullptr;
  }
}

std::int64_t UvLoop::now_us() const {
  return monotonic_us();
}

/// A keyed hash of a counter. Clients see some of these numbers, and must not work out the others from them: the seeds
/// of tables, the addresses of replies.
std::uint64_t UvLoop::random() {
  ++drawn_;
  return compaction::hash_key({seed_, index_.value}, {reinterpret_cast<const char*>(&drawn_), sizeof drawn_}).first;
}

Timestamp UvLoop::wall_clock() const {
  return Timestamp{
      std::chrono::duration_cast<std::chrono::milliseconds>(std::chrono::system_clock::now().time_since_epoch())
          .count()};
}

TimerId UvLoop::after(std::int64_t delay_ms, std::function<void()> fire) {
  assert(may_touch());
  if (stopped()) return TimerId{};
  // Rounded up: a timer never fires early.
  const std::int64_t now = monotonic_us();
  const std::int64_t delay = delay_ms < 0 ? 0 : std::min(delay_ms, std::int64_t{1} << 50);
  return wheel_.insert((now + 999) / 1000 + delay, std::move(fire));
}

void UvLoop::cancel(TimerId id) {
  assert(may_touch());
  if (!stopped()) wheel_.cancel(id);
}

Disk& UvLoop::disk() {
  return *disk_;
}
Network& UvLoop::network() {
  return *network_;
}
bool UvLoop::is_current() const {
  return current_loop == this;
}

void UvLoop::post(std::function<void()> work) {
  auto item = std::make_unique<RemoteQueue::Item>();
  item->work = std::move(work);
  item->is_own = is_current();
  push_remote(std::move(item));
}

void UvLoop::exec_later(caf::resumable* job) {
  if (is_current() && !stopped()) return line_up(job);
  auto item = std::make_unique<RemoteQueue::Item>();
  item->job = job;
  push_remote(std::move(item));
}

void UvLoop::push_remote(std::unique_ptr<RemoteQueue::Item> item) {
  if (!remote_.push(std::move(item))) return;
  // One bell per sleep: whoever takes the flag rings. The loop raises it before it looks at the queue a last time.
  if (!sleeping_.load(std::memory_order_seq_cst)) return;
  ringing_.fetch_add(1);
  if (sleeping_.exchange(false)) bell_.ring();
  ringing_.fetch_sub(1);
}

void UvLoop::offload(std::function<void()> work, std::function<void()> done) {
  assert(may_touch());
  if (!stopped()) pool_lines_.offload(std::move(work), std::move(done));
}

void UvLoop::at_turn_end(std::function<void()> work) {
  turn_end_.push_back(std::move(work));
}

char* UvLoop::scratch() {
  if (!scratch_) scratch_ = std::make_unique<char[]>(kScratchBytes);
  return scratch_.get();
}

void UvLoop::call(const std::function<void()>& work, const char* what) {
  woke();
  try {
    work();
  } catch (const std::exception& error) {
    BRAID_LOG_LIMITED(error, "runtime", {{"loop", index_.value}}, "a {} of the loop threw: {}", what, error.what());
  } catch (...) {
    BRAID_LOG_LIMITED(error, "runtime", {{"loop", index_.value}}, "a {} of the loop threw something", what);
  }
  handled(what);
}

const LoopTimes* times_of(const Loop& loop) {
  const auto* const real = dynamic_cast<const UvLoop*>(&loop);
  return real ? &real->times() : nullptr;
}

void post_ahead(Loop& loop, std::function<void()> work) {
  auto* const real = dynamic_cast<UvLoop*>(&loop);
  if (!real) return loop.post(std::move(work));
  real->push_remote(std::make_unique<RemoteQueue::Item>(RemoteQueue::Item{.work = std::move(work)}));
}

void resume_ahead(Loop& loop, const std::type_info& actor) {
  if (auto* const real = dynamic_cast<UvLoop*>(&loop)) real->resume_ahead(actor);
}

std::int64_t catching_up_ms(Loop& loop) {
  auto* const real = dynamic_cast<UvLoop*>(&loop);
  return real ? real->catching_up_ms() : 0;
}

void UvLoop::run() {
  current_loop = this;
  ::pthread_setname_np(::pthread_self(), ("braid-loop-" + std::to_string(index_.value)).c_str());  // for top -H
  watch_heap_of_this_thread();
  clock_.start();
  while (!stopping_) turn();
  shut_down();
  current_loop = nullptr;
}

std::int64_t UvLoop::polled_ms() const {
  return static_cast<std::int64_t>(uv_now(&uv_));
}

void UvLoop::turn() {
  woke();
  take_remote();
  if (const auto due = wheel_.next_due_ms(); due && *due <= polled_ms()) fire_timers(*due);
  // Actors do what reads and posts have brought, and so have as long as those had.
  const std::int64_t spent_ms = std::max<std::int64_t>(coarse_now_us() / 1000 - polled_ms(), 0);
  const std::int64_t until_ms = polled_ms() + spent_ms + std::clamp(spent_ms, kTurnMs, kShareOfTurnUs / 1000);
  for (int round = 0; round < kTurnRounds && (round == 0 || !jobs_.empty()); ++round) {
    resume_jobs(until_ms);
    end_turn();
  }
  try {
    conditions().end_turn();
  } catch (const std::exception& error) {
    BRAID_LOG_LIMITED(error, "runtime", {{"loop", index_.value}}, "a condition of the loop threw: {}", error.what());
  }
  poll();
}

void UvLoop::take_remote() {
  const std::int64_t until_us = coarse_now_us() + kShareOfTurnUs;
  const auto has_time = [&] { return stopping_ || coarse_now_us() < until_us; };
  for (; !put_off_.empty() && has_time(); put_off_.pop_front()) call(put_off_.front().work, "posted function");
  for (RemoteQueue::Item* item = remote_.take_all(); item;) {
    const std::unique_ptr<RemoteQueue::Item> taken(std::exchange(item, item->next));
    if (taken->job)
      line_up(taken->job);
    else if (taken->is_own && (!put_off_.empty() || !has_time()))
      put_off_.push_back({std::move(taken->work), polled_ms()});
    else
      call(taken->work, "posted function");
  }
}

void UvLoop::fire_timers(std::int64_t due_ms) {
  firing_due_ms_ = due_ms;
  TimerShare share(kShareOfTurnUs);
  const auto admits = [&share](const std::type_info& kind) { return share.admits(kind); };
  call([&] { wheel_.advance(monotonic_us() / 1000, admits); }, "timer");
  catching_up_ms();  // for those of the next turns, which are on time
  firing_due_ms_ = INT64_MAX;
}

/// Not by the time of the turn: the loop may stand still between two timers.
std::int64_t UvLoop::catching_up_ms() {
  const std::int64_t now = now_ms();
  // Pings may stand in the line.
  const std::int64_t due_ms = put_off_.empty() ? firing_due_ms_ : std::min(firing_due_ms_, put_off_.front().since_ms);
  if (standstills_.note(due_ms, now) || network_->holds_back_at(now)) caught_up_ms_ = now + Standstills::kCatchUpMs;
  return std::max<std::int64_t>(caught_up_ms_ - now, 0);
}

void UvLoop::resume_ahead(const std::type_info& actor) {
  assert(may_touch());
  if (std::ranges::count(resumed_ahead_, &actor) == 0) resumed_ahead_.push_back(&actor);
}

void UvLoop::line_up(caf::resumable* job) {
  if (std::ssize(jobs_) > kNeverPassed && std::ranges::count(resumed_ahead_, &typeid(*job)) > 0)
    jobs_.insert(jobs_.begin() + kNeverPassed, job);
  else
    jobs_.push_back(job);
}

void UvLoop::resume_jobs(std::int64_t until_ms) {
  for (std::size_t resumed = 1; !jobs_.empty(); ++resumed) {
    caf::resumable* const job = jobs_.front();
    jobs_.pop_front();
    const std::type_info& actor = typeid(*job);
    auto result = job->resume(this, 1);
    for (std::size_t messages = 1;
         result == caf::resumable::resume_later && messages < kMessagesPerResume && clock_.may_go_on(); ++messages)
      result = job->resume(this, 1);
    const bool has_taken_long = !clock_.may_go_on();
    handled("actor", &actor);
    switch (result) {
      case caf::resumable::resume_later:
        line_up(job);
        break;
      case caf::resumable::done:
      case caf::resumable::awaiting_message:
        caf::intrusive_ptr_release(job);
        break;
      case caf::resumable::shutdown_execution_unit:
        break;
    }
    if (resumed >= kResumesPerTurn) return;
    if ((has_taken_long || resumed % 32 == 0) && monotonic_us() / 1000 >= until_ms) return;
  }
}

void UvLoop::end_turn() {
  for (int round = 0; round < kEndRounds && !turn_end_.empty(); ++round) {
    ending_.swap(turn_end_);
    for (const auto& work : ending_) call(work, "end of an iteration");
    ending_.clear();
  }
}

void UvLoop::poll() {
  clock_.sleeps();
  network_->begin_turn();
  if (!jobs_.empty() || !turn_end_.empty() || !put_off_.empty() || stopping_) {
    uv_run(&uv_, UV_RUN_NOWAIT);
    return;
  }
  arm_timer();
  sleeping_.store(true, std::memory_order_seq_cst);
  if (!remote_.empty()) {
    sleeping_.store(false, std::memory_order_relaxed);
    uv_run(&uv_, UV_RUN_NOWAIT);
    return;
  }
  uv_run(&uv_, UV_RUN_ONCE);
  sleeping_.store(false, std::memory_order_relaxed);
}

void UvLoop::arm_timer() {
  const auto due = wheel_.next_due_ms();
  if (!due) {
    if (armed_ms_ >= 0) uv_timer_stop(&next_timer_);
    armed_ms_ = -1;
    return;
  }
  if (armed_ms_ == *due && uv_is_active(reinterpret_cast<uv_handle_t*>(&next_timer_))) return;
  armed_ms_ = *due;
  uv_update_time(&uv_);
  const std::int64_t wait = *due - static_cast<std::int64_t>(uv_now(&uv_));
  // libuv fires timers before it polls as well as behind: one that is due by then must keep it from sleeping.
  uv_timer_start(
      &next_timer_, [](uv_timer_t* timer) { uv_stop(timer->loop); }, wait > 0 ? static_cast<std::uint64_t>(wait) : 0,
      0);
}

void UvLoop::shut_down() {
  stopping_ = true;
  disk_threads_.join();
  side_writer_.join();
  // Ending one actor sends messages to others and may even start some: until there is neither.
  for (int round = 0; round < 1000; ++round) {
    take_remote();
    resume_jobs(polled_ms() + kTurnMs);
    kill_actors();
    end_turn();
    if (jobs_.empty() && !has_actors() && remote_.empty()) break;
  }
  stopped_.store(true);
  remote_.close();
  for (; !jobs_.empty(); jobs_.pop_front()) discard_job(jobs_.front());
  wheel_.clear();
  conditions().clear();
  turn_end_.clear();
  // Nobody starts to ring any more; who has started must be done before the bell goes.
  while (ringing_.load() != 0) std::this_thread::yield();
  bell_.stop();
  network_->shut_down();  // it takes all that is still polled for its own
  uv_close(reinterpret_cast<uv_handle_t*>(&next_timer_), nullptr);
  disk_->drop_waiting_reads();
  // Whatever libuv's pool is still working on finishes first; nobody is told.
  uv_run(&uv_, UV_RUN_DEFAULT);
  pool_lines_.join();
  uv_loop_close(&uv_);
}

}  // namespace braid
