// Braid, Apache-2.0.
//
// The actor behind one AMQP 0-9-1 connection. It decodes all frames of a read; publishes become a batch per set of
// queues, acknowledgements become ranges, and both leave once per turn, as do the answers, confirms and deliveries that
// were written. What a loop can know by itself (routes, names of queues) is asked of the loop's copy of the virtual
// host; everything else is a request, and the channel that made it waits for the answer.
//
// Split by what happens:
//   session.cpp              the frames of a read, and the end of each turn
//   session_handshake.cpp    protocol header, start, tune, open
//   session_login.cpp        who the client is
//   session_close.cpp        errors, and how channels and the connection end
//   session_time.cpp         heartbeats, time-outs, alarms
//   session_channel.cpp      methods of a channel, one after the other
//   session_define.cpp       exchanges, queues and bindings
//   session_publish.cpp      messages in, returns and confirms
//   session_hooks.cpp        both ways through the hooks of extensions
//   session_consume.cpp      consumers and basic.get
//   session_deliver.cpp      messages out
//   session_stream.cpp       topics as streams
//   session_settle.cpp       acknowledgements
//   session_transaction.cpp  tx
//   session_reply.cpp        direct reply-to
//   session_memory.cpp       what the client makes us keep
//   session_facts.cpp        what an operator sees
#pragma once

#include <cstdint>
#include <functional>
#include <list>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

#include "actors/access/amqp_access.hpp"
#include "actors/amqp/channel.hpp"
#include "actors/core/connected_client.hpp"
#include "actors/vhosts/definitions/interface.hpp"
#include "actors/vhosts/direct_reply.hpp"
#include "actors/vhosts/traffic/settlements.hpp"
#include "codecs/amqp/codec.hpp"
#include "codecs/amqp/decoder.hpp"
#include "codecs/amqp/encoder.hpp"
#include "model/portion.hpp"
#include "runtime/connection_actor.hpp"
#include "runtime/turn_time.hpp"

namespace braid::amqp {

using SessionActor =
    Interface<Takes<DeliverMessages>, Takes<ConsumerCancelled>, Takes<DirectReplies>, Takes<DrainSession>>;

/// Takes a connection that asks for AMQP 1.0, or for a WebSocket, with everything still to be read.
using HandOver = std::function<void(std::unique_ptr<Stream>, Admission, bool is_websocket)>;

class Session : public ConnectionActor<SessionActor::base>, public ConnectedClient {
 public:
  Session(caf::actor_config& config, Loop& loop, Access access, std::unique_ptr<Stream> stream, HandOver hand_over);
  const char* name() const override { return "amqp-session"; }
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
    header,
    start,      ///< connection.start was sent
    secure,     ///< connection.secure was sent
    verifying,  ///< the client has said who it is
    tune,       ///< connection.tune was sent
    open,       ///< connection.tune-ok came
    opening,    ///< connection.open came, and the virtual host was asked for
    running,    ///< connection.open-ok was sent
    closing,    ///< connection.close was sent
    leaving,    ///< connection.close came; what is in flight is finished
    ended,
  };

  // session.cpp
  /// Everything that happens to a session happens in a turn: what it causes goes out when the turn is over.
  template <class Work>
  void turn(Work&& work) {
    ++depth_;
    work();
    if (--depth_ == 0) finish_turn();
  }
  void finish_turn();
  void take_frames(ReceiveBuffer& buffer);
  void take_frame(const Frame& frame, const Bytes& read);
  void take_connection_frame(const Frame& frame);
  void take_channel_frame(const Frame& frame, const Bytes& read);
  FrameWriter& out(std::size_t expected_bytes = 0);
  template <class M>
  void write(ChannelNumber channel, const M& method) {
    encode_method(out().bytes(), channel, method);
  }
  void flush();
  /// Draws from the quota of the user.
  void charge(Direction direction, std::size_t bytes) {
    access_.charge(this, direction, bytes, [this] {
      put_back_pressure();  // what the client has sent is read before more deliveries begin the next pause
      loop().after(2, guard([this] { turn([] {}); }));
    });
  }
  void put_back_pressure();
  const AmqpSettings& settings() const { return services_.settings.amqp_protocol; }
  bool is_open() const { return phase_ == Phase::running; }
  /// Then the client is neither read nor written to: to it, what takes several turns happens at once.
  bool is_between_portions() const { return are_channels_ending() || settling_ > 0; }

