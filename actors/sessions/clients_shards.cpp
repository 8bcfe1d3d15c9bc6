// Braid, Apache-2.0.
//
// A shard is attached to the registry for one leader epoch (actors/core/shard_life.hpp). It passes these
// steps after its sessions are subscribed:
//
//   loaded   The other nodes are told of it, and their proxies attach the connections.
//   open     The reachable nodes have done so. Its interest is announced, and it takes messages.
//   whole    Every node has done so, or is fenced. It grants claims, publishes wills and ends sessions.
#include <algorithm>

#include "actors/sessions/client_registry.hpp"
#include "model/internal_topics.hpp"
#include "model/portion.hpp"

namespace braid::mqtt {

void Registry::follow_shard(ShardId id) {
  const ShardLife& life = services_.shard_lives.of(id);
  if (shards_[id.value] && shards_[id.value]->epoch->has_ended()) detach_shard(id);
  if (const Shard* const shard = shards_[id.value].get()) {
    if (shard->intake && !life.takes_requests()) shard->intake->intake = delivery::SubscriberShard::Intake::none;
  } else if (life.is_here() && !life.leadership()->has_ended() && !leaving_.contains(id)) {
    attach_shard(id);
  }
}

void Registry::attach_shard(ShardId id) {
  const TopicRef topic = services_.directory.find(kSessionsTopic);
  const auto is_its = [id](const PartitionPlacement& each) { return each.shard == id; };
  if (!topic || std::ranges::none_of(topic->partitions, is_its)) return;
  follow_start();
  ShardLife& life = services_.shard_lives.of(id);
  Shard& shard = *(shards_[id.value] = std::make_shared<Shard>());
  shard.id = id;
  shard.partition = std::ranges::find_if(topic->partitions, is_its)->id;
  shard.epoch = life.leadership();
  shard.serving_since = loop().wall_clock();
  shard.holds_up_start = shard.epoch->is_initial && start_.is_reading;
  life.wait_in_drain_for(
      [&shard, &life] {
        if (life.takes_requests()) return shard.wills_under_way == 0;
        return shard.gathered.bytes == 0 && shard.log->is_idle() && (!shard.intake || shard.intake->admissions == 0);
      },
      life.epoch());
  load(shard);
}

void Registry::detach_shard(ShardId id) {
  const ShardRef shard = std::move(shards_[id.value]);
  services_.cluster_interest.give_up(id);
  services_.session_shards.erase(id);
  shard->retry = {};
  shard->log.reset();
  shard->gathered = {};
  shard->opened.clear();
  storing_.set(storing_.bytes() - shard->storing_bytes);
  opening_ -= shard->opening;
  if (shard->opening != 0) loop().post(guard([this] { let_in(); }));
  tell_if_wills_are_out();
  leaving_.insert(id);
  take_apart(shard);
}

void Registry::take_apart(const ShardRef& shard) {
  constexpr std::size_t kAtOnce = 500;
  for (const auto& [number, session] : std::exchange(shard->ended, {})) forget_own_filters(*session);
  for (std::size_t spent = 0; spent < portion(kAtOnce) && !shard->clients.empty(); ++spent) {
    const auto entry = shard->clients.extract(shard->clients.begin());
    const Lasting* const session = entry.mapped().session.get();
    if (!session) continue;
    spent += session->filters.size();
    forget_own_filters(*session);
    if (session->is_away) count_away(-1);
    --services_.lasting_sessions->all;
    --services_.metrics.mqtt_sessions;
  }
  // The router answers after all earlier changes.
  ask(
      this, services_.routers[loop().index().value], braid::Unsubscribe{},
      [this, shard](const Unsubscribed&) {
        if (!shard->clients.empty()) return take_apart(shard);
        leaving_.erase(shard->id);
        follow_shard(shard->id);
      },
      [](const caf::error&) {});  // The router ends only with the node.
}

/// The shared ones stay with the common shard, until the next leader has reported its members.
void Registry::forget_own_filters(const Lasting& session) {
  constexpr std::size_t kFiltersOfRequest = 500;
  ForgetSession request{session.number, {}};
  const auto send_request = [&] {
    if (!request.filters.empty())
      send(services_.routers[loop().index().value], std::exchange(request, {session.number, {}}));
  };
  session.filters.all_of([&](std::string_view filter) {
    if (!is_shared(filter)) request.filters.push_back(Bytes::copy(filter));
    if (request.filters.size() == kFiltersOfRequest) send_request();
    return true;
  });
  send_request();
}

void Registry::await_nodes(Shard& shard) {
  interest::ClusterInterest& cluster = services_.cluster_interest;
  if (shard.epoch->is_over()) return;
  if (cluster.own_life() == 0) {
    shard.retry = when([&cluster] { return cluster.own_life() != 0; }, [this, &shard] { await_nodes(shard); });
    return;
  }
  const auto loaded = services_.session_shards[shard.id] =
      std::make_shared<SessionShard>(shard.epoch, cluster.draw_life());
  last_token_ = std::max(last_token_, cluster.own_life() << 40);
  cluster.note_loaded({shard.id, shard.epoch->epoch, loaded->life});
  services_.session_shard_loaded.tell(shard.id);
  shard.retry = when([this, &shard] { return progress_of(shard) != calls::Reattachment::Progress::none; },
                     [this, &shard] { report_members(shard); }, calls::Reattachment::kAwaitReachableMs);
}

calls::Reattachment::Progress Registry::progress_of(const Shard& shard) {
  // A node that has started alone has had no leader before it.
  if (shard.epoch->is_initial) return calls::Reattachment::Progress::all;
  if (shard.epoch->is_over()) return calls::Reattachment::Progress::none;
  return services_.session_shards.at(shard.id)->reattachment.look(services_);
}

void Registry::report_members(Shard& shard) {
  if (shard.epoch->is_over()) return;
  const std::uint64_t life = services_.session_shards.at(shard.id)->life;
  const auto announced = in_epoch(shard, [this, &shard, life] {
    open_shard(shard, {shard.id, shard.epoch->epoch, life});
  });
  ask(
      this, services_.share_link, ReportMembers{shard.id, life}, [announced](const MembersAnnounced&) { announced(); },
      [](const caf::error&) {});
}

void Registry::open_shard(Shard& shard, const interest::ShardLoad& load) {
  shard.intake = services_.subscriber_shards->open({load.shard, load.life}, shard.epoch);
  follow_shard(shard.id);
  services_.cluster_interest.open_shard(load);
  shard.opened.open(loop());
  if (!shard.holds_up_start) shard.loaded_sessions = shard.clients.size();
  shard.opened_at_ms = loop().now_ms();
  warn_if_sessions_exceed_budget();
  // The wills of a node that starts alone wait until all its subscribers are there.
  const auto knows_all = [this, &shard] {
    return progress_of(shard) == calls::Reattachment::Progress::all && !services_.is_starting_alone();
  };
  shard.retry = when(knows_all, [this, &shard] { know_all_connections(shard); });
}

void Registry::know_all_connections(Shard& shard) {
  shard.knows_all_connections = true;
  arm(shard);
  release_claimers(shard);
  note_old_wills(shard);
}

void Registry::release_claimers(Shard& shard) {
  if (shard.claimers.empty()) return;
  for (std::string& client_id : std::exchange(shard.claimers, {})) waiting_.push_back(std::move(client_id));
  loop().post(guard([this] { let_in(); }));
}

void Registry::when_serving(Shard& shard, const std::function<void()>& work) {
  if (services_.is_replicated()) return shard.opened.when_open(guard(in_epoch(shard, work)));
  services_.shard_life.when_loaded(guard(in_epoch(shard, work)));
}

}  // namespace braid::mqtt
