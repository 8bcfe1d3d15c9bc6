// Braid, Apache-2.0.
//
// Virtual hosts, exchanges, queues by name and bindings: what a session can ask, and what it finds on its own loop.
//
// Every loop has a copy of all of it (`VhostDirectory`, in VhostServices): to route a publish, to find the queue of a
// consumer, or to answer a passive exchange.declare takes no message. Changes go to one actor of the node, which puts
// them in one order: it checks them as RabbitMQ does, asks the host of the queue where there is one, stores what is
// durable, tells every loop, and answers then. So whoever has the answer finds the change on any loop.
//
// A session awaits an answer before it goes on with the channel that asked; other channels need not wait.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <unordered_map>
#include <variant>
#include <vector>

#include "actors/queues/interface.hpp"
#include "actors/vhosts/topology/vhost.hpp"
#include "model/bytes.hpp"
#include "model/ids.hpp"
#include "model/usage/owner.hpp"
#include "runtime/spelling.hpp"

namespace braid {
struct VhostServices;
}

namespace braid::amqp {

/// The virtual host that is always there.
inline constexpr std::string_view default_vhost = "/";

/// The topic that a stream queue stands for: `orders` in "/", `dev.orders` in the virtual host "dev". A name
/// that no topic can have is changed: `app:orders` becomes `app_orders-` and a checksum.
std::string stream_topic(std::string_view vhost, std::string_view queue);

// -- what a loop knows ------------------------------------------------------------------------------------------------

/// What x-queue-type said. Classic and quorum queues differ in what they refuse, not in how they store. A stream is a
/// queue on the way to the topic of its name (actors/topic_bridge), and read there.
enum class QueueType : std::uint8_t { classic = 0, quorum = 1, stream = 2 };

class Policy;
struct PolicyRules;
struct SubscriptionFilter;
struct DefineVhost;
using PolicyMap = std::map<std::string, std::shared_ptr<const Policy>>;  ///< by name

/// What a queue's own arguments say of its dead letters.
struct DeadLetterArguments {
  std::optional<std::string> exchange, routing_key;
};

/// A queue as sessions see it without asking anybody.
struct QueuePlace {
  QueueId queue;                  ///< for QueueHost messages
  std::uint32_t loop = 0;         ///< whose host has it: `services.queue_host(loop)`
  std::uint8_t max_priority = 0;  ///< 0: priorities of messages mean nothing to it
  QueueType type = QueueType::classic;
  bool durable = true;
  bool auto_delete = false;
  bool single_active_consumer = false;
  ConnectionNumber exclusive_to = ConnectionNumber::none;
  std::int64_t consumer_timeout_ms = 0;           ///< its own (x-consumer-timeout); 0: it says nothing of it
  std::shared_ptr<const PolicyRules> rules = {};  ///< of its policies; null when it has none
  std::shared_ptr<const DeadLetterArguments> dead_letters = {};  ///< null when they say nothing
  std::shared_ptr<const usage::Charge> charge = {};  ///< For the user who declared it. Null if there was none.
  std::shared_ptr<const SubscriptionFilter> subscription = {};  ///< Null unless its arguments have one.

  bool usable_by(ConnectionNumber who) const { return exclusive_to == ConnectionNumber::none || exclusive_to == who; }
};

/// A connection is known by its node and the id of its session's actor.
inline ConnectionNumber connection_number(SessionAddress session) {
  const auto node = static_cast<std::uint64_t>(session.node.value) + 1;
  return session.actor == 0 ? ConnectionNumber::none : static_cast<ConnectionNumber>(session.actor ^ node << 32);
}

/// One virtual host as one loop knows it. Used on that loop only. A session holds it from connection.open on.
class VhostView {
 public:
  VhostView(std::string name, std::uint64_t seed) : topology_(std::make_unique<Vhost>(std::move(name), seed)) {}
  const std::string& name() const { return topology_->name(); }
  const DefineVhost& definition() const { return *definition_; }
  /// For routing and passive checks. Routing is not const only because it uses scratch memory; definitions are changed
  /// by nobody but the directory.
  Vhost& topology() { return *topology_; }
  const Vhost& topology() const { return *topology_; }
  /// Grows with every change: results of a route and numbers of exchanges are good as long as it stands.
  std::uint64_t version() const { return version_; }
  /// It is no more: connections that use it close with 320.
  bool deleted() const { return deleted_; }

  const QueuePlace& place(QueueNumber number) const { return places_[static_cast<std::uint32_t>(number)]; }
  /// Null when there is none of this name. Good until the next change.
  const QueuePlace* find_queue(std::string_view name) const {
    const auto number = topology_->find_queue(name);
    return number ? &place(*number) : nullptr;
  }
  /// Whether the dead letters of any queue go on under the keys that their publisher gave them.
  bool has_queue_keeping_keys() const { return queues_keeping_keys_ != 0; }
  bool has_subscription_filters() const { return subscription_filters_ != 0; }
  /// Returns the name of the stream queue that stands for this topic.
  std::optional<std::string_view> find_stream_of(std::string_view topic) const;
  /// `each(name, place)`
  template <class Each>
  void for_each_queue(Each&& each) const {
    for (std::uint32_t number = 0; number < places_.size(); ++number)
      if (places_[number].queue.value != 0)
        each(topology_->queue_name(static_cast<QueueNumber>(number)), places_[number]);
  }
  /// 404 in RabbitMQ's words.
  TopologyError no_queue(std::string_view name) const;
  /// 405 in RabbitMQ's words: another connection has the queue for itself.
  TopologyError locked(std::string_view name) const;
  Refusal check_access(std::string_view name, const QueuePlace& place, ConnectionNumber who) const;

