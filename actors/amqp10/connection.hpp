// Braid, Apache-2.0.
//
// The actor behind one AMQP 1.0 connection. It stands on the same verbs and queues as AMQP 0-9-1, and works in the same
// rhythm: the transfers of a read become a batch per set of queues, its dispositions become ranges, and both leave at
// the end of the turn. README.md has what always holds.
#pragma once

#include <functional>
#include <list>
#include <unordered_map>

#include "actors/access/amqp_access.hpp"
#include "actors/amqp10/state.hpp"
#include "actors/core/connected_client.hpp"
#include "actors/vhosts/traffic/settlements.hpp"
#include "codecs/amqp10/conversion.hpp"
#include "codecs/amqp10/filters.hpp"
#include "codecs/frame_writer.hpp"
#include "model/portion.hpp"
#include "runtime/connection_actor.hpp"

namespace braid::amqp10 {

using ConnectionHandle = Interface<Takes<DeliverMessages>, Takes<ConsumerCancelled>, Takes<DrainSession>>;

Error error_of(const amqp::TopologyError& refusal);
/// What an outcome is to a queue.
Settlement settlement_of(const State& state);

class Connection : public ConnectionActor<ConnectionHandle::base>, public ConnectedClient {
 public:
  Connection(caf::actor_config& config, Loop& loop, amqp::Access access, std::shared_ptr<Ledgers> ledgers,
             std::unique_ptr<Stream> stream);
  const char* name() const override { return "amqp10-connection"; }
  void on_exit() override;
  bool describe_client(ClientFacts& facts, bool with_details) override;
  void kick(std::string_view reason) override;

 protected:
  behavior_type make_behavior() override;
  void received(ReceiveBuffer& buffer) override;
  void drained() override;
  void closed(CloseReason reason) override;

 private:
  enum class Phase : std::uint8_t {
    first_header,
    sasl,           ///< the mechanisms were offered
    sasl_response,  ///< a challenge was sent
    second_header,  ///< the client is in
    open,           ///< its `open` is expected
    running,
    closing,  ///< `close` was sent
    ended,
  };

  // connection.cpp: turns, frames, waiting, what the client makes us keep
  /// Everything that happens to a connection happens in a turn: what it causes goes out when the turn is over.
  template <class Work>
  void turn(Work&& work) {
    ++depth_;
    work();
    if (depth_ == 1) finish_turn();
    --depth_;
  }
  void finish_turn();
  void take_frames(ReceiveBuffer& buffer);
  void take_frame(const Frame& frame);
  void take_session_frame(Session& session, Descriptor kind, const Frame& frame);
  FrameWriter& out(std::size_t expected_bytes = 0);
  template <class Performative>
  void write(std::uint16_t channel, const Performative& performative) {
    const std::size_t begun = begin_frame(out().bytes(), FrameType::amqp, channel);
    Writer writer(out().bytes());
    encode(writer, performative);
    finish_frame(begun);
  }
  void finish_frame(std::size_t begun);
  void flush();
  /// Returns true while the node has no lease. The client is then not read.
  bool awaits_lease();
  /// Asks, and `then` has the answer in a turn of its own, unless the connection has ended meanwhile.
  template <class Reply, class Handle, class Request>
  void inquire(const Handle& receiver, Request request, std::function<void(const Reply&)> then) {
    ask(
        this, receiver, std::move(request),
        [this, then = std::move(then)](const Reply& reply) { go_on([&] { then(reply); }); },
        [this](const caf::error&) { go_on([this] {
                                      fail({condition::connection_forced, "the node is stopping"});
                                    }); });
  }
  /// The same, and no frame is taken until then.
  template <class Reply, class Handle, class Request>
  void await(const Handle& receiver, Request request, std::function<void(const Reply&)> then) {
    send_what_waits();
    ++waits_;
    inquire<Reply>(receiver, std::move(request), [this, then = std::move(then)](const Reply& reply) {
      --waits_;
      then(reply);
    });
  }
  /// Awaits a change of definitions. What the client may not is answered like any other refusal.
  template <class Reply, class Request>
  void define(Request request, std::function<void(const Reply&)> then) {
    if (const auto definitions = access_.define(request))
      return await<Reply>(**definitions, std::move(request), [this, then = std::move(then)](const Reply& reply) {
        if (!reply.refusal || reply.refusal->code != amqp::ReplyCode::internal_error) return then(reply);
        give_no_answer(reply.refusal->text);
      });
    Reply refused;
    refused.refusal = access_.refusal();
    then(refused);
  }
  void go_on(const std::function<void()>& work);
  /// Calls `step`, which draws on `runs_left_`, once a turn until it says that it is done, and only when those before
  /// it are. No frame is taken until then. If the connection ends meanwhile, the rest is not done.
  template <class Step>
  void in_portions(Step step) {
    if (tasks_.empty() && step()) return;
    if (!is_open()) return;
    if (tasks_.empty()) work_on_later();
    tasks_.push_back(std::move(step));
  }
  template <class Work>
  void after_portions(Work work) {
    in_portions([work = std::move(work)] { return work(), true; });
  }
  void work_on_later();
  /// For the actor's end: very many deliveries take longer to free than a handler may.
  void free_elsewhere();
  /// Before a request that has to see what came before it.
  void send_what_waits();
  /// The link is served and counted at the end of the turn.
  void touch(Link& link);
  void touch(LinkNumber number);
  /// It is touched again soon: what it waits for does not say when it has come.
  void postpone(Link& link);
  void touch_postponed();
  void count_kept(Link& link);
  void put_back_pressure();
  void end_with_vhost();
  void charge(Direction direction, std::size_t bytes);
  const AmqpSettings& settings() const { return services_.settings.amqp_protocol; }
  bool is_open() const { return phase_ == Phase::running; }
  QueueConsumer as_consumer() { return QueueConsumer(ConnectionHandle(this)); }

