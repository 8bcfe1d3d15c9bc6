// Braid, Apache-2.0.
//
// Sessions that outlive their connection. Who has a session, what it is subscribed to and when it ends is decided here
// and written down before a client hears of it. What each moment leaves if the broker dies in it:
//
//   CONNECT        the session as it was before, or as the client wants it
//   SUBSCRIBE      without SUBACK the subscription may be there or not: the client asks again
//   QoS 2 PUBLISH  its name is kept first (actors/log/publish_names.hpp): sent again, the message comes once
//   DISCONNECT     until the connection is closed the expiry and the will may be those of before
//   connected      the session, away since clients may come again; its will is published when its delay has passed
//
// What is done when one ends: clients_ending.cpp.
#include <functional>
#include <map>

#include "actors/hooks/hooks.hpp"
#include "actors/log/health/node_health.hpp"
#include "actors/routing/broker_names.hpp"
#include "actors/routing/shared_groups.hpp"
#include "actors/sessions/client_registry.hpp"
#include "actors/sessions/subscription_requests.hpp"
#include "config/json.hpp"
#include "model/portion.hpp"
#include "model/tenant.hpp"
#include "runtime/log.hpp"

namespace braid::mqtt {

// -- connections ------------------------------------------------------------------------------------------------------

void Registry::open(Entry& entry, Claim claim) {
  Client& client = entry.second;
  Presence& presence = *client.presence;
  presence.before = std::make_unique<Before>();
  if (client.session) {
    Lasting& session = *client.session;
    *presence.before = {true, session.expiry_s, session.away_since_ms, session.away_since_us, session.will};
    unschedule(entry);
    if (std::exchange(session.is_away, false)) count_away(-1);
  } else {
    Shard& shard = *shard_of_client(entry.first);
    client.session = std::make_unique<Lasting>(services_.budget);
    client.session->number = lasting_session(session_queue(shard.id, shard.next_number++));
    ++services_.lasting_sessions->all;
    ++services_.metrics.mqtt_sessions;
    tell_of_session("session/created", entry);
  }
  Lasting& session = *client.session;
  session.expiry_s = claim.request.expiry_s;
  session.will = claim.request.will;  // that of before is not to come [MQTT-3.1.3-9]
  session.away_since_ms = session.away_since_us = 0;
  session.holder = holder_id(claim.request);
  session.is_made_by_holder = !presence.before->existed;
  // A connection of the broker itself, such as one that deletes the session, leaves it to its owner.
  if (claim.request.user || !session.usage) set_owner(entry, claim.request.user);
  const SubscriberActor subscriber = claim.request.receiver();
  ++opening_;
  ++shard_of_session(session).opening;
  presence.opening = std::make_unique<Opening>(Opening{std::move(claim)});
  const auto one_done = in_epoch(shard_of_session(session), [this, &entry](bool fine) {
    Opening& opening = *entry.second.presence->opening;
    opening.failed = opening.failed || !fine;
    if (--opening.missing == 0) opened(entry);
  });
  // By the will alone: a device has to get in with its usual one, whatever it has subscribed to since.
  if (session.will && !may_keep(entry, session.will->memory_bytes()))
    return loop().post(guard([one_done] { one_done(false); }));
  // Only a commit shows that this node still leads. A deposed one would send again what the client has had of the next.
  if (services_.is_replicated()) session.written = 0;
  ++presence.opening->missing;
  if (!store(entry, one_done)) --presence.opening->missing;
  if (presence.before->existed) {
    ++presence.opening->missing;
    rebind(session, subscriber, [one_done] { one_done(true); });
  }
  one_done(true);
}

void Registry::claim_again(Entry& entry, const ClaimClient& request, Promise<ClientClaimed> promise) {
  const auto held = std::make_shared<Promise<ClientClaimed>>(std::move(promise));
  const auto stored = [held](bool fine) { held->deliver(ClientClaimed{fine, !fine, false, nullptr}); };
  if (!entry.second.session) {
    drop_lone_will(*entry.second.presence);
    return request.will && services_.is_replicated() ? store_lone_will(entry, request, stored) : stored(true);
  }
  entry.second.session->expiry_s = request.expiry_s;
  entry.second.session->will = request.will;
  entry.second.session->holder = holder_id(request);
  if (!store(entry, stored)) stored(true);
}

void Registry::undo(Entry& entry) {
  Client& client = entry.second;
  const std::unique_ptr<Before> before = std::move(client.presence->before);
  Lasting& session = *client.session;
  session.will = before->will;
  if (!before->existed) return end(entry);
  session.expiry_s = before->expiry_s;
  session.away_since_ms = before->away_since_ms;
  session.away_since_us = before->away_since_us;
  go_away(entry);
}

void Registry::depart(Entry& entry, const Departure* departure) {
  Lasting& session = *entry.second.session;
  if (departure && departure->retained.size() != 0)
    session.retained = std::make_unique<Fifo<RetainedCursor>>(departure->retained);
  if (departure && departure->is_lost) find_retained_to_come(session);
  if (departure && !departure->accepted) return undo(entry);
  entry.second.presence->before.reset();
  // Of a connection whose actor failed there is none; its will was published.
  if (!(departure && departure->will_waits)) session.will.reset();
  if (departure) {
    session.expiry_s = departure->expiry_s;
    if (!departure->is_lost) take_ids(session, departure->unreleased);
  }
  if ((departure && departure->ended) || session.expiry_s == 0) return end(entry);
  session.away_since_ms = loop().wall_clock().value;
  session.away_since_us = loop().now_us();
  go_away(entry);
}

void Registry::tell_of_session(std::string_view event, const Entry& entry) {
  using Kind = ext::ActorEvent::Kind;
  const std::string_view whole_id = entry.first, tenant = tenant_of_client(whole_id);
  const std::string_view client_id = whole_id.substr(tenant.empty() ? 0 : tenant.size() + 1);
  const Kind kind = event == "session/created"   ? Kind::session_created
                    : event == "session/expired" ? Kind::session_expired
                                                 : Kind::session_ended;
  if (services_.hooks) services_.hooks->tell_observers({kind, client_id, tenant});
  if (services_.settings.mqtt_protocol.session_events)
    services_.publish_event(event, Json::Object{{"client_id", client_id}, {"tenant", tenant}}, nullptr);
}

std::uint64_t Registry::count_away(int more) {
  services_.metrics.mqtt_away += static_cast<std::uint64_t>(more);
  return services_.lasting_sessions->away += static_cast<std::uint64_t>(more);
}

/// Behind a start everybody is away. Those who are slow to come back must not cost others their sessions.
bool Registry::are_too_many_away(std::uint64_t away) const {
  const std::int64_t awaited_since_ms = loop().now_ms() - 5 * 60'000;
  std::uint64_t most = services_.settings.mqtt_protocol.max_offline_sessions;
  if (started_at_ms_ > awaited_since_ms) most += away_at_start_;
  if (away <= most) return false;
  // The other loops have loaded about as many as this one.
  for (const ShardRef& shard : shards_)
    if (shard && shard->opened_at_ms > awaited_since_ms) most += shard->loaded_sessions * services_.loops;
  return away > most;
}

void Registry::go_away(Entry& entry) {
  Lasting& session = *entry.second.session;
  session.is_away = true;
  session.holder = 0;
  rebind(session, SubscriberActor(), [] {});
  // A bridge has nothing but its session to keep messages in, and there are only as many as the settings name.
  // Behind a stop all clients are away, and are about to come back: they keep what a crash would have left them.
  const bool stays =
      entry.second.waits() || entry.first.starts_with(kBridgeClientPrefix) || services_.health->is_stopping();
  if (are_too_many_away(count_away(1)) && !stays) {
    BRAID_LOG_LIMITED(warning, "mqtt", {{"client", entry.first}},
                      "a session ends with its connection: mqtt.max_offline_sessions is reached");
    ++services_.metrics.mqtt_sessions_ended;
    return end(entry);
  }
  store(entry, [](bool) {});
  count_kept(entry);
  schedule(entry);
}

void Registry::rebind(const Lasting& session, const SubscriberActor& subscriber, const std::function<void()>& rebound) {
  // Whoever waits for it goes on when the last has answered.
  const auto all = std::make_shared<std::size_t>(1);
  const auto one_done = [all, rebound] {
    if (--*all == 0) rebound();
  };
  const auto ask_router = [&](std::size_t i) {
    ++*all;
    ask(
        this, router(i), Rebind{session.number, subscriber, static_cast<bool>(subscriber)},
        [one_done](const Rebound&) { one_done(); }, [one_done](caf::error) { one_done(); });
  };
  if (!session.filters.empty()) {
    ask_router(loop().index().value);
    ask_router(services_.loops);
  }
  one_done();
}

// -- subscriptions ----------------------------------------------------------------------------------------------------

void Registry::change(const ChangeSubscriptions& request, Promise<SubscriptionsChanged> promise) {
  struct Work {
    Promise<SubscriptionsChanged> promise;
    SubscriptionsChanged reply;
    std::size_t missing = 1;
    void finish_one() {
      if (--missing == 0) promise.deliver(std::move(reply));
    }
  };
  const auto work = std::make_shared<Work>();
  work->promise = std::move(promise);
  Entry* entry = find(request.client_id, request.session);
  if (!entry) {
    work->reply.stored = false;
    return work->finish_one();
  }
  Lasting& session = *entry->second.session;
  const auto limit = services_.settings.mqtt_protocol.max_subscriptions;
  Shard& shard = shard_of_session(session);
  std::vector<StateChange> changes;
  std::map<std::size_t, Exclusive> exclusives_by_line;
  SubscriptionRequests<braid::Subscribe> added(services_.loops + 1);
  SubscriptionRequests<braid::Unsubscribe> removed(services_.loops + 1);
  work->reply.lines.resize(request.lines.size());
  for (std::size_t i = 0; i < request.lines.size(); ++i) {
    const auto& [filter, options, wants_retained, if_new] = request.lines[i];
    auto& line = work->reply.lines[i];
    line.existed = session.filters.contains(filter.view());
    const Bytes key = encode_session_key({'F', session.number, filter});
    if (request.removes) {
      changes.push_back({key, std::nullopt});  // also for the second time: the first may not be stored
      if (!line.existed) continue;
      session.filters.erase(filter.view());
      session.has_left_share |= is_shared(filter.view());
      removed.add(i, router_of(filter.view())).filters.push_back(filter);
      continue;
    }
    if (!line.existed) {
      line.refused = session.filters.size() >= limit || !session.filters.has_room_for(filter.view()) ||
                     !may_keep(*entry, session_bytes(*entry) + 2 * filter.size()) ||
                     (session.usage && !session.usage->add_subscription(filter.view()));
      if (line.refused) continue;
      session.filters.insert(filter.view(), session.filters.empty() ? loop().random() : 0, subscription_note_bytes);
    }
    char* note = session.filters.note(filter.view());
    line.options = read_note(note).options;
    if (request.is_unasked && line.options.qos > options.qos) continue;
    line.options = options;
    const bool are_still_to_come = line.existed && read_note(note).retained_to_come;
    // The first copy of this request has made the subscription, whose retained messages are still owed.
    if (request.is_resent && are_still_to_come) line.existed = false;
    write_note({options, are_still_to_come || (wants_retained && !(if_new && line.existed))}, note);
    StateChange change{key, Bytes::copy({note, subscription_note_bytes})};
    auto& part = added.add(i, router_of(filter.view()));
    if (is_exclusive(filter.view()))
      exclusives_by_line.emplace(i, Exclusive{part.filters.size(), std::move(change), filter});
    else
      changes.push_back(std::move(change));
    part.filters.emplace_back(filter, options);
    part.wants_retained |= wants_retained;
  }
  const auto one_stored = [work](bool stored) {
    work->reply.stored = work->reply.stored && stored;
    work->finish_one();
  };
  if (!changes.empty()) {
    ++work->missing;
    put(shard_of_session(session), std::move(changes), one_stored);
  }
  const auto failed = [work](caf::error) {
    work->reply.stored = false;
    work->finish_one();
  };
  for (auto& part : added.parts()) {
    ++work->missing;
    part.request.session = session.number;
    part.request.client = client_number(entry->first);
    part.request.tenant = tenant_number_of_client(entry->first);
    part.request.subscriber = request.subscriber;
    std::vector<Exclusive> exclusives;
    for (const std::size_t line : part.lines)
      if (exclusives_by_line.contains(line)) exclusives.push_back(exclusives_by_line.at(line));
    ask(
        this, router(part.receiver), std::move(part.request),
        [=, this, client_id = request.client_id, number = session.number, epoch = shard.epoch,
         lines = std::move(part.lines)](const Subscribed& reply) {
          if (epoch->has_ended()) return;
          for (const std::size_t line : lines) work->reply.lines[line].as_of = reply.as_of;
          for (const std::size_t place : reply.refused) work->reply.lines[lines[place]].refused = true;
          settle_exclusives(find(client_id, number), exclusives, reply, one_stored);
        },
        failed);
  }
  for (auto& part : removed.parts()) {
    ++work->missing;
    part.request.session = session.number;
    ask(
        this, router(part.receiver), std::move(part.request), [work](const Unsubscribed&) { work->finish_one(); },
        failed);
  }
  count_kept(*entry);
  if (shard.intake) return work->finish_one();
  // The other nodes hear of the shard's subscriptions only when it opens.
  shard.opened.when_open(
      guard([this, work] { services_.cluster_interest.when_in_force(guard([work] { work->finish_one(); })); }));
}

void Registry::settle_exclusives(Entry* entry, const std::vector<Exclusive>& exclusives, const Subscribed& reply,
                                 std::function<void(bool)> stored) {
  if (!entry || exclusives.empty()) return stored(true);
  Lasting& session = *entry->second.session;
  std::vector<StateChange> changes;
  for (const auto& [place, change, filter] : exclusives) {
    if (std::ranges::binary_search(reply.refused, place)) {
      session.filters.erase(filter.view());
      changes.push_back({change.key, std::nullopt});
      continue;
    }
    // The refusal of an earlier request may have taken it out.
    if (!session.filters.contains(filter.view())) {
      session.filters.insert(filter.view(), session.filters.empty() ? loop().random() : 0, subscription_note_bytes);
      change.value->view().copy(session.filters.note(filter.view()), subscription_note_bytes);
    }
    changes.push_back(change);
  }
  put(shard_of_session(session), std::move(changes), std::move(stored));
}

void Registry::retained_sent(const RetainedSent& told) {
  Entry* entry = find(told.client_id, told.session);
  if (!entry || !entry->second.session->filters.contains(told.filter.view())) return;
  Lasting& session = *entry->second.session;
  char* bytes = session.filters.note(told.filter.view());
  SubscriptionNote note = read_note(bytes);
  if (!std::exchange(note.retained_to_come, false)) return;
  write_note(note, bytes);
  put(shard_of_session(session),
      {{encode_session_key({'F', session.number, told.filter}), Bytes::copy({bytes, subscription_note_bytes})}},
      [](bool) {});
}

// -- QoS 2 publishes --------------------------------------------------------------------------------------------------

void Registry::note(const NoteIds& request, Promise<IdsNoted> promise) {
  Entry* entry = find(request.client_id, request.session);
  if (!entry) return promise.deliver({false});
  Lasting& session = *entry->second.session;
  std::vector<StateChange> changes;
  const auto key = [&](PacketId id) { return encode_session_key({'I', session.number, {}, id}); };
  for (const PacketId id : request.released) {
    session.unreleased.erase(id);
    changes.push_back({key(id), std::nullopt});
  }
  for (const auto& [id, name] : request.begun) {
    // What became of it is known when the connection has ended in order.
    session.unreleased.insert(id, {name, true, true});
    changes.push_back({key(id), encode_unreleased(name, services_.era)});
  }
  put(shard_of_session(session), std::move(changes),
      [held = std::make_shared<Promise<IdsNoted>>(std::move(promise))](bool stored) { held->deliver({stored}); });
}

void Registry::take_ids(Lasting& session, const UnreleasedIds& unreleased) {
  UnreleasedIds before = std::exchange(session.unreleased, UnreleasedIds());
  unreleased.each([&](PacketId id, const UnreleasedIds::Publish& publish) {
    session.unreleased.insert(id, publish);
    before.erase(id);
  });
  // Released while the connection ended. The log has to know: the client will use them for other messages.
  std::vector<StateChange> changes;
  before.each([&](PacketId id, const UnreleasedIds::Publish&) {
    changes.push_back({encode_session_key({'I', session.number, {}, id}), std::nullopt});
  });
  if (!changes.empty()) put(shard_of_session(session), std::move(changes), [](bool) {});
}

// -- time -------------------------------------------------------------------------------------------------------------

bool Registry::begin_time(Entry& entry) {
  Lasting& session = *entry.second.session;
  if (session.has_time_begun()) return false;
  session.away_since_ms = loop().wall_clock().value;
  session.away_since_us = loop().now_us();
  store(entry, [](bool) {});
  schedule(entry);
  return true;
}

void Registry::schedule(Entry& entry) {
  Lasting& session = *entry.second.session;
  unschedule(entry);
  constexpr std::int64_t second_us = 1'000'000;
  std::int64_t wait_s = INT64_MAX;
  if (session.expiry_s != never_expires) wait_s = session.expiry_s;
  if (session.will) wait_s = std::min(wait_s, std::int64_t{session.will->delay_s});
  if (wait_s == INT64_MAX) return;
  // Nothing is due before clients may come, and then a time that has yet to begin is.
  // So is a lone will: in the order in which they were read, those of one shard share their batches.
  const bool is_due = !session.has_time_begun() || session.expiry_s == 0;
  Shard& shard = shard_of_session(session);
  shard.due.insert(&entry, is_due ? loop().now_us() : session.away_since_us + wait_s * second_us);
  arm(shard);
}

void Registry::unschedule(Entry& entry) {
  if (entry.second.session->due_place != not_due) shard_of_session(*entry.second.session).due.erase(&entry);
}

bool Registry::may_fire(const Shard& shard) const {
  return shard.knows_all_connections && !shard.due.empty() && !services_.shard_lives.of(shard.id).is_draining();
}

/// The timer may come too early, when what was due has been unscheduled.
void Registry::arm(const Shard& shard) {
  const std::int64_t next_us = may_fire(shard) ? std::max(shard.due.next_us(), next_portion_us_) : INT64_MAX;
  if (next_us >= armed_us_) return;
  armed_us_ = next_us;
  const std::int64_t wait_ms = (next_us - loop().now_us() + 999) / 1000;
  timer_ = after(std::max<std::int64_t>(wait_ms, 0), [this] { fire(); });
}

void Registry::fire() {
  constexpr std::size_t most = 50;  // many may have been due while the broker was down
  constexpr std::uint64_t bytes_per_us = 32, longest_pause_us = 50'000;
  const std::int64_t now_us = loop().now_us();
  std::size_t left = portion(most);
  for (std::size_t looked_at = 0; looked_at < shards_.size() && left > 0; ++looked_at) {
    Shard* const shard = shards_[fired_shard_ = (fired_shard_ + 1) % shards_.size()].get();
    while (shard && left > 0 && fire_one(*shard, now_us)) --left;
  }
  // The more is on its way, the longer the rest waits, so that little piles up.
  // Nothing here waits for an answer, so a log that stands still holds up no other's wills.
  const std::uint64_t pause_us = std::min((storing_.bytes() + publishing_.bytes()) / bytes_per_us, longest_pause_us);
  if (left == 0) next_portion_us_ = now_us + static_cast<std::int64_t>(pause_us);
  armed_us_ = INT64_MAX;
  for (const ShardRef& shard : shards_) {
    if (!shard) continue;
    arm(*shard);
    note_old_wills(*shard);
  }
}

bool Registry::fire_one(Shard& shard, std::int64_t now_us) {
  if (!may_fire(shard) || shard.due.next_us() > now_us) return false;
  Entry& entry = *shard.due.next();
  if (begin_time(entry)) return true;
  publish_due_will(entry);
  if (!entry.second.session->is_over(now_us)) return true;
  if (entry.second.keeps_will_under_way()) return unschedule(entry), true;  // `end_will` comes back to it
  ++services_.metrics.mqtt_sessions_expired;
  end(entry);
  go_on(entry);
  return true;
}

void Registry::publish_due_will(Entry& entry) {
  Lasting& session = *entry.second.session;
  if (!session.will || !session.is_away) return;
  if (loop().now_us() < session.away_since_us + std::int64_t{session.will->delay_s} * 1'000'000) return;
  publish(std::exchange(session.will, nullptr), entry.first, &entry);
  if (!session.is_over(loop().now_us())) store(entry, [](bool) {});  // else its end is written next
  count_kept(entry);
  schedule(entry);
}

}  // namespace braid::mqtt
