// Braid, Apache-2.0.
//
// The end of a session that outlives its connection (clients_lasting.cpp): the log is told, its subscriptions go,
// others get what waited for it as a member of shared ones, and its queue is dropped. Short memory ends one, too.
#include <memory>
#include <utility>

#include "actors/sessions/client_registry.hpp"
#include "actors/sessions/subscription_requests.hpp"
#include "model/portion.hpp"
#include "persistence/queue/message_run.hpp"
#include "runtime/log.hpp"

namespace braid::mqtt {

namespace {
constexpr std::size_t kDrainedAtOnce = 100;
constexpr std::int64_t kDrainAgainMs = 10, kGiveOnAgainMs = 1000, kDropAgainMs = 1000;
/// Subscriptions of a session that is over; it may have a hundred thousand.
constexpr std::size_t kForgottenAtOnce = 1000;

StateChange end_record(const std::string& client_id, std::uint64_t session, bool was_member) {
  StateChange change{encode_session_key({'S', session}), std::nullopt};
  // Others get what waits for a member of shared subscriptions. Until they have, the log keeps a session that is over.
  if (was_member) change.value = encode_session({client_id});
  return change;
}
}  // namespace

void Registry::end(Entry& entry) {
  unschedule(entry);
  const std::shared_ptr<Lasting> session = std::move(entry.second.session);
  shard_of_session(*session).ended[session->number] = session;
  if (entry.second.presence) entry.second.presence->before.reset();
  if (session->is_away) count_away(-1);
  --services_.lasting_sessions->all;
  --services_.metrics.mqtt_sessions;
  tell_of_session(session->is_over(loop().now_us()) ? "session/expired" : "session/ended", entry);
  if (session->will) publish(session->will, entry.first, &entry);
  session->kept.set(this, 0, [] {});
  session->usage.reset();
  if (!session->is_away) rebind(*session, SubscriberActor(), [] {});
  if (!entry.second.keeps_will_under_way()) return note_end(entry, session);
  Presence& presence = *entry.second.presence;
  presence.ended = session;
  keep_until_drained(entry.first, *session);
  const StateChange only_will = record_of(entry.first, {session->number, presence.will_under_way});
  shard_of_session(*session).draining[session->number].push_back(only_will);
  put_record(*session, only_will, [](bool) {});
}

void Registry::note_end(Entry& entry, const LastingRef& session) {
  keep_until_drained(entry.first, *session);
  if (services_.settings.mqtt_protocol.session_durability == Durability::memory) {
    put(shard_of_session(*session), {end_record(entry.first, session->number, session->was_member())}, [](bool) {});
    return when_serving(shard_of_session(*session), [this, session] { forget(session); });
  }
  if (!entry.second.presence) entry.second.presence = std::make_unique<Presence>();
  ++entry.second.presence->ending;
  store_end(entry, session);
}

void Registry::store_end(Entry& entry, const LastingRef& session) {
  const StateChange change = end_record(entry.first, session->number, session->was_member());
  put_record(*session, change, [this, &entry, session](bool stored) {
    Client& client = entry.second;
    if (stored) {
      // A start may find one replaced before those are subscribed again who are to get what waits for it.
      when_serving(shard_of_session(*session), [this, session] { forget(session); });
      --client.presence->ending;
      return go_on(entry);
    }
    shard_of_session(*session).unstored_ends.emplace_back(&entry, session);
    if (client.waits() && !client.is_connected() && !client.is_opening()) refuse(*client.presence->next);
  });
}

struct Registry::Draining {
  LastingRef session;
  ShardEpochRef epoch;
  std::size_t under_way = 0;                     ///< to routers
  std::size_t window = portion(kDrainedAtOnce);  ///< for those; it begins anew behind a refusal
  std::vector<Settle::Range> refused = {};
  bool asking = false, empty = false;
};

void Registry::forget(const LastingRef& session, FilterSet::Walk walk) {
  // Answers come behind all that the routers have sent to the queue.
  Shard& shard = shard_of_session(*session);
  SubscriptionRequests<braid::Unsubscribe> requests(services_.loops + 1);
  std::size_t left = portion(kForgottenAtOnce);
  const bool is_last = session->filters.walk(walk, [&](std::string_view filter, const char*) {
    if (left-- == 0) return false;
    requests.add(0, router_of(filter)).filters.push_back(Bytes::copy(filter));
    return true;
  });
  if (is_last && session->has_left_share)  // it may only just have
    requests.add(0, services_.loops);
  const auto missing = std::make_shared<std::size_t>(1);
  const auto one_done = in_epoch(shard, [this, &shard, session, walk, is_last, missing] {
    if (--*missing != 0) return;
    if (!is_last) return forget(session, walk);
    shard.ended.erase(session->number);
    if (session->was_member()) return drain(std::make_shared<Draining>(Draining{session, shard.epoch}));
    // Its record has gone with `end_record`.
    send(services_.queues[loop().index().value], DropSessionQueue{queue_of_session(session->number)});
  });
  for (auto& part : requests.parts()) {
    ++*missing;
    part.request.session = session->number;
    ask(
        this, router(part.receiver), std::move(part.request), [one_done](const Unsubscribed&) { one_done(); },
        [one_done](caf::error) { one_done(); });
  }
  one_done();
}

void Registry::drain(const std::shared_ptr<Draining>& draining) {
  if (draining->epoch->is_over()) return;
  const Lasting& session = *draining->session;
  if (!draining->refused.empty()) return drain_later(draining);
  if (draining->empty && draining->under_way == 0) return drop(session.number);
  if (draining->asking || draining->empty || draining->under_way >= draining->window) return;
  draining->asking = true;
  GetMessage request;
  request.queue = queue_of_session(session.number);
  request.session = QueueConsumer(ClientRegistry(this));
  ask(
      this, services_.queues[loop().index().value], std::move(request),
      [this, draining](const MessageGot& got) {
        const auto go_on = [this, draining] {
          draining->asking = false;
          drain(draining);
        };
        if (got.error == QueueErrc::overloaded) return void(loop().after(kDrainAgainMs, guard(go_on)));
        draining->empty = got.runs.empty();
        if (!draining->empty) give_on(draining, got.runs.front());
        go_on();
      },
      [](caf::error) {});
}

/// The others may have no room for long. Meanwhile all is in the queue, and nothing in memory.
void Registry::drain_later(const std::shared_ptr<Draining>& draining) {
  if (draining->asking || draining->under_way != 0) return;
  send(services_.queues[loop().index().value], Settle{id(), std::exchange(draining->refused, {})});
  draining->empty = false;
  draining->window = 1;
  loop().after(kGiveOnAgainMs, guard([this, draining] { drain(draining); }));
}

void Registry::give_on(const std::shared_ptr<Draining>& draining, const MessageRun& run) {
  RunWalker walker(run);
  RecordView record;
  if (!walker.next(record)) return;
  auto delivery = read_delivery(walker, record);
  // Of QoS 2 nobody can say whether the client has it [MQTT-4.8.2-5].
  if (!delivery || delivery->share == 0 || delivery->qos != 1) return;
  ++draining->under_way;
  const auto answered = [this, draining, offset = run.first](const Redispatched& reply) {
    if (draining->epoch->is_over()) return;
    const Settle::Range range{queue_of_session(draining->session->number),
                              0,
                              offset,
                              1,
                              0,
                              reply.taken ? Settlement::acknowledge : Settlement::requeue_uncounted};
    if (reply.taken) {
      send(services_.queues[loop().index().value], Settle{id(), {range}});
      draining->window = std::min(draining->window + 1, portion(kDrainedAtOnce));
    } else {
      draining->refused.push_back(range);
    }
    --draining->under_way;
    drain(draining);
  };
  const std::uint64_t share = delivery->share;
  ask(this, services_.share_link, Redispatch{share, draining->session->number, false, {std::move(*delivery)}}, answered,
      [](caf::error) {});
}

void Registry::keep_until_drained(const std::string& client_id, const Lasting& session) {
  const auto keep = [&](StateChange sign) {
    shard_of_session(session).draining[session.number] = {end_record(client_id, session.number, true), std::move(sign)};
  };
  if (session.has_left_share) keep(left_share_record(session.number));
  FilterSet::Walk walk;
  session.filters.walk(walk, [&](std::string_view filter, const char* note) {
    if (!is_shared(filter)) return true;
    // One such filter is enough for a start to drain its queue.
    keep(
        {encode_session_key({'F', session.number, Bytes::copy(filter)}), Bytes::copy({note, subscription_note_bytes})});
    return false;
  });
}

/// A drop gets to the disk whatever fails, and a record does not: without this order a start might find the session as
/// it was, and nothing of what waited for it.
void Registry::drop(std::uint64_t session) {
  const QueueId queue = queue_of_session(session);
  Shard& shard = *shards_.at(shard_of(queue).value);
  shard.draining.erase(session);
  put(shard, {{encode_session_key({'S', session}), std::nullopt}}, [this, &shard, session, queue](bool stored) {
    if (stored) return send(services_.queues[loop().index().value], DropSessionQueue{queue});
    loop().after(kDropAgainMs, guard(in_epoch(shard, [this, session] { drop(session); })));
  });
}

std::uint64_t Registry::session_bytes(const Entry& entry) {
  const Lasting& session = *entry.second.session;
  std::uint64_t bytes = sizeof(Entry) + sizeof(Lasting) + 128 + entry.first.size() +
                        2 * session.filters.memory_bytes() + session.filters.size() * indexed_filter_bytes +
                        session.unreleased.memory_bytes();
  if (session.will) bytes += session.will->memory_bytes();
  if (session.retained) bytes += session.retained->size() * sizeof(RetainedCursor);
  return bytes;
}

bool Registry::may_keep(const Entry& entry, std::uint64_t bytes) {
  if (entry.second.session->kept.may_grow_to(bytes)) return true;
  BRAID_LOG_LIMITED(warning, "mqtt", {{"client", entry.first}},
                    "a subscription or a will is refused: stored sessions take over half of the memory budget");
  return false;
}

void Registry::count_kept(Entry& entry) {
  Lasting& session = *entry.second.session;
  count_usage(entry);
  std::uint64_t bytes = session_bytes(entry);
  if (const Presence* presence = entry.second.presence.get(); presence && presence->before && presence->before->will)
    bytes += presence->before->will->memory_bytes();
  Shard& shard = shard_of_session(session);
  session.kept.set(this, bytes, in_epoch(shard, [this, &shard, &entry, number = session.number] {
                     // No session ends while its shard is loading, and its will would pass others by.
                     when_serving(shard, [this, client_id = entry.first, number] {
                       if (Entry* known = find(client_id, number)) end_for_memory(*known);
                     });
                   }));
}

void Registry::end_for_memory(Entry& entry) {
  Client& client = entry.second;
  if (client.is_connected()) return take_over(*client.presence, {.memory_is_short = true});
  if (client.is_opening()) return;
  BRAID_LOG_LIMITED(warning, "mqtt", {{"client", entry.first}},
                    "memory budget exceeded: ending an offline session that uses more than others");
  ++services_.metrics.mqtt_sessions_ended;
  end(entry);
  go_on(entry);
}

}  // namespace braid::mqtt
