// Braid, Apache-2.0.
//
// The actor behind one MQTT connection, for 3.1, 3.1.1 and 5.0. It decodes all packets of a read, publishes what they
// bring in one go, and writes its answers and deliveries once per turn. What outlives the connection is kept by the
// registry of clients, which is asked for every change, and by the queue host, which has the session's messages.
//
// Split by what a client does: session_connect.cpp (CONNECT, keep alive), session_login.cpp, session_shares.cpp,
// session_leave.cpp (how a connection ends), session_publish.cpp (messages from the client), session_hold.cpp (when the
// disk is full), session_deliver.cpp (messages to the client), session_subscribe.cpp; and session_lasting.cpp (the
// queue of a session with an expiry). What goes beyond the specification is in session_admit.cpp (who is turned away,
// rates), session_names.cpp (names that mean something else) and session_watch.cpp (events, counts, slow subscribers).
// Extensions see messages in session_hooks.cpp. It reaches its state through a proxy
// (actors/sessions/remote/).
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <unordered_map>
#include <vector>

#include "actors/access/mqtt_access.hpp"
#include "actors/core/connected_client.hpp"
#include "actors/core/spans.hpp"
#include "actors/hooks/fate.hpp"
#include "actors/mqtt/extensions/extensions.hpp"
#include "actors/mqtt/replays.hpp"
#include "actors/mqtt/stored_window.hpp"
#include "actors/routing/offer.hpp"
#include "actors/routing/overtaking_retained.hpp"
#include "actors/sessions/acknowledger.hpp"
#include "actors/sessions/clients.hpp"
#include "actors/sessions/publisher.hpp"
#include "actors/sessions/session_state.hpp"
#include "actors/sessions/session_usage.hpp"
#include "codecs/mqtt/decoder.hpp"
#include "codecs/mqtt/encoder.hpp"
#include "codecs/mqtt/sparkplug.hpp"
#include "codecs/mqtt/sparkplug_payload.hpp"
#include "codecs/mqtt/topic_alias.hpp"
#include "config/json.hpp"
#include "runtime/connection_actor.hpp"

namespace braid::mqtt {

using TopicAliases = std::unordered_map<std::uint16_t, std::string>;

using SessionActor =
    caf::typed_actor<caf::reacts_to<Deliver>, caf::reacts_to<TakenOver>, caf::reacts_to<DrainSession>,
                     caf::reacts_to<MessagesStored>, caf::reacts_to<RoutingDelayed>, caf::reacts_to<DeliverMessages>,
                     caf::reacts_to<ConsumerCancelled>, Answers<OfferDeliveries, DeliveriesTaken>>;

class Session : public ConnectionActor<SessionActor::base>, public ConnectedClient {
 public:
  Session(caf::actor_config& config, Loop& loop, Access access, std::unique_ptr<Stream> stream, Extensions& extensions,
          const NamedListener* listener);
  const char* name() const override { return "mqtt-session"; }
  void on_exit() override;
  bool describe_client(ClientFacts& facts, bool with_details) override;
  std::string why_denied(std::string_view name) const override;
  void kick(std::string_view reason) override;
  void reconsider() override;

  /// As routers know who has published something.
  PublishingActor source() { return this; }

 protected:
  behavior_type make_behavior() override;
  void received(ReceiveBuffer& buffer) override;
  void drained() override;
  void closed(CloseReason reason) override;

 private:
  enum class Phase : std::uint8_t {
    handshake,  ///< nothing but a CONNECT is welcome, and the AUTH that it began
    verifying,  ///< the client has said who it is
    claiming,   ///< the CONNECT is good; waits for the client identifier
    connected,
    leaving,  ///< the connection is over; what is in flight is finished, and the session handed over
    ended,
  };
  /// What is done, in this order, while leaving.
  enum class Leaving : std::uint8_t { publishing, announcing, announced, rebinding, settling, done };

