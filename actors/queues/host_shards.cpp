// Braid, Apache-2.0.
//
// The host lives as long as its node. A shard is attached to it for one leader epoch (actors/core/shard_life.hpp).
// Nothing that outlives a handler refers to a shard or a row but by its id, except for the callbacks of the shard's own
// state log and timers, which end with it.
#include <algorithm>

#include "actors/log/health/node_health.hpp"
#include "actors/queues/host.hpp"
#include "model/internal_topics.hpp"

namespace braid {

void QueueHostActor::follow(ShardId id) {
  const ShardLife& life = services_.shard_lives.of(id);
  if (const auto at = shards_.find(id); at != shards_.end()) {
    if (life.is_here() && at->second.epoch == life.leadership()) {
      if (life.is_draining()) begin_draining(at->second);
      return;
    }
    detach(at->second);
  }
  if (life.phase() != ShardLife::Phase::loading) return;
  if (Shard* const shard = attach(id)) load(*shard);
}

QueueHostActor::Shard* QueueHostActor::attach(ShardId id) {
  ShardLife& life = services_.shard_lives.of(id);
  const TopicRef topic = services_.directory.find(kQueuesTopic);
  const auto is_its = [id](const PartitionPlacement& each) { return each.shard == id; };
  if (!topic || std::ranges::none_of(topic->partitions, is_its)) return life.begin_serving(), nullptr;
  Shard& shard = shards_[id];
  shard.id = id;
  shard.epoch = life.leadership();
  shard.awaits_consumers = is_replicated();
  shard.journal = &services_.journal_of(id);
  shard.logs = &services_.log_of(id);
  shard.partition = std::ranges::find_if(topic->partitions, is_its)->id;
  const auto unspent = [&](bool of_sessions) {
    const Offset end = shard.logs->state(spent_numbers_partition(id, of_sessions)).end;
    return std::max<std::uint64_t>(1, static_cast<std::uint64_t>(end.value));
  };
  shard.next_queue = unspent(false);
  shard.next_session = unspent(true);
  if (life.leadership()->is_initial && !std::exchange(is_reading_, true)) services_.health->reads("queues");
  life.wait_in_drain_for(
      [this, id] {
        bool is_done = true;
        if (Shard* const draining = find_shard(id)) enter([&] { is_done = is_drained(*draining); });
        return is_done;
      },
      life.epoch());
  return &shard;
}

void QueueHostActor::begin_serving(Shard& shard) {
  shard.stage = Shard::Stage::serving;
  for (const QueueId id : shard.rows) tell_watcher(*find(id));
  if (!shard.awaits_consumers)
    services_.shard_life.when_loaded(guard([this, id = shard.id] {
      if (Shard* const loaded = find_shard(id)) loaded->clients_came_ms = loop().now_ms();
    }));
  services_.shard_lives.of(shard.id).begin_serving();
  stop_reading_if_done();
}

void QueueHostActor::stop_reading_if_done() {
  if (std::ranges::any_of(shards_, [](const auto& each) { return each.second.stage != Shard::Stage::serving; })) return;
  if (!gate_.is_open()) gate_.open(this);
  if (std::exchange(is_reading_, false)) services_.health->has_read("queues");
}

void QueueHostActor::resume_deliveries(const ResumeDeliveries& request, Promise<DeliveriesResumed> promise) {
  Shard* const shard = find_shard(request.epoch->shard);
  if (shard && shard->epoch == request.epoch && std::exchange(shard->awaits_consumers, false)) {
    shard->clients_came_ms = loop().now_ms();
    gate_.spend(shard->rows.size() / 16);
    for (const QueueId id : shard->rows) {
      Row& row = *find(id);
      schedule_pump(row);
      if (row.had_consumers && row.queue.settings.auto_delete && request.is_transient(row.queue.definition))
        loop().post(guard([this, id] { gate_.when_open(this, id, &QueueHostActor::delete_unless_renewed); }));
    }
  }
  promise.deliver({});
}

void QueueHostActor::watch(const WatchQueues& request) {
  watching_ = request;
  rows_.each([this](QueueId, Row& row) {
    if (row.shard->stage == Shard::Stage::serving && row.creating.empty()) tell_watcher(row);
  });
}

void QueueHostActor::tell_watcher(const Row& row) {
  if (watching_.watcher && row.queue.owner == QueueOwner::amqp && watching_.wants(row.queue.name, row.queue.definition))
    send(watching_.watcher, QueueAppeared{row.id, row.queue.name, row.shard->epoch});
}

void QueueHostActor::begin_draining(Shard& shard) {
  if (std::exchange(shard.is_draining, true)) return;
  for (const QueueId id : shard.rows) write_true_position(*find(id));
}

void QueueHostActor::store_transient_queues() {
  std::vector<QueueId> transient;
  rows_.each([&](QueueId id, const Row& row) {
    if (!row.is_stored() && row.exclusive_to == 0) transient.push_back(id);
  });
  for (const QueueId id : transient) {
    Row& row = *find(id);
    row.queue.settings.durable = true;
    Queue& queue = activate(row).queue;
    queue.change(row.queue.settings);
    queue.touch_positions();
    put_definition(row, [](Errc) {});
    mark_dirty(row);
  }
}

void QueueHostActor::write_true_position(Row& row) {
  if (!hands_over(row) || !row.active || row.active->consumers.empty()) return;
  row.active->queue.touch_positions();
  mark_dirty(row);
}

bool QueueHostActor::is_drained(Shard& shard) {
  if (shard.dead_outputs > 0) return false;
  if (services_.shard_lives.of(shard.id).takes_requests()) return true;
  const auto has_changes = [&] {
    return std::ranges::any_of(dirty_, [&](QueueId id) { return shard_of(id) == shard.id; });
  };
  if (has_changes()) flush();
  return !has_changes() && shard.open_puts.empty();
}

void QueueHostActor::detach(Shard& shard) {
  const ShardId id = shard.id;
  const auto is_its = [id](QueueId queue) { return shard_of(queue) == id; };
  while (!shard.rows.empty()) remove_row(*find(*shard.rows.begin()));
  std::erase_if(endings_, [&](const auto& each) { return is_its(each.first); });
  std::erase_if(failed_tombstones_, [&](const Tombstone& each) { return is_its(each.of.queue); });
  unstored_tombstones_ -= shard.unstored_tombstones;
  // Who waits for these does not count on this shard any more: its next leader is asked again.
  for (const std::uint64_t number : shard.open_puts) open_puts_.erase(number);
  shards_.erase(id);
  answer_syncs();
  stop_reading_if_done();
}

}  // namespace braid
