// Braid, Apache-2.0.
#include "runtime/uv/pool_lines.hpp"

#include <algorithm>
#include <atomic>
#include <cstdlib>

#include "runtime/freed_memory.hpp"
#include "runtime/uv/uv_loop.hpp"

namespace braid {
namespace {

/// Four for each of the loop's threads there, which so have work while the loop is busy.
constexpr std::size_t kMostInPoolOfKind = 16;
/// The catalog has two jobs of one kind, for its log and its tables. Handshakes and passwords have one each.
constexpr std::size_t kMostSparesOfKind = 2, kSpares = 8;

std::atomic<int> jobs_in_pool = 0;  ///< of all loops, at work or waiting

bool is_pool_full() {
  static const char* const told = std::getenv("UV_THREADPOOL_SIZE");  // by NodeRuntime, if by nobody else
  static const int threads = told ? std::atoi(told) : 4;
  return jobs_in_pool >= threads;
}

}  // namespace

PoolLines::PoolLines(UvLoop& loop) : loop_(loop), spares_(loop, kSpares) {}

void PoolLines::Job::run() const {
  watch_heap_of_this_thread();
  work();
}

void PoolLines::join() {
  spares_.join();
  lines_.clear();
}

void PoolLines::offload(std::function<void()> work, std::function<void()> done) {
  Line& line = lines_[work.target_type()];
  line.waiting.push_back({*this, line, std::move(work), std::move(done)});
  begin_next(line);
}

void PoolLines::begin_next(Line& line) {
  if (line.waiting.empty() || line.begun.size() == kMostInPoolOfKind) return;
  Job& job = line.waiting.front();
  line.begun.splice(line.begun.end(), line.waiting, line.waiting.begin());
  const bool needs_spare = line.begun.size() <= kMostSparesOfKind && is_pool_full();
  if (!needs_spare || !give_to_spare(job)) give_to_pool(job);
}

bool PoolLines::give_to_spare(Job& job) try {
  if (!spares_.has_idle()) return false;
  spares_.offload([&job] { job.run(); }, [this, &job] { finish(job); });
  return true;
} catch (const std::bad_alloc&) {
  return false;
}

void PoolLines::give_to_pool(Job& job) {
  ++jobs_in_pool;
  job.uv.data = &job;
  uv_queue_work(
      loop_.uv(), &job.uv,
      [](uv_work_t* uv) {
        static_cast<Job*>(uv->data)->run();
        --jobs_in_pool;
      },
      [](uv_work_t* uv, int) {
        Job& finished = *static_cast<Job*>(uv->data);
        finished.lines.finish(finished);
      });
}

void PoolLines::finish(Job& job) {
  std::list<Job> finished, &begun = job.line.begun;
  finished.splice(finished.end(), begun, std::ranges::find_if(begun, [&](const Job& it) { return &it == &job; }));
  begin_next(job.line);
  if (job.done && !loop_.stopped()) loop_.call(job.done, "completion");
}

}  // namespace braid
