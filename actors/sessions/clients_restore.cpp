// Braid, Apache-2.0.
//
// Sessions in the log of their shard, and how the shard is loaded from it: the registry reads the sessions, tells the
// queue host which queues there are, and gives the routers the subscriptions.
#include <algorithm>

#include "actors/log/health/health_watch.hpp"
#include "actors/sessions/client_registry.hpp"
#include "model/portion.hpp"
#include "model/tenant.hpp"
#include "model/usage/ledger.hpp"
#include "persistence/journal/shard_log.hpp"
#include "runtime/log.hpp"
#include "runtime/rounds.hpp"

namespace braid::mqtt {

namespace {
constexpr std::int64_t kRetryMs = 1000;
/// Subscriptions that are put in force at once.
constexpr std::size_t kAtOnce = 500;
/// Sessions that are taken out of what was read in one turn.
constexpr std::size_t kAdoptedAtOnce = 200;
/// Of one slice of a snapshot: among a million, no session is in any cache, and one sync answers many slices.
constexpr std::size_t kSnapshotBuckets = 150;
/// Behind a start the logs of all shards may be due.
constexpr std::size_t kSnapshotsPerTick = 4;
/// What they take on their way into the log, beside keys and values.
constexpr std::size_t kBytesOfBatch = 1024, kBytesOfPut = 128, kBytesOfChange = 128;
/// By that count. One handler goes on with all that waited for a batch.
constexpr std::size_t kGatheredBytes = 32 << 10;
constexpr std::size_t kFewFiltersBytes = 512;
/// In each tick.
constexpr int kMeasuringTurns = 20;
}  // namespace

// -- writing ----------------------------------------------------------------------------------------------------------

void Registry::put(Shard& shard, std::vector<StateChange> changes, std::function<void(bool)> stored) {
  const bool waits = services_.settings.mqtt_protocol.session_durability != Durability::memory;
  // The connection may be gone, or answered, long before. The log has each as a change and in a batch.
  std::uint64_t bytes = kBytesOfPut;
  for (const auto& [key, value] : changes) bytes += kBytesOfChange + 2 * (key.size() + (value ? value->size() : 0));
  Gathered& gathered = shard.gathered;
  if (gathered.bytes + bytes > kGatheredBytes) append_gathered(shard);
  if (gathered.bytes == 0) {
    bytes += kBytesOfBatch;
    loop().at_turn_end(guard(in_epoch(shard, [this, &shard] { append_gathered(shard); })));
  }
  count_storing(shard, static_cast<std::int64_t>(bytes));
  gathered.bytes += bytes;
  gathered.changes.insert(gathered.changes.end(), std::move_iterator(changes.begin()),
                          std::move_iterator(changes.end()));
  waits ? gathered.waiting.push_back(std::move(stored)) : stored(true);
}

void Registry::put_record(const Lasting& session, StateChange record, std::function<void(bool)> stored) {
  Shard& shard = shard_of_session(session);
  const bool is_large = session.filters.memory_bytes() > kFewFiltersBytes;
  put(shard, {std::move(record)}, std::move(stored));
  if (is_large) append_gathered(shard);
}

void Registry::append_gathered(Shard& shard) {
  Gathered gathered = std::exchange(shard.gathered, {});
  if (gathered.bytes == 0) return;
  shard.log->put(this, std::move(gathered.changes), loop().wall_clock(),
                 [this, &shard, bytes = gathered.bytes, waiting = std::move(gathered.waiting)](Errc error) {
                   count_storing(shard, -static_cast<std::int64_t>(bytes));
                   if (shard.epoch->has_ended()) return;
                   for (const auto& stored : waiting) stored(error == Errc::none);
                 });
}

void Registry::count_storing(Shard& shard, std::int64_t more_bytes) {
  shard.storing_bytes += static_cast<std::uint64_t>(more_bytes);
  storing_.set(storing_.bytes() + static_cast<std::uint64_t>(more_bytes));
}

StoredSession Registry::record_of(const Entry& entry) const {
  const Lasting& session = *entry.second.session;
  StoredSession record{entry.first, session.expiry_s, 0, session.will};
  record.holder = session.holder;
  record.is_made_by_holder = session.is_made_by_holder;
  if (session.usage) record.owner = session.usage->owner()->key;
  if (entry.second.keeps_will_under_way()) record.will = entry.second.presence->will_under_way;
  // Of a session that never ends it does not matter, so it is not written each time that its client comes and goes.
  if (session.expiry_s != never_expires || record.will) record.away_since_ms = session.away_since_ms;
  return record;
}

StateChange Registry::record_of(const std::string& client_id, const LoneWill& lone) {
  constexpr std::int64_t long_ago_ms = 1;  // by any clock, and for any delay: a session that ends has none
  return {encode_session_key({'S', lone.number}),
          encode_session({client_id, 0, long_ago_ms, lone.will, {}, lone.holder})};
}

bool Registry::store(Entry& entry, std::function<void(bool)> stored) {
  if (entry.second.keeps_will_under_way()) return false;  // `end_will` comes to it
  Lasting& session = *entry.second.session;
  Bytes record = encode_session(record_of(entry));
  const std::uint64_t hash = std::hash<std::string_view>{}(record.view());
  if (std::exchange(session.written, hash) == hash && session.storing == 0) return false;
  ++session.storing;
  put_record(session, {encode_session_key({'S', session.number}), std::move(record)},
             [this, client_id = entry.first, number = session.number, stored = std::move(stored)](bool fine) {
               if (Entry* known = find(client_id, number)) {
                 --known->second.session->storing;
                 if (!fine) known->second.session->written = 0;
               }
               stored(fine);
             });
  return true;
}

void Registry::look_after_logs(bool disk_is_low) {
  std::size_t begun = 0;
  for (auto& shard : shards_) {
    if (begun == kSnapshotsPerTick) return;
    if (!shard || !shard->knows_all_connections || shard->epoch->is_over() ||
        !(shard->log->snapshot_due() || (disk_is_low && shard->log->snapshot_makes_room())))
      continue;
    ++begun;
    shard->log->snapshot(this, [this, &shard = *shard, place = SnapshotPlace()](StateSlice& slice) mutable {
      append_gathered(shard);  // a slice leaves out what is on its way, so the log has to know of that
      return add_live(shard, place, slice);
    });
  }
}

bool Registry::add_live(Shard& shard, SnapshotPlace& place, StateSlice& slice) {
  // A table that has grown has its sessions in other places.
  if (std::exchange(place.buckets, shard.clients.bucket_count()) != shard.clients.bucket_count()) {
    place.bucket = 0;
    place.client_id.clear();
  }
  for (std::size_t looked_at = 0; place.bucket < place.buckets; ++place.bucket) {
    if (slice.is_full() || ++looked_at > portion(kSnapshotBuckets)) return true;
    for (auto at = shard.clients.begin(place.bucket); at != shard.clients.end(place.bucket); ++at) {
      if (!place.client_id.empty() && at->first != place.client_id) continue;
      if (at->second.has_lone_will()) slice.add(record_of(at->first, *at->second.presence->lone));
      if (at->second.session && !add_live(*at, place, slice)) return true;
      place.client_id.clear();
    }
    // Whoever was to go on with has gone: the others of the bucket once more.
    if (!std::exchange(place.client_id, {}).empty()) --place.bucket;
  }
  for (auto at = shard.draining.upper_bound(place.draining); at != shard.draining.end(); ++at) {
    if (slice.is_full()) return true;
    place.draining = at->first;
    for (const StateChange& change : at->second) slice.add(change);
  }
  return false;
}

bool Registry::add_live(const Entry& entry, SnapshotPlace& place, StateSlice& slice) {
  const Lasting& session = *entry.second.session;
  if (place.client_id.empty()) {
    place.walk = {};
    slice.add({encode_session_key({'S', session.number}), encode_session(record_of(entry))});
    if (session.has_left_share) slice.add(left_share_record(session.number));
    session.unreleased.each([&](PacketId id, const UnreleasedIds::Publish& publish) {
      slice.add({encode_session_key({'I', session.number, {}, id}), encode_unreleased(publish.name, services_.era)});
    });
  }
  const bool complete = session.filters.walk(place.walk, [&](std::string_view filter, const char* note) {
    if (slice.is_full()) return false;
    slice.add(
        {encode_session_key({'F', session.number, Bytes::copy(filter)}), Bytes::copy({note, subscription_note_bytes})});
    return true;
  });
  if (!complete) place.client_id = entry.first;
  return complete;
}

// -- loading ----------------------------------------------------------------------------------------------------------

void Registry::tick() {
  tick_ = after(until_next_round(loop(), kTickMs), [this] { tick(); });
  for (const ShardRef& shard : shards_)
    if (shard)
      for (const auto& [entry, session] : std::exchange(shard->unstored_ends, {})) store_end(*entry, session);
  look_after_logs(false);
  if (services_.usage->limits_disk()) measure_disk(kMeasuringTurns);
  services_.publish_names.trim(services_.expiry_clock.now());
}

void Registry::load(Shard& shard) {
  shard.loading.clear();
  shard.strange_records = 0;
  shard.damaged = false;
  shard.log =
      std::make_unique<StateLog>(services_.own_partitions, shard.partition, StateLog::in_each_shard(), shard.epoch);
  const LogState log = services_.log_of(shard.id).state(shard.partition);
  if (log.log_start == log.end) return loaded(shard);  // most shards of most brokers never had a session
  shard.log->recover(
      this, [this, &shard](const Bytes& key, const std::optional<Bytes>& value) { apply(shard, key, value); },
      [this, &shard](const DamagedRange& range) {
        shard.damaged = true;
        report_damage(services_, shard.id, range);
      },
      [this, &shard](Errc error) {
        if (error == Errc::none) return loaded(shard);
        if (error != Errc::not_leader)
          log::error("mqtt", "the sessions of shard {} cannot be read: {}; trying again", shard.id.value,
                     to_string(error));
        shard.retry = after(kRetryMs, [this, &shard] { load(shard); });
      });
}

void Registry::apply(Shard& shard, const Bytes& bytes, const std::optional<Bytes>& value) {
  const auto key = decode_session_key(bytes);
  if (!key) {
    ++shard.strange_records;
    return;
  }
  shard.next_number = std::max(shard.next_number, session_queue_number(queue_of_session(key->session)) + 1);
  if (key->kind == 'S' && !value) {
    shard.loading.erase(key->session);
    return;
  }
  Loading& loading = shard.loading[key->session];
  if (!loading.session) {
    loading.session = std::make_unique<Lasting>(services_.budget);
    loading.session->number = key->session;
  }
  Lasting& session = *loading.session;
  switch (key->kind) {
    case 'S':
      loading.record = decode_session(*value);
      if (!loading.record) ++shard.strange_records;
      session.written = std::hash<std::string_view>{}(value->view());
      break;
    case 'F':
      if (!value) {
        session.filters.erase(key->filter.view());
        session.has_left_share |= is_shared(key->filter.view());
      } else if (value->size() == subscription_note_bytes && session.filters.has_room_for(key->filter.view())) {
        session.filters.insert(key->filter.view(), session.filters.empty() ? loop().random() : 0,
                               subscription_note_bytes);
        std::copy_n(value->view().data(), subscription_note_bytes, session.filters.note(key->filter.view()));
      } else {
        ++shard.strange_records;
      }
      break;
    default:
      if (const auto name = value ? decode_unreleased(*value, services_.era) : std::nullopt)
        session.unreleased.insert(key->packet_id, {*name, true, true});
      else
        session.unreleased.erase(key->packet_id);
  }
}

void Registry::loaded(Shard& shard) {
  // What a newer version wrote must not be taken for nothing: the queues of unknown sessions are dropped.
  if (shard.strange_records > 0) {
    log::error("mqtt", "the sessions of shard {} have {} records that this version does not understand", shard.id.value,
               shard.strange_records);
    return quit(caf::make_error(caf::exit_reason::unhandled_exception));
  }
  if (!shard.loading.empty()) shard.clients.reserve(shard.loading.size());
  // Before any queue is dropped: it may be the last to show that a message was stored.
  load_names(
      shard.id, in_epoch(shard, [this, &shard](const std::vector<std::uint64_t>& names) {
        if (shard.holds_up_start) start_.names.insert(start_.names.end(), names.begin(), names.end());
        if (services_.is_replicated() && !names.empty()) {
          services_.publish_names.know(names, services_.expiry_clock.now());
          shard.names = names;
        }
        services_.shard_lives.of(shard.id).when_loaded(guard(in_epoch(shard, [this, &shard] { adopt_some(shard); })));
      }));
}

void Registry::adopt_some(Shard& shard) {
  KeepSessionQueues kept{shard.id, {}, false, !shard.damaged};
  for (std::size_t i = 0; i < portion(kAdoptedAtOnce) && !shard.loading.empty(); ++i) {
    auto loading = shard.loading.extract(shard.loading.begin());
    if (!loading.mapped().record) continue;
    kept.queues.push_back(queue_of_session(loading.key()));
    adopt(shard, std::move(loading.mapped()));
  }
  kept.last = shard.loading.empty();
  if (kept.last) shard.loading.rehash(0);
  ask(
      this, services_.queues[loop().index().value], std::move(kept),
      [this, &shard, epoch = shard.epoch, last = kept.last](const SessionQueuesKept& reply) {
        if (epoch->is_over()) return;
        if (!last) return adopt_some(shard);
        shard.next_number = std::max(shard.next_number, reply.next_number);
        shard.is_loaded = true;
        send(services_.share_link, LinkShard{shard.epoch, std::exchange(shard.names, {})});
        subscribe_some(shard);
      },
      [this, epoch = shard.epoch](caf::error reason) {
        if (!epoch->is_over()) quit(std::move(reason));
      });
}

void Registry::load_names(ShardId shard, const std::function<void(const std::vector<std::uint64_t>&)>& then) {
  const auto later = guard([this](const std::function<void()>& again) { loop().after(kRetryMs, guard(again)); });
  const Timestamp now = services_.expiry_clock.now();
  if (services_.is_replicated() && shard.value < shards_.size() && shards_[shard.value])
    return services_.publish_names.load_shared(shards_[shard.value]->epoch, services_.log_of(shard), now, later,
                                               guard(then));
  services_.publish_names.load(services_.log_of(shard), now, later, guard(then));
}

void Registry::adopt(Shard& shard, Loading loading) {
  StoredSession& record = *loading.record;
  const auto at = shard.clients.try_emplace(record.client_id).first;
  if (at->second.session) {
    // Its client began anew, and the broker ended before the old session was forgotten.
    if (at->second.session->number > loading.session->number) return note_end(*at, std::move(loading.session));
    std::erase(shard.restoring, &*at);
    unschedule(*at);
    count_away(-1);
    at->second.session->kept.set(this, 0, [] {});
    at->second.session->usage.reset();
    note_end(*at, std::move(at->second.session));
  } else {
    ++services_.lasting_sessions->all;
    ++services_.metrics.mqtt_sessions;
  }
  at->second.session = std::move(loading.session);
  Lasting& session = *at->second.session;
  session.expiry_s = record.expiry_s;
  session.will = record.will;
  session.holder = record.holder;
  session.is_made_by_holder = record.is_made_by_holder;
  session.is_away = true;
  count_away(1);
  session.away_since_ms = record.away_since_ms;
  if (session.expiry_s == 0 && !session.has_time_begun()) session.away_since_ms = loop().wall_clock().value;
  // A time that is yet to come stays as it is written: the next to read it may have a better clock than this one.
  const std::int64_t away_ms = std::max<std::int64_t>(services_.expiry_clock.now().value - session.away_since_ms, 0);
  session.away_since_us = loop().now_us() - away_ms * 1000;
  find_retained_to_come(session);
  session.kept.inherit(session_bytes(*at));
  set_owner(*at, services_.usage->owner_of(record.owner));
  schedule(*at);
  // Until its end is stored it would take its turn in shared subscriptions, and an exclusive one from its next holder.
  if (!session.filters.empty() && (session.holder != 0 || !session.is_over(loop().now_us())))
    shard.restoring.push_back(&*at);
}

void Registry::find_retained_to_come(Lasting& session) {
  session.retained.reset();
  session.filters.all_of([&](std::string_view filter) {
    const SubscriptionNote note = read_note(session.filters.note(filter));
    if (!note.retained_to_come) return true;
    if (!session.retained) session.retained = std::make_unique<Fifo<RetainedCursor>>();
    // Those that the keeper finds in its log, which have the mark 0. What is retained from now on waits in the queue.
    // Marks do not outlive the keeper, so what it got since the subscription comes as well: rather twice than never.
    session.retained->push_back({Bytes::copy(filter), {}, note.options.qos, note.options.subscription_identifier, 0});
    return true;
  });
}

braid::Subscribe Registry::subscription_of(const Entry& entry) {
  const Client& client = entry.second;
  braid::Subscribe request{client.session->number, client_number(entry.first),          false, {}, {},
                           client.is_connected(),  tenant_number_of_client(entry.first)};
  if (client.is_connected()) request.subscriber = SubscriberActor(client.presence->owner);
  return request;
}

void Registry::subscribe_some(Shard& shard) {
  if (shard.restoring.empty()) {
    shard.restoring.shrink_to_fit();
    shard.is_subscribed = true;
    return await_nodes(shard);
  }
  std::vector<std::vector<braid::Subscribe>> by_router(services_.loops + 1);
  for (std::size_t room = portion(kAtOnce); room != 0 && !shard.restoring.empty();) {
    const Entry& entry = *shard.restoring.back();
    const Lasting& session = *entry.second.session;
    const bool whole = session.filters.walk(shard.restored_so_far, [&](std::string_view filter, const char* note) {
      if (room == 0) return false;
      --room;
      auto& requests = by_router[router_of(filter)];
      if (requests.empty() || requests.back().session != session.number) requests.push_back(subscription_of(entry));
      requests.back().filters.emplace_back(Bytes::copy(filter), read_note(note).options);
      return true;
    });
    if (!whole) break;
    shard.restoring.pop_back();
    shard.restored_so_far = {};
  }
  const auto missing = std::make_shared<std::size_t>(1);
  const auto one_done = [this, missing, go_on = guard(in_epoch(shard, [this, &shard] { subscribe_some(shard); }))] {
    if (--*missing == 0) loop().post(go_on);
  };
  for (std::size_t i = 0; i < by_router.size(); ++i) {
    if (by_router[i].empty()) continue;
    ++*missing;
    ask(
        this, router(i), RestoreSubscriptions{std::make_shared<std::vector<braid::Subscribe>>(std::move(by_router[i]))},
        [one_done](const Subscribed&) { one_done(); }, [this](caf::error reason) { quit(std::move(reason)); });
  }
  one_done();
}

}  // namespace braid::mqtt
