// Braid, Apache-2.0.
#include "actors/sessions/remote/served_connection.hpp"

#include <cassert>

#include "actors/log/health/node_health.hpp"
#include "actors/routing/delivery_record.hpp"
#include "model/tenant.hpp"

namespace braid::mqtt {

namespace {

/// A leader that stops, or hands its shard over, fails requests that its successor will carry out.
bool reports_failure(const SessionEvent::Body& body) {
  const auto is_failure = [](const auto& it) {
    if constexpr (requires { it.stored.error; })
      return it.stored.error != QueueErrc::none;
    else if constexpr (requires { it.stored; })
      return !it.stored;
    else if constexpr (requires { it.failed; })
      return it.failed;
    else
      return false;
  };
  return std::holds_alternative<RequestFailed>(body) || std::visit(is_failure, body);
}

}  // namespace

ServedProxy::ServedProxy(ConnectionTable& its_table, const calls::ChannelEnds& ends,
                         std::shared_ptr<SessionShard> shard)
    : table(its_table), shard_(std::move(shard)), incarnation_{ends.peer, ends.peer_life} {
  events_.emplace(table.services, kSessionEvents, ends);
}

void ServedProxy::tell(SessionEvent event) {
  // After one event is withheld all others are, so that the proxy never has a later one without it.
  const SessionServices& services = table.services;
  const bool is_leaving = services.is_replicated() &&
                          (services.health->is_stopping() || !services.shard_lives.of(epoch().shard).takes_requests());
  is_silent_ |= epoch().is_over() || (is_leaving && reports_failure(event.body));
  if (events_ && !is_silent_) events_->send(std::move(event));
}

bool ServedProxy::is_congested() const {
  return events_ && events_->unconfirmed_bytes() > table.services.budget.cache_bytes(table.services.loops);
}

void ServedProxy::finish_resuming() {
  assert(resuming_ > 0 && "a proxy reports once, after its connections");
  if (--resuming_ == 0) shard_->reattachment.note_report(incarnation_, 1);
}

ServedConnection::~ServedConnection() {
  while (!watches_.empty()) end_watch(watches_.begin());
  const auto erase_own = [this](auto& map, std::uint64_t key) {
    if (const auto found = map.find(key); found != map.end() && found->second == this) map.erase(found);
  };
  erase_own(proxy_->connections, connection_);
  if (lasting_ != 0 || membership_) erase_own(proxy_->table.by_member, member());
}

std::uint64_t ServedConnection::member() const {
  return lasting_ != 0 ? lasting_ : clean_member(proxy_->epoch().shard, claim_.holder->id);
}

ServedConnection::Membership& ServedConnection::membership() {
  if (!membership_) {
    membership_ = std::make_unique<Membership>();
    proxy_->table.by_member[member()] = this;
  }
  return *membership_;
}

template <class Reply, class Handle, class Request>
void ServedConnection::ask_for(const Handle& receiver, Request request, std::function<void(Reply*)> then) {
  const auto answer = [weak = weak_from_this(), then = std::move(then)](Reply* reply) {
    if (const auto self = weak.lock(); self && !self->proxy_->epoch().has_ended()) then(reply);
  };
  ask(
      proxy_->table.server.caf_actor(), receiver, std::move(request), [answer](Reply& reply) { answer(&reply); },
      [answer](const caf::error&) { answer(nullptr); });
}

template <class Reply, class Handle, class Request>
void ServedConnection::relay(std::uint64_t number, const Handle& receiver, Request request) {
  ask_for<Reply>(receiver, std::move(request), [this, number](Reply* reply) {
    reply ? tell(number, std::move(*reply)) : tell(number, RequestFailed{});
  });
}

void ServedConnection::take(SessionRequest request) {
  if (proxy_->epoch().has_ended()) return;
  const auto alive_meanwhile = shared_from_this();
  if (phase_ == Phase::claiming && std::holds_alternative<EndConnection>(request.body)) {
    const auto departure = std::make_shared<Departure>();
    departure->withdraws = true;
    tell_from_outside(registry(), ReleaseClient{claim_.client_id, number_, nullptr, departure});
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

void ServedConnection::go_on_connected() {
  phase_ = Phase::connected;
  for (SessionRequest& each : std::exchange(waiting_, {})) take(std::move(each));
}

// -- the client identifier --------------------------------------------------------------------------------------------

void ServedConnection::adopt(const RemoteClaim& claim) {
  claim_ = {claim.client_id,
            number_,
            claim.clean_start,
            claim.expiry_s,
            nullptr,
            proxy_->table.handle(),
            claim.user.find_in(*services().usage),
            claim.respects_owner,
            std::make_shared<RemoteHolder>(claim.holder),
            claim.session};
  // A will from this node has its owner, and pins no frame.
  if (!claim.will || claim.session) return void(claim_.will = claim.will);
  const auto will = std::make_shared<WillMessage>(*claim.will);
  for (Bytes* part : {&will->topic, &will->payload, &will->properties}) *part = Bytes::copy(part->view());
  will->owner = claim_.user;
  claim_.will = will;
}

void ServedConnection::take_session(std::uint64_t session) {
  lasting_ = session;
  if (session != 0) proxy_->table.by_member[session] = this;
}

void ServedConnection::handle(std::uint64_t number, const RemoteClaim& claim) {
  adopt(claim);
  if (phase_ == Phase::connected && !has_identifier_) return tell(number, RequestFailed{});
  if (phase_ == Phase::connected) return relay<ClientClaimed>(number, registry(), claim_);
  phase_ = Phase::claiming;
  ask_for<ClientClaimed>(registry(), claim_, [this, number](const ClientClaimed* reply) {
    reply ? claimed(number, *reply) : claimed(number, {.failed = true, .lasting = nullptr});
  });
}

void ServedConnection::claimed(std::uint64_t number, const ClientClaimed& reply) {
  has_identifier_ = reply.granted;
  take_session(reply.lasting ? reply.lasting->number : 0);
  // Only the end of the connection can be waiting, and then its client gets no CONNACK.
  has_reached_client_ = waiting_.empty();
  if (has_reached_client_) tell(number, reply);
  if (has_reached_client_ && !reply.granted) return void(proxy_->table.by_number.erase(number_));
  if (has_reached_client_ && reply.lasting && !reply.lasting->shared_filters.empty()) tell_standing();
  go_on_connected();
}

void ServedConnection::handle(std::uint64_t, ResumeConnection& resume) {
  adopt(resume.claim);
  phase_ = Phase::resuming;
  last_resent_ = resume.last_request;
  is_busy_ = resume.is_busy;
  const auto attached = [this, session = resume.session,
                         filters = std::move(resume.shared_filters)](const ClientClaimed* reply) {
    has_identifier_ = reply && reply->granted;
    if (!has_identifier_) return finish_resuming(false);
    take_session(session);
    join_groups(filters, true, [this](const Subscribed& joined) { finish_resuming(joined.refused.empty()); });
  };
  ask_for<ClientClaimed>(registry(), AttachClient{claim_, resume.token, resume.session}, attached);
}

void ServedConnection::finish_resuming(bool is_whole) {
  proxy_->finish_resuming();
  if (!is_whole) tell(0, TakenOver{.is_lost = !has_identifier_});
  if (lasting_ != 0) tell_standing();
  go_on_connected();
}

void ServedConnection::store_for_next_leader() {
  if (phase_ == Phase::connected && has_identifier_ && (lasting_ != 0 || claim_.will))
    ask_for<ClientClaimed>(registry(), claim_, [](const ClientClaimed*) {});
}

// -- shared subscriptions ---------------------------------------------------------------------------------------------

// The link answers with an error only when the shard has moved, which ends this row too.
void ServedConnection::join_groups(const std::vector<std::pair<Bytes, SubscribeOptions>>& filters, bool is_resumed,
                                   const std::function<void(const Subscribed&)>& then) {
  if (filters.empty()) return then({});
  for (const auto& [filter, options] : filters) membership().filters.insert(filter.str());
  const braid::Subscribe request{.session = member(),
                                 .client = client_number(claim_.client_id),
                                 .subscriber = proxy_->table.handle(),
                                 .filters = filters,
                                 .tenant = tenant_number_of_client(claim_.client_id),
                                 .is_resumed = is_resumed};
  ask_for<Subscribed>(services().share_link, request,
                      [then](const Subscribed* reply) { reply ? then(*reply) : void(); });
  tell_standing();
}

void ServedConnection::leave_groups(const std::vector<Bytes>& filters,
                                    const std::function<void(const Unsubscribed&)>& then) {
  if (filters.empty()) return then({});
  for (const Bytes& filter : filters) membership().filters.erase(filter.str());
  ask_for<Unsubscribed>(services().share_link, braid::Unsubscribe{member(), filters},
                        [then](const Unsubscribed* reply) { reply ? then(*reply) : void(); });
}

void ServedConnection::tell_standing() {
  tell_from_outside(services().share_link, MemberBusy{member(), is_busy_, proxy_->node()});
}

void ServedConnection::deliver(Deliver message) {
  if (proxy_->is_congested())
    services().metrics.mqtt_dropped += message.deliveries.size();
  else if (phase_ == Phase::connected || phase_ == Phase::resuming)
    tell(0, std::move(message));
}

void ServedConnection::pass_offer(OfferDeliveries offered, Promise<DeliveriesTaken> promise) {
  if (phase_ == Phase::ending) return promise.deliver({Errc::shutting_down});
  Membership& own = membership();
  tell(++own.last_offer, std::move(offered));
  own.offers.emplace(own.last_offer, std::move(promise));
}

void ServedConnection::handle(std::uint64_t number, const braid::Subscribe& request) {
  if (has_identifier_)
    join_groups(request.filters, false, [this, number](const Subscribed& reply) { tell(number, reply); });
}

void ServedConnection::handle(std::uint64_t number, const braid::Unsubscribe& request) {
  leave_groups(request.filters,
               [this, number](const Unsubscribed& reply) { number != 0 ? tell(number, reply) : void(); });
}

void ServedConnection::handle(std::uint64_t, const MemberBusy& told) {
  is_busy_ = told.busy;
  tell_standing();
}

void ServedConnection::handle(std::uint64_t number, const DeliveriesTaken& taken) {
  if (auto offer = membership().offers.extract(number)) offer.mapped().deliver(taken);
}

// -- a session that outlives its connection ---------------------------------------------------------------------------

void ServedConnection::handle_for_session(std::uint64_t number, ChangeSubscriptions& request) {
  request.client_id = claim_.client_id;
  request.session = lasting_;
  request.subscriber = claim_.receiver();
  request.is_resent = number <= last_resent_;
  for (ChangeSubscriptions::Line& line : request.lines) line.filter = line.filter.compact();
  relay<SubscriptionsChanged>(number, registry(), std::move(request));
}

void ServedConnection::handle_for_session(std::uint64_t, const RetainedSent& told) {
  tell_from_outside(registry(), RetainedSent{claim_.client_id, lasting_, told.filter});
}

void ServedConnection::handle_for_session(std::uint64_t number, NoteIds& request) {
  relay<IdsNoted>(number, registry(),
                  NoteIds{claim_.client_id, lasting_, std::move(request.begun), std::move(request.released)});
}

void ServedConnection::handle_for_session(std::uint64_t number, Redispatch& request) {
  request.session = lasting_;
  relay<Redispatched>(number, services().share_link, std::move(request));
}

/// An older value must not enter the queue after a newer one. A store that routes all retained messages itself sees to
/// that by its marks. Otherwise the names are looked up once more: what the store takes after that is routed later too,
/// and is either seen by the watch or queued after these.
void ServedConnection::handle_for_session(std::uint64_t number, QueueRetained& request) {
  request.queue = queue();
  if (request.as_of != UINT64_MAX && !services().routes_across_nodes())
    return relay<RetainedQueued>(number, services().retained, std::move(request));
  FindRetained again;
  for (const Delivery& each : request.deliveries) again.names.push_back(each.publication->topic);
  if (again.names.empty()) return tell(number, RetainedQueued{});
  const auto watch = watches_.emplace(watches_.end());
  services().retained_watches.emplace(lasting_, &*watch);
  ask_for<RetainedFound>(services().retained, std::move(again),
                         [this, number, watch, wanted = std::move(request.deliveries)](RetainedFound* found) {
                           if (found) watch->correct(found->messages);
                           end_watch(watch);
                           found ? queue_retained(number, wanted, found->messages) : tell(number, RequestFailed{});
                         });
}

void ServedConnection::end_watch(Watches::iterator watch) {
  auto& all = services().retained_watches;
  const auto [first, end] = all.equal_range(lasting_);
  const auto found = std::find_if(first, end, [&](const auto& each) { return each.second == &*watch; });
  assert(found != end && "the queue is watched throughout the second look-up");
  all.erase(found);
  watches_.erase(watch);
}

void ServedConnection::queue_retained(std::uint64_t number, const std::vector<Delivery>& wanted,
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
  StoreForSessions store{encode_for_sessions(deliveries, {queue()}, services().loop.wall_clock()),
                         std::max(services().settings.mqtt_protocol.session_durability, Durability::os)};
  ask_for<StoredForSessions>(services().queues[services().loop.index().value], std::move(store),
                             [this, number, left_out](const StoredForSessions* stored) {
                               stored ? tell(number, RetainedQueued{*stored, left_out}) : tell(number, RequestFailed{});
                             });
}

// -- the end ----------------------------------------------------------------------------------------------------------

/// Without a client identifier it does not come from the connection, but stands for the loss of its node.
void ServedConnection::handle(std::uint64_t number, EndConnection& end) {
  phase_ = Phase::ending;
  SettleClient settlement = std::move(end.settlement);
  if (settlement.client_id.empty() || !has_reached_client_ || (settlement.departure && !settlement.departure->accepted))
    settlement = make_settlement(settlement.client_id.empty() && has_reached_client_);
  std::vector<Bytes> filters;
  if (membership_) {
    // Other members get these.
    for (auto& [its_number, offer] : std::exchange(membership_->offers, {})) offer.deliver({Errc::shutting_down});
    for (const std::string& filter : membership_->filters) filters.push_back(Bytes::copy(filter));
  }
  leave_groups(filters, [this, number, settlement](const Unsubscribed&) { release(number, settlement); });
}

/// For a connection that has said nothing of its session: it is lost, or it has never been accepted.
SettleClient ServedConnection::make_settlement(bool was_accepted) const {
  const auto departure = std::make_shared<Departure>();
  departure->is_lost = true;
  departure->accepted = was_accepted;
  departure->expiry_s = claim_.expiry_s;
  departure->ended = lasting_ == 0 || claim_.expiry_s == 0;
  const bool has_will = was_accepted && claim_.will;
  departure->will_waits = has_will && !departure->ended && claim_.will->delay_s != 0;
  return {claim_.client_id, claim_.holder->id, has_will && !departure->will_waits, departure};
}

void ServedConnection::release(std::uint64_t number, const SettleClient& settlement) {
  if (has_identifier_ && settlement.keeps_will && claim_.will)
    tell_from_outside(registry(), PublishWill{claim_.will, claim_.client_id});
  if (has_identifier_)
    tell_from_outside(registry(), ReleaseClient{claim_.client_id, number_, nullptr, settlement.departure});
  if (number == 0) return void(proxy_->table.by_number.erase(number_));
  ask_for<ClientSettled>(registry(), settlement, [this, number](const ClientSettled* settled) {
    if (settled) tell(number, *settled);
    proxy_->table.by_number.erase(number_);
  });
}

}  // namespace braid::mqtt
