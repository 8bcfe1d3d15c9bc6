// Braid, Apache-2.0.
//
// How a partition's actor comes to be: who asks for it on one loop, whether its shard is on this node, and its start on
// the loop that owns it.
#include "actors/log/cold_logs.hpp"
#include "actors/log/partition/host.hpp"
#include "actors/log/partition/partition.hpp"
#include "actors/log/reserved_offsets.hpp"
#include "model/internal_topics.hpp"
#include "model/portion.hpp"

namespace braid {

namespace {
constexpr std::size_t kLeastAwake = 64;
constexpr std::int64_t kLookForLateMs = 100;
}  // namespace

// -- on the loop of who asks ------------------------------------------------------------------------------------------

void PartitionHostActor::serve(PartitionClient& client, Reach reach) {
  client.set_opener([this, &client, reach](PartitionId partition) {
    enter([&] { ask_owner(client, {partition, reach}); });
  });
}

void PartitionHostActor::ask_owner(PartitionClient& client, OpenPartition wish) {
  const auto place = services_.directory.find_partition(wish.partition);
  if (!place) return client.opened(wish.partition, {Errc::unknown_partition, {}});
  const ShardId shard = place->topic->partition(place->index)->shard;
  if (wish.reach == Reach::any) {
    if (remote_partitions_->has(wish.partition) || !remote_partitions_->is_direct(*place))
      return client.opened(wish.partition, {Errc::none, remote_partitions_->open(wish.partition), shard});
    wish.reach = Reach::own;
  }
  ask(
      this, services_.hosts[services_.loop_of(shard)], wish,
      [&client, wish](const PartitionOpened& opened) { client.opened(wish.partition, opened); },
      [&client, wish](const caf::error&) {
        client.opened(wish.partition, {Errc::shutting_down, {}});
      });
}

bool PartitionHostActor::keeps_handle(PartitionId partition) {
  if (remote_partitions_->has(partition)) return true;
  const auto place = services_.directory.find_partition(partition);
  return place && remote_partitions_->is_direct(*place);
}

void PartitionHostActor::await(std::function<bool()> is_done) {
  if (is_done()) return;
  awaited_.push_back(std::move(is_done));
  if (!awaited_timer_.running()) watch_awaited();
}

void PartitionHostActor::watch_awaited() {
  const auto finishes_any = [this] {
    bool is_any_done = false;
    enter([&] { is_any_done = look_at_awaited(); });
    return is_any_done;
  };
  if (!awaited_.empty())
    awaited_timer_ = when(
        finishes_any, [this] { watch_awaited(); }, kLookForLateMs);
}

bool PartitionHostActor::look_at_awaited() {
  bool is_any_done = false;
  for (std::size_t left = std::min(awaited_.size(), portion(kToldAtOnce)); left > 0; --left) {
    std::function<bool()> is_done = std::move(awaited_.front());
    awaited_.pop_front();
    if (is_done())
      is_any_done = true;
    else
      awaited_.push_back(std::move(is_done));
  }
  return is_any_done;
}

// -- on the owner's loop ----------------------------------------------------------------------------------------------

void PartitionHostActor::open(const OpeningRef& opening) {
  await([this, opening] { return try_to_open(opening); });
}

bool PartitionHostActor::try_to_open(const OpeningRef& opening) {
  const auto [partition, reach] = opening->request;
  const auto refuse = [&](Errc error) { return opening->promise.deliver(PartitionOpened{error, {}}), true; };
  const auto place = services_.directory.find_partition(partition);
  if (!place) return refuse(Errc::unknown_partition);
  const ShardId shard = place->topic->partition(place->index)->shard;
  if (!services_.has(shard)) return refuse(Errc::not_leader);
  // A reader that is told of the local start for the log's would go on from there.
  if (services_.cold && !services_.cold->is_loaded(shard) && !place->topic->internal &&
      services_.has_partitions_of(shard))
    return false;
  // While a shard drains, the catalog names its next leader already.
  if (!(reach == Reach::own ? services_.has_partitions_of(shard) : services_.is_leader_of(shard)))
    return refuse(Errc::not_leader);
  if (reach == Reach::led && !(services_.has_partitions_of(shard) && has_read_names(shard)))
    return loop().now_ms() >= opening->until_ms && refuse(Errc::not_leader);

  const auto at = active_.find(partition);
  if (at != active_.end() && at->second.tenure != services_.tenure_of(shard)) rest(partition);
  if (at == active_.end())
    opening->promise.deliver(start(*place));
  else if (at->second.resting)
    at->second.waiting.push_back(opening);
  else
    opening->promise.deliver(PartitionOpened{Errc::none, at->second.actor, shard});
  return true;
}

bool PartitionHostActor::has_read_names(ShardId shard) {
  constexpr std::int64_t kReadAgainMs = 1000;
  const std::uint32_t tenure = services_.tenure_of(shard);
  if (tenure == 0) return true;  // A single node has read them at its start.
  if (const auto known = names_read_.find(shard); known != names_read_.end() && known->second.tenure == tenure)
    return known->second.is_done;
  if (!services_.serves(shard)) return false;
  names_read_[shard] = {tenure};
  services_.publish_names.forget_marks(shard);
  const auto later = guard([this](const std::function<void()>& again) { loop().after(kReadAgainMs, guard(again)); });
  services_.publish_names.load(services_.log_of(shard), services_.expiry_clock.now(), later,
                               guard([this, shard, tenure](const std::vector<std::uint64_t>& names) {
                                 if (services_.tenure_of(shard) != tenure) return;
                                 if (!names.empty()) services_.publish_names.know(names, services_.expiry_clock.now());
                                 names_read_[shard].is_done = true;
                               }));
  return names_read_[shard].is_done;
}

PartitionOpened PartitionHostActor::start(const PartitionPlace& place) {
  const auto& [partition, shard, epoch] = *place.topic->partition(place.index);
  if (services_.has_partitions_of(shard)) {
    ShardLog& log = services_.log_of(shard);
    log.create(partition);
    // A single node has done this at its start.
    if (services_.tenure_of(shard) != 0 && !place.topic->internal)
      continue_after_lost_records(log, partition, place.topic->settings.durability == Durability::memory,
                                  loop().wall_clock(), services_.expiry_clock.now());
  }
  const bool guest =
      active_.size() - guests_ >=
      portion(std::max<std::uint64_t>(kLeastAwake, services_.budget.cache_bytes(services_.loops) / kActorBytes), 2);
  // One that stays takes nobody over: a reader that has gone would keep it awake for good.
  if (!guest) wake(resting_readers_->take(partition));
  auto actor = spawn_on<Partition>(loop(), services_, PartitionHost(this), place.topic, place.index,
                                   guest ? resting_readers_ : nullptr);
  guests_ += guest ? 1 : 0;
  monitor(actor);
  by_actor_.emplace(actor.id(), partition);
  active_.insert_or_assign(partition, Entry{actor, shard, services_.tenure_of(shard), guest});
  return {Errc::none, actor, shard};
}

// -- shards that come and go ------------------------------------------------------------------------------------------

void PartitionHostActor::tenure_changed(ShardId shard) {
  if (!std::exchange(are_old_partitions_due_, true))
    loop().post(guard([this] {
      are_old_partitions_due_ = false;
      end_old_partitions(PartitionId{0});
    }));
  if (shard.value < services_.state_shards && services_.has_partitions_of(shard)) clear_spills(shard);
  if (!services_.has_partitions_of(shard)) services_.publish_names.forget_marks(shard);
  tenure_changed_at_ms_ = loop().now_ms();
  wake_old_readers();
}

/// They are left from connections that a single node had accepted before it grew.
void PartitionHostActor::clear_spills(ShardId shard) {
  ShardLog& log = services_.log_of(shard);
  TopicRef topic = services_.directory.find(kSpillTopic);
  for (int next = 1; topic; topic = services_.directory.find(std::string(kSpillTopic) + "-" + std::to_string(next++)))
    for (const PartitionPlacement& partition : topic->partitions)
      if (const LogState state = log.state(partition.id); partition.shard == shard && state.log_start < state.end)
        log.set_log_start(partition.id, state.end, nullptr);
}

void PartitionHostActor::end_old_partitions(PartitionId first) {
  std::size_t looked_at = 0;
  for (auto at = active_.lower_bound(first); at != active_.end(); ++at) {
    if (++looked_at > portion(kToldAtOnce))
      return loop().post(guard([this, next = at->first] { end_old_partitions(next); }));
    if (at->second.tenure != services_.tenure_of(at->second.shard)) rest(at->first);
  }
}

}  // namespace braid
