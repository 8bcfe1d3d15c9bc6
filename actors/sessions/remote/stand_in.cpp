// Braid, Apache-2.0.
#include "actors/sessions/remote/stand_in.hpp"

#include <deque>

#include "actors/sessions/delivery_queue.hpp"
#include "actors/sessions/remote/remote_connection.hpp"
#include "actors/sessions/services.hpp"
#include "cluster/member_link.hpp"
#include "cluster/still_serves.hpp"
#include "runtime/pinned.hpp"

namespace braid::mqtt {

namespace {

class StandIn final : public Pinned<SessionStandIn::base> {
 public:
  StandIn(caf::actor_config& config, Loop& loop, SessionServices& services, ShardId shard, std::uint32_t count)
      : Pinned(config, loop), services_(services), shard_(shard), count_(count) {}
  const char* name() const override { return "session-stand-in"; }

  bool has_settled_all() const { return !stream_ || (stream_->is_idle() && unsettled_ == 0); }

  bool is_served() const {
    return stream_ && !services_.cluster_interest.is_cut_off() && !services_.abandons_sessions &&
           (services_.shard_life.is_here() ||
            cluster::still_serves(*services_.lending.member()->status(), *services_.data_elsewhere));
  }

  /// Their wills are published when the incarnation is fenced, and other nodes then accept their clients.
  void lose_connections() {
    for (const auto& [id, connection] : connections_)
      if (connection.session) send(connection.session, TakenOver{.is_lost = true});
    connections_.clear();
    unsettled_ = 0;
  }

