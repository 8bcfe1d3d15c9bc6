// Braid, Apache-2.0.
//
// Connections that an earlier leader of their shard has granted. The log has their sessions and wills as those of
// clients that are offline. Each node says which of them go on, and which have ended, before any of that counts.
#include "actors/sessions/client_registry.hpp"

namespace braid::mqtt {

bool Registry::may_attach(const Shard& shard, const Entry& entry, const AttachClient& request) {
  const Client& client = entry.second;
  if (client.is_opening() || client.has_will_under_way()) return false;
  if (client.is_connected()) return !client.session && request.session == 0 && client.presence->token < request.token;
  if (!client.session) return request.session == 0;
  // Nobody has waited for this node, so the session has gone on without the connection.
  if (shard.knows_all_connections) return false;
  return request.session == 0 || request.session == client.session->number;
}

void Registry::attach(const AttachClient& request, Promise<ClientClaimed> promise) {
  const ClaimClient& claim = request.claim;
  Shard* const shard = shard_of_client(claim.client_id);
  if (!shard) return;  // It has moved. The promise answers with an error.
  Entry& entry = *shard->clients.try_emplace(claim.client_id).first;
  Client& client = entry.second;
  if (!client.presence) client.presence = std::make_unique<Presence>();
  if (!may_attach(*shard, entry, request)) {
    promise.deliver({});
    return go_on(entry);
  }
  Presence& presence = *client.presence;
  if (client.is_connected()) take_over(presence, {.is_lost = true});
  presence.connection = claim.connection;
  presence.owner = claim.owner;
  presence.holder = claim.holder;
  presence.token = request.token;
  presence.charge = std::make_unique<usage::Charge>(claim.user, usage::Resource::connections);
  const auto held = std::make_shared<Promise<ClientClaimed>>(std::move(promise));
  const auto attached = [held] { held->deliver({.granted = true, .lasting = nullptr}); };
  if (request.session == 0) {
    attach_clean_session(entry, claim);
    attached();
  } else {
    Lasting& session = *client.session;
    presence.before = std::make_unique<Before>(Before{true, session.expiry_s, 0, 0, nullptr});
    unschedule(entry);
    if (std::exchange(session.is_away, false)) count_away(-1);
    session.expiry_s = claim.expiry_s;
    session.will = claim.will;
    session.holder = holder_id(claim);
    session.away_since_ms = session.away_since_us = 0;
    session.retained.reset();  // The connection has its cursors.
    store(entry, [](bool) {});
    rebind(session, claim.receiver(), attached);
  }
  if (!client.waits()) return;
  // A claim has come first, when the registry did not know whom it would take over.
  const ClaimClient& next = presence.next->request;
  const bool is_foreign = claim.user && (!next.user || next.user->key != claim.user->key);
  if (is_foreign) presence.next->other_user = claim.user->key;
  presence.next->takes_over = true;
  if (!is_foreign || !next.respects_owner) return take_over(presence, {next.clean_start});
  presence.next->granted.deliver({.lasting = nullptr, .is_foreign = true, .other_user = claim.user->key});
}

void Registry::attach_clean_session(Entry& entry, const ClaimClient& claim) {
  Client& client = entry.second;
  if (client.session && client.session->holder == holder_id(claim)) {
    // What was read as a session that is over is this connection's will.
    unschedule(entry);
    const std::unique_ptr<Lasting> read = std::move(client.session);
    read->kept.set(this, 0, [] {});
    count_away(-1);
    --services_.lasting_sessions->all;
    --services_.metrics.mqtt_sessions;
    client.presence->lone = std::make_unique<LoneWill>(LoneWill{read->number, claim.will, read->holder});
    if (claim.will) return;
  } else if (client.session) {
    // It is left of an earlier connection, whose will was published or dropped before this one was granted.
    client.session->will.reset();
    end(entry);
  }
  drop_lone_will(*client.presence);
  if (claim.will) store_lone_will(entry, claim, [](bool) {});
}

void Registry::settle(const SettleClient& request, Promise<ClientSettled> promise) {
  if (!shard_of_client(request.client_id)) return;  // It has moved. The promise answers with an error.
  Shard& shard = *shard_of_client(request.client_id);
  for (const Delivery& delivery : request.unacknowledged) redispatch(clean_member(shard.id, request.holder), delivery);
  if (!services_.is_replicated()) return promise.deliver({});  // No other leader can follow.
  Entry* const entry = find(request.client_id);
  Lasting* const session = entry ? entry->second.session.get() : nullptr;
  if (session && session->is_away && session->holder == request.holder) {
    const Departure* const departure = request.departure.get();
    session->holder = 0;
    if (!request.keeps_will && !(departure && departure->will_waits)) session->will.reset();
    if (departure && departure->accepted) {
      session->expiry_s = departure->ended ? 0 : departure->expiry_s;
      take_ids(*session, departure->unreleased);
    } else if (departure && session->is_made_by_holder) {
      session->expiry_s = 0;  // Its client was never accepted, and must not be told that it had a session.
    }
    store(*entry, [](bool) {});
    schedule(*entry);
  }
  // The deletion of a session that never exists gives the answer something to wait for.
  if (shard.gathered.changes.empty()) put(shard, {{encode_session_key({'S', 0}), std::nullopt}}, [](bool) {});
  shard.gathered.waiting.emplace_back(
      [held = std::make_shared<Promise<ClientSettled>>(std::move(promise))](bool stored) { held->deliver({stored}); });
}

}  // namespace braid::mqtt
