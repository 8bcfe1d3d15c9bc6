// Braid, Apache-2.0.
#include "actors/vhosts/remote/stand_in.hpp"

#include <set>

#include "actors/core/connected_client.hpp"
#include "actors/vhosts/remote/consumer_records.hpp"
#include "actors/vhosts/remote/request_link.hpp"
#include "actors/vhosts/services.hpp"
#include "cluster/member_link.hpp"
#include "cluster/still_serves.hpp"
#include "model/portion.hpp"

namespace braid::amqp {

namespace {

class StandIn final : public Pinned<QueueStandIn::base> {
 public:
  StandIn(caf::actor_config& config, Loop& loop, VhostServices& services, ShardId shard, std::uint32_t reports)
      : Pinned(config, loop), services_(services), shard_(shard), reports_(reports) {}
  const char* name() const override { return "queue-stand-in"; }

  bool has_settled_all() const { return !leader_.ends() || (leader_.is_idle() && !consumers_.has_settled()); }

  bool is_served() const {
    return leader_.ends() && !services_.cluster_interest.is_cut_off() && !services_.abandons_sessions &&
           (services_.shard_life.is_here() ||
            cluster::still_serves(*services_.lending.member()->status(), *services_.data_elsewhere));
  }

  void lose_sessions() {
    for (const auto& [id, session] : sessions_)
      if (session.is_connection) send(caf::actor_cast<DrainTarget>(session.handle), DrainSession{});
    leader_.fail_all({});
    for (auto& [node, link] : homes_) link.fail_all({});
  }

 protected:
  behavior_type make_behavior() override {
    calls::receive_streams(
        *this, services_, calls::Kind::queue_events,
        {[this](const calls::StreamEnds& ends) { return leader_.ends() == ends; },
         [this](const calls::StreamEnds&, const cluster::CallBody& frame) { return take(leader_, frame); }});
    calls::receive_streams(*this, services_, calls::Kind::local_queue_events,
                           {[this](const calls::StreamEnds& ends) {
                              return homes_.contains(ends.peer) && homes_.at(ends.peer).ends() == ends;
                            },
                            [this](const calls::StreamEnds& ends, const cluster::CallBody& frame) {
                              return take(homes_.at(ends.peer), frame);
                            }});
    services_.cluster_interest.watch(guard([this] { follow_cluster(); }));
    set_down_handler([this](const caf::down_msg& down) { end_session(down.source.id()); });
    follow_cluster();
    return {
        [this](const DeclareQueue& it) { return forward<QueueDeclared>(it.home ? Home(it.home->node) : Home(), it); },
        [this](const ChangeQueue& it) { return forward<QueueChanged>(home_of(it.queue), it); },
        [this](const DeleteQueue& it) { return forward<QueueEmptied>(home_of(it.queue), it); },
        [this](const PurgeQueue& it) { return forward<QueueEmptied>(home_of(it.queue), it); },
        [this](const DescribeQueues& it) { return describe(it); },
        [this](PublishToQueues& it) { return publish(it); },
        [this](const StartConsuming& it) { return start_consuming(it); },
        [this](const StopConsuming& it) { return stop_consuming(it); },
        [this](const GrantCredit& it) { grant(it, it.messages); },
        [this](const GetMessage& it) { return get(it); },
        [this](const Settle& it) { settle(it); },
        [this](const SyncSettlements& it) { return forward<SettlementsSynced>({}, it, find_sender()); },
        [this](const PeekQueue& it) { return forward<QueuePeeked>(home_of(it.queue), it); },
        [this](const RemoveMessages& it) { return forward<QueueEmptied>(home_of(it.queue), it); },
        [this](const ClaimMessages& it) { grant(it, it.runs.size()); },
        [this](const OpenVhost& it) { return open(it); },
        [this](const DefineExchange& it) { return forward<Defined>({}, it); },
        [this](const DropExchange& it) { return forward<Defined>({}, it); },
        [this](const DefineBinding& it) { return forward<Defined>({}, it); },
        [this](const DropBinding& it) { return forward<Defined>({}, it); },
        [this](const DefineVhost& it) { return forward<Defined>({}, it); },
        [this](const DropVhost& it) { return forward<Defined>({}, it); },
        [this](const DefinePolicy& it) { return forward<Defined>({}, it); },
        [this](const DropPolicy& it) { return forward<Defined>({}, it); },
        [this](const DefineQueue& it) { return define(it); },
        [this](const DropQueue& it) { return forward<QueueDropped>({}, it); },
        [this](const EmptyQueue& it) { return forward<QueueDropped>({}, it); },
        [this](const QueueGone& it) { request<Defined>({}, it, 0, [](Defined*) {}); },
        [this](const DelayMessages& it) { return forward<Published>({}, it); },
        [this](const FindSubscribers& it) { return forward<SubscribersFound>({}, it); },
        [this](const PassReplies& it) { return forward<RepliesPassed>(it.to.node, it); },
    };
  }
  void on_exit() override {
    sessions_.clear();
    openings_.clear();
    leader_.close();
    leader_.fail_all({});
    for (auto& [node, link] : std::exchange(homes_, {})) link.fail_all({});
    Pinned::on_exit();
  }

