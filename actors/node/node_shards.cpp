// Braid, Apache-2.0.
//
// How a node of a cluster starts and ends the cluster's services with its tenures of shard 0, without a restart. Its
// MQTT and AMQP sessions reach them through proxies, so they see no more of that than those on other nodes.
#include "actors/extensions/node_extensions.hpp"
#include "actors/log/health/node_health.hpp"
#include "actors/member/first_commands.hpp"
#include "actors/node/node.hpp"
#include "actors/node/stall_guard.hpp"
#include "cluster/shards/lane.hpp"
#include "runtime/log.hpp"
#include "runtime/post_ahead.hpp"

namespace braid {
namespace {

constexpr std::int64_t kLookForRestartMs = 100;
/// It is as long as the drain of a shard (shard_runner.cpp).
constexpr std::int64_t kAwaitAnswersMs = 400;

/// The lists keep their sizes, because work that is under way may still look a handle up. Its request then fails.
void forget_shard_services(Services& services) {
  std::ranges::fill(services.share_homes, OfferTaker());
  services.partition_pool = nullptr;
  services.amqp_definitions = nullptr;
}

}  // namespace

void Node::open_shard_runners() {
  // The founder of a cluster creates the topic.
  const TopicRef in_each = services_.front()->directory.find(kQueuesTopic);
  const std::uint32_t state_shards = in_each ? static_cast<std::uint32_t>(in_each->partitions.size())
                                             : member::state_shards_of(start_.contents.state.shards);
  routing_->set_state_shards(state_shards);
  for (auto& services : services_) {
    services->state_shards = state_shards;
    const auto drain = [this, &loop = services->loop](const std::function<void()>& done) {
      drain_services([&loop, done] { loop.post(done); });
    };
    runners_.emplace_back(*services, ShardRunner::Hooks{drain, [this] { end_services(); }}).open();
    services->shard_life.set_leadership({.epoch = services->first_epoch, .is_lost_with = &are_services_ending_});
  }
}

bool Node::start_services(member::ServiceStart start, const WaitFor& wait_for, const RunAlone& run_alone) {
  Loop& home = *loops_.front();
  while (are_services_ending_)
    wait_for([this, &home](auto done) {
      home.post([this, &home, done] { home.when([this] { return !are_services_ending_; }, done); });
    });
  bool is_led = false;
  // The services take each other's handles for granted, so none may run before all are there.
  run_alone([&] {
    const Services& owner = *services_[services_.front()->loop_of(cluster::kServiceShard)];
    is_led = owner.has_partitions_of(cluster::kServiceShard) && owner.is_leader_of(cluster::kServiceShard) &&
             owner.tenure_of(cluster::kServiceShard) == start.tenure.number;
    if (!is_led) return;
    start_.contents = std::move(start.contents);
    cluster::Facts facts;
    facts.follow(start_.contents.whole);
    for (auto& services : services_) {
      services->service_host = facts.service_host().value();
      services->shard_life.begin_loading(
          {.epoch = start.tenure.epoch, .is_initial = false, .is_lost_with = &are_services_ending_});
    }
    spawn_cluster_services(start.former_host);
    start_.contents = {};
  });
  return is_led;
}

void Node::drain_services(std::function<void()> done) {
  const auto drain = everywhere([](Services& services, const std::function<void()>& finished) {
    if (!services.shard_life.has_loaded()) return finished();
    services.shard_life.begin_draining();
    services.loop.when([&services] { return services.shard_life.is_drained(); }, finished, kAwaitAnswersMs);
  });
  drain(std::move(done));
}

void Node::end_services() {
  const Services& owner = *services_[services_.front()->loop_of(cluster::kServiceShard)];
  if (!owner.shard_life.is_here() || are_services_ending_.exchange(true)) return;
  if (!owner.health->is_stopping()) log::info("cluster", "this node no longer runs the cluster's services");
  // All are suspended before any is killed, so that none takes another's end for an answer.
  const auto suspend = everywhere([](Services& services, const std::function<void()>& finished) {
    services.shard_life.end_epoch();
    finished();
  });
  const auto kill = everywhere([this](Services& services, const std::function<void()>& finished) {
    const std::size_t loop = services.loop.index().value;
    services.shard_life.end_services();
    forget_shard_services(services);
    if (extensions_) extensions_->give_up_shards(loop);
    follow_service_host(loop);
    tell_from_outside(services.routers[loop], DropShardSubscriptions{finished});
  });
  suspend([this, kill] {
    kill([this] {
      services_.front()->health->forget_shard_services();
      are_services_ending_ = false;
    });
  });
}

/// The member restarts the node at once, unless its disk hangs or it is no member. Its clients are then better off at
/// another node.
void Node::await_new_start(Services& services) {
  const auto status = start_.link->status();
  if (!status->cannot_start) {
    services.loop.after(kLookForRestartMs, [this, &services] { await_new_start(services); });
    return;
  }
  log::warning("cluster", "{}",
               status->replica.phase == cluster::Phase::member
                   ? "reading the catalog is taking too long: disconnecting clients"
                   : "this node is currently not a cluster member: disconnecting clients");
  for (const auto& each : services_) post_ahead(each->loop, [&its = *each] { its.sessions.end_all(); });
}

void Node::open_stall_guards() {
  for (const auto& each : services_) {
    auto& network = dynamic_cast<HoldingNetwork&>(each->loop.network());
    stall_guards_.push_back(std::make_unique<StallGuard>(each->loop, network, *start_.link, *each->read_barrier));
    post_ahead(each->loop, [&guard = *stall_guards_.back()] { guard.look(); });
  }
}

}  // namespace braid
