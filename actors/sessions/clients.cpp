// Braid, Apache-2.0.
//
// Claims of client identifiers, how connections leave them, and wills.
#include "actors/sessions/clients.hpp"

#include <algorithm>

#include "actors/log/health/node_health.hpp"
#include "actors/queues/host.hpp"
#include "actors/sessions/client_registry.hpp"
#include "model/portion.hpp"
#include "runtime/log.hpp"
#include "runtime/rounds.hpp"

namespace braid::mqtt {

namespace {
/// Sessions with an expiry that are opened at once. When twenty thousand clients come back in the same second, each of
/// them means a dozen messages between actors, and whoever else is on the loop would wait behind all of those.
constexpr std::size_t kMostOpening = 50;
/// Of the messages that wait for a session that is over. Several may end in one handler.
constexpr std::size_t kDisposedAtOnce = 500;
constexpr std::int64_t kRedispatchAgainMs = 1000;
/// Ever more seldom, because those who did get the will get it each time.
constexpr std::int64_t kWillAgainLeastMs = 2000;
constexpr int kWillAgainMostDoublings = 4;
}  // namespace

ShardId client_shard(const SessionServices& services, std::string_view client_id) {
  return queue_shard(services, client_id);
}

Registry::Registry(caf::actor_config& config, Loop& loop, SessionServices& services)
    : Pinned(config, loop),
      services_(services),
      publisher_(services, 0),
      publishing_(services.budget),
      storing_(services.budget) {
  shards_.resize(services_.shard_homes.size());
  start_.is_reading = services_.shard_life.is_here();
  if (start_.is_reading) services_.health->reads("MQTT sessions");
}

void Registry::on_exit() {
  services_.lasting_sessions->all -= std::exchange(services_.metrics.mqtt_sessions, 0);
  services_.lasting_sessions->away -= std::exchange(services_.metrics.mqtt_away, 0);
  shards_.clear();
  Pinned::on_exit();
}

ClientsNamed Registry::name_clients(const NameClients& request) const {
  constexpr std::size_t clients_per_turn = 8192;
  ClientsNamed named;
  for (std::size_t shard = request.from_shard, seen = 0; shard < shards_.size(); ++shard) {
    if (seen >= clients_per_turn) return named.next_shard = shard, named;
    if (!shards_[shard]) continue;
    seen += shards_[shard]->clients.size();
    for (const Entry& entry : shards_[shard]->clients)
      if (std::binary_search(request.numbers.begin(), request.numbers.end(), client_number(entry.first)))
        named.client_ids.push_back(entry.first);
  }
  return named;
}

Registry::behavior_type Registry::make_behavior() {
  tick_ = after(until_next_round(loop(), kTickMs), [this] { tick(); });
  services_.when_disk_is_low.add(guard([this] { look_after_logs(true); }));
  services_.shard_life.watch(guard([this] { follow_start(); }));
  services_.shard_lives.watch(guard([this](ShardId id) { follow_shard(id); }));
  follow_start();
  for (const ShardId id : services_.shard_lives.shards()) follow_shard(id);
  const auto answer_later = [this]<class Request, class Reply>(const Request& request,
                                                               void (Registry::*work)(const Request&, Promise<Reply>)) {
    Promise<Reply> promise(this);
    auto later = promise.later();
    (this->*work)(request, std::move(promise));
    return later;
  };
  return {
      [=](const ClaimClient& request) { return answer_later(request, &Registry::claim); },
      [this](const ReleaseClient& told) { release(told); },
      [=](const AttachClient& request) { return answer_later(request, &Registry::attach); },
      [=](const SettleClient& request) { return answer_later(request, &Registry::settle); },
      [=](const ChangeSubscriptions& request) { return answer_later(request, &Registry::change); },
      [=](const WalkSessions& request) { return answer_later(request, &Registry::walk); },
      [this](const DescribeSessions& request) { return describe_sessions(request); },
      [this](const RetainedSent& told) { retained_sent(told); },
      [=](const NoteIds& request) { return answer_later(request, &Registry::note); },
      [this](const PublishWill& request) {
        Entry* entry = find(request.client_id);
        if (!shard_of_client(request.client_id)) return;  // The next leader publishes it.
        if (entry && entry->second.session && entry->second.session->will != request.will) entry = nullptr;
        publish(request.will, request.client_id, entry);
      },
      [this](const NameClients& request) { return name_clients(request); },
      [this](const SessionsRestored& told) { restored(told); },
      [this](const MessagesStored& message) {
        publisher_.stored(message, std::bind_front(&Registry::will_stored, this));
      },
      [this](const Deliver& message) {
        // Its session is over, and this was on its way.
        for (const auto& delivery : message.deliveries) redispatch(message.session, delivery);
      },
      [](const DeliverMessages&) {},
      [](const ConsumerCancelled&) {},
  };
}

Registry::Shard* Registry::find_shard(ShardId id) const {
  Shard* const shard = id.value < shards_.size() ? shards_[id.value].get() : nullptr;
  return shard && shard->is_loaded ? shard : nullptr;
}

Registry::Shard* Registry::shard_of_client(std::string_view client_id) {
  return find_shard(client_shard(services_, client_id));
}

std::size_t Registry::router_of(std::string_view filter) const {
  return is_shared(filter) ? services_.loops : loop().index().value;
}

SubscriptionRouter Registry::router(std::size_t number) const {
  return number == services_.loops ? SubscriptionRouter(services_.share_link)
                                   : SubscriptionRouter(services_.routers[number]);
}

Registry::Entry* Registry::find(std::string_view client_id) {
  Shard* shard = shard_of_client(client_id);
  if (!shard) return nullptr;
  const auto at = shard->clients.find(std::string(client_id));
  return at == shard->clients.end() ? nullptr : &*at;
}

Registry::Entry* Registry::find(std::string_view client_id, std::uint64_t session) {
  Entry* entry = find(client_id);
  return entry && entry->second.session && entry->second.session->number == session ? entry : nullptr;
}

void Registry::claim(const ClaimClient& request, Promise<ClientClaimed> promise) {
  Shard* const shard = shard_of_client(request.client_id);
  if (!shard) return;  // It has moved. The promise answers with an error.
  Entry& entry = *shard->clients.try_emplace(request.client_id).first;
  Client& client = entry.second;
  if (!client.presence) client.presence = std::make_unique<Presence>();
  Presence& presence = *client.presence;
  if (presence.connection == request.connection) return claim_again(entry, request, std::move(promise));
  std::string other_user(holder_of(client));
  if (request.user && other_user == request.user->key) other_user.clear();
  const bool is_over = client.session && client.session->is_over(loop().now_us());
  if (request.respects_owner && !other_user.empty() && !is_over) {
    promise.deliver(ClientClaimed{.lasting = nullptr, .is_foreign = true, .other_user = std::move(other_user)});
    return go_on(entry);
  }
  // Of several that wait only the newest matters.
  if (client.waits()) presence.next->granted.deliver(ClientClaimed{});
  presence.next =
      std::make_unique<Claim>(Claim{request, std::move(promise), std::move(other_user), client.is_connected()});
  if (client.is_connected())
    take_over(presence, {request.clean_start});
  else
    go_on(entry);
}

void Registry::take_over(const Presence& presence, TakenOver by) {
  by.connection = presence.connection;
  send(presence.owner, by);
}

void Registry::go_on(Entry& entry) {
  Client& client = entry.second;
  if (client.is_opening() || client.is_connected()) return;
  if (client.presence) client.presence->charge.reset();
  // An entry may be at work while its shard is still being read.
  Shard& shard = *shards_[client_shard(services_, entry.first).value];
  // Once, however often its client comes again.
  const auto join = [&](auto& line) {
    if (!std::exchange(client.presence->is_in_line, true)) line.push_back(entry.first);
  };
  if (client.waits() && !shard.knows_all_connections) return join(shard.claimers);
  // Behind a start a client may be back before the timer has come.
  if (client.waits() && client.session) {
    begin_time(entry);
    publish_due_will(entry);
  }
  if (client.waits() && client.presence->will_retry) return retry_will(entry);  // A last attempt comes first.
  if (client.has_will_under_way()) return;
  if (client.has_lone_will()) drop_lone_will(*client.presence);
  if (!client.waits()) {
    if (client.is_ending()) return;
    client.presence.reset();
    if (!client.session) shard.clients.erase(std::string(entry.first));
    return;
  }
  const ClaimClient& request = client.presence->next->request;
  const bool is_lasting = client.session || request.expiry_s != 0;
  // A node alone does without: nobody would be there to publish it.
  const bool stores_will = request.will && services_.is_replicated();
  if (stores_will && awaits_old_wills(shard)) return join(shard.claimers);
  if ((is_lasting || stores_will) && opening_ >= portion(kMostOpening)) return join(waiting_);
  if (!admit(client)) return go_on(entry);
  if (client.session && (request.clean_start || client.session->is_over(loop().now_us()))) end(entry);
  if (client.has_will_under_way()) return;  // of the session that has just ended
  // That there is no session must hold whatever becomes of the broker. A new one's record says so as well.
  if (!client.session && request.expiry_s == 0 && client.is_ending()) return;
  Claim claim = std::move(*std::exchange(client.presence->next, nullptr));
  if (client.session || claim.request.expiry_s != 0) return open(entry, std::move(claim));
  if (stores_will) return open_with_lone_will(entry, std::move(claim));
  grant(entry, std::move(claim));
}

void Registry::open_with_lone_will(Entry& entry, Claim claim) {
  Presence& presence = *entry.second.presence;
  ++opening_;
  ++shard_of_client(entry.first)->opening;
  presence.opening = std::make_unique<Opening>(Opening{std::move(claim)});
  store_lone_will(entry, presence.opening->claim.request, [this, &entry](bool stored) {
    entry.second.presence->opening->failed = !stored;
    opened(entry);
  });
}

void Registry::store_lone_will(Entry& entry, const ClaimClient& request, std::function<void(bool)> stored) {
  std::unique_ptr<LoneWill>& lone = entry.second.presence->lone;
  Shard& shard = *shard_of_client(entry.first);
  lone = std::make_unique<LoneWill>(
      LoneWill{lasting_session(session_queue(shard.id, shard.next_number++)), request.will, holder_id(request)});
  put(shard, {record_of(entry.first, *lone)}, std::move(stored));
}

void Registry::drop_lone_will(Presence& presence) {
  if (const auto lone = std::move(presence.lone)) drop(lone->number);
}

void Registry::let_in() {
  for (std::size_t i = 0; opening_ < portion(kMostOpening) && !waiting_.empty(); ++i) {
    // Those that end a session take no place.
    if (i == portion(kMostOpening)) return loop().post(guard([this] { let_in(); }));
    Entry* entry = find(waiting_.pop_front());
    if (!entry || !entry->second.presence) continue;
    entry->second.presence->is_in_line = false;
    go_on(*entry);
  }
}

void Registry::opened(Entry& entry) {
  --shard_of_client(entry.first)->opening;
  if (--opening_ < portion(kMostOpening) && !waiting_.empty()) loop().post(guard([this] { let_in(); }));
  Client& client = entry.second;
  const std::unique_ptr<Opening> opening = std::move(client.presence->opening);
  if (!opening->failed && opening->claim.pending()) return grant(entry, std::move(opening->claim));
  if (opening->failed) refuse(opening->claim);
  if (client.session) undo(entry);
  go_on(entry);
}

void Registry::refuse(Claim& claim) {
  ClientClaimed refused;
  refused.failed = true;
  claim.granted.deliver(refused);
}

void Registry::grant(Entry& entry, Claim claim) {
  Client& client = entry.second;
  Presence& presence = *client.presence;
  presence.connection = claim.request.connection;
  presence.owner = claim.request.owner;
  presence.holder = claim.request.holder;
  ClientClaimed reply;
  const Shard& shard = *shard_of_client(entry.first);
  reply.token = presence.token = {shard.epoch->epoch, ++last_token_};
  reply.granted = true;
  reply.other_user = std::move(claim.other_user);
  reply.took_over = claim.takes_over;
  if (client.session) {
    const Lasting& session = *client.session;
    reply.resumed = presence.before->existed;
    auto lasting = std::make_shared<LastingSession>();
    lasting->number = session.number;
    const QueueId queue = queue_of_session(session.number);
    const LogState log = services_.log_of(shard_of(queue)).state(queue_partition(queue, 0));
    lasting->may_have_messages = !session.filters.empty() || log.log_start < log.end;
    FilterSet::Walk all;
    session.filters.walk(all, [&](std::string_view filter, const char* note) {
      if (is_shared(filter)) lasting->shared_filters.emplace_back(Bytes::copy(filter), read_note(note).options);
      return true;
    });
    lasting->serving_since = shard.serving_since;
    lasting->unreleased = std::make_shared<UnreleasedIds>();
    session.unreleased.each(
        [&](PacketId id, const UnreleasedIds::Publish& publish) { lasting->unreleased->insert(id, publish); });
    lasting->retained = std::make_shared<Fifo<RetainedCursor>>();
    if (client.session->retained) *lasting->retained = std::move(*std::exchange(client.session->retained, nullptr));
    reply.lasting = std::move(lasting);
  }
  claim.granted.deliver(std::move(reply));
  if (client.waits()) take_over(presence, {presence.next->request.clean_start});
}

void Registry::release(const ReleaseClient& told) {
  if (told.state) bury(told.state);
  Entry* entry = find(told.client_id);
  if (!entry) return;
  Client& client = entry->second;
  if (!client.presence) return;
  Presence& presence = *client.presence;
  const auto is_its = [&](const Claim& claim) { return claim.request.connection == told.connection; };
  if (told.departure && told.departure->withdraws) {
    // A session that is on its way to the claimer comes back from there, with all that it has taken along.
    if (!client.waits() || !is_its(*presence.next)) return;
    refuse(*presence.next);
    return go_on(*entry);
  }
  if (presence.connection == told.connection) {
    presence.connection = 0;
    presence.owner = nullptr;
    presence.holder = nullptr;
    if (client.session) depart(*entry, told.departure.get());
    return go_on(*entry);
  }
  // It failed before it had the identifier.
  if (presence.opening && is_its(presence.opening->claim)) presence.opening->claim = Claim{};
  if (presence.next && is_its(*presence.next)) presence.next.reset();
  go_on(*entry);
}

// -- what ends with a connection --------------------------------------------------------------------------------------

void Registry::publish(const std::shared_ptr<const WillMessage>& held, std::string_view client_id, Entry* kept_in) {
  Shard& shard = *shards_[client_shard(services_, client_id).value];
  if (shard.epoch->is_over()) return;  // The next leader publishes it.
  const WillMessage& will = *held;
  Publish publish;
  publish.payload = will.payload.view();
  publish.qos = will.qos;
  publish.retain = will.retain;
  if (parse_properties(will.properties.view(), PropertyPlace::will, Sender::client, UINT16_MAX, publish.properties))
    return;
  ++services_.metrics.mqtt_wills;
  // A node without a majority passes on only what nobody waits for.

  const auto receipt = kept_in ? will_receipts_.open({}, will.qos) : Acknowledger::none;
  publisher_.speak_for(will.publisher, tenant_of_client(client_id));
  publisher_.set_owner(will.owner);
  publisher_.add(will.topic.view(), publish, will_receipts_, receipt, loop().wall_clock());
  // Its parts are counted here, with one for this call: an acknowledger would let one client's will wait for another's.
  for (; will_receipts_.waiting() != 0; will_receipts_.drain([](const auto&) {})) {
    will_receipts_.close(receipt);
    ++wills_[receipt].parts;
  }
  publisher_.flush(this,
                   [this](const auto& receipts, ReasonCode reason) { will_stored(receipts, busy_as_failed(reason)); });
  publishing_.set(publisher_.in_flight_bytes());
  if (!kept_in) return;
  if (--wills_[receipt].parts == 0) return void(wills_.erase(receipt));
  wills_[receipt].entry = kept_in;
  wills_[receipt].epoch = shard.epoch;
  ++shard.wills_under_way;
  if (!kept_in->second.presence) kept_in->second.presence = std::make_unique<Presence>();
  kept_in->second.presence->will_under_way = held;
  count_storing(shard, static_cast<std::int64_t>(will.bytes()));
}

void Registry::will_stored(const std::vector<Acknowledger::Receipt>& receipts, ReasonCode reason) {
  publishing_.set(publisher_.in_flight_bytes());
  for (const auto receipt : receipts) {
    WillUnderWay& will = wills_.at(receipt);
    will.has_failed |= reason == ReasonCode::unspecified_error;
    if (--will.parts != 0) continue;
    const WillUnderWay over = wills_.extract(receipt).mapped();
    if (!over.epoch->has_ended()) end_attempt(*over.entry, !over.has_failed);
  }
}

void Registry::end_attempt(Entry& entry, bool is_stored) {
  Presence& presence = *entry.second.presence;
  Shard& shard = *shards_[client_shard(services_, entry.first).value];
  --shard.wills_under_way;
  count_storing(shard, -static_cast<std::int64_t>(presence.will_under_way->bytes()));
  if (is_stored || !entry.second.keeps_will_under_way() || entry.second.waits()) return end_will(entry);
  // The log keeps the will meanwhile, so the shard may move.
  presence.will_retry =
      after(kWillAgainLeastMs << presence.will_failures, in_epoch(shard, [this, &entry] { retry_will(entry); }));
  if (presence.will_failures < kWillAgainMostDoublings) ++presence.will_failures;
}

void Registry::retry_will(Entry& entry) {
  if (shards_[client_shard(services_, entry.first).value]->epoch->is_over()) return;  // The next leader publishes it.
  entry.second.presence->will_retry.cancel();
  publish(std::exchange(entry.second.presence->will_under_way, nullptr), entry.first, &entry);
  if (!entry.second.has_will_under_way()) end_will(entry);
}

void Registry::end_will(Entry& entry) {
  entry.second.presence->will_under_way = nullptr;
  entry.second.presence->will_failures = 0;
  if (Lasting* session = entry.second.session.get(); session && session->is_away) {
    schedule(entry);
    if (!session->is_over(loop().now_us())) store(entry, [](bool) {});  // else its end is written next
  }
  if (const LastingRef ended = std::move(entry.second.presence->ended)) {
    shard_of_session(*ended).draining.erase(ended->number);
    note_end(entry, ended);
  }
  go_on(entry);
}

void Registry::bury(std::shared_ptr<SessionState> state) {
  if (state->dropped != 0)
    BRAID_LOG_LIMITED(warning, "mqtt", {}, "a session ended; {} messages were not delivered because its queue was full",
                      state->dropped);
  if (!state->queue) return;
  buried_.emplace(state->number, state->queue);
  dispose(state->number);
}

void Registry::redispatch(std::uint64_t session, const Delivery& delivery) {
  if (delivery.share == 0 || delivery.qos != 1) return;
  ask(
      this, services_.share_link, Redispatch{delivery.share, session, false, {delivery}},
      [this, session, delivery](const Redispatched& reply) {
        if (reply.taken) return;
        // The member that was chosen could not store it, and nothing else has it.
        const std::uint64_t bytes = sizeof(Publication) + delivery.publication->topic.size() +
                                    delivery.publication->payload.size() + delivery.publication->properties.size();
        if (refused_.bytes() > services_.budget.cache_bytes(services_.loops))
          return void(++services_.metrics.mqtt_dropped);
        refused_.set(refused_.bytes() + bytes);
        loop().after(kRedispatchAgainMs, guard([this, session, delivery, bytes] {
                       refused_.set(refused_.bytes() - bytes);
                       redispatch(session, delivery);
                     }));
      },
      [](caf::error) {});
}

void Registry::dispose(std::uint64_t session) {
  const auto at = buried_.find(session);
  if (at == buried_.end()) return;
  const auto queue = at->second;
  for (std::size_t i = 0; queue->ready(); ++i) {
    if (i == portion(kDisposedAtOnce)) return loop().post(guard([this, session] { dispose(session); }));
    redispatch(session, queue->pop());
  }
  for (const auto& delivery : queue->take_memory()) redispatch(session, delivery);
  if (!queue->quiet()) return;
  if (queue->shared_on_log() != 0) {
    queue->work(this, services_, [this, session] { dispose(session); });
    if (!queue->quiet()) return;
  }
  buried_.erase(session);
  queue->give_back(this, services_);
}

ClientRegistry spawn_client_registry(SessionServices& services) {
  return spawn_on<Registry>(services.loop, services);
}

}  // namespace braid::mqtt
