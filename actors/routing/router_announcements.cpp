// Braid, Apache-2.0.
//
// What a router tells the other nodes of its subscriptions (actors/log/interest/), and which of them go with the
// shards.
#include "actors/routing/offer.hpp"
#include "actors/routing/router.hpp"

namespace braid {
namespace {

using AnnouncingMode = interest::ClusterInterest::Mode;

/// The bindings of amq.topic and the shared subscriptions of clean sessions move with the shards.
constexpr ShardId kShardOfBindings{0};

}  // namespace

bool Router::awaits_nodes(const Subscribe& request) const {
  if (services_.cluster_interest.mode() == AnnouncingMode::off) return false;
  // What a data node restores was confirmed before, and its clients wait for it.
  if (request.client == kBoundQueuesClient || request.is_remote) return services_.shard_life.has_loaded();
  return is_lasting(request.session) || !services_.cluster_interest.is_cut_off();
}

void Router::announce_to_nodes(const Subscriber& subscriber, std::string_view filter, bool is_added) {
  if (!subscriber.is_announced) return;
  using interest::Owner;
  const auto shared = mqtt::split_shared(filter);
  const Owner owner = is_lasting(subscriber.session) ? Owner::of(shard_of(queue_of_session(subscriber.session)))
                      : shared || subscriber.client == kBoundQueuesClient
                          ? Owner::of(kShardOfBindings)
                          : Owner::of(NodeId{services_.settings.node_id});
  services_.cluster_interest.announce(owner, shared ? shared->filter : filter, is_added);
}

void Router::announce_to_nodes(const InterestChanged& news) {
  interest::ClusterInterest& cluster = services_.cluster_interest;
  if (cluster.mode() != AnnouncingMode::first_levels) return;
  for (const auto owner :
       {interest::Owner::of(kShardOfBindings), interest::Owner::of(NodeId{services_.settings.node_id})}) {
    if (news.wildcard_first) cluster.announce(owner, "#", news.interested);
    for (const Bytes& level : news.first_levels) cluster.announce(owner, level.str() + "/#", news.interested);
  }
}

void Router::drop_shard_subscriptions(const std::function<void()>& dropped) {
  const auto goes = [this](const routing::Posting& posting) {
    if ((posting.subscriber() & routing::SharedGroups::group_bit) != 0) return false;
    const Subscriber& it = subscribers_[posting.subscriber()];
    return is_lasting(it.session) || it.is_remote || it.client == kBoundQueuesClient || !it.connected || !it.actor ||
           caf::actor_cast<caf::abstract_actor*>(it.actor)->getf(caf::abstract_actor::is_cleaned_up_flag);
  };
  const auto drop = [this, goes, dropped] {
    const auto drop_filter = [&](std::string_view filter, std::span<const routing::Posting> postings) {
      for (const routing::Posting& posting : postings)
        if (goes(posting))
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

void Router::announce_first_levels() {
  services_.cluster_interest.begin(AnnouncingMode::first_levels);
  InterestChanged all{loop().index(), true, index_.has_wildcard_first()};
  index_.each_first_level([&](std::string_view level) { all.first_levels.push_back(Bytes::copy(level)); });
  announce_to_nodes(all);
}

}  // namespace braid
