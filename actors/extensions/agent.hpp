// Braid, Apache-2.0.
//
// The actor behind an ext::Access: an instance of an extension, or a client of its protocol. It goes through the verbs
// of the protocols (actors/access/), so an extension may nothing that a client with its rights may not.
//
// Verbs are called from anywhere on the loop, also from a hook in the midst of a session. So they only note what is
// wanted, and that is begun in a later turn, in this actor's context.
#pragma once

#include "actors/access/amqp_access.hpp"
#include "actors/access/kafka_access.hpp"
#include "actors/access/mqtt_access.hpp"
#include "actors/access/services.hpp"
#include "actors/extensions/shared_member.hpp"
#include "actors/hooks/hooks.hpp"
#include "actors/log/partition/follower.hpp"
#include "actors/routing/offer.hpp"
#include "runtime/connection_actor.hpp"

namespace braid {

using AgentActor = Interface<Takes<Deliver>, Answers<OfferDeliveries, DeliveriesTaken>, Takes<MessagesStored>,
                             Takes<RoutingDelayed>, Takes<Wake>, Takes<DrainSession>, Takes<mqtt::TakenOver>>;

ext::Status status_from(Errc error);
ext::Status status_from(const kafka::OpenTopic& missing, std::string_view name);
std::vector<HeaderView> headers_of(const ext::Outgoing& message);
bool can_take(const Topic& topic, const ext::Outgoing& record);
/// Records without a key of one sender stay in one partition, and so in their order.
std::int32_t partition_of(const Topic& topic, const ext::Outgoing& record, std::uint64_t sender);

class ExtensionAgent : public ConnectionActor<AgentActor::base> {
 public:
  /// Without a stream it is an instance, and in already.
  ExtensionAgent(caf::actor_config& config, Loop& loop, Services& its_services, Extension& its_extension, Caller caller,
                 std::unique_ptr<Stream> stream = nullptr);
  const char* name() const override { return "extension"; }
  void on_exit() override;
  PublishingActor source() { return this; }

  Services& services;
  Extension& extension;
  const Caller& caller() const { return caller_; }

  /// Runs code of the extension. Returns false if that has failed, now or before.
  virtual bool run(const std::function<void()>& work);
  void finish(const ext::Done& then, const ext::Status& status);
  void soon(std::function<void()> work) { loop().post(guard(std::move(work))); }

  // agent.cpp
  std::uint64_t start_timer(std::int64_t delay_ms, std::function<void()> work);
  void cancel(std::uint64_t number);
  void hold(std::shared_ptr<void> object) { held_.push_back(std::move(object)); }
  std::int32_t count_partitions(std::string_view topic);
  void create_topic(const std::string& topic, std::int32_t partitions, const ext::Done& then);
  void create_queue(const std::string& queue, const std::vector<std::string>& keys, const ext::Done& then);

  // agent_send.cpp
  enum class Way : std::uint8_t { by_name, to_topic };
  void send_message(Way way, ext::Outgoing message, ext::Done then);

  // agent_receive.cpp
  std::uint64_t subscribe(std::string filter, std::function<void(const ext::Record&)> each, ext::Done then);
  struct RecordsRead {
    ext::Status status = {};
    std::vector<ext::Record> records = {};
    Offset next{0};
    std::vector<Bytes> memory = {};  ///< that they show
    std::size_t bytes = 0;           ///< of that
    Offset first{0}, end{0};         ///< of the partition
    LeaderEpoch epoch{-1};           ///< of the last batch before `next`
  };
  using ReadDone = std::function<void(const std::shared_ptr<const RecordsRead>&)>;
  void read_topic(std::string topic, std::int32_t partition, Offset from, ReadDone then);

  /// Whether it does work that only the leader of shard 0 is to do. An extension with hooks may read and send on any
  /// node, and an instance with a protocol may do everything there.
  bool works_for_shard_zero() const {
    return !serves_protocol_ && (!filters_.empty() || (has_used_shards_ && !extension.has_message_hooks));
  }
  Lifetime lifetime() const { return lifetime_; }

