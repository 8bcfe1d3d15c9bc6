// Braid, Apache-2.0.
//
// The fetches of a connection, which are at work one after the other (fetch_work.hpp), and the memory that it keeps
// while they wait.
#include <algorithm>

#include "actors/kafka/fetch_work.hpp"
#include "actors/kafka/session.hpp"

namespace braid::kafka {

void Session::enqueue_fetch(std::shared_ptr<FetchWork> fetch) {
  fetches_.push_back(std::move(fetch));
  start_fetch();
}

/// One at a time: their answers are in order anyway, a partition parks one read of a session, and what a slow client
/// has not taken yet must not grow by another answer.
void Session::start_fetch() {
  if (fetching_ || fetches_.empty() || ended_ || !has_stream()) return;
  if (stream().unsent_bytes() > services_.settings.limits.max_send_buffer_bytes && !draining_) return;
  if (muted_for_ms() > 0 && !draining_) return;
  fetching_ = true;
  const std::shared_ptr<FetchWork> fetch = fetches_.front();
  fetch->start();
}

void Session::fetch_finished() {
  fetching_ = false;
  fetches_.pop_front();
  count_fetch(quiet_fetch_.get());
  start_fetch();
}

void Session::count_fetch(const FetchWork* fetch) {
  fetch_bytes_ = fetch ? fetch->memory_bytes() : 0;
  count_kept();
}

void Session::count_kept() {
  kept_.set(this, fetch_bytes_ + client_id_.size() + standing_bytes_, [this] {
    if (standing_bytes_ > std::max(fetch_bytes_, client_id_.size()))
      return disconnect("memory budget exceeded, and a pending request of this client uses a large share");
    if (client_id_.size() > fetch_bytes_) return disconnect("memory budget exceeded, and the client id is very long");
    quiet_fetch_.reset();
    if (fetching_)
      fetches_.front()->give_up();
    else
      count_fetch(nullptr);
  });
}

}  // namespace braid::kafka
