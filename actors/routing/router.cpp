// Braid, Apache-2.0.
#include "actors/routing/router.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

namespace braid {

Router::Router(caf::actor_config& config, Loop& loop, RoutingServices& services)
    : Pinned(config, loop), services_(services), index_(loop.random()), budget_(services.budget) {}

Router::behavior_type Router::make_behavior() {
  return {
      [this](const PublishBatch& batch) { publish(batch); },
      [this](const FindSubscribers& request) { return find_subscribers(request); },
      [this](const InterestChanged& change) {
        services_.interest.note(change);
        return InterestNoted{};
      },
      [this](const Subscribe& request) { return subscribe(request); },
      [this](const Unsubscribe& request) {
        return in_order<Unsubscribed>(
            request, [this](const Unsubscribe& change) { return unsubscribe(change.session, change.filters); });
      },
      [this](const ForgetSession& request) { forget(request); },
      [this](const Rebind& request) {
        return in_order<Rebound>(request, [this](const Rebind& change) { return rebind(change); });
      },
      [this](const MemberBusy& told) {
        if (const auto slot = slot_of(told.session); slot != nobody) subscribers_[slot].busy = told.busy;
      },
      [this](const Redispatch& request) {
        const auto promise = std::make_shared<Promise<Redispatched>>(this);
        const auto later = promise->later();
        const auto work = [this, request, promise] { redispatch(request, std::move(*promise)); };
        changes_at_once() ? work() : change_later(work);
        return later;
      },
      [this](const RestoreSubscriptions& request) { return restore(request); },
  };
}

void Router::enqueue(Waiting waiting) {
  queue_.push_back(std::move(waiting));
  work_off();
}

void Router::step_back() {
  yields_ = false;
  if (queue_.empty() || blocked_ || in_record_ || !queue_.front().is_batch) return;
  // With all of its flow that waits: what one read brought may be several batches.
  const auto flow = queue_.front().flow;
  const auto stop = std::find_if(queue_.begin(), queue_.end(), [](const Waiting& other) { return !other.is_batch; });
  std::list<Waiting> own;
  for (auto at = queue_.begin(); at != stop;) {
    const auto next = std::next(at);
    if (at->flow == flow) own.splice(own.end(), queue_, at);
    at = next;
  }
  queue_.splice(stop, own);
}

void Router::work_off() {
  // What is worked on may enqueue more.
  if (std::exchange(working_, true)) return;
  while (!queue_.empty() && !blocked_ && steps_ != 0) {
    if (queue_.front().work())
      queue_.pop_front();
    else if (yields_ && !in_record_)
      step_back();
  }
  working_ = false;
  if (in_record_)
    yields_ = true;
  else
    step_back();
  if (queue_.empty() || blocked_ || std::exchange(resumes_, true)) return;
  // Not by a message: the loop is to look at its sockets and other actors first.
  loop().post(guard([this] {
    resumes_ = false;
    go_on();
  }));
}

void Router::go_on() {
  steps_ = steps_per_turn;
  work_off();
}

RouterActor spawn_router(Loop& loop, RoutingServices& services) {
  return spawn_on<Router>(loop, services);
}

}  // namespace braid
