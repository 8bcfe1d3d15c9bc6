// Braid, Apache-2.0.
//
// Who has which client identifier, and the sessions that outlive their connections. Client identifiers are spread over
// the shards by hash; the registry of a loop has those of its shards, so that whatever happens to a client identifier
// happens in one place, in one order, and in one log:
//
// - A second connection with the same one takes the first one's place: the first is told and has ended, will and all,
//   before the second gets its CONNACK [MQTT-3.1.4-3].
// - A session with an expiry is kept here, connected or not, and in the log of its shard: its subscriptions, its will,
//   and the identifiers of QoS 2 publishes that were not released. What waits for it is in its queue, of the same shard
//   (actors/queues/host_sessions.cpp). The actor of a connection asks here for every change, and answers its client
//   when it is as durable as `mqtt.session_durability` says.
// - A session that ends with its connection is its actor's affair. Only messages of shared subscriptions that it leaves
//   behind come here, to be given to others. In a cluster its will is in the log as well, for the next leader.
//
// A registry lives as long as its node, and has a shard for as long as the node leads that. A connection
// reaches it through remote/, and attaches again at each new leader.
//
// Registries also publish the wills, since a session that has ended cannot wait for an answer: the one that has the
// client, so that its next connection comes behind; on a node without a majority that of the connection's loop.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "actors/log/loop_set.hpp"
#include "actors/queues/interface.hpp"
#include "actors/routing/interface.hpp"
#include "codecs/mqtt/errors.hpp"
#include "model/fifo.hpp"
#include "runtime/spelling.hpp"

namespace braid {
struct SessionServices;
}

namespace braid::mqtt {

struct SessionState;
struct Departure;
struct WillMessage;
struct RetainedCursor;
class UnreleasedIds;

/// To a session: it ends.
struct TakenOver {
  bool clean_start = false;      ///< of the other connection that has its client identifier now: the session ends too
  bool memory_is_short = false;  ///< there is no other: it keeps more memory than others
  bool is_lost = false;          ///< The registry knows the connection no more, and sees to its will.
  std::uint64_t connection = 0;  ///< As in its ClaimClient.
};
using TakeoverTarget = caf::typed_actor<caf::reacts_to<TakenOver>, caf::reacts_to<Deliver>>;

/// Orders the grants of one client identifier, also across changes of the leader.
struct FencingToken {
  LeaderEpoch epoch{0};
  std::uint64_t number = 0;
  friend auto operator<=>(const FencingToken&, const FencingToken&) = default;  // NOLINT(modernize-use-nullptr)
};

/// A client's connection, on any node.
struct RemoteHolder {
  std::uint64_t id = 0;  ///< It is random, and is stored with the session.
  /// These three name the connection for operators.
  NodeId node{-1};
  LeaderEpoch first_epoch{0};
  std::uint64_t actor = 0;
};

struct ClaimClient {
  std::string client_id;
  std::uint64_t connection = 0;  ///< of the claimer, unique on the node
  bool clean_start = true;
  std::uint32_t expiry_s = 0;  ///< 0: a new session ends with this connection
  std::shared_ptr<const WillMessage> will = {};
  TakeoverTarget owner = {};
  usage::OwnerRef user = {};
  bool respects_owner = false;  ///< It is refused if another user has the session or the connection.
  std::shared_ptr<const RemoteHolder> holder = {};  ///< It is null for a claim of the broker itself.
  /// Unless it is null, it gets the messages that do not pass the session's queue, in place of `owner`.
  SubscriberActor subscriber = {};

