// Braid, Apache-2.0.
#include "actors/routing/router.hpp"

#include <algorithm>
#include <iterator>
#include <unordered_set>
#include <utility>

#include "model/portion.hpp"
#include "runtime/post_ahead.hpp"

namespace braid {

Router::Router(caf::actor_config& config, Loop& loop, RoutingServices& services)
    : Pinned(config, loop), services_(services), index_(loop.random()), budget_(services.budget) {}

Router::behavior_type Router::make_behavior() {
  return {
      [this](const PublishBatch& batch) { publish(batch); },
      [this](const FindSubscribers& request) { return find_subscribers(request); },
      [this](const ListSubscribers& request) { return list_subscribers(request); },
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
        return in_order<Rebound>(
            request, [this](const Rebind& change) { return rebind(change); }, true);
      },
      [this](const MemberBusy& told) {
        const auto slot = slot_of(told.session);
        if (slot == nobody) return;
        subscribers_[slot].busy = told.busy;
        subscribers_[slot].node = told.node;
        if (told.connected) subscribers_[slot].connected = *told.connected;
      },
      [this](const Redispatch& request) {
        const auto promise = std::make_shared<Promise<Redispatched>>(this);
        const auto later = promise->later();
        const auto work = [this, request, promise] { redispatch(request, std::move(*promise)); };
        changes_at_once() ? work() : change_later(work, true, false);
        return later;
      },
      [this](const RestoreSubscriptions& request) { return restore(request); },
      [this](const NoteDelivered& told) {
        for (const std::uint64_t name : told.names) services_.recent_names.add(name);
        services_.cluster_interest.flush();
        return DeliveredNoted{};
      },
      [this](const AnnounceSubscriptions&) { announce_subscriptions(); },
      [this](const DropShardSubscriptions& request) { drop_shard_subscriptions(request.done); },
      [this](const DeliverRetained& message) { deliver_retained(message); },
  };
}

void Router::enqueue(Waiting waiting) {
  queue_.push_back(std::move(waiting));
  work_off();
}

void Router::step_back() {
  yields_ = false;
  if (queue_.empty() || in_record_ || !queue_.front().is_batch) return;
  // With all of its flow that waits: what one read brought may be several batches.
  const auto flow = queue_.front().flow;
  const auto stop = std::find_if(queue_.begin(), queue_.end(), [](const Waiting& other) { return !other.is_batch; });
  std::list<Waiting> own;
  for (auto at = queue_.begin(); at != stop;) {
    const auto next = std::next(at);
    if (at->flow == flow) own.splice(own.end(), queue_, at);
    at = next;
  }
  if (stop == queue_.end()) return queue_.splice(stop, own);
  // What changes wait for may take seconds. Other batches get a try meanwhile, and go behind the changes when that was
  // not enough: so neither waits for a batch that does not concern it.
  if (std::none_of(own.begin(), own.end(), [](const Waiting& batch) { return batch.is_awaited; }))
    return queue_.splice(std::next(stop), own);
  if (changing_->may_be_passed) queue_.splice(stop, take_passing(stop, flow));
  queue_.splice(stop, own);
}

/// Retained messages behind the keeper's mark are for the new subscriptions, which will not find them by their look-up.
std::list<Router::Waiting> Router::take_passing(std::list<Waiting>::iterator changes, std::size_t flow) {
  std::list<Waiting> passing;
  std::unordered_set<std::size_t> staying{flow};
  for (auto next = std::next(changes); next != queue_.end();) {
    const auto at = next++;
    if (at->retained) staying.insert(at->flow);
    if (staying.contains(at->flow)) continue;
    at->is_awaited = false;
    passing.splice(passing.end(), queue_, at);
  }
  return passing;
}

void Router::work_off() {
  // What is worked on may enqueue more.
  if (std::exchange(working_, true)) return;
  const Waiting* stalled = nullptr;  // the first since anything was done: when it is in front again, all wait
  while (!queue_.empty() && &queue_.front() != stalled && steps_ != 0) {
    const bool is_done = queue_.front().work(), stalls = std::exchange(stalls_, false);
    stalled = !stalls ? nullptr : stalled ? stalled : &queue_.front();
    if (is_done)
      queue_.pop_front();
    else if (stalls || (yields_ && !in_record_))
      step_back();
    if (stalls) spend(queue_.size());
  }
  working_ = false;
  if (stalled && &queue_.front() == stalled) return;
  if (in_record_)
    yields_ = true;
  else
    step_back();
  if (queue_.empty() || std::exchange(resumes_, true)) return;
  // Not by a message: the loop is to look at its sockets and other actors first.
  post_ahead(loop(), guard([this] {
               resumes_ = false;
               go_on();
             }));
}

void Router::go_on() {
  steps_ = portion(steps_per_turn, 8);
  work_off();
}

RouterActor spawn_router(Loop& loop, RoutingServices& services) {
  return spawn_on<Router>(loop, services);
}

}  // namespace braid
