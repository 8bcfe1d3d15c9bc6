// Braid, Apache-2.0.
//
// Queues of sessions. There may be a million of them, most of clients that are away, so one costs nothing but its log
// until somebody reads it: nobody declares it, a message for it is a place in a journal entry that it shares with up to
// 255 others, and only what a log cannot say (delivered, received, acknowledged out of order) makes a row.
//
// Unlike others' messages these are delivered when they are as durable as asked, not before: the packet identifier that
// a client gets follows from the offset, so no offset that a client has seen may ever mean another message.
#include <algorithm>

#include "actors/queues/host.hpp"
#include "model/portion.hpp"
#include "model/record_batch.hpp"
#include "runtime/log.hpp"

namespace braid {

namespace {
/// To drop the log of a session (RequestGate).
constexpr std::size_t kStepsPerDrop = 10;
constexpr std::size_t kMostNamesTold = 4096;

/// Takes those from the front that one note stands for. Replicated shards commit each by itself: there a note in one
/// says nothing of the message in another.
std::span<const QueueId> take_noted_together(std::span<const QueueId>& queues, bool is_replicated) {
  const auto behind = std::ranges::find_if(
      queues, [&](QueueId queue) { return is_replicated && shard_of(queue) != shard_of(queues.front()); });
  return {std::exchange(queues, {behind, queues.end()}).begin(), behind};
}
}  // namespace

/// An entry of the journal: a batch for up to 256 sessions, whatever their shards.
struct QueueHostActor::SessionBatch {
  Journal* journal = nullptr;
  std::vector<QueueId> queues = {};  ///< ascending
  Bytes batch = {};
  std::uint32_t count = 0;
  std::uint64_t bytes = 0;
  std::vector<std::uint64_t> names = {};  ///< noted in front of it
};

/// A message may be for a hundred thousand sessions: it is given to some each turn.
struct QueueHostActor::StoreJob {
  Promise<StoredForSessions> promise;
  StoredForSessions reply;
  std::size_t left = 1;
  std::size_t part = 0, queue = 0;  ///< the next
  std::vector<QueueId> queues;      ///< of that part, by shard