  // session_handshake.cpp
  void say_start();
  void handle(const ConnectionStartOk& method);
  void say_tune();
  void handle(const ConnectionTuneOk& method);
  void handle(const ConnectionOpen& method);
  void opened(const std::string& name, const Defined& reply);
  void handle_wrong_protocol(ReceiveBuffer& buffer);

  // session_login.cpp
  std::string mechanisms() const;
  void log_in(std::string_view response);
  void handle(const ConnectionSecureOk& method) { log_in(method.response.text); }
  void verified(Login login);
  void handle(const ConnectionUpdateSecret& method);
  void rights_changed();

  // session_close.cpp
  void fail_connection(ReplyCode code, std::string_view sentence, MethodId method = {});
  /// Closes the channel, or the connection when the code says so.
  void fail(Channel& channel, ReplyCode code, std::string_view sentence, MethodId method);
  void fail(Channel& channel, const TopologyError& error, MethodId method) {
    fail(channel, error.code, error.text, method);
  }
  /// Gives back what it holds, and ends its consumers.
  void release(Channel& channel);
  /// Moves its deliveries to `returning_`.
  void take_deliveries_from(Channel& channel);
  /// Those of `returning_`, as far as the turn allows.
  void give_back_deliveries();
  /// Those of `ending_`: so many in this turn, and the rest of them and of `returning_` in the next ones.
  void end_consumers();
  bool are_channels_ending() const { return !ending_.empty() || !returning_.empty(); }
  /// For the actor's end: very many take longer to free than a handler may.
  void free_elsewhere();
  void forget(ChannelNumber number);
  void close_channel(Channel& channel);
  void leave();
  /// When publishes have arrived, or consumers have ended: it waits for both.
  void go_on_leaving();
  /// An exclusive queue may go before its connection, and its name may be another queue's then.
  bool is_own_queue(const std::string& name) const;
  void forget_gone_exclusive_queues();
  void drop_exclusive_queues();
  void finish_leaving();
  void end();
  void drain();

  // session_time.cpp
  void watch_handshake();
  /// What its client gets from a node without a majority.
  void watch();
  void tick();
  void check_consumer_timeouts();
  void cancel_late_consumer(Channel& channel, const Held& late);
  void forget_held(Channel& channel, std::uint64_t consumer, std::uint64_t from_tag);
  void end_with_vhost();
  void note_timeout(std::int64_t timeout_ms);
  std::string_view shortage() const;
  void watch_shortage();
  void unblock();
  /// Returns true while the node has no lease. The client is then not read.
  bool awaits_lease();

