// Braid, Apache-2.0.
#include "actors/sessions/remote/stand_in.hpp"

#include <cassert>
#include <deque>

#include "actors/sessions/delivery_queue.hpp"
#include "actors/sessions/remote/remote_connection.hpp"
#include "actors/sessions/services.hpp"
#include "cluster/member_link.hpp"
#include "runtime/pinned.hpp"

namespace braid::mqtt {

namespace {

class StandIn final : public Pinned<SessionStandIn::base> {
 public:
  StandIn(caf::actor_config& config, Loop& loop, SessionServices& services)
      : Pinned(config, loop), services_(services) {}
  const char* name() const override { return "session-stand-in"; }

  bool has_settled_all() const {
    return unsettled_ == 0 && std::ranges::all_of(shards_, [this](const auto& each) {
             return !each.second.stream || each.second.stream->is_idle() || !is_served(each.first);
           });
  }

  void lose_unserved_connections() {
    for (auto& [id, shard] : shards_)
      if (!shard.connections.empty() && !is_served(id)) lose_connections(shard);
  }

 protected:
  behavior_type make_behavior() override {
    calls::receive_streams(*this, services_, calls::Kind::session_events,
                           {[this](const calls::StreamEnds& ends) {
                              const RemoteShard& shard = shards_[ends.shard];
                              return shard.stream && shard.stream->ends() == ends;
                            },
                            [this](const calls::StreamEnds&, const cluster::CallBody& frame) {
                              auto event = calls::decode<SessionEvent>(frame);
                              return event && take(*event);
                            }});
    services_.cluster_interest.watch(guard([this] { follow_cluster(); }));
    follow_cluster();
    return {
        [this](const ClaimClient& request) { return claim(request); },
        [this](const ReleaseClient& told) { release(told); },
        [this](const PublishWill&) { with_sender([](RemoteConnection& it) { it.publishes_will = true; }); },
        [this](const ChangeSubscriptions& it) { return forward<SubscriptionsChanged>(it); },
        [this](const RetainedSent& told) { pass_on(told); },
        [this](const NoteIds& it) { return forward<IdsNoted>(it); },
        [this](const braid::Subscribe& it) { return subscribe(it); },
        [this](const braid::Unsubscribe& it) { return forget_filters(it.filters), forward<Unsubscribed>(it); },
        [this](const ForgetSession& told) {
          forget_filters(told.filters);
          pass_on(braid::Unsubscribe{0, told.filters});
        },
        // The agent gives what is offered from now on to other members.
        [this](const Rebind&) {
          return with_sender([](RemoteConnection& it) { it.takes_deliveries = false; }), Rebound{};
        },
        [this](const MemberBusy& told) {
          with_sender([&](RemoteConnection& it) { it.is_busy = told.busy; });
          pass_on(told);
        },
        [this](const Redispatch& it) { return forward<Redispatched>(it); },
        [](const Deliver&) {},  // From this node's router, for a session that is leaving.
        [this](const FindRetained& it) { return forward<RetainedFound>(it); },
        [this](const QueueRetained& it) { return forward<RetainedQueued>(it); },
        [this](const StartConsuming& it) {
          return forward<ConsumeStarted>(it, [bytes = it.window_bytes](RemoteConnection& own, ConsumeStarted& reply) {
            if (reply.error == QueueErrc::none) own.consumer = std::make_unique<ConsumerRecord>(bytes, reply.received);
          });
        },
        [this](const StopConsuming& it) {
          return forward<ConsumeStopped>(it, [](RemoteConnection& own, ConsumeStopped&) { own.consumer.reset(); });
        },
        [this](const Settle& told) { tell_queue(told); },
        [this](const GrantCredit& told) { tell_queue(told); },
        [this](const SyncSettlements& it) { return forward<SettlementsSynced>(it); },
    };
  }
  void on_exit() override {
    connections_.clear();
    shards_.clear();
    Pinned::on_exit();
  }