  void tell_stored(ShardId shard, std::span<const std::uint64_t> names, std::span<const QueueId> into) {
    for (const std::uint64_t name : PublishNames::spread(names, into, kMostNamesTold - reply.names.size()))
      reply.names.emplace_back(shard, name);
  }
  void finish_one(Errc error = Errc::none) {
    if (error != Errc::none)
      reply.error = error == Errc::unknown_outcome ? QueueErrc::unknown_outcome
                    : error == Errc::overloaded    ? QueueErrc::overloaded
                                                   : QueueErrc::storage_failed;
    if (--left == 0) promise.deliver(reply);
  }
};

QueueHostActor::Shard* QueueHostActor::find_shard(ShardId id) {
  const auto at = shards_.find(id);
  return at == shards_.end() || at->second.stage != Shard::Stage::serving ? nullptr : &at->second;
}

void QueueHostActor::store(const StoreForSessions& request, Promise<StoredForSessions> promise) {
  auto job = std::make_shared<StoreJob>();
  job->promise = std::move(promise);
  if (request.durability == Durability::sync) flush_along();
  if (store_some(job, request)) return;
  go_on_appending(
      [this, job, rest = std::make_shared<const StoreForSessions>(request)] { return store_some(job, *rest); });
}

bool QueueHostActor::store_some(const std::shared_ptr<StoreJob>& job, const StoreForSessions& request) {
  for (; job->part < request.parts.size(); ++job->part)
    if (!store_some(job, request, request.parts[job->part])) return false;
  job->finish_one();
  return true;
}

void QueueHostActor::note_stored(const NoteStored& message) {
  for (const auto& [id, name] : message.names)
    if (Shard* shard = find_shard(id)) services_.publish_names.note_later(*shard->logs, name);
  if (message.are_others_late) services_.publish_names.renew_partial(services_.expiry_clock.now());
  // Not with the next round: a second brings more partial notes than a start reads.
  services_.publish_names.trim(services_.expiry_clock.now());
}

bool QueueHostActor::store_some(const std::shared_ptr<StoreJob>& job, const StoreForSessions& request,
                                const StoreForSessions::Part& part) {
  if (job->queue == 0) {
    sizes_.clear();
    if (!measure_batch(part.batch, sizes_) || sizes_.empty()) {
      job->reply.error = QueueErrc::invalid_batch;
      return true;
    }
    job->queues = part.queues;
    std::sort(job->queues.begin(), job->queues.end());
  }
  const auto count = static_cast<std::uint32_t>(sizes_.size());
  const bool is_paced = fans_out(job->queues);
  std::vector<QueueId> together;
  Shard* shard = nullptr;
  const auto append_to = [&](std::vector<QueueId> queues, const Bytes& batch, std::uint32_t messages) {
    SessionBatch entry{shard->journal, std::move(queues), batch, messages};
    entry.names = part.names;
    for (std::uint32_t i = 0; i < messages; ++i) entry.bytes += sizes_[i];
    append_for_sessions(job, std::move(entry), request.durability);
  };
  const auto append = [&] {
    if (!together.empty()) append_to(std::exchange(together, {}), part.batch, count);
  };
  for (; job->queue < job->queues.size(); ++job->queue) {
    const QueueId queue = job->queues[job->queue];
    Shard* const its = shard && shard->id == shard_of(queue) ? shard : find_shard(shard_of(queue));
    if (!its || its->epoch->is_over()) {
      job->reply.has_moved = is_replicated();
      continue;
    }
    if (!shard || its->journal != shard->journal || together.size() == portion(SharedAppendRequest::max_targets)) {
      append();
      if ((is_paced && waits_for_copies()) || gate_.steps_left() == 0) return false;
    }
    shard = its;
    gate_.spend(1);
    const std::uint32_t room = room_for_session(queue, *shard, count);
    if (room == count) {
      together.push_back(queue);
      continue;
    }
    job->reply.refused += count - room;
    if (room > 0) append_to({queue}, front_of(part.batch, room), room);
  }
  append();
  job->queue = 0;
  return true;
}

std::uint32_t QueueHostActor::room_for_session(QueueId queue, const Shard& shard, std::uint32_t count) {
  const auto& limits = services_.settings.mqtt_protocol;
  const LogState log = shard.logs->state(queue_partition(queue, 0));
  std::uint64_t bytes = log.bytes;
  std::int64_t first = log.log_start.value;
  if (const Row* row = find(queue); row && row->active) {  // its log is cut now and then only
    bytes = row->active->queue.bytes();
    if (const auto acknowledged = row->active->queue.first(0)) first = std::max(first, acknowledged->value);
  }
  const auto messages = static_cast<std::uint64_t>(log.end.value - first);
  if (bytes >= limits.max_queued_bytes || messages >= limits.max_queued_messages) return 0;
  return static_cast<std::uint32_t>(std::min<std::uint64_t>(count, limits.max_queued_messages - messages));
}

void QueueHostActor::append_for_sessions(const std::shared_ptr<StoreJob>& job, SessionBatch entry,
                                         Durability durability) {
  std::vector<SharedAppendRequest::Target> targets;
  for (const QueueId queue : entry.queues) targets.push_back({queue_partition(queue, 0)});
  const bool is_replicated = services_.is_replicated();
  ++job->left;
  std::span<const QueueId> unnoted = entry.queues;
  std::size_t noted = 0;
  Errc refused = Errc::none;
  while (!entry.names.empty() && !unnoted.empty() && refused == Errc::none) {
    const auto some = take_noted_together(unnoted, is_replicated);
    const PartitionId first = queue_partition(some.front(), 0);
    ShardLog& log = services_.log_of(shard_of(some.front()));
    refused = services_.publish_names.note(log, entry.names, services_.expiry_clock.now(),
                                           {first, log.state(first).end}, some);
    if (refused == Errc::none) noted += some.size();
  }
  const auto ended = [this, job, is_replicated, noted, names = entry.names](Errc error,
                                                                            std::span<const QueueId> queues) {
    for (queues = queues.first(std::min(noted, queues.size())); !queues.empty();) {
      const auto some = take_noted_together(queues, is_replicated);
      const ShardId shard = shard_of(some.front());
      if (error == Errc::none)
        job->tell_stored(shard, names, some);
      else
        services_.publish_names.revoke(services_.log_of(shard), names, services_.expiry_clock.now(), some);
    }
  };
  // Else its sender is not told, and would not send it again: rather without a note than lost.
  if (refused != Errc::none && services_.waits_for_sessions()) {
    ended(refused, entry.queues);
    return job->finish_one(refused);
  }
  std::map<ShardId, ShardEpochRef> epochs;
  if (is_replicated)
    for (const QueueId queue : entry.queues) epochs.try_emplace(shard_of(queue), shards_.at(shard_of(queue)).epoch);
  const auto arriving = arriving_.emplace(arriving_.end());
  const Errc taken = append_copies(*entry.journal,
                                   {.shard = shard_of(entry.queues.front()),
                                    .batch = entry.batch,
                                    .targets = targets,
                                    .last_offset_delta = static_cast<std::int32_t>(entry.count) - 1,
                                    .max_timestamp = read_batch_header(entry.batch)->max_timestamp,
                                    .arrived = services_.expiry_clock.at(loop().wall_clock()),
                                    .durability = durability},
                                   fans_out(job->queues), entry.names.size(),
                                   guard([this, job, arriving, ended, epochs = std::move(epochs), batch = entry.batch,
                                          count = entry.count, bytes = entry.bytes](Errc error) {
                                     Arriving arrived = std::move(*arriving);
                                     arriving_.erase(arriving);
                                     if (leave_out_moved(arrived, epochs)) {
                                       job->reply.has_moved = true;
                                       if (is_committed(arrived)) error = Errc::none;
                                     }
                                     ended(error, arrived.queues);
                                     for (std::size_t i = 0; i < arrived.queues.size() && error == Errc::none; ++i) {
                                       Row* row = find(arrived.queues[i]);
                                       if (!row || !row->active) continue;
                                       row->active->queue.arrived(0, batch, arrived.offsets[i], count, bytes);
                                       used(*row);
                                       schedule_pump(*row);
                                     }
                                     job->finish_one(error);
                                   }));
  if (taken != Errc::none) {
    arriving_.erase(arriving);
    ended(taken, entry.queues);
    return job->finish_one(taken);
  }
  arriving->queues = std::move(entry.queues);
  for (const auto& target : targets) arriving->offsets.push_back(target.base_offset);
}

bool QueueHostActor::leave_out_moved(Arriving& arrived, const std::map<ShardId, ShardEpochRef>& epochs) {
  if (std::ranges::none_of(epochs, [](const auto& each) { return each.second->is_over(); })) return false;
  const Arriving all = std::exchange(arrived, {});
  for (std::size_t i = 0; i < all.queues.size(); ++i) {
    if (epochs.at(shard_of(all.queues[i]))->is_over()) continue;
    arrived.queues.push_back(all.queues[i]);
    arrived.offsets.push_back(all.offsets[i]);
  }
  return true;
}

bool QueueHostActor::is_committed(const Arriving& arrived) const {
  for (std::size_t i = 0; i < arrived.queues.size(); ++i) {
    const ShardLog& log = services_.log_of(shard_of(arrived.queues[i]));
    const PartitionId partition = queue_partition(arrived.queues[i], 0);
    // A session may have ended meanwhile.
    if (log.knows(partition) && log.committed_end(partition) <= arrived.offsets[i]) return false;
  }
  return true;
}

Offset QueueHostActor::arrived_end(QueueId queue, Offset log_end) const {
  for (const Arriving& arriving : arriving_) {
    const auto at = std::lower_bound(arriving.queues.begin(), arriving.queues.end(), queue);
    if (at != arriving.queues.end() && *at == queue)
      return arriving.offsets[static_cast<std::size_t>(at - arriving.queues.begin())];
  }
  return log_end;
}

// -- rows -------------------------------------------------------------------------------------------------------------

StoredQueue QueueHostActor::session_definition() {
  StoredQueue definition;
  definition.owner = QueueOwner::mqtt;
  return definition;
}

QueueHostActor::Row* QueueHostActor::session_row(QueueId queue) {
  if (Row* known = find(queue)) return known;
  Shard* shard = find_shard(shard_of(queue));
  return shard ? &add_row(queue, *shard, session_definition()) : nullptr;
}

void QueueHostActor::forget_row(QueueId queue) {
  Row& row = *find(queue);
  count_amendments(row, 0);
  defined_.set(defined_.bytes() - row.defined_bytes());
  row.shard->rows.erase(queue);
  rows_.erase(queue);
}

// -- which there are --------------------------------------------------------------------------------------------------

void QueueHostActor::keep_sessions(const KeepSessionQueues& request, Promise<SessionQueuesKept> promise) {
  Shard* shard = find_shard(request.shard);
  if (!shard) return;  // The promise answers with an error.
  for (const QueueId queue : request.queues) {
    shard->found.erase(queue);
    shard->next_session = std::max(shard->next_session, session_queue_number(queue) + 1);
  }
  if (!request.last) return promise.deliver({shard->next_session});
  if (!request.complete && !shard->found.empty()) {
    log::error("queues",
               "{} queues in shard {} have messages, but their sessions are lost: they are left where they are",
               shard->found.size(), shard->id.value);
    shard->found = {};
  }
  if (drop_found(*shard)) return promise.deliver({shard->next_session});
  gate_.go_on(this,
              [this, epoch = shard->epoch, held = std::make_shared<Promise<SessionQueuesKept>>(std::move(promise))] {
                if (epoch->is_over()) return true;
                Shard& still = shards_.at(epoch->shard);
                if (!drop_found(still)) return false;
                held->deliver({still.next_session});
                return true;
              });
}

bool QueueHostActor::drop_found(Shard& shard) {
  for (; !shard.found.empty(); gate_.spend(kStepsPerDrop)) {
    if (gate_.steps_left() == 0) return false;
    drop_session({shard.found.extract(shard.found.begin()).value()});
  }
  return true;
}

void QueueHostActor::drop_session(const DropSessionQueue& request) {
  if (Row* row = find(request.queue)) return erase(*row, [](Errc) {});
  if (Shard* shard = find_shard(shard_of(request.queue))) drop_logs(*shard, request.queue, 0);
}

}  // namespace braid
