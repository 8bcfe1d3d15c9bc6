// Braid, Apache-2.0.
#include "runtime/uv/own_threads.hpp"

#include <cassert>
#include <system_error>

#include "runtime/uv/uv_loop.hpp"

namespace braid {

struct OwnThreads::Worker {
  Worker() { uv_sem_init(&bell, 0); }
  ~Worker() {
    uv_sem_post(&bell);  // with nothing to do, it ends
    if (thread.joinable()) thread.join();
    uv_sem_destroy(&bell);
  }
  void serve(UvLoop& loop) {
    for (uv_sem_wait(&bell); completion; uv_sem_wait(&bell)) {
      work();
      loop.push_remote(std::move(completion));
    }
  }

  uv_sem_t bell;
  /// These two are the thread's from the bell until the loop has the completion, which is made beforehand: an answer
  /// must not fail for want of memory.
  std::function<void()> work;
  std::unique_ptr<RemoteQueue::Item> completion;
  std::function<void()> done;  ///< empty: it is idle
  std::thread thread;
};

OwnThreads::OwnThreads(UvLoop& loop, std::size_t most) : loop_(loop), most_(most) {}
OwnThreads::~OwnThreads() = default;

OwnThreads::Worker* OwnThreads::find_idle() try {
  for (const auto& worker : workers_)
    if (!worker->done) return worker.get();
  if (joined_ || workers_.size() == most_) return nullptr;
  auto worker = std::make_unique<Worker>();
  worker->thread = std::thread(&Worker::serve, worker.get(), std::ref(loop_));
  return workers_.emplace_back(std::move(worker)).get();
} catch (const std::system_error&) {
  return nullptr;  // the system gives no more threads
}

void OwnThreads::offload(std::function<void()> work, std::function<void()> done) {
  assert(loop_.may_touch() && done);
  Worker* const worker = find_idle();
  if (!worker) return loop_.offload(std::move(work), std::move(done));
  worker->completion = std::make_unique<RemoteQueue::Item>();
  worker->completion->work = [this, worker] { complete(worker); };
  worker->work = std::move(work);
  worker->done = std::move(done);
  uv_sem_post(&worker->bell);
}

void OwnThreads::complete(Worker* worker) {
  if (joined_) return;
  worker->work = nullptr;
  loop_.call(std::exchange(worker->done, nullptr), "completion");
}

void OwnThreads::join() {
  joined_ = true;
  std::exchange(workers_, {}).clear();
}

}  // namespace braid