  SubscriberActor receiver() const { return subscriber ? subscriber : SubscriberActor(owner); }
};
/// A session that outlives its connection, as its actor has to know it.
struct LastingSession {
  std::uint64_t number = 0;
  bool may_have_messages = false;
  std::vector<std::pair<Bytes, SubscribeOptions>> shared_filters = {};
  Timestamp serving_since{0};                      ///< When the registry got the sessions, by the wall clock.
  std::shared_ptr<UnreleasedIds> unreleased;       ///< the claimer's alone, and so is this:
  std::shared_ptr<Fifo<RetainedCursor>> retained;  ///< what subscriptions of before have not been sent
};
/// The claimer must not end before it has this answer: a session may be on its way to it.
struct ClientClaimed {
  bool granted = false;  ///< false: a still newer connection came meanwhile, or the session could not be stored
  bool failed = false;   ///< the latter
  bool resumed = false;
  std::shared_ptr<const LastingSession> lasting;  ///< null: the session ends with this connection
  bool is_foreign = false;                        ///< It is refused, because `other_user` has the client identifier.
  std::string other_user = {};  ///< The key of the user who has or had it, unless that is the claimer.
  bool took_over = false;       ///< Another connection was ended for it.
  std::string excess = {};      ///< It is refused for the limit that this sentence names.
  bool is_unanswered = false;   ///< It is refused, because no leader has answered in time.
  FencingToken token = {};
};

/// A connection that an earlier leader has granted goes on. If that is refused, the connection ends.
struct AttachClient {
  ClaimClient claim;
  FencingToken token;
  std::uint64_t session = 0;  ///< It is 0 if the session ends with the connection.
};

/// The connection ended, if it had claimed.
struct ReleaseClient {
  std::string client_id;
  std::uint64_t connection = 0;
  std::shared_ptr<SessionState> state;         ///< of a session that ended and leaves messages behind
  std::shared_ptr<const Departure> departure;  ///< from a lasting one
};

/// How a connection has ended. Its node repeats it to each new leader until it is answered, since
/// the log may still have the connection and its will. It is answered when all earlier changes of the session are
/// stored.
struct SettleClient {
  std::string client_id;
  std::uint64_t holder = 0;
  bool keeps_will = false;
  std::shared_ptr<const Departure> departure = {};
  std::vector<Delivery> unacknowledged = {};  ///< Of the shared subscriptions of a clean session, for other members.
};
struct ClientSettled {
  bool stored = true;
};

/// SUBSCRIBE and UNSUBSCRIBE of a lasting session. Answered when they are in force and stored.
struct ChangeSubscriptions {
  std::string client_id;
  std::uint64_t session = 0;
  bool removes = false;
  struct Line {
    Bytes filter;
    SubscribeOptions options = {};
    bool wants_retained = false, if_new = false;
  };
  std::vector<Line> lines;
  SubscriberActor subscriber = {};
  bool is_unasked = false;  ///< the client has not said these: what it has with a higher QoS stays as it is
  bool is_resent = false;   ///< An earlier leader may have carried it out.
};
struct SubscriptionsChanged {
  bool stored = true;
  struct Line {
    bool refused = false;  ///< as many as the session may have
    bool existed = false;
    std::uint64_t as_of = 0;        ///< the keeper's mark, when retained messages are wanted
    SubscribeOptions options = {};  ///< in force
  };
  std::vector<Line> lines;
};
/// All retained messages of a subscription are in the session's queue.
struct RetainedSent {
  std::string client_id;
  std::uint64_t session = 0;
  Bytes filter;
};

/// QoS 2 publishes that a lasting session has begun to receive, or that its client released. Answered when that is
/// stored.
struct NoteIds {
  std::string client_id;
  std::uint64_t session = 0;
  std::vector<std::pair<PacketId, std::uint64_t>> begun;  ///< with their names
  std::vector<PacketId> released;
};
struct IdsNoted {
  bool stored = true;
};

/// A will to be published [MQTT-3.1.2-8].
struct PublishWill {
  std::shared_ptr<const WillMessage> will;
  std::string client_id;  ///< whole, with its tenant
};
/// Among registries, when a single node or the cluster's services start: one of them has subscribed its sessions again.
struct SessionsRestored {
  LeaderEpoch epoch{0};              ///< Of the cluster's services.
  std::vector<std::uint64_t> names;  ///< PublishNames of its shards
  bool wills_are_out = false;        ///< its second message: it has published the wills that were due
};

/// Which client identifiers have these numbers (client_number). A registry looks through some of its shards at a time.
struct NameClients {
  std::vector<std::uint64_t> numbers;  ///< sorted
  std::size_t from_shard = 0;
};
struct ClientsNamed {
  std::vector<std::string> client_ids;
  std::size_t next_shard = 0;  ///< 0: that was all
};

/// For operators: `visit` is called for each persistent session of the shard, on its loop, for some of them a turn.
/// While many come it may miss one, or meet it twice.
struct WalkSessions {
  ShardId shard;
  std::function<void(const std::string& client_id, bool connected)> visit;
};
struct SessionsWalked {};
/// This and WalkSessions fail if a shard is not loaded here.
struct DescribeSessions {
  std::vector<std::string> client_ids;
  std::size_t most_filters = 0;
};
struct SessionFacts {
  std::string client_id;
  std::uint64_t connection = 0;  ///< 0: its client is away
  std::shared_ptr<const RemoteHolder> holder;
  std::uint32_t expiry_s = 0;
  std::int64_t away_since_ms = 0;  ///< wall clock; 0: not known
  QueueId queue;
  std::uint64_t logged = 0;  ///< in the log of that queue: all that waits, unless the queue has a row
  std::uint64_t subscriptions = 0;
  bool has_will = false;
  std::vector<std::pair<std::string, std::uint8_t>> filters;  ///< with their QoS
};
struct SessionsDescribed {
  std::vector<SessionFacts> sessions;  ///< unknown ones are left out
};

using ClientRegistry =
    Interface<Answers<ClaimClient, ClientClaimed>, Takes<ReleaseClient>,
              Answers<ChangeSubscriptions, SubscriptionsChanged>, Takes<RetainedSent>, Answers<NoteIds, IdsNoted>,
              Takes<PublishWill>, Takes<SessionsRestored>, Takes<MessagesStored>, Takes<Deliver>,
              Answers<NameClients, ClientsNamed>, Takes<DeliverMessages>, Takes<ConsumerCancelled>,
              Answers<WalkSessions, SessionsWalked>, Answers<DescribeSessions, SessionsDescribed>,
              Answers<AttachClient, ClientClaimed>, Answers<SettleClient, ClientSettled>>;

ClientRegistry spawn_client_registry(SessionServices& services);

/// The shard that has a client identifier, and with it the session.
ShardId client_shard(const SessionServices& services, std::string_view client_id);

}  // namespace braid::mqtt