 protected:
  behavior_type make_behavior() override;
  void received(ReceiveBuffer&) override {}
  virtual void begin() = 0;
  /// The node stops, or who has to log in has changed.
  virtual void drain() {}
  /// Something has happened that bears on reading on, or on ending.
  virtual void reconsider_flow() {}

  /// Behind the log-in.
  void open_access(std::string_view client_id);
  /// Runs `work` in a later turn, when this node leads shard 0. The instance of a shard, an instance with a protocol
  /// and its clients work on any node.
  void when_ready(std::function<void()> work);
  /// For reading topics, which an instance with hooks on messages does on every node.
  void when_readable(std::function<void()> work);
  void when_not_loading(std::function<void()> work);

  /// Whether this is an instance on another node whose hooks see messages there, and so may have to send some.
  bool acts_for_hooks_elsewhere() const;
  /// Fails a call of a client that is not authenticated, or of an instance that has to run on the leader of shard 0.
  void refuse(const ext::Done& then);
  /// The leaders have forgotten its shared subscriptions, as after this node was fenced.
  virtual void lose_shared_subscriptions();
  struct Reading {
    TopicRef topic;
    std::string said;
    std::int32_t partition;
    Offset from;
    bool waits;  ///< else it ends without records when it has read all
    ReadDone then;
    std::uint64_t fetch = 0;       ///< its number in `fetches_`. Such a one also ends when it has only passed markers
    std::uint32_t most_bytes = 0;  ///< of that
  };
  void read_on(const Reading& reading);
  std::uint64_t start_fetch(std::string topic, std::int32_t partition, Offset from, std::size_t most_bytes,
                            ReadDone then);

  ShardEpochRef shard_epoch_;            ///< It is set for the instance of a shard, which ends with it.
  bool serves_protocol_ = has_stream();  ///< It is a client of a protocol, or the instance that accepts such clients.
  Caller caller_;
  std::optional<mqtt::Access> mqtt_;
  std::optional<kafka::Access> kafka_;
  std::size_t sending_ = 0, sending_bytes_ = 0;  ///< messages that are not answered
  BudgetShare memory_;
  std::size_t routing_delayed_ = 0, filter_bytes_ = 0;
  std::size_t open_joins_ = 0;  ///< Shared subscriptions that the proxy has not answered.
  bool awaits_hook_ = false;
  /// Of a connection: in its stream, and at its gate.
  std::size_t unsent_bytes();

 private:
  struct Sending {
    Way way;
    ext::Outgoing message;
    ext::Done then;
  };
  void when_leading_shard_zero(std::function<void()> work);
  void send_soon();
  void send_waiting();
  /// False: it waits at the gate, and is to be shown again.
  bool pass_hooks(Sending& sending);
  void send_now(const Sending& sending);
  ext::Status publish_now(const Sending& sending);
  ext::Status append_now(const Sending& sending);
  struct Gathered {
    kafka::OpenPartition partition;
    BatchBuilder batch;
    std::vector<ext::Done> waiting = {};
  };
  void send_gathered(Gathered& gathered);
  void published(const std::vector<mqtt::Acknowledger::Receipt>& receipts, mqtt::ReasonCode reason);
  void bind_queue(const std::shared_ptr<amqp::Access>& access, amqp::DefineBinding binding,
                  std::vector<std::string> keys, const ext::Done& then);

  void subscribe_now(std::uint64_t number, const ext::Done& then);
  void unsubscribe(std::uint64_t number);
  RouterActor router_of(std::string_view whole_filter) const;
  /// In a cluster, the instance of a shard joins shared subscriptions as that shard's MQTT sessions do, and whoever
  /// serves a protocol joins them through `shared_member_`.
  bool needs_share_link(std::string_view whole_filter) const;
  Subscribe request_for(const Bytes& whole_filter, std::uint32_t identifier, bool is_linked);
  void join_shared(const Subscribe& request, const ext::Done& then);
  void leave_filter(const Bytes& whole, bool is_linked);
  /// False when its client is so far behind that it is about to be closed.
  bool deliver(const Delivery& delivery);
  void hand_out(const Delivery& delivery, const HookedMessage& message);
  void have_read(Reading reading, PlainRead read);
  void wake(PartitionId partition);
  void cancel_fetch(std::uint64_t number);

