// Braid, Apache-2.0.
//
// Turns of a simulated loop, and its sudden end.
#include "runtime/simulation/sim_loop.hpp"

#include <algorithm>
#include <caf/local_actor.hpp>
#include <caf/resumable.hpp>
#include <ctime>
#include <exception>
#include <iterator>

#include "persistence/testing/sim_view.hpp"
#include "runtime/log.hpp"

namespace braid {
namespace {
constexpr std::uint64_t kMostMessagesPerResume = 32;
/// The observer is not told of these, because the seed cuts what is read into pieces.
constexpr const char* kEventHandler = "read or completion";

std::int64_t thread_cpu_us() {
  timespec now{};
  clock_gettime(CLOCK_THREAD_CPUTIME_ID, &now);
  return std::int64_t{now.tv_sec} * 1'000'000 + now.tv_nsec / 1000;
}

const char* name_of(caf::resumable* job) {
  const auto* actor = dynamic_cast<caf::local_actor*>(job);
  return actor ? actor->name() : "job";
}
}  // namespace

/// Marks whose turn it is; a turn within a turn (a test that acts on a loop from a callback) gives it back.
class SimLoop::Turn {
 public:
  explicit Turn(SimLoop& loop) : core_(loop.core_), before_(std::exchange(loop.core_.current, &loop)) {}
  Turn(const Turn&) = delete;
  Turn& operator=(const Turn&) = delete;
  ~Turn() { core_.current = before_; }