  // session_channel.cpp
  Channel* find(ChannelNumber number);
  Channel* find(ChannelNumber number, std::uint64_t serial);
  void open_channel(const Frame& frame);
  void take(Channel& channel, const Frame& frame, const Bytes& read);
  void take_later(Channel& channel, const Frame& frame, const Bytes& read);
  void put_by(Channel& channel, const Frame& frame, const Bytes& read, bool first);
  void dispatch(Channel& channel, const Method& method);
  void go_on(Channel& channel);
  /// Asks `receiver`; the channel waits for the answer, which `then(Channel&, const Reply&)` gets if the channel is
  /// still there; else `too_late` does.
  template <class Reply, class Handle, class Request, class Then>
  void await(Channel& channel, const Handle& receiver, Request request, Then then,
             std::function<void(const Reply&)> too_late = {}) {
    send_what_waits();
    channel.busy = true;
    ask(
        this, receiver, std::move(request),
        [this, began_us = turn_began_us, number = channel.number, serial = channel.serial, then = std::move(then),
         too_late = std::move(too_late)](const Reply& reply) {
          services_.metrics.amqp_other.add_us(turn_began_us - began_us);
          turn([&] {
            const Channel* asker = find(number, serial);
            if (too_late && (!asker || asker->closing)) return too_late(reply);
            answered(number, serial, [&](Channel& there) { then(there, reply); });
          });
        },
        [this, number = channel.number, serial = channel.serial](caf::error) {
          turn([&] {
            answered(number, serial,
                     [&](Channel& there) { fail(there, ReplyCode::internal_error, "the node is stopping", {}); });
          });
        });
  }
  template <class Work>
  void answered(ChannelNumber number, std::uint64_t serial, Work&& work) {
    Channel* channel = find(number, serial);
    if (!channel || channel->closing || !is_open()) return;
    channel->busy = false;
    touch(*channel);
    work(*channel);
    if (Channel* still = find(number, serial)) go_on(*still);
  }
  /// Runs `work(Channel&)` when everything that was published so far has arrived; the channel waits meanwhile.
  /// `bytes`: what `work` holds, if that may be much.
  template <class Work>
  void after_publishes(Channel& channel, Work work, std::size_t bytes = 0) {
    send_what_waits();
    if (flights_.empty()) return work(channel);
    channel.busy = true;
    waiting_for_publishes_.push_back({flights_.next(), channel.number, channel.serial, std::move(work), bytes});
    in_flight_bytes_ += bytes;
  }
  void handle(Channel& channel, const ChannelFlow& method);
  void handle(Channel& channel, const ChannelFlowOk&) { (void)channel; }
  void handle(Channel& channel, const ChannelClose& method);
  void handle(Channel& channel, const AccessRequest& method);
  void handle(Channel& channel, const ConfirmSelect& method);

  // session_define.cpp
  void handle(Channel& channel, const ExchangeDeclare& method);
  void handle(Channel& channel, const ExchangeDelete& method);
  void handle(Channel& channel, const ExchangeBind& method);
  void handle(Channel& channel, const ExchangeUnbind& method);
  void handle(Channel& channel, const QueueDeclare& method);
  void handle(Channel& channel, const QueueBind& method);
  void handle(Channel& channel, const QueueUnbind& method);
  void handle(Channel& channel, const QueuePurge& method);
  void handle(Channel& channel, const QueueDelete& method);
  void finish_deletion(Channel& channel);
  /// The queue's name, or that of the last one declared. Nothing: there is none, and the channel was closed.
  std::optional<std::string> queue_name(Channel& channel, std::string_view name, MethodId method);
  /// As `await`, of the definitions, if the client may.
  template <class Reply, class Request, class Then>
  void await_definitions(Channel& channel, Request request, MethodId method, Then then);
  template <class Ok, class Request>
  void define(Channel& channel, Request request, MethodId method, bool nowait);
  template <class Ok, class Request, class Method>
  void change_queue_binding(Channel& channel, const Method& method, bool nowait);

  // session_hooks.cpp
  void publish_hooked(Channel& channel, const Bytes& read);
  void publish_judged(Channel& channel, const Bytes& read, const HookedMessage& message);
  void hold_answer(Channel& channel, HeldAnswer& held);
  /// The first number that may not be confirmed yet.
  std::uint64_t first_held(Channel& channel);
  /// When it has passed, `message` is what the client gets, until the next call.
  Fate hook_delivery(Channel& channel, const Consumer& consumer, const MessageRun& run, const RecordView& record,
                     MessageRecord& message);
  void hook_got(Channel& channel, const std::string& name, const QueuePlace& place, bool no_ack, bool is_held,
                const MessageGot& reply);
  void hook_reply(Channel& channel, const DirectReply& reply);
  Gate& gate(Channel& channel, bool is_inbound);
  static std::size_t gated_bytes(const Channel& channel);
  Bytes share_body(const RunWalker& walker, std::string_view body) const {
    return body.data() == revised_body_.view().data() ? revised_body_ : walker.share(body);
  }