  // connection_open.cpp: how it begins, lasts and ends
  void take_header(std::string_view header);
  void take_sasl(const Frame& frame);
  void write_sasl(Descriptor kind, const std::function<void(Writer&)>& fields);
  void log_in(std::string_view plain_response);
  void verified(Login login);
  void rights_changed();
  void take_open(const Open& open);
  void write_open();
  std::string node_name() const;
  void watch_handshake();
  /// What its client gets from a node without a majority.
  void watch();
  void tick();
  void take_close();
  void drain();
  void fail(const Error& error);
  /// For what the node could not do, and its successor may. What is refused is not tried again; a client that comes
  /// back does that.
  void give_no_answer(std::string why);
  void end();

  // connection_links.cpp: sessions, links and their flow
  void take_begin(std::uint16_t channel, const Begin& begin);
  void take_end(Session& session);
  void fail(Session& session, const Error& error);
  void give_back_unfinished(Session& session);
  void release(Session& session);
  Link* find(LinkNumber number);
  /// Null: the session has failed for that.
  Link* find_attached(Session& session, std::uint32_t handle);
  Link* find_named(bool is_outbound, std::string_view name);
  void take_attach(Session& session, const Value& performative);
  void take_detach(Link& link, bool closed);
  void fail(Link& link, const Error& error);
  /// Gives back what it holds; nothing moves on it any more.
  void release(Link& link);
  void forget(Link& link);
  void take_flow(Session& session, const Flow& flow);
  void write_flow(Session& session, const Link* link = nullptr, bool drain = false);

  // connection_termini.cpp: what a link is attached to
  /// The attach that is being answered; there is one at a time.
  struct Attaching {
    Link& link;
    Bytes frame;
    Attach attach = {};
    Terminus terminus = {};  ///< the broker's: as asked for, and then as it is
    std::string address = {};
    Filters filters = {};
    bool is_alone = false;              ///< on its queue
    std::optional<Error> failure = {};  ///< that has come meanwhile, and is told behind the attach
  };
  void attach_terminus();
  Result<Node, Error> node_at(std::string_view address, bool is_topic) const;
  void attach_target(Node node);
  void attach_source(const Node& node);
  void attach_dynamic();
  void consume(const std::string& queue);
  void consume_stream(const std::string& queue);
  amqp::DefineQueue queue_request(std::string name);
  bool is_missing_bare_queue(const Node& node) const;
  void accept_attach(Link::Kind kind);
  void refuse_attach(const Error& error);