  /// What they say of a queue is in its place. Only the definitions actor matches them.
  const PolicyMap& policies(bool of_operator = false) const { return policies_[of_operator ? 1 : 0]; }
  /// Grows with every change of them.
  std::uint64_t policies_version() const { return policies_version_; }
  /// Numbers of queues are below; not every one is in use.
  std::uint32_t queue_numbers() const { return static_cast<std::uint32_t>(places_.size()); }
  /// About what this loop has of it.
  std::size_t memory_bytes() const;

 private:
  friend class VhostDirectory;
  /// Adds a queue to the counts and the index below, or removes it.
  void index_queue(std::string_view queue, bool is_added);

  std::unique_ptr<Vhost> topology_;
  std::shared_ptr<const DefineVhost> definition_;
  std::vector<QueuePlace> places_;     ///< by QueueNumber
  std::array<PolicyMap, 2> policies_;  ///< those of operators are the second
  std::size_t queues_keeping_keys_ = 0;
  std::size_t subscription_filters_ = 0, subscription_filter_bytes_ = 0;
  std::map<std::string, std::string, std::less<>> streams_;  ///< The names of stream queues, by their topics.
  std::uint64_t version_ = 1, policies_version_ = 1;
  bool deleted_ = false;
};

struct DefinitionChange;

/// All virtual hosts as one loop knows them: `services.amqp`.
class VhostDirectory {
 public:
  explicit VhostDirectory(std::uint64_t seed);
  /// Null when there is none.
  std::shared_ptr<VhostView> find(std::string_view vhost) const;
  template <class Each>
  void for_each(Each&& each) const {
    for (const auto& [name, vhost] : vhosts_) each(*vhost);
  }
  /// The virtual host with a stream queue that stands for this topic; null when none was declared.
  const VhostView* stream_owner(std::string_view topic) const;

  /// By the definitions actor and its replicas only. The answer is the one that all loops give: that of the topology.
  Refusal apply(const DefinitionChange& change);
  /// The directory that changes go to. It is another one between BeginReplacement and FinishReplacement.
  VhostDirectory& newest() { return replacement_ ? *replacement_ : *this; }

 private:
  struct Hash {
    using is_transparent = void;
    std::size_t operator()(std::string_view text) const { return std::hash<std::string_view>{}(text); }
  };
  void finish_replacement();

