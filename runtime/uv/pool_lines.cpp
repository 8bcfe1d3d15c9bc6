// Braid, Apache-2.0.
#include "runtime/uv/pool_lines.hpp"

#include <algorithm>

#include "runtime/freed_memory.hpp"
#include "runtime/uv/uv_loop.hpp"

namespace braid {
namespace {

/// Four for each of the loop's threads there, which so have work while the loop is busy.
constexpr std::size_t kMostInPoolOfKind = 16;

}  // namespace

void PoolLines::offload(std::function<void()> work, std::function<void()> done) {
  Line& line = lines_[work.target_type()];
  line.waiting.push_back({*this, line, std::move(work), std::move(done)});
  begin_next(line);
}

void PoolLines::begin_next(Line& line) {
  if (line.waiting.empty() || line.in_pool.size() == kMostInPoolOfKind) return;
  Job& job = line.waiting.front();
  line.in_pool.splice(line.in_pool.end(), line.waiting, line.waiting.begin());
  job.uv.data = &job;
  uv_queue_work(
      loop_.uv(), &job.uv,
      [](uv_work_t* uv) {
        watch_heap_of_this_thread();
        static_cast<Job*>(uv->data)->work();
      },
      [](uv_work_t* uv, int) {
        Job& finished = *static_cast<Job*>(uv->data);
        finished.lines.finish(finished);
      });
}

void PoolLines::finish(Job& job) {
  std::list<Job> finished, &in_pool = job.line.in_pool;
  finished.splice(finished.end(), in_pool, std::ranges::find_if(in_pool, [&](const Job& it) { return &it == &job; }));
  begin_next(job.line);
  if (job.done && !loop_.stopped()) loop_.call(job.done, "completion");
}

}  // namespace braid