 private:
  /// The node of a local queue. It is empty for what the data node has.
  using Home = std::optional<NodeId>;
  /// It gets null if the outcome is unknown.
  template <class Reply>
  using Then = std::function<void(Reply*)>;

  struct Session {
    QueueConsumer handle;
    bool is_connection = false;
    std::set<Home> homes = {};  ///< Where it has an agent.
  };
  struct Opening {
    std::uint64_t session = 0;
    OpenVhost request;
    Then<Defined> then;
  };

  static constexpr std::int64_t kSyncEveryMs = 100, kLookAtOpeningsMs = 10;
  static constexpr std::size_t kResumedInFrame = 4096;

  // -- requests -------------------------------------------------------------------------------------------------------

  static Home home_of(QueueId queue) { return is_local_queue(queue) ? Home(node_of(queue)) : Home(); }

  /// A request with a `session` is dropped when that ends.
  template <class Reply>
  void request(Home home, QueueRequest::Body body, std::uint64_t session, Then<Reply> then) {
    Reply if_gone{};
    if constexpr (std::is_same_v<Reply, Published>) {
      if (const auto* publish = home ? std::get_if<PublishToQueues>(&body) : nullptr) if_gone.unknown = publish->queues;
    } else if constexpr (requires { if_gone.error; }) {
      if_gone.error = QueueErrc::unknown_queue;
    }
    auto answer = [then = std::move(then), if_gone = std::move(if_gone)](QueueEvent::Body& answered) mutable {
      const auto* failed = std::get_if<RequestFailed>(&answered);
      Reply* const reply = failed && failed->is_node_gone ? &if_gone : std::get_if<Reply>(&answered);
      then(reply);
      return reply || failed;
    };
    const auto [at, is_new] = home ? homes_.try_emplace(*home) : std::pair(homes_.end(), false);
    (home ? at->second : leader_).request({session, ++last_request_, std::move(body)}, std::move(answer));
    if (is_new) follow_home(at);
  }

  /// Returns the result for the handler, and what gives the answer. A promise that is dropped answers with an error.
  template <class Reply>
  std::pair<caf::result<Reply>, Then<Reply>> promise_answer() {
    const auto promise = std::make_shared<Promise<Reply>>(this);
    return {promise->later(),
            [promise](Reply* reply) { reply ? promise->deliver(std::move(*reply)) : void(*promise = {}); }};
  }

  /// `note` sees the reply before the sender does.
  template <class Reply>
  caf::result<Reply> forward(Home home, QueueRequest::Body body, std::uint64_t session = 0,
                             std::function<void(Reply&)> note = {}) {
    auto [later, answer] = promise_answer<Reply>();
    request<Reply>(home, std::move(body), session, [answer = std::move(answer), note = std::move(note)](Reply* reply) {
      if (reply && note) note(*reply);
      answer(reply);
    });
    return std::move(later);  // NOLINT(clang-analyzer-cplusplus.NewDeleteLeaks): the request owns the callback.
  }

  void tell(Home home, std::uint64_t session, QueueRequest::Body body) {
    if (!home) return leader_.tell(session, std::move(body));
    if (const auto link = homes_.find(*home); link != homes_.end()) link->second.tell(session, std::move(body));
  }

  // -- sessions -------------------------------------------------------------------------------------------------------

  Session& add_session(const QueueConsumer& handle) {
    const auto [at, is_new] = sessions_.try_emplace(handle.id(), Session{handle});
    if (is_new) monitor(handle);
    return at->second;
  }

