// Braid, Apache-2.0.
//
// How subscriptions come into force: first all loops are told of the interest, so that whatever is published from then
// on reaches this router; then the keeper of retained messages is asked how far it has come; with its answer the
// subscription is put into the index. What comes meanwhile waits and goes the same way together, so a storm of
// subscriptions asks once for many. In a cluster the answer then waits until all nodes know of the subscription, and
// nothing else waits for that.
#include <algorithm>
#include <iterator>

#include "actors/routing/broker_names.hpp"
#include "actors/routing/router.hpp"
#include "codecs/mqtt/topic.hpp"

namespace braid {

namespace {
/// What a filter costs that comes into the index or leaves it.
constexpr std::size_t steps_per_change = 8;

/// Adds what other loops have to know of a filter that came or went.
void note(InterestChanged& news, std::string_view filter, const routing::InterestChange& change) {
  news.wildcard_first = news.wildcard_first || change.wildcard_first;
  if (change.first_level) news.first_levels.push_back(Bytes::copy(mqtt::first_level(filter)));
}

/// What stands in the index for a filter: of a shared one what its members share.
std::string_view indexed(std::string_view filter) {
  const auto shared = mqtt::split_shared(filter);
  return shared ? shared->filter : filter;
}
}  // namespace

// -- the order of changes ---------------------------------------------------------------------------------------------

const std::shared_ptr<Router::Changes>& Router::newest_changes() {
  auto& newest = changing_ ? waiting_ : changing_;
  if (!newest) newest = std::make_shared<Changes>();
  return newest;
}

void Router::change_later(std::function<void()> change, bool waits_for_all, bool of_members) {
  Changes& lot = *newest_changes();
  lot.may_be_passed = lot.may_be_passed && !of_members;
  lot.waits_for_all = lot.waits_for_all || waits_for_all;
  lot.changes.push_back([change = std::move(change)](std::uint64_t) { change(); });
  go_on_changing();
}

void Router::go_on_changing() {
  if (!changing_ || changing_->awaited != 0) return;
  if (std::exchange(changing_->wants_retained, false)) {
    ++changing_->awaited;
    const auto marked = [this](std::uint64_t as_of) {
      changing_->as_of = as_of;
      --changing_->awaited;
      go_on_changing();
    };
    ask(
        this, services_.retained, MarkRetained{}, [marked](const RetainedMarked& mark) { marked(mark.as_of); },
        [marked](const caf::error&) { marked(0); });
    return;
  }
  if (std::exchange(changing_->in_queue, true)) return;
  // Behind the batches of these very clients, and those whose retained messages the keeper's mark includes.
  const auto concerns = [this](const Waiting& batch) {
    const auto& sessions = changing_->sessions;
    return changing_->waits_for_all || !batch.is_batch || batch.retained ||
           std::find(sessions.begin(), sessions.end(), batch.source) != sessions.end();
  };
  auto at = queue_.end();
  const auto first = working_ || in_record_ ? std::next(queue_.begin()) : queue_.begin();
  while (at != first && !concerns(*std::prev(at))) --at;
  for (auto ahead = queue_.begin(); ahead != at; ++ahead) ahead->is_awaited = concerns(*ahead);
  queue_.insert(at, Waiting{[this] { return change_subscriptions(); }});
  work_off();
}

bool Router::change_subscriptions() {
  // What a batch that had its try has left is for the subscribers of before.
  if (!flush()) return false;
  for (auto& changes = changing_->changes; !changes.empty(); changes.pop_front()) {
    if (steps_ == 0) return false;
    changes.front()(changing_->as_of);
  }
  changing_ = std::exchange(waiting_, nullptr);
  go_on_changing();
  return true;
}

// -- changes ----------------------------------------------------------------------------------------------------------

void Router::announce(const Subscribe& request, InterestChanged& news) {
  for (const auto& [filter, options] : request.filters) {
    const auto wanted = indexed(filter.view());
    note(news, wanted, index_.announce(wanted));
  }
}

caf::result<Subscribed> Router::subscribe(const Subscribe& request) {
  InterestChanged news{loop().index(), true};
  announce(request, news);
  const Await awaited = awaited_for(request);
  const bool wants_mark = request.wants_retained && !services_.routes_across_nodes();
  if (changes_at_once() && news.empty() && !wants_mark && awaited == Await::nothing) return put(request, UINT64_MAX);
  const auto lot = newest_changes();
  lot->wants_retained = lot->wants_retained || wants_mark;
  if (request.subscriber) lot->sessions.push_back(request.subscriber.id());
  return put_when_known(
      lot, news,
      [this, request, wants_mark](std::uint64_t as_of) { return put(request, wants_mark ? as_of : UINT64_MAX); },
      awaited);
}

caf::result<Subscribed> Router::restore(const RestoreSubscriptions& request) {
  InterestChanged news{loop().index(), true};
  for (const Subscribe& each : *request.requests) announce(each, news);
  return put_when_known(
      newest_changes(), news,
      [this, request](std::uint64_t) {
        for (const Subscribe& each : *request.requests) put(each, 0);
        return Subscribed{};
      },
      Await::nothing);
}

caf::result<Subscribed> Router::put_when_known(std::shared_ptr<Changes> lot, const InterestChanged& news,
                                               std::function<Subscribed(std::uint64_t)> change, Await awaited) {
  const auto promise = std::make_shared<Promise<Subscribed>>(this);
  const auto later = promise->later();
  lot->changes.push_back([this, promise, change = std::move(change), awaited](std::uint64_t as_of) {
    if (awaited == Await::nothing) return promise->deliver(change(as_of));
    when_announced(awaited, [promise, reply = change(as_of)] { promise->deliver(reply); });
  });
  if (!news.empty()) lot->awaited += services_.routers.size();
  tell_interest(news, [this, lot] {
    --lot->awaited;
    go_on_changing();
  });
  go_on_changing();
  return later;
}

Subscribed Router::put(const Subscribe& request, std::uint64_t as_of) {
  Subscribed reply;
  reply.as_of = as_of;
  const auto slot = slot_for(request);
  spend(request.filters.size() * steps_per_change);
  for (const auto& [filter, options] : request.filters) {
    if (is_taken(filter.view(), slot)) {
      ++services_.metrics.mqtt_exclusive_refused;
      index_.withdraw(indexed(filter.view()));
      reply.refused.push_back(reply.existed.size());
      reply.existed.push_back(false);
      continue;
    }
    const bool replaced =
        put(filter.view(), routing::Posting(slot, options.qos, options.no_local, options.retain_as_published,
                                            options.subscription_identifier));
    if (!replaced) {
      announce_to_nodes(subscribers_[slot], filter.view(), true);
      tell_filter_watcher(subscribers_[slot], filter.view(), true);
      ++subscribers_[slot].subscriptions;
      ++services_.metrics.mqtt_subscriptions;
    }
    reply.existed.push_back(replaced);
  }
  release_if_unused(request.session, slot);
  return reply;
}

bool Router::is_taken(std::string_view filter, std::uint32_t slot) const {
  const auto group = mqtt::is_exclusive(filter) ? groups_.find(routing::SharedGroups::number_of(filter)) : std::nullopt;
  return group && groups_.any(*group, [slot](const routing::Posting& member) { return member.subscriber() != slot; });
}

bool Router::put(std::string_view filter, const routing::Posting& posting) {
  const auto shared = mqtt::split_shared(filter);
  if (!shared) return index_.put(filter, posting);
  const auto joined = groups_.join(filter, posting);
  // What is sent is a member's business; the index needs the group alone, and counts it once.
  if (joined.first)
    index_.put(shared->filter, routing::Posting(routing::SharedGroups::group_bit | joined.group, 2, false, false, 0));
  else
    index_.withdraw(shared->filter);
  return joined.existed;
}

Unsubscribed Router::unsubscribe(std::uint64_t session, const std::vector<Bytes>& filters) {
  Unsubscribed reply;
  const auto slot = slot_of(session);
  if (slot == nobody) {
    reply.existed.assign(filters.size(), false);
    return reply;
  }
  spend(filters.size() * steps_per_change);
  InterestChanged news{loop().index(), false};
  for (const auto& filter : filters) {
    const auto change = remove(filter.view(), slot);
    if (change.existed) {
      announce_to_nodes(subscribers_[slot], filter.view(), false);
      tell_filter_watcher(subscribers_[slot], filter.view(), false);
      --subscribers_[slot].subscriptions;
      --services_.metrics.mqtt_subscriptions;
    }
    reply.existed.push_back(change.existed);
    note(news, indexed(filter.view()), change.interest);
  }
  release_if_unused(session, slot);
  tell_interest(news, [] {});
  return reply;
}

void Router::forget(const ForgetSession& request) {
  if (changes_at_once()) return void(unsubscribe(request.session, request.filters));
  const auto is_shared = [](const Bytes& filter) { return mqtt::split_shared(filter.view()).has_value(); };
  change_later([this, request] { unsubscribe(request.session, request.filters); }, false,
               std::any_of(request.filters.begin(), request.filters.end(), is_shared));
}

routing::SubscriptionIndex::Unsubscribed Router::remove(std::string_view filter, std::uint32_t slot) {
  const auto shared = mqtt::split_shared(filter);
  if (!shared) return index_.unsubscribe(filter, slot);
  const auto left = groups_.leave(filter, slot);
  if (!left.last) return {left.existed, {}};
  return index_.unsubscribe(shared->filter, routing::SharedGroups::group_bit | left.group);
}

Rebound Router::rebind(const Rebind& request) {
  const auto slot = slot_of(request.session);
  if (slot == nobody) return {};
  auto& subscriber = subscribers_[slot];
  subscriber.actor = request.subscriber;
  subscriber.connected = request.connected;
  subscriber.busy = false;
  subscriber.node = NodeId{-1};
  return {};
}

void Router::tell_interest(const InterestChanged& news, const std::function<void()>& noted) {
  if (news.empty()) return;
  for (const auto& router : services_.routers)
    ask(
        this, router, news, [noted](const InterestNoted&) { noted(); }, [noted](const caf::error&) { noted(); });
}

// -- subscribers ------------------------------------------------------------------------------------------------------

std::uint32_t Router::slot_for(const Subscribe& request) {
  if (const auto known = slot_of(request.session); known != nobody) {
    // The shared subscriptions of a persistent session come without its actor.
    if (request.subscriber && is_lasting(request.session)) subscribers_[known].actor = request.subscriber;
    return known;
  }
  const std::uint32_t slot = subscribers_.take();
  subscribers_[slot].session = request.session;
  subscribers_[slot].client = request.client;
  subscribers_[slot].tenant = request.tenant;
  subscribers_[slot].actor = request.subscriber;
  subscribers_[slot].connected = request.connected;
  // Stored sessions and bindings come here again after each start, and are older than that.
  if (request.connected && request.client != kBoundQueuesClient) subscribers_[slot].since = loop().wall_clock();
  subscribers_[slot].is_remote = request.is_remote && !is_lasting(request.session);
  slots_.insert(high_half(request.session), low_half(request.session), slot);
  return slot;
}

void Router::release_if_unused(std::uint64_t session, std::uint32_t slot) {
  if (subscribers_[slot].subscriptions != 0) return;
  subscribers_.give(slot);
  slots_.erase(high_half(session), low_half(session));
}

}  // namespace braid
