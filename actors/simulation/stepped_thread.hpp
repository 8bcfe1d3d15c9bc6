// Braid, Apache-2.0.
//
// A real thread for code that blocks. It runs only while the thread that has resumed it waits, so the seed still
// decides everything.
#pragma once

#include <condition_variable>
#include <functional>
#include <mutex>
#include <thread>

namespace braid::simulation {

class SteppedThread {
 public:
  /// `work` begins at the first `resume`. It must have finished before the destructor runs.
  explicit SteppedThread(std::function<void()> work)
      : thread_([this, work = std::move(work)] {
          std::unique_lock lock(mutex_);
          changed_.wait(lock, [this] { return is_running_; });
          lock.unlock();
          work();
          lock.lock();
          has_finished_ = true;
          is_running_ = false;
          changed_.notify_one();
        }) {}

  /// Runs the thread until it suspends itself or finishes.
  void resume() {
    if (!has_finished_) hand_over(true);
  }
  /// Only the thread itself calls this.
  void suspend() { hand_over(false); }
  bool has_finished() const { return has_finished_; }

 private:
  void hand_over(bool to_thread) {
    std::unique_lock lock(mutex_);
    is_running_ = to_thread;
    changed_.notify_one();
    changed_.wait(lock, [&] { return is_running_ != to_thread; });
  }

  std::mutex mutex_;
  std::condition_variable changed_;
  bool is_running_ = false, has_finished_ = false;
  std::jthread thread_;  ///< It is last, so that it starts when the rest exists.
};

}  // namespace braid::simulation