  std::uint64_t find_sender() {
    return current_sender() && sessions_.contains(current_sender()->id()) ? current_sender()->id() : 0;
  }

  void end_session(std::uint64_t id) {
    const auto session = sessions_.extract(id);
    if (!session) return;
    std::erase_if(openings_, [id](const Opening& each) { return each.session == id; });
    consumers_.end_session(id);
    leader_.forget_requests_of(id);
    for (const Home& home : session.mapped().homes) {
      if (const auto link = home ? homes_.find(*home) : homes_.end(); link != homes_.end())
        link->second.forget_requests_of(id);
      tell(home, id, EndSession{});
    }
  }

  caf::result<Defined> open(const OpenVhost& request) {
    if (current_sender())  // It may also be a request of the admin port.
      add_session(caf::actor_cast<QueueConsumer>(current_sender())).is_connection =
          dynamic_cast<const ConnectedClient*>(current_sender()->get()) != nullptr;
    const std::uint64_t session = find_sender();
    auto [later, answer] = promise_answer<Defined>();
    openings_.push_back({session, request, std::move(answer)});
    if (!openings_timer_.running()) look_at_openings();
    return std::move(later);
  }

  /// A session routes by its node's definitions, so the data node must be feeding those.
  void look_at_openings() {
    if (openings_.empty()) return;
    if (!services_.cluster_interest.leased_snapshot() ||
        (!services_.shard_life.is_here() && services_.follower->synced_incarnation != incarnation_)) {
      openings_timer_ = after(kLookAtOpeningsMs, [this] { look_at_openings(); });
      return;
    }
    for (Opening& each : std::exchange(openings_, {}))
      request<Defined>({}, std::move(each.request), each.session, std::move(each.then));
  }

  caf::result<QueueDefined> define(const DefineQueue& request) {
    if (!request.session) return forward<QueueDefined>({}, request);
    add_session(request.session);
    // The server of this node's local queues finds it there. The entry goes with the actor.
    if (request.exclusive)
      system().registry().put(request.session.id(), caf::actor_cast<caf::strong_actor_ptr>(request.session));
    return forward<QueueDefined>({}, request, request.session.id());
  }

  // -- publishing -----------------------------------------------------------------------------------------------------

  template <class Reply>
  struct Gathering {
    Then<Reply> then;
    std::size_t missing = 0;
    Reply whole = {};
  };

  static std::map<Home, std::vector<QueueId>> by_home(const std::vector<QueueId>& queues) {
    std::map<Home, std::vector<QueueId>> parts;
    for (const QueueId queue : queues) parts[home_of(queue)].push_back(queue);
    return parts;
  }

  caf::result<Published> publish(PublishToQueues& whole) {
    auto parts = by_home(std::exchange(whole.queues, {}));
    if (parts.empty()) return Published{};
    auto [later, answer] = promise_answer<Published>();
    const auto all = std::make_shared<Gathering<Published>>(Gathering<Published>{std::move(answer), parts.size()});
    for (auto& [home, queues] : parts) {
      whole.queues = std::move(queues);
      request<Published>(home, whole, 0, [all](Published* part) {
        merge(all->whole, part ? *part : Published{QueueErrc::unknown_outcome, {}, {}});
        if (--all->missing == 0) all->then(&all->whole);
      });
    }
    return std::move(later);
  }

  caf::result<QueuesDescribed> describe(const DescribeQueues& wanted) {
    auto parts = by_home(wanted.queues);
    if (parts.empty()) return QueuesDescribed{};
    auto [later, answer] = promise_answer<QueuesDescribed>();
    const auto in_order = [wanted, answer = std::move(answer)](QueuesDescribed* found) {
      std::map<QueueId, const QueueDescription*> by_id;
      for (const QueueDescription& each : found->queues) by_id.emplace(each.queue, &each);
      QueuesDescribed reply;
      for (const QueueId queue : wanted.queues) {
        const QueueDescription* const its = by_id[queue];
        if (wanted.only_depths)
          reply.depths.push_back(its ? its->ready + its->unacknowledged : 0);
        else if (its)
          reply.queues.push_back(*its);
      }
      answer(&reply);
    };
    const auto all = std::make_shared<Gathering<QueuesDescribed>>(Gathering<QueuesDescribed>{in_order, parts.size()});
    for (auto& [home, queues] : parts)
      request<QueuesDescribed>(home, DescribeQueues{std::move(queues)}, 0, [all](QueuesDescribed* part) {
        if (part) std::ranges::move(part->queues, std::back_inserter(all->whole.queues));
        if (--all->missing == 0) all->then(&all->whole);
      });
    return std::move(later);  // NOLINT(clang-analyzer-cplusplus.NewDeleteLeaks): the request owns the callback.
  }