  // session_publish.cpp
  void handle(Channel& channel, const BasicPublish& method);
  /// Whether a mandatory message that only the bridge would get (actors/topic_bridge) reaches somebody.
  enum class Reach : std::uint8_t { unknown, somebody, nobody };
  void publish(Channel& channel, const Bytes& read);
  /// `asked` is the answer to `find_subscribers`.
  void publish_message(Channel& channel, const Bytes& read, Reach asked);
  Reach reach(std::string_view routing_key);
  void find_subscribers(Channel& channel);
  void confirm_at_once(Channel& channel);
  void return_and_confirm(Channel& channel, std::string_view properties);
  bool check_publish(Channel& channel, const BasicProperties& properties, MethodId method);
  void write_return(FrameWriter& to, Channel& channel, const BasicPublish& method, ReplyCode code,
                    std::string_view properties);
  void send_publishes();
  void send_batch(SealedBatch sealed);
  struct Flight;
  void finished(Flight& flight);
  void resolve(const Receipt& receipt, std::uint32_t refused_from);
  void publishes_arrived();
  void note_confirms(Channel& channel);
  void write_confirms();

  // session_consume.cpp
  void handle(Channel& channel, const BasicQos& method);
  void handle(Channel& channel, const BasicConsume& method);
  void handle(Channel& channel, const BasicCancel& method);
  void handle(Channel& channel, const BasicCancelOk&) { (void)channel; }
  void handle(Channel& channel, const BasicGet& method);
  void started(Channel& channel, std::uint64_t number, const ConsumeStarted& reply, bool nowait);
  /// `is_held`: its queue waits to hear what became of it, even with `no_ack`.
  void got(Channel& channel, const std::string& name, const QueuePlace& place, bool no_ack, bool is_held,
           const MessageGot& reply);
  /// `judged`: null without hooks.
  void write_got(Channel& channel, const QueuePlace& place, bool no_ack, const MessageGot& reply,
                 const HookedMessage* judged);
  void cancelled(const ConsumerCancelled& message);
  void stop_consuming(const Consumer& consumer, bool requeue);
  void erase_consumer(Channel& channel, std::uint64_t number);
  std::string make_tag();

  // session_stream.cpp
  /// A topic that nobody has declared is found, as a queue would be.
  bool find_undeclared_stream(Channel& channel, const QueueDeclare& method);
  void consume_stream(Channel& channel, const BasicConsume& method, const std::string& name);
  void start_stream(Channel& channel, const std::string& name, const std::string& tag, StreamOffset begin, bool nowait);
  void stop_stream(const StreamReader& reader);
  void stream_stopped();

  // session_deliver.cpp
  void deliver(const DeliverMessages& message);
  /// How many of a run the channel may have now.
  std::uint32_t allowance(const Channel& channel, const Consumer& consumer, const MessageRun& run) const;
  /// Shows the delivery with the last tag to hooks and spans.
  Fate watch_delivery(Channel& channel, const Consumer& consumer, const MessageRun& run, const RecordView& record,
                      MessageRecord& message);
  /// As if the client had acknowledged those that hooks have dropped.
  void settle_withheld(Channel& channel);
  /// That many of a run; what is left over comes back.
  std::optional<MessageRun> write_run(Channel& channel, Consumer& consumer, const MessageRun& run, std::uint32_t most);
  std::uint64_t room(const Channel& channel) const;
  void deliver_parked(Channel& channel);
  /// There is room for more than there was, or somebody else who wants it.
  void note_room(Channel& channel);
  void grant_room();
  void give_back_parked(Channel& channel, std::uint64_t consumer);
  /// The properties, with the number of returns for queues that tell it.
  std::string_view told_of_returns(std::string_view properties, const MessageRun& run, bool counts_returns);
  void grant_all();

