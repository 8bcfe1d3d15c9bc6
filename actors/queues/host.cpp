// Braid, Apache-2.0.
//
// Queues come and go: declared, found, changed, emptied, deleted, by their users or because nobody uses them any more.
#include "actors/queues/host.hpp"

#include "actors/queues/extension_policy.hpp"

#include <algorithm>

#include "actors/queues/delays.hpp"
#include "model/portion.hpp"
#include "runtime/log.hpp"
#include "runtime/rounds.hpp"

namespace braid {
namespace {

constexpr std::int64_t kTickMs = 1000;
/// A queue is put to rest when it was not used for so long.
constexpr std::int64_t kRestMs = 2000;
/// With less than the least there would be no use in queues that stay in memory.
constexpr std::uint64_t kLeastCachedBytes = 16u << 20, kMostCachedBytes = 64u << 20;
/// Of a million queues those that are looked after in a turn.
constexpr std::size_t kQueuesPerLook = 200;

}  // namespace

QueueHostActor::QueueHostActor(caf::actor_config& config, Loop& loop, QueueServices& services, bool is_local)
    : Pinned(config, loop),
      services_(services),
      local_(is_local ? std::make_unique<LocalJournal>(services) : nullptr),
      loaded_memory_(services.budget, true),
      most_cached_bytes_(std::clamp(services.budget.cache_bytes(services.loops), kLeastCachedBytes, kMostCachedBytes)),
      defined_(services.budget, MemoryOf::queues) {}

QueueHost spawn_queue_host(QueueServices& services) {
  return spawn_on<QueueHostActor>(services.loop, services);
}

QueueHost spawn_local_queue_host(QueueServices& services) {
  return spawn_on<QueueHostActor>(services.loop, services, true);
}

void QueueHostActor::on_exit() {
  if (local_) local_->close();
  sessions_.clear();
  listeners_ = {};
  bypasses_.clear();
  watching_ = {};
  endings_.clear();
  gate_.clear();
  Pinned::on_exit();
}

QueueHostActor::behavior_type QueueHostActor::make_behavior() {
  // What a session settled before its end may still be waiting.
  set_down_handler([this](const caf::down_msg& down) {
    gate_.when_open(this, EndProxiedSession{down.source.id()}, &QueueHostActor::ended);
  });
  if (local_) {
    local_->remove_files();
    gate_.open(this);
  } else {
    // All are attached before any is loaded, so that the gate does not open after the first.
    for (const ShardId id : services_.shard_lives.shards())
      if (services_.shard_lives.of(id).phase() == ShardLife::Phase::loading) attach(id);
    services_.shard_lives.watch(guard([this](ShardId id) { follow(id); }));
    services_.cluster_interest.watch(guard([this, was_replicated = is_replicated()]() mutable {
      if (is_replicated() && !std::exchange(was_replicated, true)) store_transient_queues();
    }));
    for (auto& [id, shard] : shards_) load(shard);
    stop_reading_if_done();
  }
  tick_timer_ = after(until_next_round(loop(), kTickMs), [this] { tick(QueueId(0)); });
  services_.when_disk_is_low.add(guard([this] {
    for (auto& [id, shard] : shards_) snapshot_if_due(shard, true);
  }));
  return {
      [this](const DeclareQueue& request) { return gate_.when_open(this, request, &QueueHostActor::declare); },
      [this](const ChangeQueue& request) { return gate_.when_open(this, request, &QueueHostActor::change); },
      [this](const DeleteQueue& request) { return gate_.when_open(this, request, &QueueHostActor::remove); },
      [this](const DeleteQueuesNamed& request) { gate_.when_open(this, request, &QueueHostActor::remove_named); },
      [this](const PurgeQueue& request) { return gate_.when_open(this, request, &QueueHostActor::purge); },
      [this](const DescribeQueues& request) {
        return gate_.when_open<DescribeQueues, QueuesDescribed>(this, request, &QueueHostActor::describe);
      },
      [this](const PublishToQueues& request) { return gate_.when_open(this, request, &QueueHostActor::publish); },
      [this](const StoreForSessions& request) { return gate_.when_open(this, request, &QueueHostActor::store); },
      [this](const NoteStored& message) {  // not behind other messages: partial notes age meanwhile
        gate_.is_open() ? note_stored(message) : gate_.when_open(this, message, &QueueHostActor::note_stored);
      },
      [this](const KeepSessionQueues& request) {
        return gate_.when_open(this, request, &QueueHostActor::keep_sessions);
      },
      [this](const DropSessionQueue& request) { gate_.when_open(this, request, &QueueHostActor::drop_session); },
      [this](const StartConsuming& request) {
        return gate_.when_open(this, request, &QueueHostActor::start_consuming);
      },
      [this](const StopConsuming& request) { return gate_.when_open(this, request, &QueueHostActor::stop_consuming); },
      [this](const GrantCredit& message) { gate_.when_open(this, message, &QueueHostActor::grant); },
      [this](const GetMessage& request) { return gate_.when_open(this, request, &QueueHostActor::get); },
      [this](const PeekQueue& request) { return gate_.when_open(this, request, &QueueHostActor::peek); },
      [this](const RemoveMessages& request) {
        return gate_.when_open(this, request, &QueueHostActor::remove_messages);
      },
      [this](const ClaimMessages& message) { gate_.when_open(this, message, &QueueHostActor::claim); },
      [this](Settle& message) {
        gate_.when_open(this, std::make_shared<const Settle>(std::move(message)), &QueueHostActor::settle);
      },
      [this](const SyncSettlements& request) { return gate_.when_open(this, request, &QueueHostActor::sync); },
      [this](const RestoreDeliveries& request) {
        return gate_.when_open(this, request, &QueueHostActor::restore_deliveries);
      },
      [this](const FindBatches& request) { return gate_.when_open(this, request, &QueueHostActor::find_batches); },
      [this](const ResumeDeliveries& request) {
        return gate_.when_open(this, request, &QueueHostActor::resume_deliveries);
      },
      [this](const EndProxiedSession& message) { gate_.when_open(this, message, &QueueHostActor::ended); },
      [this](const WatchQueues& request) { watch(request); },
      [this](const ListenToQueues& request) { return gate_.when_open(this, request, &QueueHostActor::listen); },
  };
}

// -- rows -------------------------------------------------------------------------------------------------------------

QueueHostActor::Row* QueueHostActor::find(QueueId queue) {
  return rows_.find(queue);
}

QueueHostActor::Shard* QueueHostActor::find_shard_for(std::string_view name) {
  if (!local_) return find_shard(queue_shard(services_, name));
  if (Shard* opened = find_shard(ShardId(0))) return opened;
  ShardLog* const logs = local_->open();
  if (!logs) return nullptr;
  Shard& shard = shards_[ShardId(0)];
  shard.stage = Shard::Stage::serving;
  shard.clients_came_ms = loop().now_ms();
  shard.logs = logs;
  shard.journal = &logs->journal();
  shard.next_queue = loop().random() % kLocalQueueNumbers;  // Other nodes may still name those of an earlier start.
  return &shard;
}

QueueId QueueHostActor::make_id(Shard& shard) {
  if (!local_) return queue_id(shard.id, shard.next_queue++);
  for (;;)
    if (const QueueId id = local_queue_id(NodeId{services_.settings.node_id}, shard.next_queue++); !find(id)) return id;
}

QueueHostActor::Row& QueueHostActor::add_row(QueueId queue, Shard& shard, StoredQueue stored) {
  auto row = std::make_unique<Row>();
  row->id = queue;
  row->shard = &shard;
  row->queue = std::move(stored);
  row->used_ms = loop().now_ms();
  Row& added = *row;
  if (!is_session_queue(queue)) by_name_.emplace(added.queue.name, &added);
  shard.rows.insert(queue);
  rows_.insert(queue, std::move(row));
  defined_.set(defined_.bytes() + added.defined_bytes());
  watch_expiry(added);
  return added;
}

QueueDeclared QueueHostActor::declared(const Row& row, bool created) const {
  const QueueDescription description = describe(row);
  QueueDeclared reply;
  reply.queue = row.id;
  reply.created = created;
  reply.owner = row.queue.owner;
  reply.settings = row.queue.settings;
  reply.definition = row.queue.definition;
  reply.exclusive_to = row.exclusive_to;
  reply.ready = description.ready;
  reply.consumers = description.consumers;
  return reply;
}

QueueDescription QueueHostActor::describe(const Row& row) const {
  QueueDescription description;
  description.queue = row.id;
  description.name = row.queue.name;
  description.owner = row.queue.owner;
  description.settings = row.queue.settings;
  description.definition = row.queue.definition;
  description.exclusive_to = row.exclusive_to;
  if (row.traffic) description.traffic = row.traffic->figures(services_.loop.now_ms());
  description.ready = row.active ? row.active->queue.ready() : row.ready;
  description.bytes = row.active ? row.active->queue.bytes() : row.bytes;
  if (row.active) {
    description.unacknowledged = row.active->queue.held();
    description.consumers = row.active->queue.consumers();
  }
  return description;
}

void QueueHostActor::declare(const DeclareQueue& request, Promise<QueueDeclared> promise) {
  if (const auto known = by_name_.find(request.name); known != by_name_.end()) {
    Row& row = *known->second;
    if (endings_.contains(row.id))  // who was told that it is there would lose it a moment later
      return behind_letters(row.id,
                            [this, request, held = std::make_shared<Promise<QueueDeclared>>(std::move(promise))] {
                              declare(request, std::move(*held));
                            });
    if (request.is_use) used(row);
    if (request.renews) row.renewed_ms = loop().now_ms();
    if (!row.creating.empty()) return row.creating.push_back(std::move(promise));
    return promise.deliver(declared(row, false));
  }
  QueueDeclared refused;
  refused.error = QueueErrc::unknown_queue;
  if (request.passive)
    return when_ends_are_stored(
        [refused, held = std::make_shared<Promise<QueueDeclared>>(std::move(promise))](QueueErrc error) mutable {
          if (error != QueueErrc::none) refused.error = error;
          held->deliver(std::move(refused));
        });
  // Any publish may name a new delay. AMQP's definitions are asked before they come here.
  if (request.owner == QueueOwner::topics && defined_.is_full()) {
    refused.error = QueueErrc::overloaded;
    return promise.deliver(refused);
  }
  Shard* const found = find_shard_for(request.name);
  if (!found && local_) refused.error = QueueErrc::storage_failed;
  if (!found || (local_ && !request.exclusive_to)) return promise.deliver(refused);
  Shard& shard = *found;
  const QueueId id = make_id(shard);
  Row& row = add_row(id, shard, {request.name, request.owner, request.settings, request.definition.compact()});
  // The node may have become part of a cluster since the request was made.
  if (is_replicated()) row.queue.settings.durable = true;
  if (request.exclusive_to) {
    row.exclusive_to = request.exclusive_to.id();
    session(request.exclusive_to, row.exclusive_to).exclusive.insert(id);
  }
  report_queue_event(services_, ext::ActorEvent::Kind::queue_created, row.queue.name);
  if (!row.is_stored()) return promise.deliver(declared(row, true));
  row.creating.push_back(std::move(promise));
  put_definition(row, [this, id](Errc error) {
    Row* created = find(id);
    if (!created) return;
    auto waiting = std::move(created->creating);
    created->creating.clear();
    bool first = true;
    for (auto& each : waiting) {
      QueueDeclared reply = declared(*created, first);
      first = false;
      if (error != Errc::none)
        reply.error = error == Errc::unknown_outcome ? QueueErrc::unknown_outcome : QueueErrc::storage_failed;
      each.deliver(std::move(reply));
    }
    error == Errc::none ? tell_watcher(*created) : erase(*created, [](Errc) {});
  });
}

void QueueHostActor::change(const ChangeQueue& request, Promise<QueueChanged> promise) {
  Row* row = find(request.queue);
  if (!row) return promise.deliver({QueueErrc::unknown_queue});
  const bool durable = row->queue.settings.durable;
  const std::uint8_t priorities = row->queue.settings.max_priority;
  row->queue.settings = request.settings;
  row->queue.settings.durable = durable;
  row->queue.settings.max_priority = priorities;
  Active& active = activate(*row);
  active.queue.change(row->queue.settings);
  if (row->queue.settings.max_length_bytes) {  // else a start would have all to count that came without this limit
    active.queue.touch_positions();
    mark_dirty(*row);
  }
  used(*row);
  watch_expiry(*row);
  schedule_pump(*row);
  if (!row->is_stored()) return promise.deliver({});
  put_definition(*row, [held = std::make_shared<Promise<QueueChanged>>(std::move(promise))](Errc error) {
    held->deliver({error == Errc::none ? QueueErrc::none : QueueErrc::storage_failed});
  });
}

void QueueHostActor::remove(const DeleteQueue& request, Promise<QueueEmptied> promise) {
  // Who waits for no answer counts on the next SyncSettlements: its virtual host has gone, and all its exchanges.
  if (!promise.pending() || request.at_once) return remove_now(request, std::move(promise));
  const Row* row = request.once_consumed ? find(request.queue) : nullptr;
  const Offset end = row ? row->shard->logs->state(queue_partition(row->id, 0)).end : Offset(0);
  const auto then = [this, request, end, held = std::make_shared<Promise<QueueEmptied>>(std::move(promise))] {
    const Row* now = find(request.queue);
    now && now->has_any_before(end) ? held->deliver({QueueErrc::not_empty}) : remove_now(request, std::move(*held));
  };
  behind_letters(request.queue, then, end);
}

void QueueHostActor::remove_now(const DeleteQueue& request, Promise<QueueEmptied> promise) {
  Row* row = find(request.queue);
  if (!row)
    return when_ends_are_stored([held = std::make_shared<Promise<QueueEmptied>>(std::move(promise))](QueueErrc error) {
      held->deliver({error == QueueErrc::none ? QueueErrc::unknown_queue : error});
    });
  const QueueDescription description = describe(*row);
  if (request.if_unused && description.consumers > 0) return promise.deliver({QueueErrc::in_use});
  if (request.if_empty && description.ready > 0) return promise.deliver({QueueErrc::not_empty});
  erase(*row,
        [ready = description.ready, held = std::make_shared<Promise<QueueEmptied>>(std::move(promise))](Errc error) {
          held->deliver({error == Errc::none ? QueueErrc::none : QueueErrc::unknown_outcome, ready});
        });
}

void QueueHostActor::purge(const PurgeQueue& request, Promise<QueueEmptied> promise) {
  Row* row = find(request.queue);
  if (!row) return promise.deliver({QueueErrc::unknown_queue});
  emptied(*row, activate(*row).queue.purge(), std::move(promise));
}

void QueueHostActor::emptied(Row& row, std::uint64_t messages, Promise<QueueEmptied> promise) {
  used(row);
  schedule_pump(row);
  mark_dirty(row);
  if (!row.is_stored()) return promise.deliver({QueueErrc::none, messages});
  when_synced([messages, held = std::make_shared<Promise<QueueEmptied>>(std::move(promise))](Errc error) {
    held->deliver({error == Errc::none ? QueueErrc::none : QueueErrc::unknown_outcome, messages});
  });
}

void QueueHostActor::describe(const DescribeQueues& request, Promise<QueuesDescribed> promise) {
  struct Job {
    Promise<QueuesDescribed> promise;
    std::vector<QueueId> queues;
    std::size_t next = 0;
    QueuesDescribed reply = {};
  };
  const auto job = std::make_shared<Job>(Job{std::move(promise), request.queues});
  if (request.shard) {
    const Shard* const shard = find_shard(*request.shard);
    if (!shard) return;  // The promise answers with an error: an empty list would say that its queues have gone.
    job->queues.assign(shard->rows.begin(), shard->rows.end());
  } else if (request.queues.empty()) {
    rows_.each([&](QueueId id, Row&) { job->queues.push_back(id); });
  }
  if (!request.only_depths && !request.only_delays) job->reply.queues.reserve(job->queues.size());
  const auto describe_some = [this, job, only_depths = request.only_depths, only_delays = request.only_delays] {
    for (; job->next < job->queues.size(); ++job->next, gate_.spend(1)) {
      if (gate_.steps_left() == 0) return false;
      const Row* row = find(job->queues[job->next]);
      if (only_depths && !row) job->reply.unknown.push_back(job->queues[job->next]);
      if (only_depths)
        job->reply.depths.push_back(!row          ? 0
                                    : row->active ? row->active->queue.ready() + row->active->queue.held()
                                                  : row->ready);
      else if (row && (!only_delays || parse_delay_queue_name(row->queue.name)))
        job->reply.queues.push_back(describe(*row));
    }
    job->promise.deliver(std::move(job->reply));
    return true;
  };
  if (!describe_some()) gate_.go_on(this, describe_some);
}

void QueueHostActor::listen(const ListenToQueues& request, Promise<QueuesDescribed> promise) {
  listeners_[static_cast<std::size_t>(request.owner)] = request.listener;

  DescribeQueues its;
  rows_.each([&](QueueId id, Row& row) {
    if (row.queue.owner != request.owner) return;
    its.queues.push_back(id);
    if (!row.active) return;
    row.active->queue.dead_letters_taken(true);
    schedule_pump(row);
  });

  if (its.queues.empty()) return promise.deliver(QueuesDescribed{});  // none would mean all
  describe(its, std::move(promise));
}

// -- in use and at rest -----------------------------------------------------------------------------------------------

QueueHostActor::Active& QueueHostActor::activate(Row& row) {
  if (!row.active) {
    row.active = std::make_unique<Active>(row.queue.settings);
    row.active->serial = next_serial_++;
    row.active->queue.dead_letters_taken(static_cast<bool>(listeners_[static_cast<std::size_t>(row.queue.owner)]));
    bool sound = true;
    restore(row, row.active->queue, sound);
    row.saved = {};
    active_.insert(row.id);
  }
  row.active->used_ms = loop().now_ms();
  return *row.active;
}

void QueueHostActor::rest(Row& row) {
  trim(row);
  Queue& queue = row.active->queue;
  row.ready = queue.ready();
  row.bytes = queue.bytes();
  for (Queue::Change& change : queue.changes(true)) {
    if (!change.value) continue;
    // Of a priority that was never used there is nothing to remember.
    if (!change.page && queue.end(change.priority).value == 0) continue;
    change.value = change.value->compact();
    row.saved.push_back(std::move(change));
  }
  row.saved.shrink_to_fit();
  loaded_bytes_ -= row.active->loaded_bytes;
  active_.erase(row.id);
  row.active.reset();
}

void QueueHostActor::tick(QueueId from) {
  const std::int64_t now = loop().now_ms();
  std::size_t left = portion(kQueuesPerLook);
  for (auto at = active_.lower_bound(from); at != active_.end();) {
    if (left-- == 0) return loop().post(guard([this, next = *at] { tick(next); }));
    const QueueId id = *at++;
    Row& row = *find(id);
    if (is_paused(row)) continue;
    Active& active = *row.active;
    const bool is_still = active.retained.empty() && !active.dirty && !active.pumping && active.reservation.expired() &&
                          now - active.used_ms >= kRestMs;
    if (is_still && active.consumers.empty() && active.queue.idle()) {
      const bool plain = is_session_queue(id) && active.queue.is_plain();
      rest(row);
      if (plain) forget_row(id);
      continue;
    }
    // An operator's tail reads the log, and shall find there what a consumer took a moment before the tick.
    trim(row, !is_session_queue(id));
    // Each connected client with a session has a queue, and most are empty.
    if (is_still && active.queue.ready() == 0 && !std::exchange(active.compact, true)) {
      active.queue.compact();
      loaded_bytes_ -= std::exchange(active.loaded_bytes, 0);
    }
  }
  // What is in memory only is counted with its journal.
  loaded_memory_.set(loaded_bytes_ + (local_ ? local_->maintain() : 0));
  retry_tombstones();
  for (auto& [id, shard] : shards_) snapshot_if_due(shard);
  tick_timer_ = after(until_next_round(loop(), kTickMs), [this] { tick(QueueId(0)); });
}

void QueueHostActor::used(Row& row) {
  row.used_ms = loop().now_ms();
  if (row.active) row.active->used_ms = row.used_ms;
}

void QueueHostActor::watch_expiry(Row& row) {
  if (!row.queue.settings.expires_ms) {
    row.expiry.cancel();
    return;
  }
  const std::int64_t left = *row.queue.settings.expires_ms - (loop().now_ms() - row.used_ms);
  row.expiry = after(std::clamp<std::int64_t>(left, 1, kLongestTimerMs), [this, id = row.id] {
    // Behind the requests that wait, which may use it.
    gate_.when_open(this, ExpiryDue{id, loop().now_ms()}, &QueueHostActor::delete_if_unused);
  });
}

void QueueHostActor::delete_if_unused(const ExpiryDue& due) {
  const QueueId queue = due.queue;
  Row* row = find(queue);
  if (!row || !row->queue.settings.expires_ms) return;
  if (row->active && row->active->queue.consumers() > 0) used(*row);
  // What has waited may be held up for any time, by a full disk or a clock that was set back.
  if (parse_delay_queue_name(row->queue.name) &&
      (describe(*row).ready > 0 || (row->active && !row->active->queue.idle())))
    used(*row);
  row->used_ms = std::max(row->used_ms, row->shard->clients_came_ms.value_or(loop().now_ms()));
  if (due.at_ms - row->used_ms < *row->queue.settings.expires_ms) return watch_expiry(*row);
  behind_letters(queue, [this, queue, used_ms = row->used_ms] {
    if (Row* unused = find(queue)) unused->used_ms == used_ms ? erase(*unused, [](Errc) {}) : watch_expiry(*unused);
  });
}

// -- sessions ---------------------------------------------------------------------------------------------------------

QueueHostActor::Session& QueueHostActor::session(const QueueConsumer& handle, std::uint64_t number) {
  Session& session = sessions_[number];
  if (!session.handle) {
    session.handle = handle;
    if (number == handle.id()) monitor(handle);
  }
  return session;
}

void QueueHostActor::forget(QueueId queue, const ConsumerKey& key) {
  if (const auto session = sessions_.find(key.session); session != sessions_.end())
    session->second.consumers.erase({queue, key.consumer});
}

void QueueHostActor::ended(const EndProxiedSession& end) {
  if (auto session = sessions_.extract(end.session))
    clean_up({session.key(), std::make_shared<Session>(std::move(session.mapped())), end.is_lost});
}

void QueueHostActor::clean_up(const EndedSession& ended) {
  auto& consumers = ended.left->consumers;
  auto& exclusive = ended.left->exclusive;
  while (!consumers.empty() || !exclusive.empty()) {
    if (gate_.steps_left() == 0) return gate_.when_open(this, ended, &QueueHostActor::clean_up);  // behind who waits
    if (consumers.empty()) {
      const QueueId queue = exclusive.extract(exclusive.begin()).value();
      behind_letters(queue, [this, queue] {
        if (Row* row = find(queue)) erase(*row, [](Errc) {});
      });
      continue;
    }
    const auto had = consumers.extract(consumers.begin()).value();
    const ConsumerKey key{ended.id, had.second};
    take_back(had.first, key, true, [this, queue = had.first, key, is_lost = ended.is_lost] {
      Row* const row = find(queue);
      if (!row || !row->active) return;
      if (is_lost && row->active->consumers.size() == row->active->consumers.count(key)) keep_if_renewed(*row);
      stopped(*row, key);
    });
  }
}

}  // namespace braid
