// Braid, Apache-2.0.
//
// The verbs of an AMQP connection (access.hpp). Each needs what it needs in RabbitMQ; and where AMQP meets topics and
// MQTT, in streams and in amq.topic, their rules hold too.
#pragma once

#include "actors/access/access.hpp"
#include "actors/vhosts/services.hpp"
#include "actors/vhosts/stream_reader.hpp"
#include "actors/vhosts/traffic/publish_batches.hpp"

namespace braid::amqp {

template <class Worker>
using Granted = Result<const Worker*, TopologyError>;

/// The hosts of queues by their numbers, as one connection reaches them.
class QueueHosts {
 public:
  explicit QueueHosts(VhostServices& services) : services_(services) {}
  QueueAccess operator[](std::size_t number) const {
    return number == services_.local_host() ? QueueAccess(services_.local_queues) : services_.queue_access;
  }

 private:
  VhostServices& services_;
};

/// Where published messages go.
class PublishWays {
 public:
  /// Call it before a batch is sent to its targets.
  void prepare(SealedBatch& sealed) const;
  Interface<Answers<PublishToQueues, Published>> queue_host(std::size_t number) const { return hosts_[number]; }
  DelayActor delays() const { return services_.delay_proxy; }
  /// Whether a mandatory message reaches anybody.
  bool is_kept(std::string_view name) const { return services_.routes.topic_for(name, services_.directory) != nullptr; }
  bool is_wanted_elsewhere(std::string_view name) const { return services_.is_wanted_elsewhere(name); }
  bool may_be_wanted_by_services(std::string_view name) const { return services_.may_be_wanted_by_services(name); }
  Interface<Answers<FindSubscribers, SubscribersFound>> routers_of_service_host() const {
    return services_.queue_proxy;
  }
  const InterestTable& interest() const { return services_.interest; }
  Interface<Answers<FindSubscribers, SubscribersFound>> router(std::size_t loop) const {
    return services_.routers[loop];
  }

 private:
  friend class Access;
  explicit PublishWays(VhostServices& services) : services_(services), hosts_(services) {}

  VhostServices& services_;
  QueueHosts hosts_;
};

class Access final : public ConnectionAccess {
 public:
  Access(Caller caller, Services& services);

  /// For who may anything in it. A tenant's "/" is its own, which `request` then names.
  Granted<DefinitionsActor> open(OpenVhost& request);
  /// When that was answered; null: it is gone.
  std::shared_ptr<VhostView> opened() { return vhost_ = services_.amqp.find(vhost_name_); }
  bool may_stay() const;
  /// Counts the connection for its user and its opened virtual host, unless one of them has too many.
  Refusal admit_connection();
  /// Counts a new number of channels or sessions. An increase may be refused.
  Refusal count_channels(std::size_t channels);

  /// One for each request: another does not compile.
  Granted<DefinitionsActor> define(const DefineExchange& request);
  Granted<DefinitionsActor> define(const DropExchange& request);
  Granted<DefinitionsActor> define(const DefineBinding& request);
  Granted<DefinitionsActor> define(const DropBinding& request);
  Granted<DefinitionsActor> define(const DefineQueue& request);
  Granted<DefinitionsActor> define(const DropQueue& request);
  Granted<DefinitionsActor> define(const EmptyQueue& request);

  /// As the topology does, but by one way into each topic.
  Routed route(ExchangeNumber exchange, const Publication& publication);
  /// Leaves out the subscriptions whose filters reject the message.
  std::span<const QueueNumber> apply_subscription_filters(std::span<const QueueNumber> queues,
                                                          const MessageRecordEncoder::Publish& message,
                                                          const Publisher& publisher = {}) {
    if (!vhost_->has_subscription_filters()) return queues;
    return services_.subscription_matcher.select(services_, *vhost_, queues, message, publisher);
  }
  /// Before a message is routed (the first may route it too), and behind that. False, or null: `refusal` says why.
  bool allow_exchange(std::string_view exchange, std::string_view key, const BasicProperties& properties) {
    return is_unlimited() || check_exchange(exchange, key, properties);
  }
  const PublishWays* publish(const Publication& publication, const Routed& routed) {
    return is_unlimited() || check_routed(publication, routed) ? &ways_ : nullptr;
  }
  const TopologyError& refusal() const { return refusal_; }