  // session_settle.cpp
  void handle(Channel& channel, const BasicAck& method);
  void handle(Channel& channel, const BasicNack& method);
  void handle(Channel& channel, const BasicReject& method);
  void handle(Channel& channel, const BasicRecover& method);
  void handle(Channel& channel, const BasicRecoverAsync& method);
  void settle(Channel& channel, DeliveryTag tag, bool multiple, Settlement settlement, MethodId method);
  /// These two: all up to that tag, in as many turns as it takes.
  void settle_up_to(Channel& channel, std::uint64_t tag, Settlement settlement);
  void recover_up_to(Channel& channel, std::uint64_t tag);
  void note_settled(Channel& channel, const Held& held, Settlement settlement);
  bool recover(Channel& channel, bool requeue, MethodId method);
  /// When the turn has no runs left: the channel and the client wait for the `rest`.
  void settle_in_next_turn(Channel& channel, std::function<void(Channel&)> rest);
  /// Takes them from the front for `each(const Held&, Settlement)`, as far as the turn allows; true when that was all.
  template <class Each>
  bool take_outcomes(Outcomes& outcomes, Each each) {
    for (; !outcomes.empty() && runs_left_ > 0; --runs_left_, outcomes.pop_front())
      each(outcomes.front().first, outcomes.front().second);
    return outcomes.empty();
  }
  void send_settlements();
  /// Before a request that has to see what came before it.
  void send_what_waits() {
    send_publishes();
    send_settlements();
  }

  // session_memory.cpp
  /// Something happened to the channel that may change what it keeps.
  void touch(Channel& channel) {
    if (!std::exchange(channel.touched, true)) touched_.push_back(channel.number);
  }
  /// Keeps a read for the messages that lie in it and go on; counted once, however many they are.
  std::shared_ptr<const Bytes> pin(const Bytes& read);
  static std::uint64_t memory_of(const Bytes& frame);
  void count_kept();

  // session_transaction.cpp
  void handle(Channel& channel, const TxSelect& method);
  void handle(Channel& channel, const TxCommit& method);
  void handle(Channel& channel, const TxRollback& method);
  void commit_publishes(Channel& channel);
  bool is_committing() const;
  /// `loops`: whose hosts have been sent some so far.
  void commit_settlements(Channel& channel, std::vector<std::uint32_t> loops);
  void roll_back_settlements(Channel& channel);
  void sync_settlements(Channel& channel, std::vector<std::uint32_t> loops, bool complete);

  // session_reply.cpp
  void consume_replies(Channel& channel, const BasicConsume& method);
  void stop_replies(Channel& channel);
  std::string reply_address(const Channel& channel) const;
  /// The publish goes to a session, not through a queue.
  static bool is_reply(const Channel& channel) { return parse_reply_address(channel.publish.routing_key).has_value(); }
  /// Returns false if the asker's node has to be asked first. The message is then published again, with the answer.
  bool publish_reply(Channel& channel, const ContentHeader& header, Reach asked);
  void pass_replies(DirectReplies replies);
  void add_reply(DirectReply reply);
  void send_replies();
  void take_replies(const DirectReplies& message);
  void write_reply(Channel& channel, const DirectReply& reply);
  bool declare_reply_queue(Channel& channel, const QueueDeclare& method);

  LoopServices& services_;
  Access access_;
  HandOver hand_over_;
  BudgetShare budget_;
  KeptMemory kept_;
  std::uint64_t kept_bytes_ = 0;    ///< by channels
  std::uint64_t pinned_bytes_ = 0;  ///< of reads that unfinished messages lie in
  Phase phase_ = Phase::header;
  bool deaf_ = false;  ///< what comes cannot be understood any more
  bool draining_ = false;
  bool is_lost_ = false;    ///< the client has gone; it stays until its commits are whole
  bool leave_due_ = false;  ///< connection.close came while channels had work in front of it
  unsigned depth_ = 0;
  Decoder decoder_;
  std::string peer_;

