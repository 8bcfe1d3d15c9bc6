// Braid, Apache-2.0.
#include "actors/sessions/remote/proxy.hpp"

#include <cassert>
#include <deque>
#include <unordered_map>

#include "actors/sessions/delivery_queue.hpp"
#include "actors/sessions/remote/remote_connection.hpp"
#include "actors/sessions/services.hpp"
#include "cluster/member_link.hpp"
#include "runtime/pinned.hpp"

namespace braid::mqtt {

namespace {

class Proxy final : public Pinned<SessionProxy::base> {
 public:
  Proxy(caf::actor_config& config, Loop& loop, SessionServices& services) : Pinned(config, loop), services_(services) {}
  const char* name() const override { return "session-proxy"; }

  bool await_settlements() const {
    bool is_done = unsettled_ == 0;
    for (const auto& [id, shard] : shards_) is_done &= !is_served(id) || shard.channel->await_confirmation();
    return is_done;
  }

  bool has_unserved_connections() const {
    return std::ranges::any_of(
        shards_, [this](const auto& each) { return !each.second.connections.empty() && !is_served(each.first); });
  }

  void lose_unserved_connections() {
    for (auto& [id, shard] : shards_)
      if (!shard.connections.empty() && !is_served(id)) lose_connections(shard);
  }