  // -- consuming ------------------------------------------------------------------------------------------------------

  /// The leader would lose what is on its way here when it fails, so `no_ack` means: acknowledged by the stand-in.
  static StartConsuming with_acknowledgements(StartConsuming request) {
    if (std::exchange(request.no_ack, false) && !request.granted) request.prefetch = 0;
    return request;
  }

  void acknowledge(std::uint64_t session, QueueId queue, std::uint64_t consumer, const std::vector<MessageRun>& runs) {
    Settle all{session, {}};
    for (const MessageRun& run : runs) all.ranges.push_back({queue, consumer, run.first, run.count, run.priority});
    if (!runs.empty()) settle(all);
  }

  caf::result<ConsumeStarted> start_consuming(const StartConsuming& wanted) {
    const Home home = home_of(wanted.queue);
    const std::uint64_t session = wanted.session.id();
    add_session(wanted.session).homes.insert(home);
    if (home) return forward<ConsumeStarted>(home, wanted, session);
    return forward<ConsumeStarted>(home, with_acknowledgements(wanted), session,
                                   [this, session, wanted](ConsumeStarted& reply) {
                                     if (reply.error == QueueErrc::none)
                                       consumers_.start(session, wanted, reply.active);
                                   });
  }

  caf::result<ConsumeStopped> stop_consuming(const StopConsuming& it) {
    return forward<ConsumeStopped>(home_of(it.queue), it, it.session, [this, it](ConsumeStopped&) {
      consumers_.stop(it.session, it.queue, it.consumer, it.requeue);
    });
  }

  caf::result<MessageGot> get(GetMessage wanted) {
    const Home home = home_of(wanted.queue);
    const std::uint64_t session = wanted.session.id();
    add_session(wanted.session).homes.insert(home);
    if (home) return forward<MessageGot>(home, wanted, session);
    const bool no_ack = std::exchange(wanted.no_ack, false);
    return forward<MessageGot>(
        home, wanted, session,
        [this, session, queue = wanted.queue, consumer = wanted.consumer, no_ack](MessageGot& got) {
          consumers_.hold(session, queue, consumer, got.runs);
          if (no_ack) acknowledge(session, queue, consumer, got.runs);
        });
  }

  template <class Told>
  void grant(const Told& told, std::uint64_t messages) {
    consumers_.add_credit(told.session, told.queue, told.consumer, messages);
    tell(home_of(told.queue), told.session, told);
  }

  /// The ranges of one message are all for the data node, or all for one other.
  void settle(const Settle& told) {
    if (told.ranges.empty()) return;
    consumers_.settle(told, last_request_);
    tell(home_of(told.ranges.front().queue), told.session, told);
    sync_later();
  }

  void sync_later() {
    if (!consumers_.has_settled() || std::exchange(is_syncing_, true)) return;
    sync_timer_ = after(kSyncEveryMs, [this] {
      request<SettlementsSynced>({}, SyncSettlements{}, 0,
                                 [this, stamp = last_request_ + 1](SettlementsSynced* synced) {
                                   is_syncing_ = false;
                                   if (!synced) return;
                                   if (synced->error == QueueErrc::none) consumers_.forget_settled(stamp);
                                   sync_later();
                                 });
    });
  }

  bool take(RequestLink& link, const cluster::CallBody& frame) {
    auto event = calls::decode<QueueEvent>(frame);
    if (!event) return false;
    if (event->number != 0) return link.take_answer(*event);
    if (const auto* shortage = std::get_if<ShortageChanged>(&event->body)) return note_shortage(*shortage), true;
    const auto session = sessions_.find(event->session);
    if (session == sessions_.end()) return true;
    if (const auto* cancelled = std::get_if<ConsumerCancelled>(&event->body)) {
      consumers_.stop(session->first, cancelled->queue, cancelled->consumer, true);
      return send(session->second.handle, *cancelled), true;
    }
    auto* const delivery = std::get_if<DeliverMessages>(&event->body);
    if (!delivery) return false;
    if (consumers_.note_delivery(session->first, *delivery))
      acknowledge(session->first, delivery->queue, delivery->consumer, delivery->runs);
    return send(session->second.handle, std::move(*delivery)), true;
  }