  // session_connect.cpp
  void handle(const Connect& connect);
  /// Behind the log-in.
  void claim_client();
  /// `is_rewritten`: its name is so already.
  void claim_with_will(bool is_rewritten);
  /// What a CONNACK tells an MQTT 5 client.
  PropertyWriter connack_properties() const;
  void claimed(const ClientClaimed& reply);
  void accept(bool resumed);
  void begin_connected();
  void refuse(ReasonCode reason, std::string_view sentence);
  void send_refusal(ReasonCode reason, std::string_view sentence);
  /// Where the client is to go, if it is sent away, and the sentence: as far as it takes a packet with them.
  PropertyWriter explain(ReasonCode reason, std::string_view sentence, std::size_t bytes_before) const;
  void watch_keep_alive();
  /// The pings of a client that is not read while the cluster makes it wait are answered unseen.
  void answer_unread_pings();

  // session_admit.cpp
  struct Refusal {
    ReasonCode reason;
    std::string_view sentence;
  };
  /// Before the log-in, and behind it. They count what they find.
  std::optional<Refusal> check_arrival(const Connect& connect);
  std::optional<Refusal> check_client();
  std::optional<Refusal> check_redirect();
  std::optional<Refusal> check_bans();
  std::optional<Refusal> check_rate(const RateSubject& subject);
  /// Of a publish or a will.
  std::optional<Refusal> check_flags(QoS qos, bool retain);
  QoS max_qos() const;
  bool takes_retained() const;
  const std::string& redirect() const;
  /// Who it has logged in as; where nobody is asked, who it says that it is.
  std::string_view user() const;
  void draw_from_rates(std::size_t bytes);
  bool is_held_back() const;

  // session_names.cpp
  /// What `handle` does with a publish, where anything may be in its way.
  void publish_inspected(std::string_view topic, const Publish& publish, Acknowledger::Receipt receipt);
  ReasonCode pass_on(std::string_view topic, const Publish& publish, Acknowledger::Receipt receipt);
  ReasonCode store(DelayedName meant, const Publish& publish, Acknowledger::Receipt receipt);
  /// The filter that the client means, in `room` if it is another; nothing when it is none.
  std::optional<std::string_view> meant_filter(std::string_view said, std::string& room);
  bool rewrite(std::string_view& name, Rewritten use, std::string& room);
  void subscribe_automatically();

  // session_hooks.cpp
  ReasonCode store_hooked(DelayedName meant, const Publish& publish, Acknowledger::Receipt receipt);
  ReasonCode store_judged(const HookedMessage& message, std::int64_t delay_ms, const Publish& publish,
                          Acknowledger::Receipt receipt);
  ReasonCode store_revised(const HookedMessage& message, std::int64_t delay_ms, Publish publish,
                           Acknowledger::Receipt receipt);
  /// Of QoS 2 in a session that lasts: it is stored, and what a hook held it for has failed. It is to come again for
  /// the hooks alone, which it says by having no name any more.
  bool note_failed_hold(const Acknowledger::Ready& ready);
  void hook_will();
  void write_refusal(PacketType type, PacketId packet_id, ReasonCode reason);
  /// `stored`: its offset in the session's queue, and whether it may have been sent before.
  void hook_delivery(const Delivery& delivery, std::string_view name, std::optional<std::pair<Offset, bool>> stored);
  void give_up_deliveries();
  Gate& gate(bool is_inbound);
  std::size_t gated_bytes() const;

  // session_watch.cpp
  /// With who the client is.
  void tell_event(std::string_view event, Json::Object facts, std::shared_ptr<const void> held = {});
  void count_dropped(const Publication& publication, std::string_view reason);
  void count_received(std::string_view topic, std::size_t bytes);
  void inspect_delivery(const Publication& publication, const OutboundPublish& publish);
  void judge_probe();
  void note_slow();

  // session_login.cpp
  void log_in(const Connect& connect);
  void handle(const Auth& auth);
  void step_sasl(std::string_view data);
  void add_authentication(PropertyWriter& properties, std::string_view data) const;
  void write_auth(ReasonCode reason, std::string_view data);
  void verify(security::Claim claim);
  void verified(Login login);
  void rights_changed();
  /// Its user has gone. It is told a moment later, and until then everything is forbidden to it.
  bool is_revoked() const { return !access_.is_unlimited() && access_.rights().is_revoked(); }
  void judge_will();

  // session_shares.cpp
  void note_shared(std::string_view filter, const SubscribeOptions& options);
  void judge_shares();
  void leave_share(const Bytes& filter, const SubscribeOptions& options);
  void rejoin_share(const Bytes& filter, const SubscribeOptions& options);

