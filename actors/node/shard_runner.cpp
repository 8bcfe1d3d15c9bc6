// Braid, Apache-2.0.
#include "actors/node/shard_runner.hpp"

#include <algorithm>

#include "actors/log/health/node_health.hpp"
#include "cluster/shards/lane.hpp"

namespace braid {
namespace {

/// Together they are shorter than the next leader waits before it calls an election (replica_tenure.cpp).
constexpr std::int64_t kEndOwnWorkMs = 200, kAnswerRequestsMs = 200;

}  // namespace

void ShardRunner::open() {
  if (services_.is_in_cluster)
    for (const ShardId shard : services_.shard_lives.shards()) services_.shard_lives.of(shard).end_epoch();
  services_.cluster_interest.watch([this] { follow_incarnation(); });
  services_.shard_lives.watch([this](ShardId shard) {
    if (draining_ != Draining::none) services_.loop.post([this, shard] { join_drain(shard); });
  });
}

Leadership ShardRunner::leadership_of(ShardId shard) const {
  const auto former = former_leaders_.find(shard);
  return {shard, services_.epoch_of(shard), false,
          former == former_leaders_.end() ? cluster::kNoLeader : former->second};
}

void ShardRunner::follow_assignments(const cluster::Loans& before) {
  if (!services_.lane) return;
  if (before.generation != services_.loans->generation) held_.clear();
  for (const ShardId shard : services_.shard_lives.shards()) {
    const cluster::Loan old = before.of(shard);
    if (old == services_.loans->of(shard)) continue;
    former_leaders_[shard] = old.leader;
    const ShardLife& life = services_.shard_lives.of(shard);
    const bool can_drain = shard.value < services_.state_shards && before.generation == services_.loans->generation &&
                           life.has_loaded() && !life.leadership()->is_over();
    if (can_drain && held_.try_emplace(shard, old).second)
      services_.loop.post([this, shard, epoch = life.leadership()] {
        if (!epoch->has_ended()) drain(shard);
      });
  }
  tell_lane();
}

void ShardRunner::tell_lane() {
  if (held_.empty()) return services_.lane->follow(services_.loans);
  auto loans = std::make_shared<cluster::Loans>(*services_.loans);
  loans->shards.resize(std::max(loans->shards.size(), std::size_t{services_.state_shards}));
  for (const auto& [shard, assignment] : held_) loans->shards[shard.value] = assignment;
  services_.lane->follow(std::move(loans));
}

void ShardRunner::drain(ShardId shard) {
  ShardLife& life = services_.shard_lives.of(shard);
  const ShardEpochRef epoch = life.leadership();
  const auto unfinished = std::make_shared<int>(shard == cluster::kServiceShard ? 2 : 1);
  const auto finish = [this, epoch, unfinished] {
    if (--*unfinished == 0 && !epoch->has_ended() && held_.erase(epoch->shard) != 0) tell_lane();
  };
  if (shard == cluster::kServiceShard) hooks_.drain_services(finish);
  life.begin_draining();
  await_drain({epoch}, kEndOwnWorkMs, [this, &life, epoch, finish] {
    if (epoch->has_ended()) return;
    life.refuse_requests();
    await_drain({epoch}, kAnswerRequestsMs, finish);
  });
}

void ShardRunner::await_drain(const std::vector<ShardEpochRef>& epochs, std::int64_t limit_ms,
                              const std::function<void()>& then) {
  const auto are_drained = [this, epochs] {
    bool are_all = true;
    for (const ShardEpochRef& epoch : epochs)
      are_all &= epoch->is_over() || services_.shard_lives.of(epoch->shard).is_drained();
    return are_all;
  };
  services_.loop.when(are_drained, then, limit_ms);
}

bool ShardRunner::join_drain(ShardId shard) {
  ShardLife& life = services_.shard_lives.of(shard);
  if (!life.has_loaded()) return false;
  life.begin_draining();
  if (draining_ == Draining::requests) life.refuse_requests();
  return true;
}

void ShardRunner::drain_all(std::int64_t most_ms, const std::function<void()>& done) {
  std::vector<ShardEpochRef> epochs;
  for (const ShardId shard : services_.shard_lives.shards())
    if (join_drain(shard)) epochs.push_back(services_.shard_lives.of(shard).leadership());
  await_drain(epochs, most_ms, done);
}

void ShardRunner::begin_draining(std::int64_t most_ms, const std::function<void()>& done) {
  draining_ = Draining::own_work;
  drain_all(most_ms, done);
}

void ShardRunner::refuse_requests(std::int64_t most_ms, const std::function<void()>& done) {
  draining_ = Draining::requests;
  drain_all(most_ms, done);
}

void ShardRunner::tenure_changed(ShardId shard) {
  // Each life lies within one tenure.
  if (ShardLife& life = services_.shard_lives.of(shard); life.is_here()) life.note_lost();
  if (shard == cluster::kServiceShard && !services_.has_partitions_of(shard)) hooks_.service_shard_ended();
  services_.loop.post([this, shard] { reconcile(shard); });
}

void ShardRunner::reconcile(ShardId shard) {
  const ShardLife& life = services_.shard_lives.of(shard);
  if (life.is_here() && life.leadership()->has_ended()) end(shard);
  begin_if_served(shard);
}

void ShardRunner::begin_if_served(ShardId shard) {
  ShardLife& life = services_.shard_lives.of(shard);
  if (life.is_here() || !services_.has_partitions_of(shard) || !services_.serves(shard)) return;
  if (services_.lane->replica_of(shard).assignment() == services_.loans->of(shard))
    life.begin_loading(leadership_of(shard));
}

void ShardRunner::end(ShardId shard) {
  ShardLife& life = services_.shard_lives.of(shard);
  life.end_epoch();
  life.end_services();
  former_leaders_.erase(shard);
  if (held_.erase(shard) != 0) tell_lane();
}

/// The other nodes have forgotten the streams of a fenced node, and resume their consumers only in a new epoch.
void ShardRunner::follow_incarnation() {
  const std::uint64_t before = std::exchange(incarnation_, services_.cluster_interest.own_incarnation());
  if (before == 0 || before == incarnation_ || !services_.lane || services_.health->is_stopping()) return;
  for (const ShardId shard : services_.shard_lives.shards())
    if (shard.value < services_.state_shards) services_.lane->end_tenure(shard);
}

}  // namespace braid
