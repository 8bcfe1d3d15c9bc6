// Braid, Apache-2.0.
#include "actors/vhosts/remote/proxy.hpp"

#include <set>
#include <unordered_map>

#include "actors/core/connected_client.hpp"
#include "actors/queues/host.hpp"
#include "actors/vhosts/definitions/stored.hpp"
#include "actors/vhosts/remote/announcements.hpp"
#include "actors/vhosts/remote/consumer_records.hpp"
#include "actors/vhosts/remote/held_openings.hpp"
#include "actors/vhosts/remote/partial_answers.hpp"
#include "actors/vhosts/remote/peek_reservations.hpp"
#include "actors/vhosts/remote/shard_requests.hpp"
#include "actors/vhosts/remote/stall_watch.hpp"
#include "actors/vhosts/services.hpp"
#include "cluster/member_link.hpp"
#include "model/portion.hpp"

namespace braid::amqp {

namespace {

using Link = calls::RequestChannel<QueueRequest, QueueEvent>;

/// For the small sets of a session, which ascend.
template <class T>
void insert(std::vector<T>& set, T value) {
  if (const auto at = std::ranges::lower_bound(set, value); at == set.end() || *at != value) set.insert(at, value);
}

class Proxy final : public Pinned<QueueProxy::base> {
 public:
  Proxy(caf::actor_config& config, Loop& loop, VhostServices& services, ShardId shard, std::uint32_t count)
      : Pinned(config, loop),
        services_(services),
        channel_shard_(shard),
        count_(count),
        requests_(services.state_shards, std::bind_front(&Proxy::send_to_node, this)) {}
  const char* name() const override { return "queue-proxy"; }

  bool await_settlements() {
    sync_records();
    bool is_done = std::ranges::all_of(consumers_, [this](const auto& each) {
      return !requests_.leader_of(each.first).node || !each.second.records.has_settled();
    });
    for (const auto& [node, its] : nodes_) is_done &= !requests_.leads_any(node) || its.link.await_confirmation();
    return is_done;
  }

  bool has_requests() const {
    return !service_host_.empty() || !requests_.empty() ||
           std::ranges::any_of(nodes_, [](const auto& each) { return !each.second.link.empty(); });
  }

  bool is_served() const {
    return service_host_.ends() && !services_.cluster_interest.is_cut_off() && !services_.abandons_sessions &&
           (services_.shard_life.is_here() || services_.member->status()->has_services());
  }

  /// The requests of the store of definitions and of the admin API do not end with the connections.
  void lose_sessions(bool fails_all) {
    for (const auto& [id, session] : sessions_)
      if (session.is_connection) send(caf::actor_cast<DrainTarget>(session.handle), DrainSession{});
    service_host_.finish_all({.body = RequestFailed{}});
    for (auto& [node, its] : nodes_) its.link.finish_all({.body = RequestFailed{}});
    requests_.fail_if([fails_all](const QueueRequest& each) {
      return fails_all || each.session != 0 || std::holds_alternative<PublishToQueues>(each.body) ||
             std::holds_alternative<DelayMessages>(each.body);
    });
  }

