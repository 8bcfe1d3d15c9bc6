// Braid, Apache-2.0.
//
// A few threads for calls that wait for another machine. `Loop::offload` is not for those: its pool reads the journals,
// and a server that does not answer would take all of it.
#pragma once

#include <condition_variable>
#include <deque>
#include <functional>
#include <mutex>
#include <thread>
#include <vector>

namespace braid {

class WaitingThreads {
 public:
  /// None is started before there is work for it.
  explicit WaitingThreads(std::size_t most) : most_(most) {}

  /// From any thread. `work` must not throw. At the end what has begun is waited for, and the rest is dropped.
  void run(std::function<void()> work);

 private:
  void work_off(const std::stop_token& stop);

  const std::size_t most_;
  std::mutex mutex_;
  std::condition_variable_any has_work_;
  std::deque<std::function<void()>> queue_;
  std::size_t idle_ = 0;
  std::vector<std::jthread> threads_;  ///< last, so that they end first
};

}  // namespace braid