 private:
  /// A claim waits so long for a leader: less on a node without a lease, whose client is better off at another.
  static constexpr std::int64_t kAwaitLeaderMs = 10'000, kAwaitWithoutLeaseMs = 3000, kLookAtClaimsMs = 250;
  static constexpr std::size_t kResumedAtOnce = 200, kMostSharedNames = 1024;
  /// The answer to a settlement has this number, which no request has.
  static constexpr std::uint64_t kSettlementNumber = UINT64_MAX;

  using Connections = std::map<std::uint64_t, RemoteConnection>;

  bool is_served(ShardId id) const {
    const auto shard = shards_.find(id);
    if (shard == shards_.end() || !shard->second.stream || services_.cluster_interest.is_cut_off() ||
        services_.abandons_sessions)
      return false;
    const NodeId leader = shard->second.leader.node;
    if (leader.value == services_.settings.node_id) return services_.shard_lives.of(id).is_here();
    return services_.member->status()->replica.peers.contains(leader);
  }

  /// Their wills are published when the incarnation is fenced, and other nodes then accept their clients.
  void lose_connections(RemoteShard& shard) {
    for (const std::uint64_t id : std::exchange(shard.connections, {})) {
      const auto lost = connections_.extract(id);
      lost.mapped().session ? send(lost.mapped().session, TakenOver{.is_lost = true}) : void(--unsettled_);
    }
  }

  void erase(Connections::iterator at) {
    shards_.at(at->second.shard).connections.erase(at->first);
    connections_.erase(at);
  }

  // -- from sessions --------------------------------------------------------------------------------------------------

  Connections::iterator find_sender() {
    const auto found = current_sender() ? connections_.find(current_sender()->id()) : connections_.end();
    return found != connections_.end() && found->second.session ? found : connections_.end();
  }

  template <class Work>
  void with_sender(Work work) {
    if (const auto found = find_sender(); found != connections_.end()) work(found->second);
  }

  /// Returns null unless the shard's present leader has heard of the connection.
  calls::StreamSender* stream_of(const RemoteConnection& connection) const {
    const RemoteShard& shard = shards_.at(connection.shard);
    return connection.known_in_stream == shard.stream_number ? shard.stream.get() : nullptr;
  }

  void pass_on(SessionRequest::Body body) {
    if (const auto found = find_sender(); found != connections_.end() && stream_of(found->second))
      stream_of(found->second)->send(calls::encode(SessionRequest{found->first, 0, std::move(body)}));
  }

  template <class Told>
  void tell_queue(const Told& told) {
    with_sender([&](RemoteConnection& it) { it.consumer ? it.consumer->note(told) : void(); });
    pass_on(told);
  }

  /// `note` sees the reply before the session does.
  template <class Reply>
  caf::result<Reply> forward(SessionRequest::Body body, std::function<void(RemoteConnection&, Reply&)> note = {}) {
    const auto found = find_sender();  // First, because the promise takes the sender out of the message.
    const auto promise = std::make_shared<Promise<Reply>>(this);
    auto later = promise->later();
    if (found == connections_.end()) return later;  // The promise answers with an error.
    RemoteConnection& connection = found->second;
    const auto answer = [promise, &connection, note = std::move(note)](SessionEvent::Body& answered) {
      Reply* const reply = std::get_if<Reply>(&answered);
      if (reply && note) note(connection, *reply);
      if (reply) promise->deliver(std::move(*reply));
      return reply || std::holds_alternative<RequestFailed>(answered);
    };
    const cluster::CallBody frame = calls::encode(SessionRequest{found->first, ++last_request_, std::move(body)});
    connection.requests.emplace(last_request_, RemoteConnection::OpenRequest{frame, answer});
    if (calls::StreamSender* stream = stream_of(connection)) stream->send(frame);
    return later;
  }