  // connection_subscriptions.cpp: subscriptions and temporary topics
  amqp::DefineQueue subscription_request();
  void subscribe(const Node& topic);
  void bind_subscription(const Node& topic, const std::string& queue);
  void detach_orphans();
  void find_subscription();
  std::string subscription_name(bool is_global, bool is_durable) const;
  std::vector<Node> bindings_of(std::string_view queue) const;
  Node temporary_topic_of(std::string_view marker_queue) const;
  /// Returns why a temporary topic cannot be used. Other nodes pass.
  std::optional<Error> check_temporary_topic(const Node& node, bool is_source) const;

  // connection_resume.cpp: links that are resumed
  using Outcomes = std::map<DeliveryTag::Place, Settlement>;
  void resume_receiver();
  void apply_outcomes(const std::shared_ptr<Outcomes>& outcomes);
  void claim_and_settle(Link& link, const std::vector<MessageRun>& ready, const Outcomes& outcomes);
  void remember_detached(Session& session, const amqp::Held& held);
  /// Applies an outcome for messages that went back to their queue with a detach. No frame is taken until it is done.
  void take_late_outcome(Transaction::Retirement outcome);
  void apply_late_outcomes();
  void resume_sender();
  void await_ledger(std::int64_t until_ms);
  void tell_unsettled(Link& link, Attach& attach, ByteWriter& room);
  void take_resumed(Link& link, const Arrival& arrival, bool is_aborted);
  /// False: the link was resumed elsewhere.
  bool begin_storing(Link& link, const Arrival& arrival);
  void end_storing(Link& link, std::uint32_t first, std::uint32_t count, bool are_stored);
  void remember(Link& link, const Arrival& arrival, bool is_storing);
  void forget_remembered(Session& session, std::uint32_t first, std::uint32_t last);

  // connection_hooks.cpp: both ways through the hooks of extensions
  struct Judging;
  /// `is_batch`: each data section of `encoded` is a message.
  void publish_hooked(Link& link, const Arrival& arrival, const Node& node, std::string_view encoded, bool is_batch);
  void judge_on(Link& link, const std::shared_ptr<Judging>& judging);
  void store_judged(Link& link, const Judging& judging);
  /// When it has passed, `stored` is what the client gets, until the next call.
  Fate hook_delivery(Link& link, const MessageRun& run, const RecordView& record, amqp::MessageRecord& stored);
  std::shared_ptr<Gate> open_gate(bool is_inbound);

  // connection_publish.cpp: messages in
  void take_transfer(Link& link, const Transfer& transfer, std::string_view payload);
  void take_delivery(Link& link, const Arrival& arrival, std::string_view encoded);
  void publish(Link& link, const Arrival& arrival, std::string_view encoded, bool may_declare);
  /// See Vhost::prepare.
  bool prepare_route(const Node& node, const Message& message);
  void publish_in_next_turn(Link& link, const Arrival& arrival, std::string_view encoded);
  void publish_batch(Link& link, const Arrival& arrival, const Message& batch);
  Result<Node, Error> addressee(const Message& message) const;
  /// Adds the batches that it went to, to `parts`.
  std::optional<Error> store(Link& link, const Arrival& arrival, const Node& node, const Message& message,
                             std::size_t& parts);
  void conclude(Link& link, const Arrival& arrival, const Node& node, std::size_t parts, std::optional<Error> error);
  /// One more part of a delivery, which is no batch. The result is told whether that went well.
  std::function<void(bool)> expect_part(const Link& link, const Arrival& arrival);
  void answer(Link& link, const Arrival& arrival, State state);
  void reject(Link& link, const Arrival& arrival, const Error& error);
  void send_batch(amqp::SealedBatch sealed);
  struct Flight;
  void landed(Flight& flight, std::uint32_t refused_from);
  void resolve(const amqp::Receipt& receipt, std::uint32_t refused_from);
  /// Runs `work` when everything that was published so far has arrived; no frame is taken until then.
  void after_publishes(std::function<void()> work);
  bool is_node_short() const;
  void grant_credit(Link& link);

