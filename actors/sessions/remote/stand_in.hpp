// Braid, Apache-2.0.
//
// What an MQTT session talks to in a cluster, where its state is with the leader of its client identifier's shard. The
// stand-in has the interfaces of the registry, of the routers with shared subscriptions, of the retained store and of
// the session's queue. Its sessions see no change of a leader. README.md has the rules.
#pragma once

#include "actors/queues/delays.hpp"
#include "actors/routing/interface.hpp"
#include "actors/sessions/clients.hpp"

namespace braid::mqtt {

/// It tells its sessions apart by the senders of these messages. Each begins with a claim, and ends with a release.
using SessionStandIn =
    Interface<Answers<ClaimClient, ClientClaimed>, Takes<ReleaseClient>, Takes<PublishWill>,
              Answers<ChangeSubscriptions, SubscriptionsChanged>, Takes<RetainedSent>, Answers<NoteIds, IdsNoted>,
              Answers<braid::Subscribe, Subscribed>, Answers<braid::Unsubscribe, Unsubscribed>, Takes<ForgetSession>,
              Answers<Rebind, Rebound>, Takes<MemberBusy>, Answers<Redispatch, Redispatched>, Takes<Deliver>,
              Answers<FindRetained, RetainedFound>, Answers<QueueRetained, RetainedQueued>,
              Answers<StartConsuming, ConsumeStarted>, Answers<StopConsuming, ConsumeStopped>, Takes<Settle>,
              Takes<GrantCredit>, Answers<SyncSettlements, SettlementsSynced>>;

/// It serves the sessions whose shards belong to the loop of `services`.
SessionStandIn spawn_session_stand_in(SessionServices& services);
/// On the stand-in's loop: whether the leaders have stored the end of every connection that has ended.
bool has_settled_all(const SessionStandIn& stand_in);
/// For a node that stops: the sessions whose shards no leader serves end without waiting for one. It is called on the
/// stand-in's loop.
void abandon_connections_unless_served(const SessionStandIn& stand_in);

/// The leader's end, for the shards of this loop.
caf::actor spawn_session_server(SessionServices& services);

}  // namespace braid::mqtt
