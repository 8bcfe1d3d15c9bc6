// Braid, Apache-2.0.
#include "actors/tier/environment.hpp"

#include "runtime/waiting_threads.hpp"

namespace braid::tier {
namespace {

class RealPool final : public ThreadPool {
 public:
  explicit RealPool(std::size_t most_threads) : threads_(most_threads) {}
  void run(std::function<void()> work) override { threads_.run(std::move(work)); }

 private:
  WaitingThreads threads_;
};

class RealEnvironment final : public Environment {
  std::unique_ptr<ThreadPool> make_pool(std::size_t most_threads) override {
    return std::make_unique<RealPool>(most_threads);
  }
  std::unique_ptr<objects::Store> open_store(const StoreSetting& setting, objects::Patience patience) override {
    return objects::open_store(setting, patience);
  }
  bool wait_for(const Begin& begin, const std::atomic<bool>& stopping) override {
    struct Waiting {
      std::mutex mutex;
      std::condition_variable changed;
      bool is_done = false;
    };
    const auto waiting = std::make_shared<Waiting>();
    begin([waiting] {
      const std::lock_guard lock(waiting->mutex);
      waiting->is_done = true;
      waiting->changed.notify_one();
    });
    std::unique_lock lock(waiting->mutex);
    while (!waiting->changed.wait_for(lock, std::chrono::milliseconds(100), [&] { return waiting->is_done; }))
      if (stopping) return false;
    return true;
  }
  bool has_files() const override { return true; }
};

}  // namespace

Environment& real_environment() {
  static RealEnvironment environment;
  return environment;
}

}  // namespace braid::tier
