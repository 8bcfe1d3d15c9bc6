// Braid, Apache-2.0.
//
// How a node of a cluster gets the shards and gives them up again, without a restart. Its MQTT and AMQP sessions reach
// the shards through stand-ins, so they see no more of that than those on other nodes.
#include "actors/extensions/node_extensions.hpp"
#include "actors/log/health/node_health.hpp"
#include "actors/member/first_commands.hpp"
#include "actors/node/bound_connections.hpp"
#include "actors/node/node.hpp"
#include "actors/node/read_lease.hpp"
#include "cluster/shards/lane.hpp"
#include "model/eras.hpp"
#include "runtime/log.hpp"
#include "runtime/post_ahead.hpp"

namespace braid {
namespace {

constexpr std::int64_t kLookForRestartMs = 100;
constexpr std::int64_t kAwaitAnswersMs = 500, kLookAtAnswersMs = 2, kFinishAppendsMs = 1000, kFinishOwnWorkMs = 2000;

void await_answers(Services& services, std::int64_t until_ms, const std::function<void()>& then) {
  if (services.shard_life.is_drained() || services.loop.now_ms() >= until_ms) return then();
  services.loop.after(kLookAtAnswersMs, [=, &services] { await_answers(services, until_ms, then); });
}

/// The lists keep their sizes, because work that is under way may still look a handle up. Its request then fails.
void forget_shard_services(Services& services) {
  std::ranges::fill(services.share_homes, OfferTaker());
  services.partition_pool = nullptr;
  services.amqp_definitions = nullptr;
  using enum calls::Kind;
  for (const calls::Kind kind : {share_requests, definition_requests, definition_reports})
    services.call_handlers[static_cast<std::size_t>(kind)] = nullptr;
}

}  // namespace

void Node::open_shard_runners() {
  const auto end_all_bound = [this] {
    for (const auto& each : services_) each->loop.post([&its = *each] { end_bound_connections(its); });
  };
  // The first data node of a cluster creates the topic.
  const TopicRef in_each = services_.front()->directory.find(kQueuesTopic);
  const std::uint32_t state_shards = in_each ? static_cast<std::uint32_t>(in_each->partitions.size())
                                             : member::state_shards_of(start_.contents.state.shards);
  start_.link->pins().set_state_shards(state_shards);
  routing_->set_state_shards(state_shards);
  for (auto& services : services_) {
    services->state_shards = state_shards;
    runners_.emplace_back(*services, has_lost_term_, end_all_bound).open();
    services->loop.post([&its = *services] { watch_bound_connections(its); });
  }
}

bool Node::promote(CatalogContents contents, const RunOn& run_on, const RunAlone& run_alone) {
  bool leads = true;
  for (std::size_t i = 0; i < loops_.size() && leads; ++i)
    run_on(i, [&, &services = *services_[i]] {
      leads = !services.lane || services.lane->serve();
      if (leads) tidy_logs(services);
    });
  if (!leads) return false;
  // Residents take each other's handles for granted, so none may run before all are there.
  run_alone([&] {
    start_.duty = cluster::Duty::data;
    start_.contents = std::move(contents);
    const ProducerId restored = start_of_era(ProducerId{start_.contents.state.next_producer_id});
    const cluster::DataNode noted = views_.front().facts.data_node().value_or(cluster::DataNode{});
    const NodeId former = views_.front().facts.kafka().value_or(cluster::KafkaEndpoints{}).node;
    for (auto& services : services_) {
      services->duty = start_.duty;
      services->start_epoch = epoch_at(start_.contents.state);
      runners_[services->loop.index().value].begin_as_data_node(former);
      services->first_producer_of_era = std::max(restored, noted.first_producer);
      services->era = restored.value + noted.heirs;
    }
    spawn_residents();
    report_heir();
    start_.contents = {};
  });
  return true;
}

void Node::follow_shard_life(Services& services) {
  // Until then Kafka's clients that are connected already have to wait, as new ones do.
  if (services.shard_life.has_loaded()) services.data_elsewhere.reset();
  services.cluster_interest.tell_watchers();
}

void Node::add_step_to_begin_draining(Terminator& steps, ShardRunner::Scope scope) {
  steps.add("finish markers, dead letters and streams", 2 * kFinishOwnWorkMs,
            everywhere([this, scope](Services& services, const std::function<void()>& finished) {
              runners_[services.loop.index().value].begin_draining(scope, kFinishOwnWorkMs, finished);
            }));
}

void Node::add_step_to_refuse_requests(Terminator& steps) {
  steps.add("settle queues and groups", 2 * kFinishOwnWorkMs,
            everywhere([this](Services& services, const std::function<void()>& finished) {
              runners_[services.loop.index().value].refuse_requests(kFinishOwnWorkMs, finished);
            }));
}

void Node::drain_shards(std::function<void()> done) {
  if (!services_.front()->shard_life.is_here()) return done();
  drainer_ = std::make_unique<Terminator>(*loops_.front());
  const auto await_all_answers = everywhere([](Services& services, const std::function<void()>& finished) {
    await_answers(services, services.loop.now_ms() + kAwaitAnswersMs, finished);
  });
  // A commit brings its records to the stored sessions, so this needs the shards to take requests.
  add_step_to_begin_draining(*drainer_, ShardRunner::Scope::of_data_node);
  drainer_->add("take no more requests", kFinishAppendsMs,
                everywhere([](Services& services, const std::function<void()>& finished) {
                  services.shard_life.begin_draining();
                  end_bound_connections(services);
                  finished();
                }));
  drainer_->add("answer requests", 2 * kAwaitAnswersMs, await_all_answers);
  add_step_to_refuse_requests(*drainer_);
  drainer_->add("send the last answers", 2 * kAwaitAnswersMs, await_all_answers);
  drainer_->add("finish appends", kFinishAppendsMs,
                everywhere([this](Services& services, std::function<void()> finished) {
                  has_lost_term_ = true;  // What the shards have taken is still committed and answered.
                  services.drain_partitions(std::move(finished));
                }));
  drainer_->run([done = std::move(done)](bool) { done(); });
}

void Node::step_down(const RunOn& run_on, const WaitFor& wait_for) {
  const auto on_each_loop = [&](const std::function<void(Services&)>& work) {
    for (std::size_t i = 0; i < loops_.size(); ++i) run_on(i, [&] { work(*services_[i]); });
  };
  has_lost_term_ = true;
  start_.duty = cluster::Duty::catalog;
  on_each_loop([this](Services& services) {
    services.duty = cluster::Duty::catalog;
    follow_data_node(services.loop.index().value);
    services.shard_life.end_epoch();
  });
  on_each_loop([this](Services& services) {
    services.shard_life.end_services();
    runners_[services.loop.index().value].end_as_data_node();
    forget_shard_services(services);
    end_bound_connections(services);
    if (extensions_) extensions_->give_up_shards(services.loop.index().value);
    if (services.lane) services.lane->stop_serving();
  });
  services_.front()->health->forget_shard_services();
  start_.link->pins().clear();
  has_lost_term_ = false;
  if (has_lane_ended_) has_lost_term_ = true;
  review_read_leases();
  for (const RouterActor& router : services_.front()->routers)
    wait_for([&](std::function<void()> done) { tell_from_outside(router, DropShardSubscriptions{std::move(done)}); });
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

void Node::open_read_leases() {
  for (const auto& each : services_) {
    auto& network = dynamic_cast<HoldingNetwork&>(each->loop.network());
    const auto promises = [&its = *each] { return its.shard_life.is_here(); };
    // A lane has heard of a successor before the catalog's answer comes.
    const auto is_deposed = [this, promises] { return promises() && has_lost_term_; };
    const auto followed_at_ms = [this, promises] {
      const std::int64_t at_ms = followed_at_ms_;
      return promises() && at_ms != INT64_MIN ? std::optional(at_ms) : std::nullopt;
    };
    read_leases_.push_back(std::make_unique<ReadLease>(each->loop, network, *start_.link, *each->read_barrier,
                                                       is_deposed, followed_at_ms));
  }
  review_read_leases();
}

void Node::review_read_leases() {
  for (std::size_t i = 0; i < read_leases_.size(); ++i) post_ahead(*loops_[i], [this, i] { read_leases_[i]->look(); });
}

/// The other loops are not woken for it: each looks before its lease ends.
void Node::renew_read_leases(std::size_t loop, std::int64_t followed_at_ms) {
  for (auto before = followed_at_ms_.load();
       !followed_at_ms_.compare_exchange_weak(before, std::max(before, followed_at_ms));) {
  }
  post_ahead(*loops_[loop], [this, loop] { read_leases_[loop]->look(); });
}

}  // namespace braid
