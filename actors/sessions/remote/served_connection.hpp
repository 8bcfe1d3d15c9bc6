// Braid, Apache-2.0.
//
// One connection at the leader of its shard. It is a row in the table of its loop's server, and acts for the session
// towards the registry and the shared subscriptions, so these need not know where a client is connected.
#pragma once

#include <list>
#include <map>
#include <memory>
#include <set>
#include <unordered_map>

#include "actors/sessions/remote/frames.hpp"
#include "actors/sessions/services.hpp"

namespace braid::mqtt {

class ServedConnection;

/// The actor that receives for all connections of a loop's shards.
using SessionServer = Interface<Takes<TakenOver>, Takes<Deliver>, Answers<OfferDeliveries, DeliveriesTaken>>;

struct ConnectionTable {
  PinnedBase& server;
  SessionServices& services;
  /// By the number that the registry knows, which no actor has as its id.
  std::unordered_map<std::uint64_t, std::shared_ptr<ServedConnection>> by_number = {};
  std::unordered_map<std::uint64_t, ServedConnection*> by_member = {};  ///< By the number that routers know.

  SessionServer handle() const { return caf::actor_cast<SessionServer>(server.caf_actor()->ctrl()); }
};

/// The leader's end of one proxy's channels, for one life of a shard.
class ServedProxy {
 public:
  ServedProxy(ConnectionTable& its_table, const calls::ChannelEnds& ends, std::shared_ptr<SessionShard> shard);

  NodeId node() const { return incarnation_.node; }
  const ShardEpoch& epoch() const { return *shard_->epoch; }
  /// Does nothing when the node is fenced, or when this one has ceased to serve.
  void tell(SessionEvent event);
  /// Whether so much waits for the proxy that messages of QoS 0 are dropped.
  bool is_congested() const;
  void begin_resuming() { ++resuming_; }
  void finish_resuming();
  bool await_confirmation() const { return !events_ || events_->await_confirmation(); }
  void close() { events_.reset(); }

  ConnectionTable& table;
  /// Those that may get further requests, by the id of the session's actor. The table owns them.
  std::unordered_map<std::uint64_t, ServedConnection*> connections;

 private:
  const std::shared_ptr<SessionShard> shard_;
  const leases::Incarnation incarnation_;
  std::optional<calls::Channel<SessionEvent>> events_;
  bool is_silent_ = false;
  std::size_t resuming_ = 1;  ///< Connections, and the report.
};

/// All its functions run in the server's context. Its first request is a RemoteClaim or a ResumeConnection.
class ServedConnection : public std::enable_shared_from_this<ServedConnection> {
 public:
  ServedConnection(std::shared_ptr<ServedProxy> proxy, std::uint64_t connection, std::uint64_t number)
      : proxy_(std::move(proxy)), connection_(connection), number_(number) {}
  ServedConnection(const ServedConnection&) = delete;
  ServedConnection& operator=(const ServedConnection&) = delete;
  ~ServedConnection();

  const ServedProxy& proxy() const { return *proxy_; }
  void take(SessionRequest request);
  /// The connection's node is fenced.
  void lose() { take({connection_, 0, EndConnection{}}); }
  void tell(std::uint64_t number, SessionEvent::Body body) { proxy_->tell({connection_, number, std::move(body)}); }
  void deliver(Deliver message);
  void pass_offer(OfferDeliveries offered, Promise<DeliveriesTaken> promise);
  /// A cluster stores which connection has a session, and the will of a clean session. A single node does not.
  void store_for_next_leader();

 private:
  enum class Phase : std::uint8_t { unclaimed, claiming, resuming, connected, ending };
  /// What only a member of shared subscriptions has.
  struct Membership {
    std::set<std::string> filters;                             ///< Of a clean session.
    std::map<std::uint64_t, Promise<DeliveriesTaken>> offers;  ///< The proxy has not confirmed these.
    std::uint64_t last_offer = 0;
  };
  using Watches = std::list<OvertakingRetained>;

  SessionServices& services() const { return proxy_->table.services; }
  const ClientRegistry& registry() const { return services().clients[services().loop.index().value]; }
  QueueId queue() const { return queue_of_session(lasting_); }
  std::uint64_t member() const;
  Membership& membership();
  /// `then` gets null if the receiver has failed. It is dropped if the connection or its shard's epoch has ended.
  template <class Reply, class Handle, class Request>
  void ask_for(const Handle& receiver, Request request, std::function<void(Reply*)> then);
  /// Asks on behalf of the session, and passes the reply on.
  template <class Reply, class Handle, class Request>
  void relay(std::uint64_t number, const Handle& receiver, Request request);
  void go_on_connected();

  // The client identifier.
  void adopt(const RemoteClaim& claim);
  void take_session(std::uint64_t session);
  void handle(std::uint64_t number, const RemoteClaim& claim);
  void claimed(std::uint64_t number, const ClientClaimed& reply);
  void handle(std::uint64_t number, ResumeConnection& resume);
  void finish_resuming(bool is_whole);

  // Shared subscriptions.
  void join_groups(const std::vector<std::pair<Bytes, SubscribeOptions>>& filters, bool is_resumed,
                   const std::function<void(const Subscribed&)>& then);
  void leave_groups(const std::vector<Bytes>& filters, const std::function<void(const Unsubscribed&)>& then);
  void tell_standing();
  void handle(std::uint64_t number, const braid::Subscribe& request);
  void handle(std::uint64_t number, const braid::Unsubscribe& request);
  void handle(std::uint64_t number, const MemberBusy& told);
  void handle(std::uint64_t number, const DeliveriesTaken& taken);

  // A session that outlives its connection.
  void handle_for_session(std::uint64_t number, ChangeSubscriptions& request);
  void handle_for_session(std::uint64_t number, const RetainedSent& told);
  void handle_for_session(std::uint64_t number, NoteIds& request);
  void handle_for_session(std::uint64_t number, Redispatch& request);
  void handle_for_session(std::uint64_t number, QueueRetained& request);
  void queue_retained(std::uint64_t number, const std::vector<Delivery>& wanted,
                      const std::vector<OvertakingRetained::Message>& current);
  void end_watch(Watches::iterator watch);

  // The end. The server takes the last two itself.
  void handle(std::uint64_t number, EndConnection& end);
  SettleClient make_settlement(bool was_accepted) const;
  void release(std::uint64_t number, const SettleClient& settlement);
  void handle(std::uint64_t, const SettleClient&) {}
  void handle(std::uint64_t, const ConnectionsResumed&) {}

  const std::shared_ptr<ServedProxy> proxy_;
  const std::uint64_t connection_, number_;
  Phase phase_ = Phase::unclaimed;
  bool has_identifier_ = false, has_reached_client_ = true, is_busy_ = false;
  std::vector<SessionRequest> waiting_;  ///< They came while it was claiming or resuming.
  ClaimClient claim_;
  std::uint64_t lasting_ = 0;  ///< The number of the session, if that outlives the connection.
  std::uint64_t last_resent_ = 0;
  std::unique_ptr<Membership> membership_;
  Watches watches_;
};

}  // namespace braid::mqtt
