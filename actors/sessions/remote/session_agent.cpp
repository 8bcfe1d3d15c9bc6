// Braid, Apache-2.0.
#include "actors/sessions/remote/session_agent.hpp"

#include <cassert>
#include <list>
#include <map>
#include <set>

#include "actors/routing/delivery_record.hpp"

#include "actors/sessions/remote/consumer_progress.hpp"
#include "actors/sessions/services.hpp"
#include "model/tenant.hpp"
#include "runtime/pinned.hpp"

namespace braid::mqtt {

namespace {

using AgentHandle = SessionAgent::extend<Takes<TakenOver>, Takes<Deliver>, Answers<OfferDeliveries, DeliveriesTaken>,
                                         Takes<DeliverMessages>, Takes<ConsumerCancelled>>;

class Agent final : public Pinned<AgentHandle::base> {
 public:
  Agent(caf::actor_config& config, Loop& loop, SessionServices& services, std::shared_ptr<StandInLink> link,
        std::uint64_t connection)
      : Pinned(config, loop), services_(services), link_(std::move(link)), connection_(connection) {}
  const char* name() const override { return "session-agent"; }

 protected:
  behavior_type make_behavior() override {
    return {[this](SessionRequest& request) { take(std::move(request)); },
            [this](const NodeLost&) {
              take({connection_, 0, EndConnection{}});
            },
            [this](const TakenOver& by) { tell(0, by); },
            [this](Deliver& message) { deliver(std::move(message)); },
            [this](OfferDeliveries& offer) {
              Promise<DeliveriesTaken> promise(this);
              auto later = promise.later();
              pass_offer(std::move(offer), std::move(promise));
              return later;
            },
            [this](const DeliverMessages& delivered) { catch_up_ ? catch_up(delivered) : tell(0, delivered); },
            [this](const ConsumerCancelled& cancelled) { tell(0, cancelled); }};
  }
  void on_exit() override {
    while (!watches_.empty()) end_watch(watches_.begin());
    offers_.clear();
    claim_.owner = nullptr;  // It refers to this actor, which would never be freed.
    link_.reset();
    Pinned::on_exit();
  }

 private:
  enum class Phase : std::uint8_t { unclaimed, claiming, resuming, connected, ending };

  struct Offer {
    OfferDeliveries offered;
    Promise<DeliveriesTaken> promise;
  };

  const ClientRegistry& registry() const { return services_.clients[loop().index().value]; }
  QueueId queue() const { return queue_of_session(lasting_); }
  const QueueHost& queue_host() const { return services_.queues[loop().index().value]; }
  std::uint64_t member() const {
    return lasting_ != 0 ? lasting_ : clean_member(link_->epoch().shard, claim_.holder->id);
  }

  void tell(std::uint64_t number, SessionEvent::Body body) { link_->tell({connection_, number, std::move(body)}); }

  /// Asks on behalf of the session, and passes the reply on.
  template <class Reply, class Handle, class Request>
  void relay(std::uint64_t number, const Handle& receiver, Request request) {
    ask(
        this, receiver, std::move(request), [this, number](const Reply& reply) { tell(number, reply); },
        [this, number](const caf::error&) { tell(number, RequestFailed{}); });
  }

  void take(SessionRequest request) {
    if (phase_ == Phase::claiming && std::holds_alternative<EndConnection>(request.body)) {
      const auto departure = std::make_shared<Departure>();
      departure->withdraws = true;
      send(registry(), ReleaseClient{claim_.client_id, id(), nullptr, departure});
    }
    if (phase_ == Phase::claiming || phase_ == Phase::resuming) return waiting_.push_back(std::move(request));
    if (phase_ == Phase::ending) return;
    const auto dispatch = [this, number = request.number](auto& body) {
      if constexpr (requires { this->handle(number, body); })
        this->handle(number, body);
      else if (lasting_ != 0)  // A connection that has lost its session is about to end.
        this->handle_for_session(number, body);
    };
    std::visit(dispatch, request.body);
  }

