// Braid, Apache-2.0.
//
// How a partition's actor comes to be: who asks for it on one loop, whether its shard is on this node, and its start on
// the loop that owns it.
#include "actors/log/cold_logs.hpp"
#include "actors/log/partition/host.hpp"
#include "actors/log/partition/partition.hpp"
#include "actors/log/reserved_offsets.hpp"
#include "cluster/shards/loans.hpp"
#include "model/portion.hpp"

namespace braid {

namespace {
constexpr std::size_t kLeastAwake = 64;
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
    if (remote_partitions_->has(wish.partition) || !remote_partitions_->needs_data_node(*place))
      return client.opened(wish.partition, {Errc::none, remote_partitions_->open(wish.partition), shard});
    wish.reach = Reach::home;
  }
  // It is about to come home anyway, and the client need not go round.
  if (wish.reach == Reach::led && services_.shard_life.is_here() && services_.is_replicated() &&
      !services_.loans->set_of(shard) && services_.lending.is_bound(*place->topic))
    wish.reach = Reach::home;
  await([this, &client, wish, shard, until_ms = loop().now_ms() + Lending::kAwaitHomecomingMs] {
    if (wish.reach == Reach::home && !services_.lending.pin(shard)) {
      if (loop().now_ms() < until_ms) return false;
      client.opened(wish.partition, {Errc::not_leader, {}});
      return true;
    }
    ask(
        this, services_.hosts[services_.loop_of(shard)], wish,
        [&client, wish](const PartitionOpened& opened) { client.opened(wish.partition, opened); },
        [&client, wish](const caf::error&) {
          client.opened(wish.partition, {Errc::shutting_down, {}});
        });
    return true;
  });
}

bool PartitionHostActor::keeps_handle(PartitionId partition, ShardId shard) {
  if (remote_partitions_->has(partition)) return true;
  const auto place = services_.directory.find_partition(partition);
  return place && remote_partitions_->needs_data_node(*place) && services_.lending.pin(shard);
}

void PartitionHostActor::await(std::function<bool()> is_done) {
  if (is_done()) return;
  awaited_.push_back(std::move(is_done));
  if (!awaited_timer_.running()) awaited_timer_ = after(Lending::kAskAgainMs, [this] { look_at_awaited(); });
}

void PartitionHostActor::look_at_awaited() {
  bool is_any_done = false;
  for (std::size_t left = std::min(awaited_.size(), portion(kToldAtOnce)); left > 0; --left) {
    std::function<bool()> is_done = std::move(awaited_.front());
    awaited_.pop_front();
    if (is_done())
      is_any_done = true;
    else
      awaited_.push_back(std::move(is_done));
  }
  if (!awaited_.empty()) awaited_timer_ = after(is_any_done ? 0 : Lending::kAskAgainMs, [this] { look_at_awaited(); });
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
  if (services_.cold && !services_.cold->is_loaded(shard) && !place->topic->internal) {
    if (services_.has_partitions_of(shard)) return false;
    if (reach == Reach::kept) return refuse(Errc::not_leader);
  }

  const bool is_lent = services_.loans->of(shard).borrower.has_value();
  const bool is_as_borrower = reach == Reach::led && is_lent;
  // While a shard drains, the catalog names its next leader already.
  const bool is_here = reach == Reach::own ? services_.has_partitions_of(shard)
                       : is_as_borrower    ? services_.has_borrowed(shard)
                                           : services_.shard_life.is_here();
  if (!is_here) return refuse(Errc::not_leader);
  const bool is_ready = is_as_borrower ? Lending::may_be_lent(*place->topic) : !is_lent;
  if (reach != Reach::kept && reach != Reach::own &&
      !(is_ready && services_.has_partitions_of(shard) && has_read_names(shard)))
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
  // The data node has read those of a shard that was never assigned when it began.
  if (services_.loans->of(shard).epoch.value == 0) return true;
  const std::uint32_t tenure = services_.tenure_of(shard);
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
    // The data node has done this for a shard that was never assigned.
    if (services_.loans->of(shard).epoch.value != 0 && !place.topic->internal)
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
  if (changed_shards_.empty())
    loop().post(guard([this] { end_old_partitions(PartitionId{0}, std::exchange(changed_shards_, {})); }));
  changed_shards_.insert(shard);
  if (!services_.has_partitions_of(shard)) services_.publish_names.forget_marks(shard);
  tenure_changed_at_ms_ = loop().now_ms();
  wake_old_readers();
}

void PartitionHostActor::end_old_partitions(PartitionId first, std::set<ShardId> shards) {
  std::size_t looked_at = 0;
  for (auto at = active_.lower_bound(first); at != active_.end(); ++at) {
    if (++looked_at > portion(kToldAtOnce))
      return loop().post(guard([this, next = at->first, shards] { end_old_partitions(next, shards); }));
    if (at->second.tenure != services_.tenure_of(at->second.shard)) rest(at->first);
  }
  for (const ShardId shard : shards) services_.lending.tenure_changed(shard);
}

}  // namespace braid
