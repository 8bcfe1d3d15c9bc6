// Braid, Apache-2.0.
#include "runtime/waiting_threads.hpp"

namespace braid {

void WaitingThreads::run(std::function<void()> work) {
  const std::lock_guard lock(mutex_);
  queue_.push_back(std::move(work));
  if (idle_ < queue_.size() && threads_.size() < most_)
    threads_.emplace_back([this](const std::stop_token& stop) { work_off(stop); });
  has_work_.notify_one();
}

void WaitingThreads::work_off(const std::stop_token& stop) {
  std::unique_lock lock(mutex_);
  while (true) {
    ++idle_;
    has_work_.wait(lock, stop, [this] { return !queue_.empty(); });
    --idle_;
    if (stop.stop_requested()) return queue_.clear();
    const std::function<void()> work = std::move(queue_.front());
    queue_.pop_front();
    lock.unlock();
    work();
    lock.lock();
  }
}

}  // namespace braid