  void go_on_connected() {
    phase_ = Phase::connected;
    for (SessionRequest& each : std::exchange(waiting_, {})) take(std::move(each));
  }

  // -- the client identifier ------------------------------------------------------------------------------------------

  void adopt(const RemoteClaim& claim) {
    claim_ = {claim.client_id,
              id(),
              claim.clean_start,
              claim.expiry_s,
              nullptr,
              TakeoverTarget(AgentHandle(this)),
              claim.user.find_in(*services_.usage),
              claim.respects_owner,
              std::make_shared<RemoteHolder>(claim.holder)};
    if (!claim.will) return;
    const auto will = std::make_shared<WillMessage>(*claim.will);
    for (Bytes* part : {&will->topic, &will->payload, &will->properties}) *part = Bytes::copy(part->view());
    will->owner = claim_.user;
    claim_.will = will;
  }

  void handle(std::uint64_t number, const RemoteClaim& claim) {
    adopt(claim);
    if (phase_ == Phase::connected && !has_identifier_) return tell(number, RequestFailed{});
    if (phase_ == Phase::connected) return relay<ClientClaimed>(number, registry(), claim_);
    phase_ = Phase::claiming;
    ask(
        this, registry(), claim_, [this, number](const ClientClaimed& reply) { claimed(number, reply); },
        [this, number](const caf::error&) { claimed(number, {.failed = true, .lasting = nullptr}); });
  }

  void claimed(std::uint64_t number, const ClientClaimed& reply) {
    has_identifier_ = reply.granted;
    lasting_ = reply.lasting ? reply.lasting->number : 0;
    // Only the end of the connection can be waiting, and then its client gets no CONNACK.
    has_reached_client_ = waiting_.empty();
    if (has_reached_client_) tell(number, reply);
    if (has_reached_client_ && !reply.granted) {
      link_->forget(connection_);
      send(AgentHandle(this), NodeLost{});  // It comes after a withdrawal that the server has passed on already.
    }
    if (has_reached_client_ && reply.lasting && !reply.lasting->shared_filters.empty()) tell_standing();
    go_on_connected();
  }

  void handle(std::uint64_t, ResumeConnection& resume) {
    adopt(resume.claim);
    phase_ = Phase::resuming;
    last_resent_ = resume.last_request;
    is_busy_ = resume.is_busy;
    const AttachClient request{claim_, resume.token, resume.session};
    const auto attached = [this, held = std::make_shared<ResumeConnection>(std::move(resume))](bool is_granted) {
      has_identifier_ = is_granted;
      if (!is_granted) return finish_resuming(false, std::nullopt);
      lasting_ = held->session;
      join_groups(held->shared_filters, true,
                  [this, held](const Subscribed& reply) { finish_resuming(reply.refused.empty(), held->position); });
    };
    ask(
        this, registry(), request, [attached](const ClientClaimed& reply) { attached(reply.granted); },
        [attached](const caf::error&) { attached(false); });
  }

  void finish_resuming(bool is_whole, const std::optional<ConsumerPosition>& position) {
    link_->finish_resuming();
    if (!is_whole) tell(0, TakenOver{.is_lost = !has_identifier_});
    if (!position || lasting_ == 0) return go_on_connected();
    tell_standing();
    catch_up_ = std::make_unique<ConsumerCatchUp>(*position);
    start_consuming(position->window_bytes, [this](const ConsumeStarted& started) {
      if (started.error == QueueErrc::none) return settle(catch_up_->start(started.received)), begin_round();
      catch_up_.reset();
      tell(0, ConsumerCancelled{});
      go_on_connected();
    });
  }

  // -- the session's queue --------------------------------------------------------------------------------------------

  void start_consuming(std::uint64_t window_bytes, const std::function<void(const ConsumeStarted&)>& then) {
    is_consuming_ = true;
    ask(
        this, queue_host(),
        StartConsuming{.queue = queue(),
                       .session = QueueConsumer(AgentHandle(this)),
                       .granted = true,
                       .window_bytes = window_bytes},
        [then](const ConsumeStarted& started) { then(started); },
        [then](const caf::error&) { then({QueueErrc::shutting_down}); });
  }