 protected:
  behavior_type make_behavior() override {
    calls::receive(
        *this, services_, kSessionEvents,
        [this](const calls::ChannelEnds& ends) {
          const RemoteShard& shard = shards_[ends.shard];
          return shard.channel && shard.channel->ends() == ends;
        },
        [this](const calls::ChannelEnds&, SessionEvent& event) { return take(event); });
    services_.cluster_interest.watch(guard([this] { follow_cluster(); }));
    services_.session_shard_loaded.add(guard([this](ShardId) { follow_cluster(); }));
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
        // The leader gives what is offered from now on to other members.
        [this](const Rebind&) {
          return with_sender([](RemoteConnection& it) { it.takes_deliveries = false; }), Rebound{};
        },
        [this](const MemberBusy& told) {
          with_sender([&](RemoteConnection& it) { it.is_busy = told.busy; });
          pass_on(told);
        },
        [this](const Redispatch& it) { return forward<Redispatched>(it); },
        [](const Deliver&) {},  // From this node's router, for a session that is leaving.
        [this](const QueueRetained& it) { return forward<RetainedQueued>(it); },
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

  using Connections = std::unordered_map<std::uint64_t, RemoteConnection>;

  bool is_served(ShardId id) const {
    const auto shard = shards_.find(id);
    if (shard == shards_.end() || !shard->second.channel || services_.cluster_interest.is_cut_off() ||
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
  calls::Channel<SessionRequest>* channel_of(const RemoteConnection& connection) const {
    const RemoteShard& shard = shards_.at(connection.shard);
    return connection.known_in_channel == shard.channel_number ? shard.channel.get() : nullptr;
  }

  void pass_on(SessionRequest::Body body) {
    if (const auto found = find_sender(); found != connections_.end() && channel_of(found->second))
      channel_of(found->second)->send({found->first, 0, std::move(body)});
  }

  /// `note` sees the reply before the session does.
  template <class Reply>
  caf::result<Reply> forward(SessionRequest::Body body, std::function<void(RemoteConnection&, Reply&)> note = {}) {
    const auto found = find_sender();  // First, because the promise takes the sender out of the message.
    const auto promise = std::make_shared<Promise<Reply>>(this);
    auto later = promise->later();
    if (found == connections_.end()) return later;  // The promise answers with an error.
    RemoteConnection& connection = found->second;
    const auto answer = [promise, &connection, note = std::move(note)](SessionEvent& event) {
      SessionEvent::Body& answered = event.body;
      Reply* const reply = std::get_if<Reply>(&answered);
      if (reply && note) note(connection, *reply);
      if (reply) promise->deliver(std::move(*reply));
      return reply || std::holds_alternative<RequestFailed>(answered);
    };
    const SessionRequest& request = connection.requests.add({found->first, ++last_request_, std::move(body)}, answer);
    if (calls::Channel<SessionRequest>* channel = channel_of(connection)) channel->send(request);
    return later;
  }

  caf::result<ClientClaimed> claim(const ClaimClient& request) {
    const auto [at, is_new] = connections_.try_emplace(request.connection);
    RemoteConnection& connection = at->second;
    if (is_new) {
      connection.session = request.owner;
      RemoteShard& shard = shards_[connection.shard = client_shard(services_, request.client_id)];
      shard.connections.insert(request.connection);
      connection.known_in_channel = shard.channel ? shard.channel_number : 0;
      connection.claim = {
          request.client_id,
          request.clean_start,
          0,
          nullptr,
          calls::OwnerNames::of(request.user),
          request.respects_owner,
          {loop().random() | 1, NodeId{services_.settings.node_id}, services_.first_epoch, request.connection},
          SubscriberActor(request.owner)};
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
    if (told.state && told.state->queue) {
      // What it has on a log is read there, and the log is given back.
      const auto rest = std::make_shared<SessionState>();
      rest->number = clean_member(connection.shard, connection.claim.holder.id);
      rest->queue = std::move(told.state->queue);
      rest->dropped = told.state->dropped;
      send(services_.clients[loop().index().value], ReleaseClient{{}, 0, rest, nullptr});
    }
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
    at->second.requests.finish_all({.body = std::move(refusal)});
    at->second.known_in_channel == 0 ? erase(at) : end(at, at->second.withdrawal());
  }

  void end(Connections::iterator at, SettleClient settlement) {
    RemoteConnection& connection = at->second;
    const bool is_kept = connection.may_be_stored() || !settlement.unacknowledged.empty();
    if (calls::Channel<SessionRequest>* channel = channel_of(connection))
      channel->send({at->first, is_kept ? kSettlementNumber : 0, EndConnection{settlement}});
    if (!is_kept) return erase(at);
    connection = {.shard = connection.shard,
                  .known_in_channel = connection.known_in_channel,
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
    if (!connection.requests.find(event.number)) return true;
    const bool is_sound = connection.requests.finish(event);
    // The claim is refused, and the leader has forgotten the connection.
    if (!connection.token) erase(found);
    return is_sound;
  }

  template <class Body>
  bool hand_to_session(RemoteConnection& connection, Body& body) {
    if constexpr (std::is_same_v<Body, TakenOver> || std::is_same_v<Body, Deliver>) {
      send(connection.session, std::move(body));
    } else {
      return false;
    }
    return true;
  }

  void take_offer(Connections::value_type& entry, std::uint64_t number, OfferDeliveries& offer) {
    RemoteConnection& connection = entry.second;
    RemoteShard& shard = shards_.at(connection.shard);
    const auto answer = [&shard, id = entry.first, number,
                         channel = shard.channel_number](const DeliveriesTaken& taken) {
      if (channel == shard.channel_number) shard.channel->send({id, number, taken});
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
    const std::uint64_t own = services_.cluster_interest.own_life();
    if (const std::uint64_t before = std::exchange(incarnation_, own); before != 0 && before != own) {
      for (auto& [id, shard] : shards_) {
        lose_connections(shard);
        shard = {.channel_number = shard.channel_number + 1};
      }
      assert(connections_.empty() && unsettled_ == 0 && "no connection outlives its incarnation");
    }
    if (own == 0) return;
    for (const ShardId id : services_.shard_lives.shards())
      if (id.value < services_.state_shards)
        if (const auto leader = services_.find_session_leader(id)) follow_leader(id, *leader);
  }

  void follow_leader(ShardId id, const interest::Destination& leader) {
    RemoteShard& shard = shards_[id];
    if (leader.rank() <= shard.leader.rank()) return;
    shard.leader = leader;
    shard.channel = std::make_unique<calls::Channel<SessionRequest>>(
        services_, kSessionRequests, calls::ChannelEnds{leader.node, id, incarnation_, leader.life});
    unresumed_.push_back({id, ++shard.channel_number});
    if (unresumed_.size() == 1) loop().post(guard([this] { resume_some(); }));
  }

  void resume_some() {
    for (std::size_t left = portion(kResumedAtOnce); !unresumed_.empty(); unresumed_.pop_front()) {
      Unresumed& next = unresumed_.front();
      RemoteShard& shard = shards_.at(next.shard);
      if (shard.channel_number != next.channel_number) continue;
      for (auto at = shard.connections.lower_bound(next.first); at != shard.connections.end(); ++at) {
        next.first = *at;
        if (left-- == 0) return loop().post(guard([this] { resume_some(); }));
        if (RemoteConnection& connection = connections_.at(*at); !channel_of(connection))
          resume(shard, *at, connection);
      }
      const ConnectionsResumed report{{shard.shared_names.begin(), shard.shared_names.end()}};
      shard.channel->send({0, 0, report});
    }
  }

  static void resume(RemoteShard& shard, std::uint64_t id, RemoteConnection& connection) {
    calls::Channel<SessionRequest>& channel = *shard.channel;
    const bool was_known = std::exchange(connection.known_in_channel, shard.channel_number) != 0;
    assert((connection.session || connection.requests.empty()) &&
           "only a connection that goes on has requests to resend");
    if (!connection.session)
      channel.send({id, kSettlementNumber, *connection.settlement});
    else if (connection.token)
      channel.send({id, 0, connection.resumption()});
    else if (was_known)
      channel.send({id, 0, connection.withdrawal()});
    connection.requests.resend(channel);
  }

  struct Unresumed {
    ShardId shard;
    std::uint64_t channel_number = 0;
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

SessionProxy spawn_session_proxy(SessionServices& services) {
  return spawn_on<Proxy>(services.loop, services);
}

void abandon_connections_unless_served(const SessionProxy& proxy) {
  auto* const self = static_cast<Proxy*>(caf::actor_cast<caf::abstract_actor*>(proxy));
  self->enter([self] { self->lose_unserved_connections(); });
}

bool has_unserved_connections(const SessionProxy& proxy) {
  return static_cast<const Proxy*>(caf::actor_cast<caf::abstract_actor*>(proxy))->has_unserved_connections();
}

bool await_settlements(const SessionProxy& proxy) {
  return static_cast<const Proxy*>(caf::actor_cast<caf::abstract_actor*>(proxy))->await_settlements();
}

}  // namespace braid::mqtt