  // connection_deliver.cpp: messages out
  void take_credit(Link& link, std::uint32_t credit, bool drain);
  void deliver(const DeliverMessages& message);
  void park(Link& link, MessageRun run);
  void serve(Link& link);
  void write_run(Link& link);
  void note_unsettled(Link& link, const amqp::Held& sent);
  DeliveryTag next_tag(const Link& link) const;
  /// Sets `fate_` if `is_hooked`.
  Written compose(Link& link, const MessageRun& run, const RecordView& record, amqp::MessageRecord& stored,
                  bool is_hooked);
  bool matches(const Link& link, const RecordView& record, const Written& composed, std::string_view payload);
  void write_message(Link& link, const DeliveryTag& tag, std::string_view head, const Bytes& payload,
                     std::string_view footer);
  void write_transfer(Session& session, const Transfer& transfer, std::size_t payload_bytes);
  void write_unfinished(Session& session);
  void give_back_parked(Link& link);
  void ask_for_more(Link& link);
  std::uint32_t appetite(const Link& link) const;
  void scan(Link& link);
  void browse_later(Link& link);
  void scanned(Link& link, const QueuePeeked& peeked);
  void stop_consuming(Link& link);
  bool is_congested();

  // connection_settle.cpp: outcomes and transactions
  /// `said`: what it was decoded from.
  void take_disposition(Session& session, const Disposition& disposition, const Value& said);
  /// The deliveries of these numbers, as far as the turn allows; true when that was all.
  bool settle_between(Session& session, const Disposition& disposition, std::uint64_t first, std::uint64_t last);
  /// Its link ends, and the client has not said one.
  void settle_by_default(const amqp::Held& held);
  /// For what the client has not got through with: `usual`, unless it was the broker that cut it short.
  void take_back(const amqp::Held& held, Settlement usual);
  void settle(const amqp::Held& held, Settlement settlement, const Bytes& amendment = {});
  void sync_settlements(const std::vector<std::uint32_t>& hosts, std::function<void(bool)> then);
  void confirm_settlements();
  void check_timeouts(Session& session);
  void coordinate(Link& link, const Arrival& arrival, const Message& request);
  void commit_publishes();
  void commit_outcomes();
  /// Null: it went well.
  void finish_commit(const Error* error);
  /// In portions.
  void roll_back(Transaction transaction);
  /// False: the turn has no runs left for the rest.
  bool give_back_acquired(const amqp::Held& acquired);
  /// For a frame that is dropped: the transaction that it names lacks it.
  void doom_transaction_of(const Frame& frame);
  void confirm(const Transaction::Retirement& retirement);
  Transaction* find_transaction(std::string_view id);

  // connection_management.cpp: requests and replies
  struct Call;
  using CallRef = std::shared_ptr<const Call>;
  void take_request(Link& link, const Arrival& arrival, const Message& request);
  Link* find_reply_link(const Link& requests, std::string_view reply_to);
  void manage(const CallRef& call);
  void declare_queue(const CallRef& call, const std::string& name, bool passive);
  void declare_exchange(const CallRef& call, const std::string& name);
  void bind(const CallRef& call);
  void unbind(const CallRef& call, std::string_view which);
  void list_bindings(const CallRef& call, std::string_view query);
  void renew_token(const CallRef& call, std::string_view token);
  std::function<void(const amqp::Defined&)> reply_when_done(const CallRef& call);
  void reply(const Call& call, int status, const std::function<void(Writer&)>& body = {});
  void refuse(const Call& call, int status, std::string_view why);
  void refuse(const Call& call, const amqp::TopologyError& refusal);