  void settle(std::vector<Settle::Range> ranges) {
    for (Settle::Range& range : ranges) range = {queue(), 0, range.first, range.count, 0, range.settlement};
    if (!ranges.empty()) send(queue_host(), Settle{id(), std::move(ranges)});
  }

  void begin_round() {
    if (const std::uint32_t credit = catch_up_->begin_round())
      return send(queue_host(), GrantCredit{queue(), id(), 0, credit, 0, true});
    send(queue_host(), GrantCredit{queue(), id(), 0, catch_up_->position().credit});
    catch_up_.reset();
    go_on_connected();
  }

  void catch_up(const DeliverMessages& delivered) {
    settle(catch_up_->take(delivered));
    send(queue_host(), GrantCredit{queue(), id(), 0, 0, delivered.bytes});
    if (!catch_up_->is_in_round()) begin_round();
  }

  // -- shared subscriptions -------------------------------------------------------------------------------------------

  // The link answers with an error only when the shard has moved, which ends this actor too.
  void join_groups(const std::vector<std::pair<Bytes, SubscribeOptions>>& filters, bool is_resumed,
                   const std::function<void(const Subscribed&)>& then) {
    if (filters.empty()) return then({});
    for (const auto& [filter, options] : filters) shared_filters_.insert(filter.str());
    const braid::Subscribe request{.session = member(),
                                   .client = client_number(claim_.client_id),
                                   .subscriber = SubscriberActor(AgentHandle(this)),
                                   .filters = filters,
                                   .tenant = tenant_number_of_client(claim_.client_id),
                                   .is_resumed = is_resumed};
    ask(
        this, services_.share_link, request, [then](const Subscribed& reply) { then(reply); },
        [](const caf::error&) {});
    tell_standing();
  }

  void leave_groups(const std::vector<Bytes>& filters, const std::function<void(const Unsubscribed&)>& then) {
    if (filters.empty()) return then({});
    for (const Bytes& filter : filters) shared_filters_.erase(filter.str());
    ask(
        this, services_.share_link, braid::Unsubscribe{member(), filters},
        [then](const Unsubscribed& reply) { then(reply); }, [](const caf::error&) {});
  }

  void tell_standing() { send(services_.share_link, MemberBusy{member(), is_busy_, link_->node()}); }

  void deliver(Deliver message) {
    if (link_->is_congested())
      services_.metrics.mqtt_dropped += message.deliveries.size();
    else if (phase_ == Phase::connected || phase_ == Phase::resuming)
      tell(0, std::move(message));
  }

  void pass_offer(OfferDeliveries offered, Promise<DeliveriesTaken> promise) {
    Offer offer{std::move(offered), std::move(promise)};
    if (phase_ == Phase::ending) return give_back(offer);
    tell(++last_offer_, offer.offered);
    offers_.emplace(last_offer_, std::move(offer));
  }

  /// The connection has ended without these, so other members get them.
  static void give_back(Offer& offer) { offer.promise.deliver({Errc::shutting_down}); }

  // -- retained messages ----------------------------------------------------------------------------------------------

  using Watches = std::list<OvertakingRetained>;

  void end_watch(Watches::iterator watch) {
    const auto [first, end] = services_.retained_watches.equal_range(lasting_);
    assert(std::any_of(first, end, [&](const auto& each) { return each.second == &*watch; }) &&
           "the queue is watched throughout the second look-up");
    services_.retained_watches.erase(
        std::find_if(first, end, [&](const auto& each) { return each.second == &*watch; }));
    watches_.erase(watch);
  }

  /// An older value must not enter the queue after a newer one. So the names are looked up once more: what the store
  /// takes after that is routed later too, and is either seen by the watch or queued after these.
  void handle_for_session(std::uint64_t number, QueueRetained& request) {
    FindRetained again;
    for (const Delivery& each : request.deliveries) again.names.push_back(each.publication->topic);
    if (again.names.empty()) return tell(number, RetainedQueued{});
    const auto watch = watches_.emplace(watches_.end());
    services_.retained_watches.emplace(lasting_, &*watch);
    const auto take = [this, number, watch, wanted = std::move(request.deliveries)](RetainedFound& found) {
      watch->correct(found.messages);
      end_watch(watch);
      queue_retained(number, wanted, found.messages);
    };
    ask(this, services_.retained, std::move(again), take, [this, number, watch](const caf::error&) {
      end_watch(watch);
      tell(number, RequestFailed{});
    });
  }