  // session_leave.cpp
  void handle(const Disconnect& disconnect);
  bool may_go() const;
  /// Ends the connection; MQTT 5 clients are told why. The will is published unless it was dropped before.
  void end(ReasonCode reason, std::string_view sentence);
  void end_after_protocol_error(ReasonCode reason, std::string_view sentence);
  void end_after_decode_error(ReceiveBuffer& buffer);
  void taken_over(const TakenOver& by);
  void hear_out(std::int64_t until_ms, int quiet_looks);
  /// The registry knows the connection no more, so there is nothing to finish or to hand over.
  void abandon();
  void drain();
  void withdraw_claim();
  /// The connection is over: sees to the will, and begins to leave.
  void leave(std::string_view why);
  void go_on_leaving();
  /// The client identifier is kept until the events of this connection's end are stored, for four seconds at most.
  /// Otherwise those of the next connection, which may be on another node, would overtake them.
  void await_last_events();
  void settle_will();
  void rebind_to_registry();
  void hand_over();
  void forget_subscriptions();
  bool session_ends() const { return discarded_ || !lasting_ || expiry_s_ == 0; }

  // session.cpp
  /// The client's address, for the log.
  std::string peer();
  void handle_packet(const Packet& packet);
  bool pass_over(ReceiveBuffer& buffer);
  /// Sends what the read brought.
  void publish_read();
  void flush_publisher();
  /// Some of what the client published has not reached the routers.
  bool is_publishing() const;
  bool waits_for_memory(std::size_t read_bytes);
  void finish_read();
  std::size_t publishing_bytes() const {
    return (access_.publisher() ? access_.publisher()->in_flight_bytes() : 0) +
           (access_.delays() ? access_.delays()->in_flight_bytes() : 0) + (held_ ? held_->packets.size() : 0) +
           changing_bytes_ + (lasting_ ? lasting_->retained_bytes : 0);
  }
  /// What its CONNECT has brought. The access and the registry have the identifier too.
  std::size_t connect_bytes() const {
    const auto& will = will_ ? will_ : forbidden_will_;
    return 3 * client_id_.size() + (will ? will->memory_bytes() : 0);
  }
  void put_back_pressure();
  /// What the client makes us keep; whoever keeps most of all ends when memory is short.
  void count_kept();
  bool looking_up() const;
  /// What the turn writes.
  ByteWriter& out();
  /// What was written to `out` since, mostly everything.
  Bytes take_out();
  void flush();
  /// Draws from the quota of the user.
  void charge(Direction direction, std::size_t bytes);

  // session_publish.cpp
  void handle(const Publish& publish);
  void publish_or_inspect(std::string_view topic, const Publish& publish, Acknowledger::Receipt receipt);
  /// Adds what the births of this connection say about the message's metrics.
  void publish_sparkplug(std::string_view topic, Publish publish, Acknowledger::Receipt receipt);
  void handle(const Pubrel& pubrel);
  /// The acknowledgement that a publish is to get, or `none`; nothing when the publish is not to be looked at further.
  std::optional<Acknowledger::Receipt> open_receipt(const Publish& publish);
  /// False when the client may not.
  bool publish_now(std::string_view topic, const Publish& publish, Acknowledger::Receipt receipt);
  bool resolve_topic(const Publish& publish, std::string_view& topic);
  void finished(const std::vector<Publisher::Receipt>& receipts, ReasonCode reason);
  void acknowledge_ready();
  void write_acknowledgement(const Acknowledger::Ready& ready);

  // session_hold.cpp
  /// True when the packet is kept for later.
  bool hold(const Packet& packet, std::string_view bytes);
  bool holds_enough() const;
  void wait_for_room();

