// Braid, Apache-2.0.
//
// What an MQTT session talks to in place of the leader of its client identifier's shard. The proxy has the interfaces
// of the registry and of the routers with shared subscriptions. Its sessions see no change of a leader. README.md has
// the rules.
#pragma once

#include "actors/routing/interface.hpp"
#include "actors/sessions/clients.hpp"

namespace braid::mqtt {

/// It tells its sessions apart by the senders of these messages. Each begins with a claim, and ends with a release.
using SessionProxy =
    Interface<Answers<ClaimClient, ClientClaimed>, Takes<ReleaseClient>, Takes<PublishWill>,
              Answers<ChangeSubscriptions, SubscriptionsChanged>, Takes<RetainedSent>, Answers<NoteIds, IdsNoted>,
              Answers<braid::Subscribe, Subscribed>, Answers<braid::Unsubscribe, Unsubscribed>, Takes<ForgetSession>,
              Answers<Rebind, Rebound>, Takes<MemberBusy>, Answers<Redispatch, Redispatched>, Takes<Deliver>,
              Answers<QueueRetained, RetainedQueued>>;

/// It serves the sessions whose shards belong to the loop of `services`.
SessionProxy spawn_session_proxy(SessionServices& services);
/// On the proxy's loop: whether the leaders have stored the end of every connection that has ended.
bool await_settlements(const SessionProxy& proxy);
/// For a node that stops: the sessions whose shards no leader serves end without waiting for one. It is called on the
/// proxy's loop.
void abandon_connections_unless_served(const SessionProxy& proxy);
/// Whether that would end any.
bool has_unserved_connections(const SessionProxy& proxy);

/// The leader's end, for the shards of this loop.
caf::actor spawn_session_server(SessionServices& services);

}  // namespace braid::mqtt
