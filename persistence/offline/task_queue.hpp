// Braid, Apache-2.0.
//
// Takes the place of an event loop for a journal that a command opens while no broker runs.
#pragma once

#include <deque>
#include <functional>
#include <utility>

namespace braid::offline {

class TaskQueue {
 public:
  void add(std::function<void()> task) { tasks_.push_back(std::move(task)); }

  /// Runs the tasks in order, including those that they add, until none is left.
  void run_all() {
    while (!tasks_.empty()) {
      const std::function<void()> task = std::move(tasks_.front());
      tasks_.pop_front();
      task();
    }
  }

 private:
  std::deque<std::function<void()>> tasks_;
};

}  // namespace braid::offline