  std::uint64_t last_number_ = 0;
  std::map<std::uint64_t, Timer> timers_;
  std::vector<std::shared_ptr<void>> held_;

  std::deque<Sending> outbox_;
  bool is_sending_due_ = false;
  std::shared_ptr<Gate> in_gate_, out_gate_;
  std::uint64_t last_sent_ = 0;               ///< tells messages apart there
  std::map<PartitionId, Gathered> gathered_;  ///< what this turn appends
  mqtt::Acknowledger acknowledger_;
  std::deque<ext::Done> unacknowledged_;  ///< in its order

  struct Subscription {
    std::string filter;
    std::function<void(const ext::Record&)> each;
    Bytes whole = {};  ///< empty until it is made
  };
  std::map<std::uint64_t, std::shared_ptr<Subscription>> subscriptions_;
  /// A router has each filter of a session once, and tells by an identifier which have matched.
  struct Filter {
    std::uint32_t identifier = 0;
    std::set<std::uint64_t> subscriptions;
    bool is_linked = false;
  };
  std::map<std::string, Filter, std::less<>> filters_;
  std::map<std::uint32_t, const Filter*> by_identifier_;
  std::map<PartitionId, std::vector<Reading>> parked_;
  std::map<std::uint64_t, PartitionId> fetches_;  ///< that are neither answered nor cancelled
  std::uint64_t share_member_ = 0;                ///< Its number at the share link.
  std::optional<SharedMember> shared_member_;
  bool has_used_shards_ = false;
  std::shared_ptr<const void> lifetime_ = std::make_shared<char>();
};

/// The verbs of ext::Access, for the interfaces that have them.
template <class Interface>
class AgentFace : public Interface {
 public:
  explicit AgentFace(ExtensionAgent& agent) : agent_(agent) {}
  virtual ~AgentFace() = default;

  void publish(ext::Outgoing message, ext::Done then) final {
    agent_.send_message(ExtensionAgent::Way::by_name, std::move(message), std::move(then));
  }
  void append(ext::Outgoing record, ext::Done then) final {
    agent_.send_message(ExtensionAgent::Way::to_topic, std::move(record), std::move(then));
  }
  std::uint64_t subscribe(std::string filter, std::function<void(const ext::Record&)> each, ext::Done then) final {
    return agent_.subscribe(std::move(filter), std::move(each), std::move(then));
  }
  void read(std::string topic, std::int32_t partition, std::int64_t from, ext::Access::Read then) final {
    agent_.read_topic(std::move(topic), partition, Offset(from), [this, then](const auto& got) {
      agent_.run([&] { then(got->status, got->records, got->next.value); });
    });
  }
  std::int32_t partitions(std::string_view topic) final { return agent_.count_partitions(topic); }
  void create_topic(std::string name, std::int32_t count, ext::Done then) final {
    agent_.create_topic(name, count, then);
  }
  void create_queue(std::string name, std::vector<std::string> keys, ext::Done then) final {
    agent_.create_queue(name, keys, then);
  }
  std::uint64_t after(std::int64_t delay_ms, std::function<void()> work) final {
    return agent_.start_timer(delay_ms, [this, work = std::move(work)] { agent_.run(work); });
  }
  void cancel(std::uint64_t number) final { agent_.cancel(number); }
  void offload(std::function<void()> work, std::function<void()> then) final {
    // Not from within the extension's call: the thread that wakes up may take the core, and the call would seem slow.
    agent_.soon([this, work = std::move(work), then = std::move(then)] {
      agent_.loop().offload([owner = agent_.extension.shared_from_this(), work] { owner->attempt(work); },
                            agent_.guard([this, then] { agent_.run(then); }));
    });
  }
  std::int64_t now_us() const final { return agent_.loop().now_us(); }
  std::int64_t time_ms() const final { return agent_.loop().wall_clock().value; }
  std::uint64_t random() final { return agent_.loop().random(); }
  void log(std::string_view text) final { agent_.extension.say(log::Level::info, text); }
  void warn(std::string_view text) final { agent_.extension.say(log::Level::warning, text); }
  void hold(std::shared_ptr<void> object) final { agent_.hold(std::move(object)); }

 private:
  ExtensionAgent& agent_;
};

}  // namespace braid
