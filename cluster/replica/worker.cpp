// Braid, Apache-2.0.
//
// The next job starts only when the owner has heard of this one: after a failure it wants none.
#include "cluster/replica/worker.hpp"

namespace braid::cluster {

void Worker::start_next_job() {
  if (is_busy_ || waiting_.empty()) return;
  is_busy_ = true;
  busy_ticks_ = 0;
  Job job = std::move(waiting_.front());
  waiting_.pop_front();
  loop_.offload(
      [work = std::move(job.work)] {
        try {
          work();
        } catch (const std::bad_alloc&) {
          // Its result says so already.
        }
      },
      [this, alive = std::weak_ptr(alive_), done = std::move(job.done)] {
        if (alive.expired()) return;
        ended_(done());
        is_busy_ = false;
        start_next_job();
      });
}

}  // namespace braid::cluster