  caf::result<ClientClaimed> claim(const ClaimClient& request) {
    const auto [at, is_new] = connections_.try_emplace(request.connection);
    RemoteConnection& connection = at->second;
    if (is_new) {
      connection.session = request.owner;
      RemoteShard& shard = shards_[connection.shard = client_shard(services_, request.client_id)];
      shard.connections.insert(request.connection);
      connection.known_in_stream = shard.stream ? shard.stream_number : 0;
      connection.claim = {
          request.client_id,
          request.clean_start,
          0,
          nullptr,
          calls::OwnerNames::of(request.user),
          request.respects_owner,
          {loop().random() | 1, NodeId{services_.settings.node_id}, services_.first_epoch, request.connection}};
      claims_.emplace_back(loop().now_ms(), request.connection);
      if (!claims_timer_.running()) claims_timer_ = after(kLookAtClaimsMs, [this] { look_at_claims(); });
    }
    connection.claim.expiry_s = request.expiry_s;
    connection.claim.will = request.will;
    connection.has_had_will |= request.will != nullptr;
    return forward<ClientClaimed>(connection.claim, [is_first = is_new](RemoteConnection& own, ClientClaimed& reply) {
      if (!is_first || !reply.granted) return;
      assert(!own.token && "a connection is granted one token");
      own.token = reply.token;
      own.lasting = reply.lasting ? reply.lasting->number : 0;
    });
  }

  caf::result<Subscribed> subscribe(const braid::Subscribe& request) {
    with_sender([&](RemoteConnection& it) {
      for (const auto& [filter, options] : request.filters) it.shared_filters[filter.str()].options = options;
    });
    return forward<Subscribed>(request, [filters = request.filters](RemoteConnection& own, Subscribed& reply) {
      for (std::size_t i = 0; i < filters.size(); ++i)
        if (const auto its = own.shared_filters.find(filters[i].first.view()); its != own.shared_filters.end())
          its->second.is_granted = !std::ranges::binary_search(reply.refused, i);
    });
  }

  void forget_filters(const std::vector<Bytes>& filters) {
    with_sender([&](RemoteConnection& it) {
      for (const Bytes& filter : filters) it.shared_filters.erase(filter.str());
    });
  }

  void release(const ReleaseClient& told) {
    std::vector<Delivery> unacknowledged = told.state ? take_apart(*told.state) : std::vector<Delivery>();
    const auto found = find_sender();
    if (found == connections_.end()) return;
    RemoteConnection& connection = found->second;
    if (!connection.token) return withdraw(found, {.failed = true, .lasting = nullptr});
    // The grant is on its way to the session, which then releases it.
    if (told.departure && told.departure->withdraws) return;
    end(found, {connection.claim.client_id, connection.claim.holder.id, connection.publishes_will, told.departure,
                std::move(unacknowledged)});
  }

  /// Ends the local subscriptions of a clean session. Returns what other members of its shared ones are to get.
  std::vector<Delivery> take_apart(SessionState& state) {
    for (auto& [router, request] : state.forget_requests(services_.loops))
      if (router == state.router) send(services_.routers[router], std::move(request));
    std::vector<Delivery> left;
    for (const PacketId id : state.outbound.publishes()) left.push_back(state.outbound.kept(id));
    if (state.queue)
      for (Delivery& each : state.queue->take_memory())
        if (each.share != 0 && each.qos == 1) left.push_back(std::move(each));
    return left;
  }

  void withdraw(Connections::iterator at, ClientClaimed refusal) {
    SessionEvent::Body answer = std::move(refusal);
    for (const auto& [number, request] : at->second.requests) request.answer(answer);
    at->second.known_in_stream == 0 ? erase(at) : end(at, at->second.withdrawal());
  }

  void end(Connections::iterator at, SettleClient settlement) {
    RemoteConnection& connection = at->second;
    const bool is_kept = connection.may_be_stored() || !settlement.unacknowledged.empty();
    if (calls::StreamSender* stream = stream_of(connection))
      stream->send(
          calls::encode(SessionRequest{at->first, is_kept ? kSettlementNumber : 0, EndConnection{settlement}}));
    if (!is_kept) return erase(at);
    connection = {.shard = connection.shard,
                  .known_in_stream = connection.known_in_stream,
                  .settlement = std::make_unique<SettleClient>(std::move(settlement))};
    ++unsettled_;
  }