  void queue_retained(std::uint64_t number, const std::vector<Delivery>& wanted,
                      const std::vector<OvertakingRetained::Message>& current) {
    std::vector<Delivery> deliveries;
    for (const Delivery& each : wanted) {
      // Both have the same order.
      if (deliveries.size() == current.size() || current[deliveries.size()]->topic != each.publication->topic) continue;
      Delivery& queued = deliveries.emplace_back(each);
      queued.publication = current[deliveries.size() - 1];
      queued.qos = std::min(each.qos, queued.publication->qos);
    }
    const std::uint64_t left_out = wanted.size() - deliveries.size();
    if (deliveries.empty()) return tell(number, RetainedQueued{{}, left_out});
    StoreForSessions store{encode_for_sessions(deliveries, {queue()}, loop().wall_clock()),
                           std::max(services_.settings.mqtt_protocol.session_durability, Durability::os)};
    ask(
        this, queue_host(), std::move(store),
        [this, number, left_out](const StoredForSessions& stored) {
          tell(number, RetainedQueued{stored, left_out});
        },
        [this, number](const caf::error&) { tell(number, RequestFailed{}); });
  }

  // -- the session's requests -----------------------------------------------------------------------------------------

  void handle(std::uint64_t number, const braid::Subscribe& request) {
    if (!has_identifier_) return;
    join_groups(request.filters, false, [this, number](const Subscribed& reply) { tell(number, reply); });
  }
  void handle(std::uint64_t number, const braid::Unsubscribe& request) {
    leave_groups(request.filters,
                 [this, number](const Unsubscribed& reply) { number != 0 ? tell(number, reply) : void(); });
  }
  void handle(std::uint64_t, const MemberBusy& told) {
    is_busy_ = told.busy;
    tell_standing();
  }
  void handle(std::uint64_t number, const DeliveriesTaken& taken) {
    if (auto offer = offers_.extract(number)) offer.mapped().promise.deliver(taken);
  }
  void handle(std::uint64_t number, FindRetained& request) {
    relay<RetainedFound>(number, services_.retained, std::move(request));
  }
  /// The server takes these itself.
  void handle(std::uint64_t, const SettleClient&) {}
  void handle(std::uint64_t, const ConnectionsResumed&) {}

  // All other requests concern a session that outlives its connection.
  void handle_for_session(std::uint64_t number, ChangeSubscriptions& request) {
    request.client_id = claim_.client_id;
    request.session = lasting_;
    request.subscriber = SubscriberActor(AgentHandle(this));
    request.is_resent = number <= last_resent_;
    for (ChangeSubscriptions::Line& line : request.lines) line.filter = line.filter.compact();
    relay<SubscriptionsChanged>(number, registry(), std::move(request));
  }
  void handle_for_session(std::uint64_t, const RetainedSent& told) {
    send(registry(), RetainedSent{claim_.client_id, lasting_, told.filter});
  }
  void handle_for_session(std::uint64_t number, NoteIds& request) {
    relay<IdsNoted>(number, registry(),
                    NoteIds{claim_.client_id, lasting_, std::move(request.begun), std::move(request.released)});
  }
  void handle_for_session(std::uint64_t number, Redispatch& request) {
    request.session = lasting_;
    relay<Redispatched>(number, services_.share_link, std::move(request));
  }
  void handle_for_session(std::uint64_t number, const StartConsuming& request) {
    start_consuming(request.window_bytes, [this, number](const ConsumeStarted& started) { tell(number, started); });
  }
  void handle_for_session(std::uint64_t number, const StopConsuming&) {
    is_consuming_ = false;
    relay<ConsumeStopped>(number, queue_host(), StopConsuming{queue(), id(), 0, true, false});
  }
  void handle_for_session(std::uint64_t, Settle& told) { settle(std::move(told.ranges)); }
  void handle_for_session(std::uint64_t, const GrantCredit& told) {
    send(queue_host(), GrantCredit{queue(), id(), 0, told.messages, told.bytes});
  }
  void handle_for_session(std::uint64_t number, const SyncSettlements& request) {
    relay<SettlementsSynced>(number, queue_host(), request);
  }