  void note_shortage(ShortageChanged shortage) {
    services_.follower->is_memory_short = shortage.of_memory;
    services_.follower->is_disk_short = shortage.of_disk;
  }

  // -- changes of the cluster -----------------------------------------------------------------------------------------

  void follow_cluster() {
    const std::uint64_t own = services_.cluster_interest.own_incarnation();
    if (const std::uint64_t before = std::exchange(incarnation_, own); before != 0 && before != own) {
      // The data node has given their messages to others.
      lose_sessions();
      homes_.clear();
      consumers_ = {};
    }
    for (auto at = homes_.begin(); at != homes_.end();) follow_home(at++);
    const auto ends = calls::find_ends_to_data_node(services_, shard_);
    if (ends == leader_.ends()) return;
    leader_.close();
    note_shortage({});
    if (!ends) return;
    leader_.open(*this, services_, calls::Kind::queue_requests, *ends);
    resume_sessions();
  }

  void follow_home(std::map<NodeId, RequestLink>::iterator at) {
    const auto& membership = services_.cluster_interest.membership();
    if (!membership || incarnation_ == 0) return;
    const leases::Incarnation peer = membership->all.current(at->first);
    const calls::StreamEnds ends{peer.node, shard_, incarnation_, peer.number};
    RequestLink& link = at->second;
    if (!membership->all.find_unfenced(peer) || link.ends().value_or(ends) != ends)
      return homes_.extract(at).mapped().fail_all({.is_node_gone = true});
    if (link.ends()) return;
    link.open(*this, services_, calls::Kind::local_queue_requests, ends);
    link.resend();
  }

  void resume_sessions() {
    const auto in_parts = [](const auto& all, const auto& each) {
      for (std::size_t i = 0; i < all.size(); i += portion(kResumedInFrame)) {
        const auto part = std::span(all).subspan(i, std::min(all.size() - i, portion(kResumedInFrame)));
        each(std::vector(part.begin(), part.end()));
      }
    };
    in_parts(consumers_.settled(), [this](auto ranges) { leader_.tell(0, ResumeSettlements{std::move(ranges)}); });
    for (auto& [id, its] : consumers_.resume()) {
      const std::uint64_t session = id;
      for (StartConsuming& consumer : its.consumers) consumer = with_acknowledgements(std::move(consumer));
      in_parts(its.held, [&](auto held) { leader_.tell(session, ResumeSession{{}, std::move(held)}); });
      in_parts(its.consumers, [&](auto consumers) { leader_.tell(session, ResumeSession{std::move(consumers)}); });
      for (DeliverMessages& credit : its.returned_credit) send(sessions_.at(session).handle, std::move(credit));
    }
    leader_.resend();
    leader_.tell(0, SessionsResumed{reports_});
  }

  VhostServices& services_;
  const ShardId shard_;
  const std::uint32_t reports_;
  std::uint64_t incarnation_ = 0;
  RequestLink leader_;
  std::map<NodeId, RequestLink> homes_;
  std::uint64_t last_request_ = 0;

  std::map<std::uint64_t, Session> sessions_;
  std::vector<Opening> openings_;
  Timer openings_timer_;
  ConsumerRecords consumers_;
  bool is_syncing_ = false;
  Timer sync_timer_;
};

StandIn& actor_of(const QueueStandIn& stand_in) {
  return *static_cast<StandIn*>(caf::actor_cast<caf::abstract_actor*>(stand_in));
}

}  // namespace

QueueStandIn spawn_queue_stand_in(VhostServices& services, ShardId shard, std::uint32_t reports) {
  return spawn_on<StandIn>(services.loop, services, shard, reports);
}

bool abandon_sessions_unless_served(const QueueStandIn& stand_in) {
  StandIn& self = actor_of(stand_in);
  if (self.is_served()) return false;
  self.enter([&self] { self.lose_sessions(); });
  return true;
}

bool has_settled_all(const QueueStandIn& stand_in) {
  return actor_of(stand_in).has_settled_all();
}

}  // namespace braid::amqp