  void look_at_claims() {
    const std::int64_t longest_ms = services_.cluster_interest.is_cut_off() ? kAwaitWithoutLeaseMs : kAwaitLeaderMs;
    std::erase_if(claims_, [&](const auto& claim) {
      const auto found = connections_.find(claim.second);
      if (found == connections_.end() || !found->second.session || found->second.token) return true;
      if (loop().now_ms() - claim.first < longest_ms || is_served(found->second.shard)) return false;
      return withdraw(found, {.lasting = nullptr, .is_unanswered = true}), true;
    });
    if (!claims_.empty()) claims_timer_ = after(kLookAtClaimsMs, [this] { look_at_claims(); });
  }

  // -- from the leaders -----------------------------------------------------------------------------------------------

  bool take(SessionEvent& event) {
    const auto found = connections_.find(event.connection);
    if (found == connections_.end()) return true;
    RemoteConnection& connection = found->second;
    if (!connection.session) {
      if (!std::holds_alternative<ClientSettled>(event.body)) return true;
      assert(connection.settlement && unsettled_ > 0 && "the end of a connection is kept until it is committed");
      erase(found);
      return --unsettled_, true;
    }
    if (auto* offer = std::get_if<OfferDeliveries>(&event.body)) return take_offer(*found, event.number, *offer), true;
    if (event.number == 0) return std::visit([&](auto& body) { return hand_to_session(connection, body); }, event.body);
    const auto request = connection.requests.extract(event.number);
    const bool is_sound = !request || request.mapped().answer(event.body);
    // The claim is refused, and the agent has ended.
    if (request && !connection.token) erase(found);
    return is_sound;
  }

  template <class Body>
  bool hand_to_session(RemoteConnection& connection, Body& body) {
    if constexpr (std::is_same_v<Body, TakenOver> || std::is_same_v<Body, Deliver>) {
      send(connection.session, std::move(body));
    } else if constexpr (std::is_same_v<Body, DeliverMessages> || std::is_same_v<Body, ConsumerCancelled>) {
      if constexpr (std::is_same_v<Body, DeliverMessages>)
        if (connection.consumer) connection.consumer->note(body);
      send(caf::actor_cast<QueueConsumer>(connection.session), std::move(body));
    } else {
      return false;
    }
    return true;
  }

  void take_offer(Connections::value_type& entry, std::uint64_t number, OfferDeliveries& offer) {
    RemoteConnection& connection = entry.second;
    RemoteShard& shard = shards_.at(connection.shard);
    const auto answer = [&shard, id = entry.first, number, stream = shard.stream_number](const DeliveriesTaken& taken) {
      if (stream == shard.stream_number) shard.stream->send(calls::encode(SessionRequest{id, number, taken}));
    };
    // The shard's next leader passes an offer on again whose answer the former one has not got.
    if (!offer.can_wait && offer.number <= connection.last_offer) return answer({});
    if (!connection.takes_deliveries) return;
    for (const Delivery& each : offer.deliveries) {
      if (each.publication->name == 0) continue;
      if (shard.shared_names.size() == kMostSharedNames) shard.shared_names.pop_front();
      shard.shared_names.push_back(PublishNames::by(each.publication->name, each.share));
    }
    if (offer.can_wait)
      return ask(this, caf::actor_cast<OfferTaker>(connection.session), std::move(offer), answer,
                 [answer](const caf::error&) { answer({Errc::shutting_down}); });
    assert(offer.number > connection.last_offer && "a clean member gets each offer once");
    connection.last_offer = offer.number;
    send(connection.session, Deliver{0, std::move(offer.deliveries)});
    answer({});
  }

  // -- changes of the cluster -----------------------------------------------------------------------------------------