  LoopServices& services_;
  amqp::Access access_;
  std::shared_ptr<Ledgers> ledgers_;
  BudgetShare budget_;
  KeptMemory kept_;
  std::uint64_t kept_bytes_ = 0;  ///< by sessions and links
  Phase phase_ = Phase::first_header;
  unsigned depth_ = 0, waits_ = 0;
  bool is_paused_ = false, is_draining_ = false, is_counted_ = false, has_said_open_ = false;
  bool has_published_ = false, has_consumed_ = false, has_timeouts_ = false, has_ledgers_ = false;
  bool is_sent_away_ = false;  ///< closed for no fault of its own
  bool is_lost_ = false;       ///< the client has gone; it stays until its commit is whole, and its ledgers know it all
  std::optional<FrameWriter> out_;
  Timer timer_, postponed_timer_, browse_timer_, ledger_timer_;
  std::int64_t last_received_ms_ = 0, last_sent_ms_ = 0;

  // as agreed on
  std::string peer_, user_, container_, software_;
  std::vector<std::pair<std::string, std::string>> properties_;
  std::uint32_t max_frame_bytes_ = least_max_frame_bytes;  ///< of those that are sent
  std::uint32_t peer_idle_ms_ = 0;
  std::size_t tag_bytes_ = 4;  ///< of tags that name no message
  std::shared_ptr<amqp::VhostView> vhost_;

  std::map<std::uint16_t, std::unique_ptr<Session>> sessions_;
  std::unordered_map<LinkNumber, Link*> links_;
  std::map<std::pair<bool, std::string_view>, Link*> names_;    ///< of links that are attached, by direction
  std::map<std::string, LinkNumber, std::less<>> reply_links_;  ///< by Outbound::reply_address
  std::uint64_t next_number_ = 1;                               ///< of sessions, links and transactions
  std::vector<LinkNumber> due_, postponed_, browsing_;
  std::unique_ptr<Attaching> attaching_;

  const amqp::PublishWays* ways_ = nullptr;  ///< since the first publish that was allowed
  amqp::PublishBatches batches_;
  PropertiesOfMessage converter_;
  bool was_filtered_out_ = false;  ///< The message being stored was routed, but no subscription's filter took it.
  Timestamp arrived_{-1};          ///< of this turn's publishes
  std::uint64_t flights_ = 0, in_flight_bytes_ = 0;
  std::uint64_t overdrawn_bytes_ = 0;  ///< have come on links that were told that they have no credit
  std::function<void()> after_publishes_;
  Bytes revised_properties_, revised_body_, revised_envelope_;  ///< by hooks, of the message that was composed last
  Fate fate_ = Fate::passed;                                    ///< likewise, until it is acted on
  std::shared_ptr<Gate> in_gate_;

  Timer lease_timer_;
  bool has_subscriptions_ = false;           ///< or has had some
  const amqp::QueueHosts* hosts_ = nullptr;  ///< since the first consumer that was allowed
  amqp::MessageRecordReader record_reader_;
  ByteWriter scratch_;
  std::uint64_t steps_ = 0;  ///< of this turn's deliveries, as a selector counts them
  std::uint64_t consumers_ = 0;
  std::map<LinkNumber, std::uint32_t> stopping_;  ///< consumers whose host, on that loop, may still send
  std::size_t abandoned_readers_ = 0;             ///< links that have ended, and whose reads have not

  amqp::Settlements settlements_;
  std::size_t runs_left_ = portion(amqp::runs_in_turn);
  amqp::MatchProgress matching_;
  std::list<std::function<bool()>> tasks_;            ///< see `in_portions`
  std::vector<Transaction::Retirement> unconfirmed_;  ///< of this turn, for receivers that settle second
  std::list<Transaction::Retirement> late_outcomes_;
  std::size_t confirmations_ = 0;  ///< earlier turns whose outcomes wait for the disk
  std::map<std::string, Transaction, std::less<>> transactions_;
  std::unique_ptr<Commit> commit_;
  bool commit_failed_ = false;
  /// Something was read with the commit, and an ordered stop takes one frame of it: Qpid JMS sends the next `declare`
  /// at once, and reports a rollback unless that is answered too.
  bool is_commit_followed_ = false;
  std::list<Transaction> undone_;  ///< what is left of those that are rolled back
};

}  // namespace braid::amqp10
