// Braid, Apache-2.0.
//
// What a router tells the other nodes of its subscriptions (actors/log/interest/), and which of them go with the
// common shard.
#include "actors/log/interest/common_shard.hpp"
#include "actors/routing/offer.hpp"
#include "actors/routing/router.hpp"

namespace braid {

Router::Await Router::awaited_for(const Subscribe& request) const {
  if (!services_.cluster_interest.has_begun() || request.is_resumed) return Await::nothing;
  // What a service host restores was confirmed before, and its clients wait for it.
  if (request.client == kBoundQueuesClient)
    return services_.shard_life.has_loaded() ? Await::common_shard : Await::nothing;
  const bool is_promised = is_lasting(request.session) || request.is_remote || !services_.cluster_interest.is_cut_off();
  return is_promised ? Await::nodes : Await::nothing;
}

void Router::when_announced(Await awaited, const std::function<void()>& then) {
  if (awaited == Await::nodes) return services_.cluster_interest.when_in_force(guard(then));
  interest::when_common_filters_apply(services_, guard(then));
}

void Router::announce_to_nodes(const Subscriber& subscriber, std::string_view filter, bool is_added) {
  if (!services_.cluster_interest.has_begun()) return;
  using interest::Owner;
  const auto shared = mqtt::split_shared(filter);
  const Owner owner = shared || subscriber.client == kBoundQueuesClient ? Owner::of(services_.common_shard())
                      : is_lasting(subscriber.session) ? Owner::of(shard_of(queue_of_session(subscriber.session)))
                                                       : Owner::of(NodeId{services_.settings.node_id});
  services_.cluster_interest.announce(owner, shared ? shared->filter : filter, is_added);
}

void Router::each_subscription(const std::function<void(const Subscriber&, std::string_view)>& visit) const {
  const auto visit_all = [&](std::string_view filter, std::span<const routing::Posting> postings) {
    for (const routing::Posting& posting : postings)
      if ((posting.subscriber() & routing::SharedGroups::group_bit) == 0)
        visit(subscribers_[posting.subscriber()], filter);
  };
  index_.each_filter(visit_all);
  groups_.each(visit_all);
}

void Router::announce_subscriptions() {
  services_.cluster_interest.begin();
  each_subscription([this](const Subscriber& it, std::string_view filter) { announce_to_nodes(it, filter, true); });
}

void Router::tell_filter_watcher(const Subscriber& subscriber, std::string_view filter, bool is_added) const {
  if (!filter_watcher_) return;
  const auto shared = mqtt::split_shared(filter);
  filter_watcher_({shared ? shared->filter : filter, subscriber.client, subscriber.tenant, is_added});
}

void Router::set_filter_watcher(FilterWatcher watcher) {
  filter_watcher_ = std::move(watcher);
  each_subscription([this](const Subscriber& it, std::string_view filter) { tell_filter_watcher(it, filter, true); });
}

void watch_filters(const RouterActor& router, FilterWatcher watcher) {
  Router& it = *static_cast<Router*>(caf::actor_cast<caf::abstract_actor*>(router));
  it.loop().post(it.guard([&it, watcher = std::move(watcher)] { it.set_filter_watcher(watcher); }));
}

void Router::drop_shard_subscriptions(const std::function<void()>& dropped) {
  const auto goes = [this](const routing::Posting& posting, bool is_shared) {
    if ((posting.subscriber() & routing::SharedGroups::group_bit) != 0) return false;
    const Subscriber& it = subscribers_[posting.subscriber()];
    if (is_lasting(it.session)) return is_shared;  // The registry removes the others, when their shard moves.
    return it.is_remote || it.client == kBoundQueuesClient || !it.connected || !it.actor ||
           caf::actor_cast<caf::abstract_actor*>(it.actor)->getf(caf::abstract_actor::is_cleaned_up_flag);
  };
  const auto drop = [this, goes, dropped] {
    const auto drop_filter = [&](std::string_view filter, std::span<const routing::Posting> postings) {
      for (const routing::Posting& posting : postings)
        if (goes(posting, mqtt::is_shared(filter)))
          change_later([this, session = subscribers_[posting.subscriber()].session,
                        text = std::string(filter)] { unsubscribe(session, {Bytes::copy(text)}); },
                       false, true);
    };
    index_.each_filter(drop_filter);
    groups_.each(drop_filter);
    change_later(dropped, false, true);
  };
  // The removals wait behind this change, so the index stays as it is while it is walked.
  change_later(drop, true, true);
}

}  // namespace braid