  // session_deliver.cpp
  void deliver(const Delivery& delivery);
  /// Of a session that is not stored, like the next. False, and nothing is counted, when there is no room.
  bool send_or_enqueue(const Delivery& delivery);
  bool enqueue(const Delivery& delivery);
  void drop_for_no_room(const Delivery& delivery);
  void work_on_queue();
  /// `judged`: what hooks have made of it.
  void write_publish(const Delivery& delivery, const Publication* judged = nullptr);
  /// Fills in what else than its name comes from the message. False when the client takes no packet of that size.
  bool fits(const Publication& publication, OutboundPublish& publish) const;
  void write(const Publication& publication, const OutboundPublish& publish);
  void tell_busy(bool busy);
  /// To the routers of its shared subscriptions.
  void tell_standing();
  void handle(const Puback& puback);
  void handle(const Pubrec& pubrec);
  void handle(const Pubcomp& pubcomp);
  void pump();
  void send_replayed();
  bool may_send() const;
  /// Returns whether it has begun a look-up. `answered` then runs before anything that it finds is sent.
  bool advance_retained(const std::function<void()>& answered = {});
  void take_retained(RetainedFound found);
  RetainedTaker taker_of(const RetainedCursor& cursor) const;

  // session_subscribe.cpp
  struct Subscribing;
  void handle(const Subscribe& subscribe);
  void handle(const Unsubscribe& unsubscribe);
  /// `lines` are in the read, or in `kept` when they are not the packet's first.
  void subscribe(const std::shared_ptr<Subscribing>& work, const Bytes& kept, std::string_view lines);
  void unsubscribe(const std::shared_ptr<Subscribing>& work, const Bytes& kept, std::string_view lines);
  template <class Request, class Take, class GoOn>
  bool take_lines(const Bytes& kept, std::string_view lines, Take take, GoOn go_on);
  /// Returns nothing if the line is an ordinary subscription.
  std::optional<ReasonCode> subscribe_to_replay(const std::shared_ptr<Subscribing>& work,
                                                const SubscriptionRequest& line);
  /// Says whose it is.
  void sign(braid::Subscribe& request);
  void subscribed(Subscribing& work);
  void send_suback(Subscribing& work);
  void unsubscribed(Subscribing& work);
  /// Lines as a SUBSCRIBE has them, which get no SUBACK.
  void subscribe_unasked(std::string_view lines);
  void note_for_event(Subscribing& work, std::string_view filter) const;
  void tell_changed(std::string_view event, const Subscribing& work);
  /// Whether a packet has to wait for what the client sent before it.
  bool waits(PacketType type);
  std::size_t router_of(std::string_view filter) const;
  void change_lasting(const StoredSubscriptions& registry, ChangeSubscriptions request,
                      std::function<void(const SubscriptionsChanged& reply)> changed);
  /// Their retained messages are not wanted any more.
  void forget_retained(const std::vector<Bytes>& filters);

  // session_lasting.cpp
  /// What the connection of a session that outlives it has beside the others.
  struct Lasting {
    QueueId queue;
    StoredWindow window;
    Timestamp serving_since;  ///< As in LastingSession.
    Offset inherited_end;     ///< The messages before here were stored before that.
    struct Message {
      Offset offset;
      Delivery delivery;
      bool again = false;  ///< may have been sent before
    };
    Fifo<Message> waiting;          ///< for their packet identifiers
    std::vector<Offset> set_aside;  ///< No ACL allows these now.
    std::uint64_t set_aside_bytes = 0;
    std::vector<Settle::Range> settled;  ///< not told to the queue yet, and so are these:
    std::int32_t credit = 0;             ///< below 0: more awaits PUBCOMP than this connection's window has
    std::uint32_t granted = 0;           ///< credit that the queue has
    std::uint64_t written_bytes = 0;
    std::vector<PacketId> received;  ///< PUBREC came: PUBREL goes out when that is stored
    bool consuming = false, busy = false;
    LoopSet share_loops;
    std::size_t retained_waiting = 0;  ///< retained messages in the queue
    std::size_t retained_bytes = 0;    ///< of those that are on their way there
    // QoS 2 publishes of the client:
    std::vector<std::pair<PacketId, std::uint64_t>> begun;
    std::vector<std::pair<PacketId, std::uint64_t>> resent;  ///< begun before, and perhaps stored in part
    std::vector<PacketId> released;                          ///< refused ones, which nobody waits for
    std::vector<PacketId> completed;                         ///< PUBREL came: PUBCOMP goes out when that is stored
    std::size_t completing = 0;                              ///< more of those, which the registry has been told
    /// A refusal frees an identifier: it waits until the log knows that, and so do those behind it.
    std::vector<Acknowledger::Ready> withheld;
    bool noting = false;        ///< publishes of a read wait until their names are stored
    std::size_t answering = 0;  ///< packets that are answered when something is stored
  };
  void take_up(const LastingSession& session);
  void consume();
  void deliver(const DeliverMessages& message);
  void send_stored();
  void send_stored(const Lasting::Message& message, const Publication* judged = nullptr);
  void drop_stored(const Lasting::Message& message);
  void set_aside(const Lasting::Message& message);
  /// Has the queue deliver them again, because the ACLs have changed.
  void offer_set_aside();
  void settle(Offset offset, Settlement settlement);
  void finish_stored(PacketId id, Settlement settlement);
  /// Tells the queue what the turn settled.
  void tell_queue();
  void handle_stored(const Puback& puback);
  void handle_stored(const Pubrec& pubrec);
  void handle_stored(const Pubcomp& pubcomp);
  void tell_share_busy();
  /// Whether there is no memory for their copies. Then they are looked up again later: others may have their place.
  bool puts_off_retained(const RetainedFound& found);
  void store_retained(const RetainedFound& found);
  void note_begun();
  void note_released();
  void leave_lasting();
  void stop_consuming();
  void release_lasting();