 protected:
  behavior_type make_behavior() override {
    calls::receive_streams(*this, services_, calls::Kind::session_events,
                           {[this](const calls::StreamEnds& ends) { return stream_ && stream_->ends() == ends; },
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
        [this](const DelayMessages& it) { return forward<Published>(it); },
    };
  }
  void on_exit() override {
    connections_.clear();
    stream_.reset();
    Pinned::on_exit();
  }

 private:
  /// A claim waits so long for a data node: less on a node without a lease, whose client is better off at another.
  static constexpr std::int64_t kAwaitDataNodeMs = 10'000, kAwaitWithoutLeaseMs = 3000, kLookAtClaimsMs = 250;
  static constexpr std::size_t kResumedAtOnce = 200, kMostSharedNames = 8192;
  /// The answer to a settlement has this number, which no request has.
  static constexpr std::uint64_t kSettlementNumber = UINT64_MAX;

  using Connections = std::map<std::uint64_t, RemoteConnection>;

  // -- from sessions --------------------------------------------------------------------------------------------------

  Connections::iterator find_sender() {
    const auto found = current_sender() ? connections_.find(current_sender()->id()) : connections_.end();
    return found != connections_.end() && found->second.session ? found : connections_.end();
  }

  template <class Work>
  void with_sender(Work work) {
    if (const auto found = find_sender(); found != connections_.end()) work(found->second);
  }

  bool is_known(const RemoteConnection& connection) const {
    return stream_ && connection.known_in_stream == stream_number_;
  }

  void pass_on(SessionRequest::Body body) {
    if (const auto found = find_sender(); found != connections_.end() && is_known(found->second))
      stream_->send(calls::encode(SessionRequest{found->first, 0, std::move(body)}));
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
    if (is_known(connection)) stream_->send(frame);
    return later;
  }

  caf::result<ClientClaimed> claim(const ClaimClient& request) {
    const auto [at, is_new] = connections_.try_emplace(request.connection);
    RemoteConnection& connection = at->second;
    if (is_new) {
      connection.session = request.owner;
      connection.known_in_stream = stream_ ? stream_number_ : 0;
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
    at->second.known_in_stream == 0 ? void(connections_.erase(at)) : end(at, at->second.withdrawal());
  }

  void end(Connections::iterator at, SettleClient settlement) {
    RemoteConnection& connection = at->second;
    const bool is_kept = connection.may_be_stored() || !settlement.unacknowledged.empty();
    if (is_known(connection))
      stream_->send(
          calls::encode(SessionRequest{at->first, is_kept ? kSettlementNumber : 0, EndConnection{settlement}}));
    if (!is_kept) return void(connections_.erase(at));
    connection = {.known_in_stream = connection.known_in_stream,
                  .settlement = std::make_unique<SettleClient>(std::move(settlement))};
    ++unsettled_;
  }

  void look_at_claims() {
    const std::int64_t longest_ms = services_.cluster_interest.is_cut_off() ? kAwaitWithoutLeaseMs : kAwaitDataNodeMs;
    for (; !claims_.empty(); claims_.pop_front()) {
      const auto found = connections_.find(claims_.front().second);
      if (found == connections_.end() || !found->second.session || found->second.token) continue;
      if (is_served() || loop().now_ms() - claims_.front().first < longest_ms) break;
      withdraw(found, {.lasting = nullptr, .is_unanswered = true});
    }
    if (!claims_.empty()) claims_timer_ = after(kLookAtClaimsMs, [this] { look_at_claims(); });
  }

  // -- from the data node ---------------------------------------------------------------------------------------------

  bool take(SessionEvent& event) {
    const auto found = connections_.find(event.connection);
    if (found == connections_.end()) return true;
    RemoteConnection& connection = found->second;
    if (!connection.session) {
      if (!std::holds_alternative<ClientSettled>(event.body)) return true;
      connections_.erase(found);
      return --unsettled_, true;
    }
    if (auto* offer = std::get_if<OfferDeliveries>(&event.body)) return take_offer(*found, event.number, *offer), true;
    if (event.number == 0) return std::visit([&](auto& body) { return hand_to_session(connection, body); }, event.body);
    const auto request = connection.requests.extract(event.number);
    const bool is_sound = !request || request.mapped().answer(event.body);
    // The claim is refused, and the agent has ended.
    if (request && !connection.token) connections_.erase(found);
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
    if (!entry.second.takes_deliveries) return;
    for (const Delivery& each : offer.deliveries) {
      if (each.publication->name == 0) continue;
      if (shared_names_.size() == kMostSharedNames) shared_names_.pop_front();
      shared_names_.push_back(PublishNames::by(each.publication->name, each.share));
    }
    const auto answer = [this, connection = entry.first, number,
                         stream = stream_number_](const DeliveriesTaken& taken) {
      if (stream_ && stream == stream_number_) stream_->send(calls::encode(SessionRequest{connection, number, taken}));
    };
    if (offer.can_wait)
      return ask(this, caf::actor_cast<OfferTaker>(entry.second.session), std::move(offer), answer,
                 [answer](const caf::error&) { answer({Errc::shutting_down}); });
    send(entry.second.session, Deliver{0, std::move(offer.deliveries)});
    answer({});
  }

  // -- changes of the cluster -----------------------------------------------------------------------------------------

  void follow_cluster() {
    const std::uint64_t own = services_.cluster_interest.own_incarnation();
    if (const std::uint64_t before = std::exchange(incarnation_, own); before != 0 && before != own) lose_connections();
    const auto ends = calls::find_ends_to_data_node(services_, shard_);
    if (ends == (stream_ ? std::optional(stream_->ends()) : std::nullopt)) return;
    ++stream_number_;
    stream_.reset();
    if (!ends) return;
    stream_.emplace(*this, services_, calls::Kind::session_requests, *ends);
    resume_from(0, stream_number_);
  }

  void resume_from(std::uint64_t first, std::uint64_t stream) {
    if (stream != stream_number_) return;
    std::size_t left = portion(kResumedAtOnce);
    for (auto at = connections_.lower_bound(first); at != connections_.end(); ++at) {
      if (left-- == 0) return loop().post(guard([this, next = at->first, stream] { resume_from(next, stream); }));
      if (!is_known(at->second)) resume(at->first, at->second);
    }
    stream_->send(
        calls::encode(SessionRequest{0, 0, ConnectionsResumed{count_, {shared_names_.begin(), shared_names_.end()}}}));
  }

  void resume(std::uint64_t id, RemoteConnection& connection) {
    const bool was_known = std::exchange(connection.known_in_stream, stream_number_) != 0;
    if (!connection.session)
      stream_->send(calls::encode(SessionRequest{id, kSettlementNumber, *connection.settlement}));
    else if (connection.token)
      stream_->send(calls::encode(SessionRequest{id, 0, connection.resumption()}));
    else if (was_known)
      stream_->send(calls::encode(SessionRequest{id, 0, connection.withdrawal()}));
    for (const auto& [number, request] : connection.requests) stream_->send(request.frame);
  }

  SessionServices& services_;
  const ShardId shard_;
  const std::uint32_t count_;
  Connections connections_;  ///< By the id of the session's actor.
  std::size_t unsettled_ = 0;
  std::uint64_t last_request_ = 0;
  std::deque<std::pair<std::int64_t, std::uint64_t>> claims_;  ///< When the newest connections came, and their ids.
  Timer claims_timer_;
  std::deque<std::uint64_t> shared_names_;  ///< As in ConnectionsResumed.

  std::uint64_t incarnation_ = 0;
  std::optional<calls::StreamSender> stream_;
  std::uint64_t stream_number_ = 0;
};

}  // namespace

SessionStandIn spawn_session_stand_in(SessionServices& services, ShardId shard, std::uint32_t count) {
  return spawn_on<StandIn>(services.loop, services, shard, count);
}

bool abandon_connections_unless_served(const SessionStandIn& stand_in) {
  auto* const self = static_cast<StandIn*>(caf::actor_cast<caf::abstract_actor*>(stand_in));
  if (self->is_served()) return false;
  self->enter([self] { self->lose_connections(); });
  return true;
}

bool has_settled_all(const SessionStandIn& stand_in) {
  return static_cast<const StandIn*>(caf::actor_cast<caf::abstract_actor*>(stand_in))->has_settled_all();
}

}  // namespace braid::mqtt