 protected:
  behavior_type make_behavior() override {
    calls::receive(
        *this, services_, kDefinitionEvents,
        [this](const calls::ChannelEnds& ends) { return service_host_.ends() == ends; },
        [this](const calls::ChannelEnds&, QueueEvent& event) { return service_host_.finish(event); });
    calls::receive(*this, services_, kQueueEvents, std::bind_front(&Proxy::is_open, this),
                   [this](const calls::ChannelEnds& ends, QueueEvent& event) { return take(ends.peer, event); });
    services_.cluster_interest.watch(guard([this] { follow_cluster(); }));
    set_down_handler([this](const caf::down_msg& down) { end_session(down.source.id()); });
    follow_cluster();
    return {
        [this](const DeclareQueue& it) {
          return decide<QueueDeclared>(it.home ? Place(it.home->node) : queue_shard(services_, it.name), it);
        },
        [this](const ChangeQueue& it) { return decide<QueueChanged>(place_of(it.queue), it); },
        [this](DeleteQueue& it) {
          it.at_once = !current_sender();
          return decide<QueueEmptied>(place_of(it.queue), it);
        },
        [this](const PurgeQueue& it) { return decide<QueueEmptied>(place_of(it.queue), it); },
        [this](const DeleteQueuesNamed& it) {
          ask_shards<Defined>({0, 0, it, all_shards(), services_.service_host.epoch}, [](auto&&...) {});
        },
        [this](const DescribeQueues& it) { return describe(it); },
        [this](PublishToQueues& it) { return publish(it); },
        [this](const StartConsuming& it) { return start_consuming(it); },
        [this](const StopConsuming& it) { return stop_consuming(it); },
        [this](const GrantCredit& it) { grant(it, it.messages); },
        [this](const GetMessage& it) { return get(it); },
        [this](const Settle& it) { settle(it); },
        [this](const SyncSettlements&) { return sync(); },
        [this](const PeekQueue& it) { return peek(it); },
        [this](const RemoveMessages& it) { return forward<QueueEmptied>(place_of(it.queue), it); },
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
        [this](const DropQueue& it) { return forward_by_name<QueueDropped>(it); },
        [this](const EmptyQueue& it) { return forward_by_name<QueueDropped>(it); },
        [this](const QueueGone& it) {
          request<Defined>({}, {0, 0, it}, [](Defined*) {});
        },
        [this](DelayMessages& it) {
          mark(it.batch);
          return forward<Published>(queue_shard(services_, delay_queue_name(it)), it);
        },
        [this](const FindSubscribers& it) { return forward<SubscribersFound>({}, it); },
        [this](const PassReplies& it) { return forward<RepliesPassed>(it.to.node, it); },
    };
  }
  void on_exit() override {
    sessions_.clear();
    openings_.clear();
    service_host_.close();
    for (auto& [node, its] : nodes_) its.link.close();
    lose_sessions(true);
    nodes_.clear();
    Pinned::on_exit();
  }

 private:
  /// Who answers a request: the service host, the node of a local queue, or the leader of a shard.
  using Place = std::variant<std::monostate, NodeId, ShardId>;
  /// It gets null if the outcome is unknown.
  template <class Reply>
  using Then = std::function<void(Reply*)>;

  struct Session {
    QueueConsumer handle;
    bool is_connection = false;
    std::vector<NodeId> nodes = {};      ///< Their servers know it as a consumer.
    std::vector<ShardId> shards = {};    ///< Where it has consumed.
    std::vector<ShardId> unsynced = {};  ///< Where it has settled since its last SyncSettlements.
  };
  struct Peer {
    Link link;
    ShortageChanged shortage;
  };
  struct ShardConsumers {
    ConsumerRecords records;
    bool is_syncing = false;
  };

  static constexpr std::int64_t kSyncEveryMs = 1000;
  static constexpr std::size_t kResumedInFrame = 4096, kSyncAtRanges = 4096;

  // -- requests -------------------------------------------------------------------------------------------------------

  static Place place_of(QueueId queue) { return is_local_queue(queue) ? Place(node_of(queue)) : shard_of(queue); }

  std::vector<ShardId> all_shards() const {
    std::vector<ShardId> all;
    for (ShardId shard{0}; requests_.has(shard); ++shard.value) all.push_back(shard);
    return all;
  }

  std::uint64_t send_to_node(NodeId node, QueueRequest frame) {
    if (std::holds_alternative<StartConsuming>(frame.body) || std::holds_alternative<GetMessage>(frame.body) ||
        std::holds_alternative<ResumeSession>(frame.body))
      insert(sessions_.at(frame.session).nodes, node);
    Link& link = nodes_.at(node).link;
    link.send(std::move(frame));
    return link.sent();
  }

  /// `take_part` gets each part of the answer, which is null if it has failed, with its shards.
  template <class Reply>
  void ask_shards(QueueRequest request, std::function<void(Reply*, const std::vector<ShardId>&, bool)> take_part) {
    request.number = ++last_request_;
    requests_.request(std::move(request), [take_part = std::move(take_part)](QueueEvent& event) {
      Reply* const reply = std::get_if<Reply>(&event.body);
      take_part(reply, event.shards, !event.is_partial);
      return reply || std::holds_alternative<RequestFailed>(event.body);
    });
  }

