// Braid, Apache-2.0.
//
// The end of a queue: its dead letters leave, its tombstone is stored, and then everybody is told.
#include <utility>

#include "actors/queues/extension_policy.hpp"
#include "actors/queues/host.hpp"
#include "runtime/log.hpp"

namespace braid {
namespace {

/// To delete a queue (RequestGate).
constexpr std::size_t kStepsPerEnd = 20;
/// Not for ever: messages may die in it all the time, and a disk that is too full for letters is emptied by deletions.
constexpr std::int64_t kEndWaitsMs = 5000;

}  // namespace

void QueueHostActor::behind_letters(QueueId queue, std::function<void()> then, Offset consumed_to) {
  Row* row = find(queue);
  if (!endings_.contains(queue)) {
    if (!row || (!row->has_letters_leaving() && !row->has_any_before(consumed_to))) return then();
    endings_[queue].patience =
        after(kEndWaitsMs, [this, queue] { gate_.when_open(this, queue, &QueueHostActor::go_on_ending); });
    if (row->active) schedule_pump(*row);
  }
  Ending& ending = endings_.at(queue);
  ending.consumed_to = std::max(ending.consumed_to, consumed_to);
  ending.waiting.push_back(std::move(then));
}

void QueueHostActor::go_on_ending(const QueueId& queue) {
  const auto ending = endings_.find(queue);
  if (ending == endings_.end()) return;
  const Row* row = find(queue);
  if (row && ending->second.waits_for(*row) && ending->second.patience.running()) return;
  if (row && row->has_letters_leaving()) {
    BRAID_LOG_LIMITED(
        warning, "queues", {{"queue", row->queue.name}},
        "a queue is being deleted without waiting longer for its dead letters: those not yet sent are lost");
  }
  const auto waiting = std::move(ending->second.waiting);
  endings_.erase(ending);
  for (const auto& then : waiting) then();
}

void QueueHostActor::remove_named(const DeleteQueuesNamed& request) {
  const auto remove_some = [this, request] {
    while (gate_.steps_left() > 0) {
      auto next = by_name_.lower_bound(request.prefix);
      const auto is_loading = [&] { return next->second->shard->stage != Shard::Stage::serving; };
      while (next != by_name_.end() && next->first.starts_with(request.prefix) && is_loading()) ++next;
      if (next == by_name_.end() || !next->first.starts_with(request.prefix)) return true;
      erase(*next->second, [](Errc) {});
    }
    return false;
  };
  if (!remove_some()) gate_.go_on(this, remove_some);
}

void QueueHostActor::remove_row(Row& row) {
  const QueueId id = row.id;
  bypasses_.erase(id);
  if (row.active) {
    for (const ConsumerKey& key : row.active->queue.all_known()) forget(id, key);
    loaded_bytes_ -= row.active->loaded_bytes;
    active_.erase(id);
    for (const std::uint64_t token : row.active->gets) {
      MessageGot gone;
      gone.error = QueueErrc::unknown_queue;
      if (auto get = gets_.extract(token)) get.mapped().promise.deliver(std::move(gone));
    }
  }
  if (row.exclusive_to != 0)
    if (const auto session = sessions_.find(row.exclusive_to); session != sessions_.end())
      session->second.exclusive.erase(id);
  for (auto& promise : row.creating) {
    QueueDeclared gone;
    gone.error = QueueErrc::storage_failed;
    promise.deliver(std::move(gone));
  }
  unstored_bytes_ -= row.unstored_bytes;
  count_amendments(row, 0);
  defined_.set(defined_.bytes() - row.defined_bytes());
  if (!is_session_queue(id)) by_name_.erase(row.queue.name);
  row.shard->rows.erase(id);
  rows_.erase(id);
}

void QueueHostActor::erase(Row& row, std::function<void(Errc)> erased) {
  gate_.spend(kStepsPerEnd);
  Shard& shard = *row.shard;
  Tombstone tombstone{{row.id, row.queue.name, row.queue.owner}, row.queue.settings.max_priority};
  const bool stored = row.is_stored();
  if (row.active) tombstone.consumers = std::make_shared<std::set<ConsumerKey>>(std::move(row.active->consumers));
  remove_row(row);
  if (!stored) {
    finish_end(tombstone);
    return erased(Errc::none);
  }
  ++unstored_tombstones_;
  ++shard.unstored_tombstones;
  put_tombstone(tombstone, std::move(erased));
}

/// With its definition all that the state says of the queue is void.
void QueueHostActor::put_tombstone(Tombstone tombstone, std::function<void(Errc)> finished) {
  put(shards_.at(shard_of(tombstone.of.queue)), {{encode_key({'D', tombstone.of.queue}), std::nullopt}},
      [this, tombstone, finished = std::move(finished)](Errc error) {
        if (error != Errc::none) return failed_tombstones_.push_back(tombstone), finished(error);
        --unstored_tombstones_;
        --shards_.at(shard_of(tombstone.of.queue)).unstored_tombstones;
        finish_end(tombstone);
        finished(error);
      });
}

void QueueHostActor::when_ends_are_stored(std::function<void(QueueErrc)> stored) {
  if (unstored_tombstones_ == 0) return stored(QueueErrc::none);
  when_synced([stored](Errc error) { stored(error == Errc::none ? QueueErrc::none : QueueErrc::unknown_outcome); });
}

/// The logs go, and what the owner keeps for the queue, only when it cannot come back. Should the power fail between,
/// they go at the next start.
void QueueHostActor::finish_end(const Tombstone& tombstone) {
  report_queue_event(services_, ext::ActorEvent::Kind::queue_deleted, tombstone.of.name);
  tell_owner(tombstone.of);
  // Not before the owner: a client may answer this by declaring all again.
  if (tombstone.consumers) cancel_consumers(tombstone.of.queue, tombstone.consumers);
  drop_logs(shards_.at(shard_of(tombstone.of.queue)), tombstone.of.queue, tombstone.max_priority);
}

void QueueHostActor::tell_owner(const QueueGone& gone) {
  if (const auto& listener = listeners_[static_cast<std::size_t>(gone.owner)]) send(listener, gone);
}

void QueueHostActor::retry_tombstones() {
  for (const Tombstone& tombstone : std::exchange(failed_tombstones_, {})) put_tombstone(tombstone, [](Errc) {});
}

void QueueHostActor::drop_logs(Shard& shard, QueueId queue, std::uint8_t max_priority) {
  for (unsigned priority = 0; priority <= max_priority; ++priority) {
    const PartitionId partition = queue_partition(queue, static_cast<std::uint8_t>(priority));
    if (shard.logs->knows(partition)) shard.logs->drop(partition, [](Errc) {});
  }
}

}  // namespace braid