  std::unique_ptr<VhostDirectory> replacement_;
  std::uint64_t seed_;
  std::unordered_map<std::string, std::shared_ptr<VhostView>, Hash, std::equal_to<>> vhosts_;
};

// -- what a session asks ----------------------------------------------------------------------------------------------

/// connection.open: the first thing that a session asks, since what is stored may not have been read yet. Refused with
/// 530 when there is no such virtual host; else `services.amqp.find` has it and all that is in it.
struct OpenVhost {
  std::string name;
  bool needs_all_stored = false;  ///< 541 while the catalog lacks any change: what is missing there may come back
};
/// exchange.declare without passive, which the session answers from its loop (Vhost::check_exchange).
struct DefineExchange {
  std::string vhost, name, type;
  bool durable = false, auto_delete = false, internal = false;
  Bytes arguments = {};  ///< the fields of a table that was checked, as Table takes them
};
struct DropExchange {
  std::string vhost, name;
  bool if_unused = false;
};
/// queue.bind and exchange.bind; an empty queue name was replaced by the session.
struct DefineBinding {
  std::string vhost;
  bool to_exchange = false;
  std::string source, destination, key;
  Bytes arguments = {};
  ConnectionNumber who = ConnectionNumber::none;
};
struct DropBinding {
  std::string vhost;
  bool to_exchange = false;
  std::string source, destination, key;
  Bytes arguments = {};
  ConnectionNumber who = ConnectionNumber::none;
};
/// What a policy is for.
enum class PolicyTarget : std::uint8_t {
  all = 0,
  queues = 1,
  classic_queues = 2,
  quorum_queues = 3,
  exchanges = 4,
  streams = 5
};
/// A policy, new or instead of one of the same name (policy.hpp). In force for what is there when it is answered.
/// Refused with 406 and a sentence when it makes no sense.
struct DefinePolicy {
  std::string vhost, name;
  std::string pattern;  ///< a regular expression that is looked for anywhere in a name
  PolicyTarget apply_to = PolicyTarget::all;
  std::int32_t priority = 0;  ///< the highest counts; of equals the first by name
  Bytes definition = {};      ///< the fields of a table
  bool of_operator = false;   ///< an operator policy: a limit to what other policies and arguments say
  /// False for one that was stored before policies applied to streams, so that an upgrade deletes no messages.
  bool covers_streams = true;
};
/// 404 when there is none.
struct DropPolicy {
  std::string vhost, name;
  bool of_operator = false;
};
/// Only for administration; sessions look them up. One that is there gets what else is said of it.
struct DefineVhost {
  std::string name;
  std::string description = {};
  std::vector<std::string> tags = {};
  /// Of queues that are declared without one, if they may be of it: durable, named, and nobody's own.
  QueueType default_queue_type = QueueType::classic;
  friend bool operator==(const DefineVhost&, const DefineVhost&) = default;
};
struct DropVhost {
  std::string name;
};
/// Reply code and text (`reply_text`), or nothing: done, on every loop.
struct Defined {
  Refusal refusal;
  bool was_there = true;  ///< false: DropExchange has found none, which counts as deleted
};

/// queue.declare, passive as well (its answer has counts). A name of "" is chosen here.
struct DefineQueue {
  std::string vhost, name;
  bool passive = false, durable = false, exclusive = false, auto_delete = false;
  Bytes arguments = {};
  QueueConsumer session = {};                 ///< the connection that asks; an exclusive queue goes when it ends
  bool from_export = false;                   ///< a broker may have named it
  std::string owner = {};                     ///< Who declares it (usage::Owner::key).
  std::optional<SessionAddress> remote = {};  ///< In place of `session`, if the request has come through a proxy.
};
struct QueueDefined {
  Refusal refusal;
  std::string name;
  QueueId queue;
  std::uint64_t messages = 0, consumers = 0;
  Bytes definition = {};  ///< a QueueDefinition
};
/// A queue that is not there counts as deleted. Consumers get ConsumerCancelled from its host.
struct DropQueue {
  std::string vhost, name;
  bool if_unused = false, if_empty = false;
  ConnectionNumber who = ConnectionNumber::none;
};
/// queue.purge
struct EmptyQueue {
  std::string vhost, name;
  ConnectionNumber who = ConnectionNumber::none;
};
/// Answer to DropQueue and EmptyQueue.
struct QueueDropped {
  Refusal refusal;
  std::uint64_t messages = 0;
  bool was_there = true;  ///< false: DropQueue has found none
};

/// One change as every loop applies it, in the one order.
struct AddQueue {
  std::string vhost, name;
  QueuePlace place;
};
struct RemoveQueue {
  std::string vhost, name;
};
/// What the policies of now say of a queue; null: nothing.
struct SetQueueRules {
  std::string vhost, name;
  std::shared_ptr<const PolicyRules> rules;
};
/// And of an exchange; "": nothing.
struct SetAlternateExchange {
  std::string vhost, name, alternate;
};
/// Some of the bindings go of a queue or an exchange that is about to go (Vhost::bindings_at_once).
struct TrimBindings {
  std::string vhost;
  bool of_exchange = false;
  std::string name;
};
/// The changes up to FinishReplacement build a new directory. Sessions use the old one until then.
struct BeginReplacement {};
struct FinishReplacement {};
struct DefinitionChange {
  std::variant<DefineVhost, DropVhost, DefineExchange, DropExchange, DefineBinding, DropBinding, AddQueue, RemoveQueue,
               DefinePolicy, DropPolicy, SetQueueRules, SetAlternateExchange, TrimBindings, BeginReplacement,
               FinishReplacement>
      what;
};

/// One per node: `services.amqp_definitions`.
using DefinitionsActor =
    Interface<Answers<OpenVhost, Defined>, Answers<DefineExchange, Defined>, Answers<DropExchange, Defined>,
              Answers<DefineBinding, Defined>, Answers<DropBinding, Defined>, Answers<DefineVhost, Defined>,
              Answers<DropVhost, Defined>, Answers<DefinePolicy, Defined>, Answers<DropPolicy, Defined>,
              Answers<DefineQueue, QueueDefined>, Answers<DropQueue, QueueDropped>, Answers<EmptyQueue, QueueDropped>,
              Takes<QueueGone>>;

}  // namespace braid::amqp

BRAID_MESSAGE(braid::amqp::OpenVhost)
BRAID_MESSAGE(braid::amqp::DefineExchange)
BRAID_MESSAGE(braid::amqp::DropExchange)
BRAID_MESSAGE(braid::amqp::DefineBinding)
BRAID_MESSAGE(braid::amqp::DropBinding)
BRAID_MESSAGE(braid::amqp::DefineVhost)
BRAID_MESSAGE(braid::amqp::DropVhost)
BRAID_MESSAGE(braid::amqp::DefinePolicy)
BRAID_MESSAGE(braid::amqp::DropPolicy)
BRAID_MESSAGE(braid::amqp::Defined)
BRAID_MESSAGE(braid::amqp::DefineQueue)
BRAID_MESSAGE(braid::amqp::QueueDefined)
BRAID_MESSAGE(braid::amqp::DropQueue)
BRAID_MESSAGE(braid::amqp::EmptyQueue)
BRAID_MESSAGE(braid::amqp::QueueDropped)
