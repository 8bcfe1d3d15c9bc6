// Braid, Apache-2.0.
#include "actors/log/partition/host.hpp"

#include <algorithm>

#include "actors/log/cold_logs.hpp"
#include "actors/log/partition/partition.hpp"
#include "actors/log/reserved_offsets.hpp"
#include "cluster/shards/lane.hpp"
#include "model/internal_topics.hpp"
#include "model/portion.hpp"
#include "runtime/freed_memory.hpp"
#include "runtime/log.hpp"
#include "runtime/rounds.hpp"

namespace braid {

namespace {
constexpr std::uint32_t kSweepSlice = 1000;  ///< partitions looked at per turn, so that a sweep never blocks the loop
constexpr std::int64_t kExpireProducersEveryMs = 60000;
/// Of live data that moves out of files that are mostly dead, in each sweep.
constexpr std::uint64_t kMoveBytes = 64u << 20;
constexpr std::int64_t kCountMemoryEveryMs = 1000;
/// Longer than it takes to find a borrower gone, and to lead in its place.
constexpr std::int64_t kAwaitShardMs = 3000;
constexpr std::int64_t kWakeReadersAfterMs = 30000, kWakeReadersEveryMs = 100;

/// For each journal. What has moved is there twice until the next sweep, and all together take half of what is left.
std::uint64_t movable_bytes(const LogServices& services) {
  const DiskSpace& space = *services.disk_space;
  if (space.free_bytes() == 0 && space.room() == DiskRoom::ample) return kMoveBytes;  // it is not measured
  return std::min(kMoveBytes, space.free_bytes() / 2 / services.loops / services.journals.size());
}

void drop_logs(ShardLog& shard, PartitionId partition) {
  shard.drop(partition, [](Errc) {});
  if (shard.knows(reservations_of(partition))) shard.drop(reservations_of(partition), [](Errc) {});
}

/// An append sees to its own. But nothing was reserved while the node was alone.
void reserve_given_offsets(LogServices& services, ShardId shard, PartitionId partition) {
  if (!services.is_replicated() || !services.serves(shard)) return;
  // If it is refused, the next sweep tries again.
  if (const auto state = services.journal_of(shard).state(partition); state.disk_end < state.end)
    (void)reserve_offsets(services.log_of(shard), partition, Offset(state.end.value - 1));
}
}  // namespace

PartitionHostActor::PartitionHostActor(caf::actor_config& config, Loop& loop, LogServices& services)
    : Pinned(config, loop), services_(services), journal_memory_(services.budget, true), compactor_(*this, services) {}

PartitionHostActor::behavior_type PartitionHostActor::make_behavior() {
  set_down_handler([this](const caf::down_msg& down) { ended(down); });
  services_.partitions.set_keeper(loop(), [this](PartitionId partition, ShardId) { return keeps_handle(partition); });
  serve(services_.partitions, Reach::any);
  serve(services_.led_partitions, Reach::led);
  serve(services_.own_partitions, Reach::own);
  services_.tenure_changed = [&own = loop(), changed = guard([this](ShardId shard) { tenure_changed(shard); })](
                                 ShardId shard) { own.post([changed, shard]() mutable { changed(shard); }); };
  services_.hear_remote = guard([this](NodeId from, const cluster::ShardMessage& it) { calls_.hear(from, it); });
  services_.assignments_changed.add(
      [&own = loop(), follow = guard([this] { calls_.follow_leaders(); })] { own.post(follow); });
  services_.directory.on_change(guard([this](const DirectoryChange& change) { topics_changed(change); }));
  sync_regularly();
  count_memory_regularly();
  checkpoint_regularly();
  services_.drain_partitions =
      guard([this](std::function<void()> drained) { drain(PartitionId{0}, std::move(drained)); });
  sweep_later();
  return {
      [this](const OpenPartition& request) {
        const auto opening = std::make_shared<Opening>(
            Opening{request, Promise<PartitionOpened>(this), loop().now_ms() + kAwaitShardMs});
        auto later = opening->promise.later();
        open(opening);
        return later;
      },
      [this](const PartitionIdle& idle) { rest(idle.partition); },
      [this](const ForgetPartition& request) {
        forget(request.partition);
        return PartitionForgotten{};
      },
      [this](const MeasureLogs& request) { return measure(request); },
      [this](const calls::CallShard& request) {
        Promise<calls::ShardAnswered> promise(this);
        auto later = promise.later();
        calls_.call(request, std::move(promise));
        return later;
      },
  };
}

void PartitionHostActor::forget(PartitionId partition) {
  for (auto* client : {&services_.partitions, &services_.led_partitions, &services_.own_partitions})
    client->forget(partition);
}

LogsMeasured PartitionHostActor::measure(const MeasureLogs& request) const {
  LogsMeasured measured;
  measured.logs.reserve(request.partitions.size());
  for (const PartitionId partition : request.partitions) {
    const auto shard = services_.find_shard(partition);
    if (!shard || !services_.has(*shard)) continue;
    measured.logs.push_back({partition, services_.log_of(*shard).state(partition).bytes});
  }
  return measured;
}

void PartitionHostActor::rest(PartitionId partition) {
  auto at = active_.find(partition);
  if (at == active_.end() || at->second.resting) return;
  at->second.resting = true;
  if (to_rest_.empty()) loop().post(guard([this] { rest_together(std::exchange(to_rest_, {})); }));
  to_rest_.push_back(partition);
  if (to_rest_.size() * services_.hosts.size() >= portion(kToldAtOnce)) rest_together(std::exchange(to_rest_, {}));
}

void PartitionHostActor::rest_together(const std::vector<PartitionId>& partitions) {
  if (partitions.empty()) return;
  auto actors = std::make_shared<std::vector<PartitionActor>>();
  for (const PartitionId partition : partitions)
    if (auto at = active_.find(partition); at != active_.end() && at->second.resting)
      actors->push_back(at->second.actor);
  auto left = std::make_shared<std::size_t>(services_.hosts.size());
  auto let_go = [this, actors, left] {
    if (--*left == 0)
      for (const auto& actor : *actors) send(actor, Rest{});
  };
  // The answer about the last one speaks for all.
  for (auto& host : services_.hosts) {
    for (std::size_t i = 0; i + 1 < partitions.size(); ++i) tell_from_outside(host, ForgetPartition{partitions[i]});
    ask(
        this, host, ForgetPartition{partitions.back()}, [let_go](const PartitionForgotten&) { let_go(); },
        [let_go](const caf::error&) { let_go(); });
  }
}

void PartitionHostActor::wake(const std::vector<ParkedReader>& readers) {
  for (const ParkedReader& reader : readers) send(reader.target, Wake{reader.token});
}

void PartitionHostActor::wake_old_readers() {
  if (resting_readers_->empty() || readers_timer_.running()) return;
  readers_timer_ = after(kWakeReadersEveryMs, [this] {
    const std::int64_t before_ms = std::max(loop().now_ms() - kWakeReadersAfterMs, tenure_changed_at_ms_ + 1);
    wake(resting_readers_->take_old(before_ms, 4 * portion(kToldAtOnce)));
    wake_old_readers();
  });
}

void PartitionHostActor::ended(const caf::down_msg& down) {
  auto which = by_actor_.find(down.source.id());
  if (which == by_actor_.end()) return;
  const PartitionId partition = which->second;
  by_actor_.erase(which);
  auto at = active_.find(partition);
  if (at == active_.end() || at->second.actor.id() != down.source.id()) return;
  if (down.reason != caf::exit_reason::normal)
    log::error("partition", "partition {} failed: {}; it starts again from the journal on its next use",
               partition.value, caf::to_string(down.reason));
  auto waiting = std::move(at->second.waiting);
  if (at->second.drop_from) drop_logs(*at->second.drop_from, partition);
  if (at->second.drop_from) wake(resting_readers_->take(partition));
  // One that was told to rest is forgotten everywhere.
  if (!at->second.resting || down.reason != caf::exit_reason::normal)
    for (auto& host : services_.hosts) tell_from_outside(host, ForgetPartition{partition});
  if (at->second.guest)
    --guests_;  // the next one takes its memory
  else
    return_freed_memory(kActorBytes);
  active_.erase(at);
  wake_old_readers();
  for (const OpeningRef& opening : waiting) open(opening);
}

void PartitionHostActor::topics_changed(const DirectoryChange& change) {
  for (const auto& topic : change.removed) {
    for (const auto& placement : topic->partitions) {
      forget(placement.id);
      compactor_.forget(placement.id);
      if (!services_.has(placement.shard)) continue;
      wake(resting_readers_->take(placement.id));  // they ask again, and learn that the topic is gone
      auto& shard = services_.log_of(placement.shard);
      if (auto at = active_.find(placement.id); at != active_.end()) {
        at->second.drop_from = &shard;
        send(at->second.actor, TopicRemoved{});
      } else if (shard.knows(placement.id) || shard.knows(reservations_of(placement.id))) {
        drop_logs(shard, placement.id);
      }
    }
  }
  for (const auto& topic : change.upserted)
    for (const auto& placement : topic->partitions)
      if (auto at = active_.find(placement.id); at != active_.end()) send(at->second.actor, TopicChanged{topic});
}

void PartitionHostActor::drain(PartitionId first, std::function<void()> drained) {
  // Appends already sent are in the mailboxes before this question; each partition answers it behind them.
  std::vector<PartitionActor> actors;
  for (auto at = active_.lower_bound(first); at != active_.end() && actors.size() < portion(kToldAtOnce); ++at) {
    actors.push_back(at->second.actor);
    first = PartitionId{at->first.value + 1};
  }
  if (actors.empty()) return drained();
  auto left = std::make_shared<std::size_t>(actors.size());
  auto one_less = [this, first, drained = std::move(drained), left] {
    if (--*left == 0) drain(first, drained);
  };
  for (const auto& actor : actors)
    ask(
        this, actor, DrainPartitions{}, [one_less](const PartitionsDrained&) { one_less(); },
        [one_less](const caf::error&) { one_less(); });
}

void PartitionHostActor::sync_regularly() {
  sync_timer_ = after(until_next_round(loop(), services_.settings.storage.sync_interval_ms), [this] {
    for (auto* journal : services_.journals) journal->sync();
    sync_regularly();
  });
}

void PartitionHostActor::count_memory_regularly() {
  memory_timer_ = after(until_next_round(loop(), kCountMemoryEveryMs), [this] {
    std::uint64_t bytes = active_.size() * kActorBytes + resting_readers_->memory_bytes();
    for (const auto* journal : services_.journals) bytes += journal->statistics().memory_bytes;
    if (services_.lane) bytes += services_.lane->memory_bytes();
    if (loop().index().value == 0) bytes += services_.cluster_interest.memory_bytes();
    journal_memory_.set(bytes);
    services_.publish_names.trim(services_.expiry_clock.now());
    count_memory_regularly();
  });
}

void PartitionHostActor::checkpoint_regularly() {
  checkpoint_timer_ = after(until_next_round(loop(), services_.settings.storage.checkpoint_interval_ms), [this] {
    for (auto* journal : services_.journals)
      journal->checkpoint([journal, before = journal->statistics().memory_bytes](Errc error) {
        if (error != Errc::none && error != Errc::shutting_down)
          log::warning("journal", "no checkpoint was written: {}", to_string(error));
        // Batches that nobody reads have left its cache.
        return_freed_memory(before - std::min(before, journal->statistics().memory_bytes));
      });
    checkpoint_regularly();
  });
}

void PartitionHostActor::sweep_later() {
  sweep_timer_ =
      after(until_next_round(loop(), services_.settings.storage.retention_check_interval_ms), [this] { sweep(); });
}

void PartitionHostActor::sweep() {
  expiring_producers_ = loop().now_ms() - producers_expired_at_ms_ >= kExpireProducersEveryMs;
  if (expiring_producers_) producers_expired_at_ms_ = loop().now_ms();
  sweeping_journal_ = 0;
  sweeping_cursor_ = 0;
  sweep_some();
}

void PartitionHostActor::sweep_some() {
  std::vector<PartitionId> slice;
  Journal* swept = nullptr;
  while (sweeping_journal_ < services_.journals.size() && slice.empty()) {
    swept = services_.journals[sweeping_journal_];
    if (swept->next_partitions(sweeping_cursor_, portion(kSweepSlice), slice)) break;
    ++sweeping_journal_;
    sweeping_cursor_ = 0;
  }
  const auto now = services_.expiry_clock.now();
  std::map<ShardId, std::vector<LogStart>> starts;
  for (const PartitionId partition : slice)
    services_.find_shard(partition) ? retain(partition, now, starts) : drop_if_deleted(*swept, partition);
  for (const auto& [shard, of_shard] : starts) services_.log_of(shard).set_log_starts(of_shard, [](Errc) {});
  if (sweeping_journal_ < services_.journals.size()) {
    sweep_timer_ = after(1, [this] { sweep_some(); });
    return;
  }
  report_removed();
  transactions_memory_.set(std::exchange(swept_transaction_bytes_, 0));
  producers_.end_sweep();
  compactor_.begin();
  for (auto* journal : services_.journals) journal->reclaim(movable_bytes(services_));
  sweep_later();
}

void PartitionHostActor::retain(PartitionId partition, Timestamp now,
                                std::map<ShardId, std::vector<LogStart>>& starts) {
  const auto place = services_.directory.find_partition(partition);
  if (!place) return;
  const ShardId shard = place->topic->partition(place->index)->shard;
  Journal& journal = services_.journal_of(shard);
  const std::size_t producers = journal.transactions(partition) ? journal.producers(partition).all().size() : 0;
  producers_.count(producers);
  if (expiring_producers_ || producers > producers_.most())
    journal.expire_producers(partition, now, services_.settings.kafka_protocol.producer_id_expiration_ms,
                             producers_.most());
  if (producers > producers_.most())
    BRAID_LOG_LIMITED(
        warning, "partition", {{"topic", place->topic->name}},
        "producer state has reached its share of limits.memory_budget_bytes: a partition with {} keeps {}", producers,
        producers_.most());
  const auto& settings = place->topic->settings;
  // State in the broker's own topics goes by snapshots, never by age; these are kept as their settings say.
  if (const std::string& name = place->topic->name;
      place->topic->internal && name != kAuditTopic && name != kSchemasTopic && !name.starts_with(kExtensionTopics))
    return;
  journal.weigh(partition);  // on followers too: they tell their sizes, and may lead
  const bool is_tiers = services_.cold && services_.has_partitions_of(shard) &&
                        (!services_.cold->is_loaded(shard) || services_.cold->has(partition));
  if (settings.compacts() && !is_tiers) compactor_.consider(*place->topic, *place->topic->partition(place->index), now);
  if (TransactionIndex* transactions = journal.transactions(partition)) {
    transactions->forget_before(journal.state(partition).log_start);
    swept_transaction_bytes_ += transactions->memory_bytes();
    if (transactions->aborted_count() >= TransactionIndex::kManyAborted / (transactions_memory_.is_full() ? 100 : 1))
      compactor_.consider_aborted(*place->topic->partition(place->index), now);
  }
  if (!services_.has_partitions_of(shard) || is_tiers) return;  // the leader says where logs begin
  if (settings.durability == Durability::memory && !place->topic->internal)
    reserve_given_offsets(services_, shard, partition);
  if (!settings.deletes_old() || (settings.retention_ms < 0 && settings.retention_bytes < 0)) return;
  const Offset start = journal.retention_start(partition, now, settings.retention_ms, settings.retention_bytes);
  const Offset before = journal.state(partition).log_start;
  if (start <= before) return;
  starts[shard].push_back({partition, start});
  Removed& removed = removed_[place->topic->name];
  ++removed.partitions;
  removed.records += static_cast<std::uint64_t>(start.value - before.value);
}

/// Its topic went while the shard moved. A tenure by a loan begins behind a read index, so no partition of the shard is
/// too new to be known.
void PartitionHostActor::drop_if_deleted(const Journal& journal, PartitionId partition) {
  const ShardId shard = journal.state(partition).shard;
  if (services_.is_in_cluster && services_.has(shard) && services_.serves(shard) && !active_.contains(partition))
    services_.log_of(shard).drop(partition, nullptr);
}

void PartitionHostActor::report_removed() {
  constexpr std::size_t kLines = 20;
  std::size_t lines = 0;
  for (const auto& [topic, removed] : std::exchange(removed_, {})) {
    if (++lines > kLines) continue;
    log::info("retention", {{"topic", topic}}, "retention removed {} records from {} partitions", removed.records,
              removed.partitions);
  }
  if (lines > kLines) log::info("retention", "the same in {} further topics", lines - kLines);
}

}  // namespace braid
