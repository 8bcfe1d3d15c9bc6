// Braid, Apache-2.0.
#include "actors/extensions/own_thread.hpp"

#include <pthread.h>

#include <condition_variable>
#include <thread>

#include "actors/hooks/extension.hpp"
#include "runtime/holding_network.hpp"
#include "runtime/loop.hpp"

namespace braid {
namespace {

constexpr std::int64_t kStartThreadAgainMs = 1000;

/// Of the process.
struct LivingThreads {
  bool were_any = false;
  std::mutex mutex;
  std::condition_variable one_has_ended;
  std::size_t count = 0;
};
LivingThreads& living_threads() {
  static auto* const all = new LivingThreads;  // never destroyed: the last of them may outlive `main`
  return *all;
}

}  // namespace

struct OwnThread::Shared : std::enable_shared_from_this<Shared> {
  void wake_thread() {
    if (!loop) return;
    // A node that may have a successor reads from no client, and nor does it begin anything at another system.
    if (auto& network = static_cast<HoldingNetwork&>(loop->network()); network.holds_back())
      return network.when_read_on([weak = weak_from_this()] {
        if (const auto self = weak.lock()) self->wake_thread();
      });
    {
      const std::lock_guard lock(mutex);
      released = works.size();
    }
    if (is_started) return has_work.notify_one();
    LivingThreads& living = living_threads();
    try {
      const std::lock_guard lock(living.mutex);
      std::thread([self = shared_from_this(), &living]() mutable {
        ::pthread_setname_np(::pthread_self(), "braid-extension");
        std::exchange(self, nullptr)->work_off();
        const std::lock_guard ended(living.mutex);
        --living.count;
        living.one_has_ended.notify_all();
      }).detach();
      ++living.count;
      living.were_any = true;
      is_started = true;
    } catch (const std::system_error& refusal) {
      owner->say(log::Level::warning, std::string("cannot create its thread: ") + refusal.what());
      loop->after(kStartThreadAgainMs, [self = shared_from_this()] { self->wake_thread(); });
    }
  }

  void work_off() {
    std::unique_lock lock(mutex);
    for (;;) {
      has_work.wait(lock, [this] { return !loop || released != 0; });
      if (!loop) break;
      std::function<void()> work = std::move(works.front());
      works.pop_front();
      --released;
      lock.unlock();
      owner->attempt(work);
      work = nullptr;
      lock.lock();
      if (loop) loop->post([self = shared_from_this()] { self->finish_first(); });
    }
    lock.unlock();
    works.clear();
    while (!held.empty()) held.pop_back();
  }

  void finish_first() {
    if (!loop) return;
    const std::function<void()> done = std::move(dones.front());
    dones.pop_front();
    if (const Finish alive = finish; done) alive(done);
  }

  std::shared_ptr<Extension> owner;
  // The loop's alone.
  Finish finish;
  std::deque<std::function<void()>> dones;
  bool is_started = false;

  std::mutex mutex;
  std::condition_variable has_work;
  Loop* loop = nullptr;  ///< null when it is closed; only the loop writes it
  std::deque<std::function<void()>> works;
  std::size_t released = 0;  ///< so many of them may begin
  std::vector<std::shared_ptr<void>> held;
};

OwnThread::OwnThread(Loop& loop, std::shared_ptr<Extension> owner, Finish finish)
    : shared_(std::make_shared<Shared>()) {
  shared_->owner = std::move(owner);
  shared_->finish = std::move(finish);
  shared_->loop = &loop;
}

void OwnThread::run(std::function<void()> work, std::function<void()> done) {
  if (!shared_->loop) return;
  shared_->dones.push_back(std::move(done));
  // Not from within the extension's call: the thread that wakes up may take the core, and the call would seem slow.
  shared_->loop->post([shared = shared_] { shared->wake_thread(); });
  const std::lock_guard lock(shared_->mutex);
  shared_->works.push_back(std::move(work));
}

void OwnThread::hold(std::shared_ptr<void> object) {
  const std::lock_guard lock(shared_->mutex);
  if (shared_->loop) shared_->held.push_back(std::move(object));
}

void OwnThread::close() {
  if (!shared_->loop) return;
  {
    const std::lock_guard lock(shared_->mutex);
    shared_->loop = nullptr;
  }
  shared_->has_work.notify_one();
  shared_->finish = nullptr;
  std::exchange(shared_->dones, {}).clear();
}

bool await_own_threads(std::int64_t most_ms) {
  LivingThreads& living = living_threads();
  std::unique_lock lock(living.mutex);
  living.one_has_ended.wait_for(lock, std::chrono::milliseconds(most_ms), [&] { return living.count == 0; });
  return living.were_any;
}

}  // namespace braid