  bool v5() const { return level_ == ProtocolLevel::v5; }

  LoopServices& services_;
  Access access_;
  Extensions& extensions_;
  const NamedListener* const listener_;
  Decoder decoder_;
  std::string client_id_;
  Phase phase_ = Phase::handshake;
  ProtocolLevel level_ = ProtocolLevel::v5;
  bool client_id_assigned_ = false;
  bool bridge_ = false;
  bool only_subscribes_ = false;  ///< what is stored or retained waits for the next connection (`kOnlySubscribes`)
  bool asked_for_response_information_ = false;
  bool accepted_ = false;
  bool clean_start_ = true;
  std::uint32_t asked_expiry_s_ = 0;
  std::uint32_t granted_expiry_s_ = 0;
  std::uint32_t expiry_s_ = 0;             ///< as DISCONNECT may have changed it
  std::uint16_t receive_maximum_ = 65535;  ///< the client's
  bool keep_alive_overridden_ = false;
  std::uint32_t client_max_packet_bytes_ = 0;  ///< 0: not known yet
  std::uint32_t keep_alive_s_ = 0;
  std::int64_t last_received_ms_ = 0;
  Timer timer_;  ///< handshake deadline, then keep alive
  std::shared_ptr<const WillMessage> will_;
  std::shared_ptr<const WillMessage> forbidden_will_;  ///< in its place, until the rules allow it again
  /// Of a client whose rights may change: its shared subscriptions with their options, in force or forbidden for now.
  FilterSet shares_, resting_shares_;

  // What many connections never need is made when it is.
  struct Enhanced {
    security::Mechanism mechanism;
    std::unique_ptr<security::SaslExchange> exchange;  ///< under way
    std::string last_words = {};                       ///< for a client that is accepted
  };
  std::unique_ptr<Enhanced> enhanced_;  ///< authentication
  std::string said_user_;               ///< where nobody is asked
  struct Pace {
    PublishRates rates;
    Timer pause = {};
  };
  std::unique_ptr<Pace> pace_;  ///< null: no rate holds for its publishes
  /// One message at a time is watched until the client has taken it.
  struct Probe {
    Timer timer;
    std::string topic;
    Timestamp since;
    PacketId packet_id;  ///< 0: it is taken when the socket has it
    bool is_taken = false;
    std::uint64_t bytes_behind = 0;
    std::optional<std::uint64_t> late_ms;  ///< what the last one has found
    Timestamp late_until;
  };
  std::unique_ptr<Probe> probe_;
  Timestamp accepted_at_;