  // as agreed on
  std::string mechanism_;
  std::string user_;
  std::string client_name_;
  bool wants_login_failure_ = false, wants_cancel_notice_ = false, wants_blocked_notice_ = false;
  std::uint16_t channel_max_ = 0;  ///< 0: no limit
  std::uint32_t frame_max_ = 0;    ///< 0: no limit
  std::uint16_t heartbeat_s_ = 0;
  std::shared_ptr<VhostView> vhost_;
  ContentLimits content_limits_;

  std::unordered_map<ChannelNumber, std::unique_ptr<Channel>> channels_;
  Channel* last_channel_ = nullptr;  ///< found last
  std::uint64_t next_serial_ = 1;
  std::unordered_map<std::uint64_t, std::unique_ptr<Consumer>> consumers_;
  std::uint64_t next_consumer_ = 1;
  /// Consumers of channels that have ended, whose hosts are not told yet. Meanwhile the client is neither read nor
  /// answered: to it they end at once, and the number of their channel is nobody else's.
  Fifo<ConsumersByTag> ending_;
  std::list<Returning> returning_;  ///< likewise their deliveries
  std::uint32_t ended_in_turn_ = 0;
  std::vector<ChannelNumber> touched_;  ///< channels that something happened to in this turn
  std::set<std::string> exclusive_queues_;
  std::size_t exclusive_before_next_look_ = 0;   ///< for those that are gone
  std::uint32_t deletions_ = 0;                  ///< of queues, not answered yet
  std::vector<ConsumerCancelled> late_notices_;  ///< that wait for these answers

  const PublishWays* ways_ = nullptr;  ///< since the first publish that was allowed
  PublishBatches batches_;
  Bytes revised_properties_, revised_body_;  ///< by hooks
  std::vector<std::uint64_t> withheld_;      ///< likewise: tags of the run that is being written
  Timestamp arrived_{-1};                    ///< of this turn's publishes
  CompletionWindow flights_;                 ///< batches on their way
  std::uint64_t in_flight_bytes_ = 0, backlog_bytes_ = 0;
  struct Waiting {
    std::uint64_t behind;  ///< flights before this one
    ChannelNumber channel;
    std::uint64_t serial;
    std::function<void(Channel&)> work;
    std::size_t bytes;
  };
  std::vector<Waiting> waiting_for_publishes_;
  std::size_t abandoned_readers_ = 0;         ///< of streams: stopped, and not ended yet
  std::vector<Waiting> waiting_for_readers_;  ///< until these are fewer
  std::vector<ChannelNumber> confirms_due_;
  std::vector<DirectReplies> replies_;  ///< by session, of this turn
  std::string scratch_, more_scratch_;
  MessageRecordReader record_reader_;

  Settlements settlements_;
  std::size_t runs_left_ = portion(runs_in_turn);
  std::uint32_t settling_ = 0;  ///< channels that go on with that in the next turn

  std::int64_t shortest_timeout_ms_ = 0;   ///< of deliveries so far; 0: none
  std::vector<std::uint64_t> grants_due_;  ///< consumers whose host is owed credit in bytes
  std::vector<ChannelNumber> rooms_due_;   ///< channels that may have more, and consumers that want it

  std::optional<FrameWriter> out_;
  bool paused_ = false;
  bool has_published_ = false, has_consumed_ = false, blocked_ = false;
  bool is_told_of_no_quorum_ = false;
  Timer timer_, shortage_timer_, lease_timer_;
  std::int64_t last_received_ms_ = 0, last_sent_ms_ = 0;
  bool counted_ = false;  ///< among the open connections
};

void spawn_session(Access access, std::unique_ptr<Stream> stream, HandOver hand_over);

}  // namespace braid::amqp