 private:
  SimCore& core_;
  SimLoop* before_;
};

SimLoop::SimLoop(caf::actor_system& system, SimCore& core, SimSwitch& network, Host& host, LoopIndex index,
                 std::uint64_t number, SimDisk& disk)
    : Loop(&system),
      core_(core),
      host_(host),
      index_(index),
      number_(number),
      random_(core.random.next()),
      wheel_(core.now_us / 1000),
      network_(*this, network) {
  disk_ = disk.attach(
      [this](std::function<void()> task) {
        if (alive_) complete_later(SimEvent::completion, std::move(task));
      },
      [this](std::function<void()> task) { at_turn_end(std::move(task)); });
  follow_reads();
}

SimLoop::~SimLoop() {
  kill();
}

Timestamp SimLoop::wall_clock() const {
  return Timestamp{core_.options.start_wall_clock_ms + core_.now_us / 1000 + host_.clock_offset_ms};
}

TimerId SimLoop::after(std::int64_t delay_ms, std::function<void()> fire) {
  if (!alive_) return TimerId{};
  const std::int64_t delay = std::clamp<std::int64_t>(delay_ms, 0, std::int64_t{1} << 50);
  const TimerId id = wheel_.insert((core_.now_us + 999) / 1000 + delay, std::move(fire));
  find_next_timer();
  return id;
}

void SimLoop::cancel(TimerId id) {
  if (alive_) wheel_.cancel(id);
  find_next_timer();
}

void SimLoop::post(std::function<void()> work) {
  if (!alive_) return;
  if (core_.options.turn_max_us == 0 || core_.current != this) return posted_.push_back(std::move(work));
  if (posted_later_.empty())
    core_.in(core_.random.between(0, core_.options.turn_max_us), *this, SimEvent::turn, 0,
             [this] { std::ranges::move(std::exchange(posted_later_, {}), std::back_inserter(posted_)); });
  posted_later_.push_back(std::move(work));
}

void SimLoop::offload(std::function<void()> work, std::function<void()> done) {
  if (!alive_) return;
  complete_later(SimEvent::offload, [this, work = std::move(work), done = std::move(done)] {
    const std::int64_t before_us = host_.measures ? thread_cpu_us() : 0;
    work();
    if (host_.measures) host_.offloaded_us += thread_cpu_us() - before_us;
    if (done) done();
  });
}

void SimLoop::complete_later(SimEvent kind, std::function<void()> task) {
  if (core_.observer.handler) core_.observer.handler(host_.name, "disk completion");
  if (host_.disk_hangs || own_disk_hangs_)
    hung_.push_back(std::move(task));
  else
    core_.in(core_.io_delay_us(), *this, kind, 0, std::move(task));
}

void SimLoop::hang_disk(bool hangs) {
  host_.disk_hangs = hangs;
  own_disk_hangs_ = false;
  core_.fold(SimEvent::fault, number_, hangs);
  for (SimLoop* loop : core_.loops)
    if (&loop->host_ == &host_)
      for (auto& task : std::exchange(loop->hung_, {})) loop->complete_later(SimEvent::completion, std::move(task));
}

void SimLoop::hang_reads(bool hang) {
  host_.reads_hang = hang;
  for (SimLoop* loop : core_.loops)
    if (&loop->host_ == &host_) loop->follow_reads();
}

/// What completes at a loop that has ended is dropped.
void SimLoop::follow_reads() {
  static_cast<SimView&>(*disk_).hang_reads(alive_ && host_.reads_hang);
}

void SimLoop::at_turn_end(std::function<void()> work) {
  if (alive_) turn_end_.push_back(std::move(work));
}

void SimLoop::exec_later(caf::resumable* job) {
  if (alive_)
    jobs_.push_back(job);
  else
    discard_job(job);
}

void SimLoop::find_next_timer() {
  const auto due = wheel_.next_due_ms();
  next_timer_us_ = due ? *due * 1000 : INT64_MAX;
}

void SimLoop::call(const std::function<void()>& work) {
  try {
    work();
  } catch (const std::exception& error) {
    log::error("simulation", {{"node", host_.name}, {"loop", index_.value}}, "a callback of the loop threw: {}",
               error.what());
  }
}

template <class Work>
void SimLoop::measure(const char* name, Work&& work) {
  conditions().note_event();
  if (core_.observer.handler && name != kEventHandler) core_.observer.handler(host_.name, name);
  if (!host_.measures) return work();
  host_.offloaded_us = 0;
  const std::int64_t before_us = thread_cpu_us();
  work();
  const std::int64_t took_us = thread_cpu_us() - before_us - host_.offloaded_us;
  if (took_us > host_.longest.cpu_us) host_.longest = {took_us, name};
}

void SimLoop::turn() {
  run_turn([this] {
    for (const auto& work : std::exchange(posted_, {})) measure("posted function", [&] { call(work); });
    for (std::uint64_t resumes = jobs_.empty() ? 0 : 1 + core_.random.below(jobs_.size());
         resumes > 0 && !jobs_.empty(); --resumes) {
      const auto chosen = jobs_.begin() + static_cast<std::ptrdiff_t>(core_.random.below(jobs_.size()));
      caf::resumable* const job = *chosen;
      jobs_.erase(chosen);
      auto result = caf::resumable::done;
      measure(host_.measures || core_.observer.handler ? name_of(job) : "",
              [&] { result = job->resume(this, 1 + core_.random.below(kMostMessagesPerResume)); });
      switch (result) {
        case caf::resumable::resume_later:
          exec_later(job);
          break;
        case caf::resumable::done:
        case caf::resumable::awaiting_message:
          caf::intrusive_ptr_release(job);
          break;
        case caf::resumable::shutdown_execution_unit:
          break;
      }
    }
  });
}

void SimLoop::fire_timers() {
  run_turn([this] { measure("timer", [&] { wheel_.advance(core_.now_us / 1000); }); });
  find_next_timer();
}

void SimLoop::happen(const std::function<void()>& event) {
  run_turn([&] { measure(kEventHandler, event); });
}

void SimLoop::run_turn(const std::function<void()>& work) {
  const Turn turn(*this);
  call(work);
  const auto end_turn = [this] {
    while (!turn_end_.empty())
      for (const auto& each : std::exchange(turn_end_, {})) measure("end of an iteration", [&] { call(each); });
  };
  end_turn();
  call([this] { conditions().end_turn(); });
  end_turn();
  perhaps_lag();
}

/// Behind any turn, so also amid an exchange with other loops; and for about a fifth of the time, so that work gets
/// done.
void SimLoop::perhaps_lag() {
  constexpr std::uint64_t one_turn_in = 8;
  if (host_.most_lag_us == 0 || core_.now_us < next_lag_us_ || core_.random.below(one_turn_in) != 0) return;
  lags_until_us_ = core_.now_us + core_.random.between(0, host_.most_lag_us);
  next_lag_us_ = lags_until_us_ + core_.random.between(0, 4 * host_.most_lag_us);
}

void SimLoop::kill() {
  if (!std::exchange(alive_, false)) return;
  const Turn turn(*this);
  network_.kill();
  kill_actors();
  for (caf::resumable* const job : std::exchange(jobs_, {})) discard_job(job);
  core_.purge(*this);
  hung_.clear();
  follow_reads();
  posted_.clear();
  posted_later_.clear();
  turn_end_.clear();
  wheel_.clear();
  conditions().clear();
  find_next_timer();
}

}  // namespace braid
