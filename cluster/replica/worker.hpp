// Braid, Apache-2.0.
//
// Blocking work off the loop, one job at a time and in order.
#pragma once

#include <cassert>
#include <deque>
#include <optional>

#include "persistence/disk.hpp"
#include "runtime/loop.hpp"

namespace braid::cluster {

class Worker {
 public:
  /// `ended` runs behind each job, with its error if it had one.
  Worker(Loop& loop, std::function<void(const IoError*)> ended) : loop_(loop), ended_(std::move(ended)) {}
  Worker(const Worker&) = delete;
  Worker& operator=(const Worker&) = delete;

  /// `work` yields an IoResult and owns all that it uses; `done` gets the value, on the loop.
  template <class Work, class Done>
  void run(Work work, Done done) {
    if (!takes_jobs_) return;
    is_awaited_ = true;
    auto result = std::make_shared<decltype(work())>(Unexpected{IoError{IoErrc::failed, 0, "out of memory"}});
    waiting_.push_back({[result, work = std::move(work)]() mutable { *result = work(); },
                        [result, done = std::move(done)]() mutable -> const IoError* {
                          if (!*result) return &result->error();
                          done(std::move(**result));
                          return nullptr;
                        }});
    start_next_job();
  }

  /// The same on an idle worker, for a job that nobody waits for: it sees no ticks until another stands behind it.
  template <class Work, class Done>
  void run_unawaited(Work work, Done done) {
    assert(is_idle());
    run(std::move(work), std::move(done));
    is_awaited_ = false;
  }

  /// Drops what waits, and takes nothing until `resume`. The job that runs ends as usual.
  void suspend() {
    takes_jobs_ = false;
    waiting_.clear();
  }
  void resume() { takes_jobs_ = true; }
  /// The same, but of the job that runs nobody hears.
  void abandon() {
    suspend();
    alive_.reset();
  }

  bool is_idle() const { return !is_busy_; }
  /// Yields how many ticks the job that runs has seen. Ticks, since a process that was paused has no slow disk.
  std::uint64_t count_tick() { return is_busy_ && is_awaited_ ? ++busy_ticks_ : 0; }

 private:
  struct Job {
    std::function<void()> work;
    std::function<const IoError*()> done;
  };
  void start_next_job();

  Loop& loop_;
  std::function<void(const IoError*)> ended_;
  std::deque<Job> waiting_;
  std::shared_ptr<bool> alive_ = std::make_shared<bool>();
  std::uint64_t busy_ticks_ = 0;
  bool is_busy_ = false, is_awaited_ = false, takes_jobs_ = true;
};

}  // namespace braid::cluster
