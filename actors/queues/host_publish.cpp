// Braid, Apache-2.0.
//
// A batch for a set of queues: what their limits refuse is left out, the rest is one entry in the journal, and one
// answer when it is as durable as the queues promise. On a single node the queues have the batch as soon as the journal
// has taken it, so that a disk's sync delays only the confirm. A replicated queue gets it with the commit, so that an
// offset names the same message under every leader.
//
// Messages of a queue that does not survive a restart need no disk. They stay in memory as long as the queue is short,
// and are written, so that they can leave it, when it grows.
#include <algorithm>

#include "actors/queues/extension_policy.hpp"
#include "actors/queues/publish_job.hpp"
#include "model/portion.hpp"
#include "model/record_batch.hpp"

namespace braid {

namespace {

/// What a queue keeps in memory and nowhere else.
constexpr std::uint64_t kUnstoredBytes = 4u << 20;

QueueErrc to_queue_error(Errc error) {
  switch (error) {
    case Errc::none:
      return QueueErrc::none;
    case Errc::overloaded:
      return QueueErrc::overloaded;
    case Errc::unknown_outcome:
      return QueueErrc::unknown_outcome;
    case Errc::not_leader:
      return QueueErrc::shutting_down;
    case Errc::batch_too_large:
      return QueueErrc::invalid_batch;
    default:
      return QueueErrc::storage_failed;
  }
}

/// A message may be for a hundred thousand queues: it is given to so many a turn.
constexpr std::size_t kQueuesAtOnce = 2 * SharedAppendRequest::max_targets;

}  // namespace

void QueueHostActor::publish(const PublishToQueues& request, Promise<Published> promise) {
  auto job = std::make_shared<PublishJob>();
  job->promise = std::move(promise);
  job->retention = request.retention;
  job->skips_lost_shards = request.skips_lost_shards;
  sizes_.clear();
  if (!measure_batch(request.batch, sizes_) || sizes_.empty()) {
    job->reply.error = QueueErrc::invalid_batch;
    return job->finish_one();
  }
  if (is_replicated() && request.names.size() == sizes_.size()) job->names = request.names;
  if (fans_out(request.queues)) {
    job->by_shard = request.queues;
    if (!std::ranges::is_sorted(job->by_shard)) std::ranges::sort(job->by_shard);
  }
  if (publish_some(job, request)) return job->finish_one();
  go_on_appending([this, job, rest = std::make_shared<const PublishToQueues>(request)] {
    if (!publish_some(job, *rest)) return false;
    job->finish_one();
    return true;
  });
}

bool QueueHostActor::publish_some(const std::shared_ptr<PublishJob>& job, const PublishToQueues& request) {
  const auto count = static_cast<std::uint32_t>(sizes_.size());
  struct Group {
    Journal* journal;
    Durability durability;
    std::uint32_t count;
    std::vector<Row*> rows;
  };
  std::vector<Group> groups;
  const std::vector<QueueId>& queues = job->is_paced() ? job->by_shard : request.queues;
  std::size_t behind = std::min(queues.size(), job->next + portion(kQueuesAtOnce));
  if (job->is_paced()) {
    if (waits_for_copies()) return false;
    behind = std::min(behind, job->next + SharedAppendRequest::max_targets);
  }
  for (; job->next < behind; ++job->next) {
    const QueueId id = queues[job->next];
    Row* row = find(id);
    if (const Shard* shard = row ? row->shard : find_shard(shard_of(id));
        is_replicated() && (!shard || shard->is_lost() || shard->stage != Shard::Stage::serving)) {
      job->note_lost_shard();
      continue;
    }
    if (!row) {
      job->reply.unknown.push_back(id);
      continue;
    }
    if (!bypasses_.empty() && pass_by(job, *row, request.batch, count)) continue;
    if (!job->names.empty() && skip_known(job, *row, request)) continue;
    const Queue& queue = activate(*row).queue;
    const std::uint32_t room = count_admitted(services_, row->queue.name, queue,
                                              std::span(sizes_).first(queue.room(sizes_, !request.only_if_room)));
    if (room < count) refuse(job, *row, request, room);
    if (room == 0) continue;
    const Durability durability = durability_of(*row, request);
    // In a cluster, publishers wait only for the disks of replicated queues.
    if (local_ && durability != Durability::memory && services_.is_in_cluster && services_.disk_space->low()) {
      job->reply.error = QueueErrc::storage_failed;
      continue;
    }
    const auto fits = [&](const Group& group) {
      return group.journal == row->shard->journal && group.durability == durability && group.count == room;
    };
    const auto group = std::find_if(groups.begin(), groups.end(), fits);
    if (group != groups.end())
      group->rows.push_back(row);
    else
      groups.push_back({row->shard->journal, durability, room, {row}});
  }
  if (std::any_of(groups.begin(), groups.end(), [](const Group& each) { return each.durability == Durability::sync; }))
    flush_along();
  for (Group& group : groups)
    append(job, *group.journal, group.rows, request.priority, group.durability,
           group.count == count ? request.batch : front_of(request.batch, group.count), group.count);
  if (behind < request.queues.size()) return false;
  if (job->reply.unknown.empty()) return true;
  ++job->left;  // a queue that came back would lack what was confirmed
  when_ends_are_stored([job](QueueErrc error) {
    if (error != QueueErrc::none) job->reply.error = error;
    job->finish_one();
  });
  return true;
}

bool QueueHostActor::pass_by(const std::shared_ptr<PublishJob>& job, Row& row, const Bytes& batch,
                             std::uint32_t count) {
  const auto bypass = bypasses_.find(row.id);
  if (bypass == bypasses_.end()) return false;
  if (const auto& has_destination = bypass->second.has_destination; has_destination && !has_destination()) {
    job->reply.refused.push_back({row.id, 0});
    return true;
  }
  if (!bypass->second.target || !row.active ||
      row.active->queue.ready() + row.active->queue.held() + row.active->queue.expected() > 0)
    return false;
  MessageRun run;
  run.records = batch.slice(kBatchHeaderBytes);
  run.batch_timestamp = read_batch_header(batch)->base_timestamp;
  run.batch_offset = run.first = Offset(0);
  run.count = count;
  count_traffic(row, QueueTraffic::Event::published, count);
  ++job->left;
  const auto passed = [job](const Published& reply) {
    if (reply.error != QueueErrc::none) job->reply.error = reply.error;
    job->finish_one();
  };
  ask(this, bypass->second.target, PassMessages{bypass->second.consumer, std::move(run), bypass->first}, passed,
      [passed](const caf::error&) {
        passed({QueueErrc::unknown_outcome, {}, {}});
      });
  return true;
}

Durability QueueHostActor::durability_of(const Row& row, const PublishToQueues& request) const {
  if (row.is_stored()) return request.persistent ? Durability::sync : Durability::os;
  const std::uint64_t bytes = request.batch.size();
  return row.unstored_bytes + bytes <= kUnstoredBytes && unstored_bytes_ + bytes <= most_cached_bytes_
             ? Durability::memory
             : Durability::os;
}

void QueueHostActor::append(const std::shared_ptr<PublishJob>& job, Journal& journal, const std::vector<Row*>& rows,
                            std::uint8_t priority, Durability durability, Bytes batch, std::uint32_t count) {
  const auto header = read_batch_header(batch);
  std::uint64_t bytes = 0;
  for (std::uint32_t i = 0; i < count; ++i) bytes += sizes_[i];
  const bool awaits_commits = is_replicated();
  for (std::size_t from = 0; from < rows.size(); from += portion(SharedAppendRequest::max_targets)) {
    const std::size_t behind = std::min(rows.size(), from + portion(SharedAppendRequest::max_targets));
    const auto appending =
        std::make_shared<Appending>(Appending{{}, {}, awaits_commits ? batch : Bytes(), count, bytes});
    for (std::size_t i = from; i < behind; ++i) {
      const std::uint8_t level = std::min(priority, rows[i]->queue.settings.max_priority);
      appending->parts.push_back({rows[i]->id, rows[i]->active->serial, level, awaits_commits && rows[i]->is_stored()});
      appending->targets.push_back({queue_partition(rows[i]->id, level)});
      if (awaits_commits && (i == from || rows[i]->shard != rows[i - 1]->shard))
        appending->epochs.push_back(rows[i]->shard->epoch);
    }
    if (const Errc refused = note_names(*job, *appending); refused != Errc::none) {
      job->reply.error = to_queue_error(refused);
      continue;
    }
    const Errc taken = append_copies(journal,
                                     {.shard = rows[from]->shard->id,
                                      .batch = batch,
                                      .targets = appending->targets,
                                      .last_offset_delta = static_cast<std::int32_t>(count) - 1,
                                      .max_timestamp = header->max_timestamp,
                                      .arrived = services_.expiry_clock.at(loop().wall_clock()),
                                      .durability = durability,
                                      .visible_at_once = true},
                                     job->is_paced(), 0,
                                     guard([this, job, appending](Errc error) { appended(job, *appending, error); }));
    if (taken != Errc::none) {
      settle_names(*job, *appending, false);
      job->reply.error = to_queue_error(taken);
      continue;
    }
    ++job->left;
    for (std::size_t i = 0; i < appending->parts.size(); ++i) {
      Row& row = *rows[from + i];
      const PublishPart& part = appending->parts[i];
      const Offset base = appending->targets[i].base_offset;
      if (!job->retention.expired()) row.active->retained.push_back({job->retention, part.priority, base});
      if (part.awaits_commit)
        row.active->queue.expect(count, static_cast<std::int64_t>(bytes));
      else
        take_batch(row, part.priority, batch, base, count, bytes);
      if (durability == Durability::memory) {
        row.unstored_bytes += batch.size();
        unstored_bytes_ += batch.size();
      }
    }
  }
}

void QueueHostActor::take_batch(Row& row, std::uint8_t priority, const Bytes& batch, Offset base, std::uint32_t count,
                                std::uint64_t bytes) {
  row.active->queue.arrived(priority, batch, base, count, bytes);
  count_traffic(row, QueueTraffic::Event::published, count);
  if (row.queue.settings.max_length_bytes) mark_dirty(row);  // how many bytes are ready is part of the state
  schedule_pump(row);
}

void QueueHostActor::appended(const std::shared_ptr<PublishJob>& job, const Appending& appending, Errc error) {
  // A replicated append fails only in the shards whose term has ended. The others have committed it.
  const auto is_lost = [](const ShardEpochRef& epoch) { return epoch->is_over(); };
  if (error != Errc::none && std::ranges::any_of(appending.epochs, is_lost)) {
    job->note_lost_shard();
    error = Errc::none;
  }
  if (error != Errc::none) job->reply.error = to_queue_error(error);
  settle_names(*job, appending, error == Errc::none);
  for (std::size_t i = 0; i < appending.parts.size(); ++i) {
    const PublishPart& part = appending.parts[i];
    if (error == Errc::none && !part.awaits_commit) continue;
    Row* row = find(part.queue);
    if (!row || !row->active || row->active->serial != part.serial) continue;
    if (part.awaits_commit) {
      // After a failure no later append arrives.
      row->active->queue.expect(-std::int64_t{appending.count}, -static_cast<std::int64_t>(appending.bytes));
      if (error == Errc::none)
        take_batch(*row, part.priority, appending.batch, appending.targets[i].base_offset, appending.count,
                   appending.bytes);
      continue;
    }
    row->active->queue.failed(part.priority);
    schedule_pump(*row);
  }
  job->finish_one();
}

void QueueHostActor::refuse(const std::shared_ptr<PublishJob>& job, Row& row, const PublishToQueues& request,
                            std::uint32_t from) {
  job->reply.refused.push_back({row.id, from});
  if (request.only_if_room) return;
  const auto& listener = listeners_[static_cast<std::size_t>(row.queue.owner)];
  if (row.queue.settings.overflow != Overflow::reject_publish_dead_letter || !row.queue.settings.dead_letter ||
      !listener)
    return;
  MessageReader reader;
  MessageReader::Message message;
  if (!reader.feed(request.batch, Offset(0)) || reader.find(Offset(from), message) != MessageReader::Look::found)
    return;
  MessageRun run;
  run.records = request.batch.slice(message.begin);
  run.batch_timestamp = reader.batch_timestamp();
  run.first = Offset(from);
  run.count = static_cast<std::uint32_t>(sizes_.size()) - from;
  run.priority = std::min(request.priority, row.queue.settings.max_priority);
  // These were never in the queue: the publisher is told that they were refused, whatever becomes of the copy.
  // But not before that has arrived: nobody else counts it while it waits for the disk.
  ++job->left;
  ask(
      this, listener,
      DeadLetters{row.id, row.queue.name, row.queue.definition, DeadReason::maxlen, {std::move(run)}, false, false},
      [job](const DeadLettersRouted&) { job->finish_one(); }, [job](const caf::error&) { job->finish_one(); });
}

}  // namespace braid