  bool is_limited_ = false;      ///< in what it may publish, or how quickly
  bool awaits_hook_ = false;     ///< a publish does, and so all behind it
  bool delivery_waits_ = false;  ///< at its gate: what needs a place in the window stays where it is
  bool wants_reasons_ = true;    ///< Request Problem Information
  struct Gates {
    std::shared_ptr<Gate> in, out;
    std::size_t held = 0;                                    ///< acknowledgements
    std::unordered_map<std::uint16_t, std::string> reasons;  ///< of those that will be refusals
  };
  std::unique_ptr<Gates> gates_;
  BudgetShare budget_;
  KeptMemory kept_;
  std::unique_ptr<SessionUsage> usage_;  ///< Of its subscriptions, if the session ends with the connection.
  Acknowledger acknowledger_;
  std::unique_ptr<TopicAliases> topic_aliases_;        ///< that the client set
  std::uint32_t subscribing_ = 0, unsubscribing_ = 0;  ///< SUBSCRIBEs and UNSUBSCRIBEs that are not in force yet
  std::size_t changing_bytes_ = 0;                     ///< of their lines that wait for the disk or a router
  std::size_t topic_alias_bytes_ = 0;
  std::uint32_t routing_delayed_ = 0;    ///< routers that are busy with what the client published
  bool takes_lines_ = false;             ///< of a SUBSCRIBE or UNSUBSCRIBE with very many
  std::optional<PacketType> postponed_;  ///< the next packet of the buffer, when it waits for these
  bool said_goodbye_ = false;            ///< the client sent DISCONNECT
  /// Eight bytes with an alias stand for up to 64 KiB of name: behind this much of such names publishes wait for a
  /// later turn, and so for back pressure.
  static constexpr std::size_t kAliasedBytesPerTurn = 256u << 10;
  std::uint32_t aliased_bytes_ = 0;
  bool paused_ = false;
  bool draining_ = false;
  bool in_read_ = false;
  bool awaits_memory_ = false;
  struct Held {
    std::string packets;
    Timer timer;
  };
  std::unique_ptr<Held> held_;          ///< publishes that wait for room on the disk; nearly always null
  std::size_t skipped_bytes_left_ = 0;  ///< of a QoS 0 publish before MQTT 5 that is larger than the limit
  PublishOnce once_;                    ///< of the publish that is being handled

  SessionState state_;
  std::unique_ptr<Lasting> lasting_;                   ///< null: the session ends with the connection
  std::unique_ptr<OutboundAliases> outbound_aliases_;  ///< null when the client takes none
  std::vector<Delivery> early_;                        ///< that came before the session's state
  std::unique_ptr<OvertakingRetained> overtaking_;     ///< It is set during a look-up of a clean session in a cluster.
  std::unique_ptr<Replays> replays_;
  std::unique_ptr<SparkplugBirths> births_;
  Timer ping_timer_;
  bool asking_retained_ = false;
  bool busy_ = false;      ///< told to the routers of its shared subscriptions
  bool pumps_on_ = false;  ///< in the next turn

  Leaving leaving_ = Leaving::publishing;
  std::weak_ptr<const void> last_events_;
  bool claimed_ = false;       ///< the client identifier was claimed, and is to be given back
  bool closed_early_ = false;  ///< while the client identifier was being claimed
  bool will_waits_ = false;    ///< for its delay
  bool discarded_ = false;     ///< the session ends whatever its expiry
  std::uint32_t awaited_ = 0;  ///< answers, while leaving

  std::uint32_t out_bytes_ = 64;   ///< room that `out_` begins with
  std::optional<ByteWriter> out_;  ///< nothing while there is nothing to say, which is most of the time
  std::vector<Bytes> chunks_;      ///< written before `out_`
};

[[gnu::always_inline]] inline bool Session::publish_now(std::string_view topic, const Publish& publish,
                                                        Acknowledger::Receipt receipt) {
  if (!access_.publish(topic, publish, acknowledger_, receipt, loop().wall_clock(), once_)) return false;
  if (topic.starts_with(kSparkplugNamespace) && takes_retained()) [[unlikely]]
    access_.retain_if_birth(topic, publish, acknowledger_, loop().wall_clock());
  if (services_.spans) [[unlikely]]
    services_.spans->note_mqtt(SpanRecorder::Step::receive, topic, publish.properties.block, access_.whole_id(),
                               {id()});
  return true;
}

DecodeLimits decode_limits(const MqttSettings& settings, bool needs_login);

/// `listener` outlives the session. It is null for the broker's own bridges, which nothing here turns away or limits.
void spawn_session(Access access, std::unique_ptr<Stream> stream, Extensions& extensions,
                   const NamedListener* listener);

}  // namespace braid::mqtt