  Granted<QueueHosts> consume(std::string_view queue);
  /// The topic that a queue of this name stands for; null when there is none that the client may know of.
  TopicRef find_stream(std::string_view queue) const;
  /// For a consumer of a stream, now and whenever rights have changed.
  bool allow_stream(std::string_view queue);
  StreamReader read_stream(std::string_view queue, StreamConsumer consumer);

  DeliveryUpkeep queue_host(std::size_t number) const { return ways_.hosts_[number]; }
  /// For direct replies to other nodes.
  Interface<Answers<PassReplies, RepliesPassed>> other_nodes() const { return services_.queue_proxy; }

  NodeId node() const { return NodeId{services_.settings.node_id}; }
  bool is_other_node(NodeId other) const { return other != node(); }
  ConnectionNumber connection(std::uint64_t actor_id) const { return connection_number({node(), actor_id}); }
  /// Then this node's definitions may be out of date, and nothing is to be routed.
  bool lacks_lease() const { return services_.lacks_quorum || services_.lacks_lease(); }
  bool is_cut_off() const { return services_.lacks_quorum || services_.cluster_interest.is_cut_off(); }
  /// On this node, or on one that leads queues.
  bool is_memory_short() const { return services_.budget.exceeded() || services_.follower->is_memory_short; }
  /// On a node that leads queues.
  bool is_disk_short() const { return services_.has_no_room_for_publishers() || services_.follower->is_disk_short; }

 private:
  Granted<DefinitionsActor> definitions_if(bool allowed) const;
  bool need(Verb verb, const Resource& resource, const security::Decision& decision);
  bool need(Verb verb, Kind kind, std::string_view name);
  bool need_key(Verb verb, std::string_view exchange, std::string_view key);
  bool need_topic(Verb verb, std::string_view queue);
  bool need_names(Verb verb, std::string_view filter);
  /// For an exchange that the broker will pass messages on to, dead or delayed ones too, which have no client to ask:
  /// so for every topic that it leads to, by whichever key.
  bool need_onward(std::string_view exchange);
  /// For a message that passes amq.topic.
  bool need_bridge(const Publication& publication);
  /// For the names that its keys stand for there.
  bool need_key_names(const Publication& publication);
  /// For a message that may die in one of these queues: where it keeps its keys up to amq.topic they choose the topic,
  /// and not who has set up the way. Routes.
  bool need_dead_ends(const Publication& publication, const Routed& routed);
  bool is_bridge(std::string_view exchange) const;
  bool is_stream(std::string_view queue) const;
  std::string topic_of(std::string_view queue) const;
  bool check_exchange(std::string_view exchange, std::string_view key, const BasicProperties& properties);
  /// `need_key`; and through the default exchange a key names a queue, whose deny wins.
  bool need_way(std::string_view exchange, std::string_view key);
  /// For the keys in "CC" and "BCC".
  bool need_further_ways(std::string_view exchange, const BasicProperties& properties);
  bool check_routed(const Publication& publication, const Routed& routed);

  VhostServices& services_;
  std::string vhost_name_;
  std::shared_ptr<VhostView> vhost_;
  PublishWays ways_{services_};
  DefinitionsActor definitions_;
  TopologyError refusal_;
  usage::Charge channels_;
  /// The last publish that was allowed; most are like the one before.
  struct {
    std::string exchange, key;
    std::pair<std::uint64_t, std::uint64_t> versions;  ///< of rights and virtual host
  } last_;
};

}  // namespace braid::amqp