BRAID_MESSAGE(braid::mqtt::TakenOver)
BRAID_MESSAGE(braid::mqtt::ClaimClient)
BRAID_MESSAGE(braid::mqtt::ClientClaimed)
BRAID_MESSAGE(braid::mqtt::ReleaseClient)
BRAID_MESSAGE(braid::mqtt::AttachClient)
BRAID_MESSAGE(braid::mqtt::SettleClient)
BRAID_MESSAGE(braid::mqtt::ClientSettled)
BRAID_MESSAGE(braid::mqtt::ChangeSubscriptions)
BRAID_MESSAGE(braid::mqtt::SubscriptionsChanged)
BRAID_MESSAGE(braid::mqtt::RetainedSent)
BRAID_MESSAGE(braid::mqtt::NoteIds)
BRAID_MESSAGE(braid::mqtt::IdsNoted)
BRAID_MESSAGE(braid::mqtt::PublishWill)
BRAID_MESSAGE(braid::mqtt::NameClients)
BRAID_MESSAGE(braid::mqtt::ClientsNamed)
BRAID_MESSAGE(braid::mqtt::SessionsRestored)
BRAID_MESSAGE(braid::mqtt::WalkSessions)
BRAID_MESSAGE(braid::mqtt::SessionsWalked)
BRAID_MESSAGE(braid::mqtt::DescribeSessions)
BRAID_MESSAGE(braid::mqtt::SessionsDescribed)