  /// A request with a session is dropped when that ends.
  template <class Reply>
  void request(Place place, QueueRequest request, Then<Reply> then) {
    Reply if_gone{};
    if constexpr (std::is_same_v<Reply, Published>) {
      if (const auto* publish = std::get_if<PublishToQueues>(&request.body)) if_gone.unknown = publish->queues;
    } else if constexpr (requires { if_gone.error; }) {
      if_gone.error = QueueErrc::unknown_queue;
    }
    if (const auto* shard = std::get_if<ShardId>(&place)) {
      if (!requests_.has(*shard)) return then(&if_gone);
      request.shards = {*shard};
      return ask_shards<Reply>(std::move(request), [then = std::move(then)](Reply* reply, auto&&...) { then(reply); });
    }
    auto answer = [then = std::move(then), if_gone = std::move(if_gone)](QueueEvent& event) mutable {
      QueueEvent::Body& answered = event.body;
      const auto* failed = std::get_if<RequestFailed>(&answered);
      Reply* const reply = failed && failed->is_node_gone ? &if_gone : std::get_if<Reply>(&answered);
      then(reply);
      return reply || failed;
    };
    request.number = ++last_request_;
    const auto* const home = std::get_if<NodeId>(&place);
    if (!home) return service_host_.request(std::move(request), std::move(answer));
    const auto [at, is_new] = nodes_.try_emplace(*home);
    at->second.link.request(std::move(request), std::move(answer));
    if (is_new) follow_node(at);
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
  caf::result<Reply> forward(Place place, QueueRequest::Body body, std::uint64_t session = 0,
                             std::function<void(Reply&)> note = {}) {
    auto [later, answer] = promise_answer<Reply>();
    request<Reply>(place, {session, 0, std::move(body)},
                   [answer = std::move(answer), note = std::move(note)](Reply* reply) {
                     if (reply && note) note(*reply);
                     answer(reply);
                   });
    return std::move(later);  // NOLINT(clang-analyzer-cplusplus.NewDeleteLeaks): the request owns the callback.
  }

  /// For what the store of definitions asks of a host.
  template <class Reply>
  caf::result<Reply> decide(Place place, QueueRequest::Body body) {
    auto [later, answer] = promise_answer<Reply>();
    request<Reply>(place, {0, 0, std::move(body), {}, services_.service_host.epoch}, std::move(answer));
    return std::move(later);  // NOLINT(clang-analyzer-cplusplus.NewDeleteLeaks): the request owns the callback.
  }

  /// It reaches the queue by way of the service host, and must not overtake what was sent to the queue before.
  template <class Reply, class Request>
  caf::result<Reply> forward_by_name(const Request& named, std::uint64_t session = 0) {
    const ShardId shard = queue_shard(services_, host_name(named.vhost, named.name));
    const ShardRequests::Leader& leader = requests_.leader_of(shard);
    const bool has_all = leader.is_ready ? nodes_.at(*leader.node).link.confirmed() >= leader.last_frame
                                         : !requests_.has_open_requests(shard);
    if (has_all || named.name.empty()) return forward<Reply>({}, named, session);
    auto [later, answer] = promise_answer<Reply>();
    request<Defined>(shard, {session, 0, ReachShard{}},
                     [this, named, session, answer = answer](const Defined* reached) {
                       reached ? request<Reply>({}, {session, 0, named}, answer) : answer(nullptr);
                     });
    return std::move(later);  // NOLINT(clang-analyzer-cplusplus.NewDeleteLeaks): the request owns the callback.
  }

  void tell(QueueId queue, std::uint64_t session, QueueRequest::Body body) {
    if (!is_local_queue(queue)) {
      if (requests_.has(shard_of(queue))) requests_.tell(shard_of(queue), session, std::move(body));
    } else if (const auto home = nodes_.find(node_of(queue)); home != nodes_.end()) {
      home->second.link.send({session, 0, std::move(body)});
    }
  }

  // -- sessions -------------------------------------------------------------------------------------------------------

  Session& add_session(const QueueConsumer& handle) {
    const auto [at, is_new] = sessions_.try_emplace(handle.id(), Session{handle});
    if (is_new) monitor(handle);
    return at->second;
  }

  void add_consumer(const QueueConsumer& handle, QueueId queue) {
    Session& session = add_session(handle);
    is_local_queue(queue) ? insert(session.nodes, node_of(queue)) : insert(session.shards, shard_of(queue));
  }

  std::uint64_t find_sender() {
    return current_sender() && sessions_.contains(current_sender()->id()) ? current_sender()->id() : 0;
  }

  void end_session(std::uint64_t id) {
    const auto ended = sessions_.extract(id);
    if (!ended) return;
    const Session& session = ended.mapped();
    openings_.end_session(id);
    for (const ShardId shard : session.shards)
      if (const auto its = consumers_.find(shard); its != consumers_.end()) its->second.records.end_session(id);
    const auto is_its = [id](const QueueRequest& each) { return each.session == id; };
    service_host_.extract_if(is_its);
    requests_.forget_requests_of(id);
    for (const NodeId node : session.nodes) {
      const auto peer = nodes_.find(node);
      if (peer == nodes_.end()) continue;
      peer->second.link.extract_if(is_its);
      peer->second.link.send({id, 0, EndSession{}});
    }
  }

  caf::result<Defined> open(const OpenVhost& wanted) {
    if (current_sender())  // It may also be a request of the admin port.
      add_session(caf::actor_cast<QueueConsumer>(current_sender())).is_connection =
          dynamic_cast<const ConnectedClient*>(current_sender()->get()) != nullptr;
    const std::uint64_t session = find_sender();
    auto [later, answer] = promise_answer<Defined>();
    openings_.add(session, [=, this, then = std::move(answer)] { request<Defined>({}, {session, 0, wanted}, then); });
    return std::move(later);
  }

  caf::result<QueueDefined> define(const DefineQueue& request) {
    if (!request.session) return forward_by_name<QueueDefined>(request);
    add_session(request.session);
    // The server of this node's local queues finds it there. The entry goes with the actor.
    if (request.exclusive)
      system().registry().put(request.session.id(), caf::actor_cast<caf::strong_actor_ptr>(request.session));
    return forward_by_name<QueueDefined>(request, request.session.id());
  }

  // -- publishing -----------------------------------------------------------------------------------------------------

  void mark(Bytes& batch) {
    if (mark_of(batch) || !services_.is_replicated()) return;
    batch = Bytes::copy(batch.view());  // Its sender may still be reading it.
    services_.mark_batch(batch);
  }

  caf::result<Published> publish(PublishToQueues& whole) {
    auto [later, answer] = promise_answer<Published>();
    const auto all = std::make_shared<Gathering<Published>>(Gathering<Published>{std::move(answer)});
    std::map<NodeId, std::vector<QueueId>> by_home;
    std::vector<ShardId> shards;
    std::erase_if(whole.queues, [&](QueueId queue) {
      if (is_local_queue(queue)) return by_home[node_of(queue)].push_back(queue), true;
      if (!requests_.has(shard_of(queue))) return all->whole.unknown.push_back(queue), true;
      return shards.push_back(shard_of(queue)), false;
    });
    const auto take_part = [all](const Published* part, bool is_last) {
      merge(all->whole, part ? *part : Published{QueueErrc::unknown_outcome, {}, {}});
      if (is_last) all->finish_part();
    };
    for (auto& [home, queues] : by_home) {
      PublishToQueues part = whole;
      part.queues = std::move(queues);
      ++all->missing;
      request<Published>(home, {0, 0, std::move(part)}, [take_part](const Published* it) { take_part(it, true); });
    }
    if (!shards.empty()) {
      std::ranges::sort(shards);
      shards.erase(std::unique(shards.begin(), shards.end()), shards.end());
      mark(whole.batch);
      ++all->missing;
      const std::uint64_t session = find_sender();
      const std::uint64_t publisher = session != 0 && sessions_.at(session).is_connection ? session : 0;
      ask_shards<Published>({0, 0, std::move(whole), std::move(shards), {}, publisher, loop().now_ms()},
                            [take_part](Published* part, const std::vector<ShardId>& of, bool is_last) {
                              if (part) keep_only(*part, of);
                              take_part(part, is_last);
                            });
      stalls_.note_publish();
    }
    all->finish_part();
    return std::move(later);  // NOLINT(clang-analyzer-cplusplus.NewDeleteLeaks): the request owns the callback.
  }

  /// Without any queue it describes all replicated ones. It fails unless every shard has answered.
  caf::result<QueuesDescribed> describe(const DescribeQueues& wanted) {
    std::map<Place, DescribeQueues> parts;
    for (const QueueId queue : wanted.queues) parts[place_of(queue)].queues.push_back(queue);
    if (wanted.queues.empty())
      for (const ShardId shard : all_shards()) parts[shard].shard = shard;
    auto [later, answer] = promise_answer<QueuesDescribed>();
    const auto in_order = [wanted, answer = std::move(answer)](QueuesDescribed* found) {
      if (found && !wanted.queues.empty()) *found = in_order_of(wanted, *found);
      answer(found);
    };
    const auto all = std::make_shared<Gathering<QueuesDescribed>>(Gathering<QueuesDescribed>{in_order, parts.size()});
    for (auto& [place, part] : parts)
      request<QueuesDescribed>(place, {0, 0, std::move(part)},
                               [all, is_replicated = std::holds_alternative<ShardId>(place)](QueuesDescribed* found) {
                                 if (found) std::ranges::move(found->queues, std::back_inserter(all->whole.queues));
                                 all->has_failed |= !found && is_replicated;
                                 all->finish_part();
                               });
    return std::move(later);  // NOLINT(clang-analyzer-cplusplus.NewDeleteLeaks): the request owns the callback.
  }

  caf::result<QueuePeeked> peek(const PeekQueue& wanted) {
    if (wanted.reservation.expired()) return forward<QueuePeeked>(place_of(wanted.queue), wanted);
    reservations_.add(wanted.queue, wanted.reservation);
    return forward<QueuePeeked>(place_of(wanted.queue), ReservingPeek{wanted});
  }

  // -- consuming ------------------------------------------------------------------------------------------------------

  ConsumerRecords& records_of(QueueId queue) { return consumers_[shard_of(queue)].records; }
  bool is_recorded(QueueId queue) const { return !is_local_queue(queue) && requests_.has(shard_of(queue)); }

  void acknowledge(std::uint64_t session, QueueId queue, std::uint64_t consumer, const std::vector<MessageRun>& runs) {
    Settle all{session, {}};
    for (const MessageRun& run : runs) all.ranges.push_back({queue, consumer, run.first, run.count, run.priority});
    settle(all);
  }

  caf::result<ConsumeStarted> start_consuming(const StartConsuming& wanted) {
    const std::uint64_t session = wanted.session.id();
    add_consumer(wanted.session, wanted.queue);
    if (!is_recorded(wanted.queue)) return forward<ConsumeStarted>(place_of(wanted.queue), wanted, session);
    return forward<ConsumeStarted>(place_of(wanted.queue), with_acknowledgements(wanted), session,
                                   [this, session, wanted](ConsumeStarted& reply) {
                                     if (reply.error != QueueErrc::none) return;
                                     records_of(wanted.queue).start(session, wanted, reply.active);
                                     // An earlier connection has settled these, which may not be stored yet.
                                     if (!reply.received.empty())
                                       insert(sessions_.at(session).unsynced, shard_of(wanted.queue));
                                   });
  }

  caf::result<ConsumeStopped> stop_consuming(const StopConsuming& it) {
    return forward<ConsumeStopped>(place_of(it.queue), it, it.session, [this, it](ConsumeStopped&) {
      if (is_recorded(it.queue)) records_of(it.queue).stop(it.session, it.queue, it.consumer, it.requeue);
    });
  }

  caf::result<MessageGot> get(GetMessage wanted) {
    const std::uint64_t session = wanted.session.id();
    add_consumer(wanted.session, wanted.queue);
    if (!is_recorded(wanted.queue)) return forward<MessageGot>(place_of(wanted.queue), wanted, session);
    const bool no_ack = std::exchange(wanted.no_ack, false);
    return forward<MessageGot>(
        place_of(wanted.queue), wanted, session,
        [this, session, queue = wanted.queue, consumer = wanted.consumer, no_ack](MessageGot& got) {
          records_of(queue).hold(session, queue, consumer, got.runs);
          if (no_ack) acknowledge(session, queue, consumer, got.runs);
        });
  }

  template <class Told>
  void grant(const Told& told, std::uint64_t messages) {
    if (is_recorded(told.queue)) records_of(told.queue).add_credit(told.session, told.queue, told.consumer, messages);
    tell(told.queue, told.session, told);
  }

  void settle(const Settle& told) {
    std::map<Place, Settle> parts;
    for (const Settle::Range& range : told.ranges)
      parts.try_emplace(place_of(range.queue), Settle{told.session, {}, told.amendment})
          .first->second.ranges.push_back(range);
    const auto session = sessions_.find(told.session);
    for (auto& [place, part] : parts) {
      const QueueId queue = part.ranges.front().queue;
      if (is_recorded(queue)) {
        records_of(queue).settle(part, last_request_);
        if (session != sessions_.end()) insert(session->second.unsynced, shard_of(queue));
        sync_later();
      }
      tell(queue, told.session, std::move(part));
      if (is_recorded(queue) && records_of(queue).settled_ranges() >= kSyncAtRanges &&
          !consumers_[shard_of(queue)].is_syncing)
        sync_records();
    }
  }

  /// A session waits only for the shards in which it has settled, and anybody else for all.
  caf::result<SettlementsSynced> sync() {
    const std::uint64_t session = find_sender();
    std::vector<ShardId> shards = session == 0 ? all_shards() : sessions_.at(session).unsynced;
    if (shards.empty()) return SettlementsSynced{};
    auto [later, answer] = promise_answer<SettlementsSynced>();
    const auto all = std::make_shared<Gathering<SettlementsSynced>>(Gathering<SettlementsSynced>{std::move(answer)});
    ask_shards<SettlementsSynced>(
        {session, 0, SyncSettlements{}, std::move(shards)},
        [this, all, session](const SettlementsSynced* part, const std::vector<ShardId>& of, bool is_last) {
          if (!part || part->error != QueueErrc::none) all->whole.error = QueueErrc::unknown_outcome;
          if (const auto its = sessions_.find(session); its != sessions_.end()) forget_if_synced(its->second, of);
          if (is_last) all->finish_part();
        });
    return std::move(later);  // NOLINT(clang-analyzer-cplusplus.NewDeleteLeaks): the request owns the callback.
  }

  /// Another channel of the session may have settled there since.
  void forget_if_synced(Session& session, const std::vector<ShardId>& shards) {
    for (const ShardId shard : shards)
      if (const auto its = consumers_.find(shard); its == consumers_.end() || !its->second.records.has_settled())
        std::erase(session.unsynced, shard);
  }

  void sync_later() {
    if (!sync_timer_.running()) sync_timer_ = after(kSyncEveryMs, [this] { sync_records(); });
  }

  void sync_records() {
    std::vector<ShardId> due;
    for (auto& [shard, its] : consumers_)
      if (its.records.has_settled() && !std::exchange(its.is_syncing, true)) due.push_back(shard);
    if (due.empty()) return;
    ask_shards<SettlementsSynced>(
        {0, 0, SyncSettlements{}, std::move(due)},
        [this, stamp = last_request_ + 1](const SettlementsSynced* synced, const std::vector<ShardId>& of, bool) {
          for (const ShardId shard : of) {
            ShardConsumers& its = consumers_[shard];
            its.is_syncing = false;
            if (synced && synced->error == QueueErrc::none) its.records.forget_settled(stamp);
            if (synced && its.records.has_settled()) sync_later();
          }
        });
  }

  // -- events ---------------------------------------------------------------------------------------------------------

  bool is_open(const calls::ChannelEnds& ends) const {
    const auto peer = nodes_.find(ends.peer);
    return peer != nodes_.end() && peer->second.link.ends() == ends;
  }

  bool take(NodeId from, QueueEvent& event) {
    if (!std::ranges::all_of(event.shards, [this](ShardId shard) { return requests_.has(shard); })) return false;
    Peer& peer = nodes_.at(from);
    if (event.number != 0) return event.shards.empty() ? peer.link.finish(event) : requests_.take_answer(from, event);
    if (const auto* shortage = std::get_if<ShortageChanged>(&event.body))
      return peer.shortage = *shortage, note_shortages(), true;
    if (event.shards.empty()) return hand_to_session(event);
    const ShardId shard = event.shards.front();
    if (const auto* opened = std::get_if<ShardOpened>(&event.body)) {
      if (announcements_.empty()) loop().post(guard([this] { attach_shards(); }));
      return announcements_.add({shard, *peer.link.ends(), *opened}), true;
    }
    if (requests_.leader_of(shard).node != from) return true;
    if (std::holds_alternative<ShardReady>(event.body)) return requests_.note_ready(shard), true;
    return hand_to_session(event);
  }

  bool hand_to_session(QueueEvent& event) {
    const auto session = sessions_.find(event.session);
    if (session == sessions_.end()) return true;
    if (const auto* cancelled = std::get_if<ConsumerCancelled>(&event.body)) {
      if (is_recorded(cancelled->queue))
        records_of(cancelled->queue).stop(session->first, cancelled->queue, cancelled->consumer, true);
      return send(session->second.handle, *cancelled), true;
    }
    auto* const delivery = std::get_if<DeliverMessages>(&event.body);
    if (!delivery) return false;
    if (is_recorded(delivery->queue) && records_of(delivery->queue).note_delivery(session->first, *delivery))
      acknowledge(session->first, delivery->queue, delivery->consumer, delivery->runs);
    return send(session->second.handle, std::move(*delivery)), true;
  }

  /// Publishers wait while any node that leads queues is short. A session of a single node looks at that itself.
  void note_shortages() {
    ShortageChanged any;
    for (const auto& [node, its] : nodes_) {
      const bool is_seen = node.value == services_.settings.node_id && !services_.is_in_cluster;
      if (its.shortage == ShortageChanged{} || is_seen || !requests_.leads_any(node)) continue;
      any = {any.of_memory || its.shortage.of_memory, any.of_disk || its.shortage.of_disk};
    }
    services_.follower->is_memory_short = any.of_memory;
    services_.follower->is_disk_short = any.of_disk;
  }

  // -- changes of the cluster -----------------------------------------------------------------------------------------

  void follow_cluster() {
    const std::uint64_t own = services_.cluster_interest.own_life();
    if (const std::uint64_t before = std::exchange(incarnation_, own); before != 0 && before != own) {
      // The leaders have given their messages to others.
      lose_sessions(false);
      for (const auto& [node, its] : nodes_) requests_.detach_from(node);
      nodes_.clear();
      for (auto& [shard, its] : consumers_) its.records = {};
    }
    for (auto at = nodes_.begin(); at != nodes_.end();) follow_node(at++);
    if (own != 0)
      for (const leases::Incarnation each : services_.cluster_interest.lives()->all.unfenced())
        if (const auto [at, is_new] = nodes_.try_emplace(each.node); is_new) follow_node(at);
    note_shortages();
    const auto ends = calls::find_ends_to_services(services_, channel_shard_);
    if (ends == service_host_.ends()) return;
    service_host_.close();
    if (!ends) return;
    service_host_.open(services_, kDefinitionRequests, *ends);
    service_host_.resend();
  }

  void follow_node(std::map<NodeId, Peer>::iterator at) {
    const interest::Membership* const membership = services_.cluster_interest.lives();
    if (!membership || incarnation_ == 0) return;
    const leases::Incarnation peer = membership->all.current(at->first);
    const calls::ChannelEnds ends{peer.node, channel_shard_, incarnation_, peer.number};
    Link& link = at->second.link;
    if (!membership->all.find_unfenced(peer) || link.ends().value_or(ends) != ends) {
      requests_.detach_from(at->first);
      return nodes_.extract(at).mapped().link.finish_all({.body = RequestFailed{.is_node_gone = true}});
    }
    if (link.ends()) return;
    link.open(services_, kQueueRequests, ends);
    link.send({0, 0, Greeting{}});
    link.resend();
  }

  /// The shards that a node has loaded together share one walk through the open requests.
  void attach_shards() {
    std::set<ShardId> attached;
    for (const auto& [shard, its] : announcements_.take_newest(std::bind_front(&Proxy::is_open, this))) {
      if (!requests_.attach(shard, its.from.peer, its.opened)) continue;
      attached.insert(shard);
      if (const auto consumers = consumers_.find(shard); consumers != consumers_.end())
        resume_consumers(shard, consumers->second.records);
    }
    requests_.resend(attached);
    for (const ShardId shard : attached) requests_.tell(shard, 0, SessionsResumed{count_});
    note_shortages();
  }

  void resume_consumers(ShardId shard, ConsumerRecords& records) {
    const auto in_parts = [](const auto& all, const auto& each) {
      for (std::size_t i = 0; i < all.size(); i += portion(kResumedInFrame)) {
        const auto part = std::span(all).subspan(i, std::min(all.size() - i, portion(kResumedInFrame)));
        each(std::vector(part.begin(), part.end()));
      }
    };
    in_parts(records.settled(), [&](auto ranges) { requests_.tell(shard, 0, ResumeSettlements{std::move(ranges)}); });
    for (auto& [id, its] : records.resume()) {
      const std::uint64_t session = id;
      for (StartConsuming& consumer : its.consumers) consumer = with_acknowledgements(std::move(consumer));
      in_parts(its.held, [&](auto held) { requests_.tell(shard, session, ResumeSession{{}, std::move(held)}); });
      in_parts(its.consumers, [&](auto some) { requests_.tell(shard, session, ResumeSession{std::move(some)}); });
      for (DeliverMessages& credit : its.returned_credit) send(sessions_.at(session).handle, std::move(credit));
    }
  }

  VhostServices& services_;
  const ShardId channel_shard_;
  const std::uint32_t count_;
  std::uint64_t incarnation_ = 0;
  Link service_host_;
  std::map<NodeId, Peer> nodes_;
  ShardRequests requests_;
  std::uint64_t last_request_ = 0;
  Announcements announcements_;
  StallWatch stalls_{*this, services_, requests_, [this](std::uint64_t id) { return sessions_.contains(id); }};

  std::unordered_map<std::uint64_t, Session> sessions_;
  HeldOpenings openings_{*this, services_, incarnation_};
  std::map<ShardId, ShardConsumers> consumers_;
  Timer sync_timer_;
  PeekReservations reservations_{*this, [this](QueueId queue) { tell(queue, 0, EndReservation{queue}); }};
};

Proxy& actor_of(const QueueProxy& proxy) {
  return *static_cast<Proxy*>(caf::actor_cast<caf::abstract_actor*>(proxy));
}

}  // namespace

QueueProxy spawn_queue_proxy(VhostServices& services, ShardId shard, std::uint32_t count) {
  return spawn_on<Proxy>(services.loop, services, shard, count);
}

bool abandon_sessions_unless_served(const QueueProxy& proxy) {
  Proxy& self = actor_of(proxy);
  if (self.is_served()) return false;
  self.enter([&self] { self.lose_sessions(true); });
  return true;
}

bool has_unserved_requests(const QueueProxy& proxy) {
  return actor_of(proxy).has_requests() && !actor_of(proxy).is_served();
}

bool await_settlements(const QueueProxy& proxy) {
  Proxy& self = actor_of(proxy);
  bool is_done = true;
  self.enter([&] { is_done = self.await_settlements(); });
  return is_done;
}

}  // namespace braid::amqp