  void follow_cluster() {
    const std::uint64_t own = services_.cluster_interest.own_incarnation();
    if (const std::uint64_t before = std::exchange(incarnation_, own); before != 0 && before != own) {
      for (auto& [id, shard] : shards_) {
        lose_connections(shard);
        shard = {.stream_number = shard.stream_number + 1};
      }
      assert(connections_.empty() && unsettled_ == 0 && "no connection outlives its incarnation");
    }
    const auto leaders = services_.cluster_interest.leaders();
    if (own == 0 || !leaders) return;
    for (const ShardId id : services_.shard_lives.shards())
      if (id.value < services_.state_shards && leaders->loaded[id.value]) follow_leader(id, *leaders->loaded[id.value]);
  }

  void follow_leader(ShardId id, const interest::Destination& leader) {
    RemoteShard& shard = shards_[id];
    if (leader.rank() <= shard.leader.rank()) return;
    shard.leader = leader;
    shard.stream = std::make_unique<calls::StreamSender>(*this, services_, calls::Kind::session_requests,
                                                         calls::StreamEnds{leader.node, id, incarnation_, leader.life});
    unresumed_.push_back({id, ++shard.stream_number});
    if (unresumed_.size() == 1) loop().post(guard([this] { resume_some(); }));
  }

  void resume_some() {
    for (std::size_t left = portion(kResumedAtOnce); !unresumed_.empty(); unresumed_.pop_front()) {
      Unresumed& next = unresumed_.front();
      RemoteShard& shard = shards_.at(next.shard);
      if (shard.stream_number != next.stream_number) continue;
      for (auto at = shard.connections.lower_bound(next.first); at != shard.connections.end(); ++at) {
        next.first = *at;
        if (left-- == 0) return loop().post(guard([this] { resume_some(); }));
        if (RemoteConnection& connection = connections_.at(*at); !stream_of(connection)) resume(shard, *at, connection);
      }
      const ConnectionsResumed report{{shard.shared_names.begin(), shard.shared_names.end()}};
      shard.stream->send(calls::encode(SessionRequest{0, 0, report}));
    }
  }

  static void resume(RemoteShard& shard, std::uint64_t id, RemoteConnection& connection) {
    calls::StreamSender& stream = *shard.stream;
    const bool was_known = std::exchange(connection.known_in_stream, shard.stream_number) != 0;
    assert((connection.session || connection.requests.empty()) &&
           "only a connection that goes on has requests to resend");
    if (!connection.session)
      stream.send(calls::encode(SessionRequest{id, kSettlementNumber, *connection.settlement}));
    else if (connection.token)
      stream.send(calls::encode(SessionRequest{id, 0, connection.resumption()}));
    else if (was_known)
      stream.send(calls::encode(SessionRequest{id, 0, connection.withdrawal()}));
    for (const auto& [number, request] : connection.requests) stream.send(request.frame);
  }

  struct Unresumed {
    ShardId shard;
    std::uint64_t stream_number = 0;
    std::uint64_t first = 0;  ///< The connection to go on with.
  };

  SessionServices& services_;
  std::map<ShardId, RemoteShard> shards_;
  std::deque<Unresumed> unresumed_;
  Connections connections_;  ///< By the id of the session's actor.
  std::size_t unsettled_ = 0;
  std::uint64_t last_request_ = 0;
  std::deque<std::pair<std::int64_t, std::uint64_t>> claims_;  ///< When the newest connections came, and their ids.
  Timer claims_timer_;
  std::uint64_t incarnation_ = 0;
};

}  // namespace

SessionStandIn spawn_session_stand_in(SessionServices& services) {
  return spawn_on<StandIn>(services.loop, services);
}

void abandon_connections_unless_served(const SessionStandIn& stand_in) {
  auto* const self = static_cast<StandIn*>(caf::actor_cast<caf::abstract_actor*>(stand_in));
  self->enter([self] { self->lose_unserved_connections(); });
}

bool has_settled_all(const SessionStandIn& stand_in) {
  return static_cast<const StandIn*>(caf::actor_cast<caf::abstract_actor*>(stand_in))->has_settled_all();
}

}  // namespace braid::mqtt