  // -- the end --------------------------------------------------------------------------------------------------------

  /// Without a client identifier it does not come from the connection, but stands for the loss of its node.
  void handle(std::uint64_t number, EndConnection& end) {
    phase_ = Phase::ending;
    SettleClient settlement = std::move(end.settlement);
    if (settlement.client_id.empty() || !has_reached_client_ ||
        (settlement.departure && !settlement.departure->accepted))
      settlement = make_settlement(settlement.client_id.empty() && has_reached_client_);
    for (auto& [its_number, offer] : std::exchange(offers_, {})) give_back(offer);
    std::vector<Bytes> filters;
    for (const std::string& filter : shared_filters_) filters.push_back(Bytes::copy(filter));
    leave_groups(filters, [this, number, settlement](const Unsubscribed&) {
      if (!is_consuming_) return release(number, settlement);
      const auto stopped = [=, this] { release(number, settlement); };
      ask(
          this, queue_host(), StopConsuming{queue(), id(), 0, true, false},
          [stopped](const ConsumeStopped&) { stopped(); }, [stopped](const caf::error&) { stopped(); });
    });
  }

  /// For a connection that has said nothing of its session: it is lost, or it has never been accepted.
  SettleClient make_settlement(bool was_accepted) const {
    const auto departure = std::make_shared<Departure>();
    departure->is_lost = true;
    departure->accepted = was_accepted;
    departure->expiry_s = claim_.expiry_s;
    departure->ended = lasting_ == 0 || claim_.expiry_s == 0;
    const bool has_will = was_accepted && claim_.will;
    departure->will_waits = has_will && !departure->ended && claim_.will->delay_s != 0;
    return {claim_.client_id, claim_.holder->id, has_will && !departure->will_waits, departure};
  }

  void release(std::uint64_t number, const SettleClient& settlement) {
    if (has_identifier_ && settlement.keeps_will && claim_.will)
      send(registry(), PublishWill{claim_.will, claim_.client_id});
    if (has_identifier_) send(registry(), ReleaseClient{claim_.client_id, id(), nullptr, settlement.departure});
    if (number == 0) return quit();
    ask(
        this, registry(), settlement, [this, number](const ClientSettled& it) { tell(number, it), quit(); },
        [this](const caf::error&) { quit(); });
  }

  SessionServices& services_;
  std::shared_ptr<StandInLink> link_;
  const std::uint64_t connection_;
  Phase phase_ = Phase::unclaimed;
  std::vector<SessionRequest> waiting_;  ///< They came while it was claiming or resuming.

  ClaimClient claim_;
  bool has_identifier_ = false, has_reached_client_ = true;
  std::uint64_t lasting_ = 0;  ///< The number of the session, if that outlives the connection.
  std::uint64_t last_resent_ = 0;

  bool is_consuming_ = false;
  std::unique_ptr<ConsumerCatchUp> catch_up_;

  std::set<std::string> shared_filters_;  ///< Of a clean session.
  bool is_busy_ = false;
  std::map<std::uint64_t, Offer> offers_;  ///< The stand-in has not confirmed these.
  std::uint64_t last_offer_ = 0;

  Watches watches_;
};

}  // namespace

SessionAgent spawn_session_agent(SessionServices& services, std::shared_ptr<StandInLink> link,
                                 std::uint64_t connection) {
  ShardLife& life = services.shard_lives.of(link->epoch().shard);
  return life.add_service(spawn_on<Agent>(services.loop, services, std::move(link), connection));
}

}  // namespace braid::mqtt
