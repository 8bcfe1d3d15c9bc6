// Braid, Apache-2.0.
//
// What can be asked of a running broker over the admin port, as plain C++: routes know nothing of actors, and whoever
// implements this knows nothing of HTTP. Nothing waits: an answer comes by its callback, once, on the loop of whoever
// asked; whoever can't wait for ever sets a timer. Routes about messages, queues, groups and clients take many steps
// and share little: each of these is a task, which gets an actor of its own.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <variant>
#include <vector>

#include "actors/admin/pager.hpp"
#include "actors/log/health/report.hpp"
#include "actors/registry/registry.hpp"
#include "cluster/assignment.hpp"
#include "config/json.hpp"
#include "config/topic_settings.hpp"
#include "model/errors.hpp"
#include "model/ids.hpp"
#include "model/result.hpp"
#include "security/rights.hpp"

namespace braid {

struct AdminError {
  Errc code = Errc::none;
  std::string text;  ///< a sentence for the operator
};

struct NewTopicRequest {
  std::string name;
  std::optional<std::int32_t> partitions;  ///< none: the setting kafka.default_partitions
  TopicConfig config;
  std::string owner = {};  ///< As in Topic.
};

/// Of all partitions together.
struct TopicFigures {
  std::uint64_t records = 0, bytes = 0;
  std::uint64_t appended = 0;  ///< ever
};

struct TopicInfo {
  std::string name;
  TopicId id;
  std::int32_t partitions = 0;
  bool internal = false;
  TopicConfig config;  ///< what was set on the topic, not the defaults
  std::optional<TopicFigures> figures = {};
};

struct TopicPage {
  std::vector<TopicInfo> topics;
  std::uint64_t total = 0;
  std::optional<std::string> next;
  std::set<NodeId> unanswered = {};  ///< Some topics have no figures because of these nodes.
};

struct PartitionInfo {
  PartitionIndex index;
  Offset log_start;
  Offset end;  ///< the offset that the next record gets
  std::uint64_t bytes = 0;
};

struct TopicDescription {
  TopicInfo topic;
  std::vector<PartitionInfo> partitions;
  std::vector<TopicConfigEntry> settings;  ///< all of them, with the values in force
  /// The shard of each described partition.
  std::vector<ShardId> shards = {};
  std::map<ShardId, cluster::Assignment> assignments = {};  ///< of those shards
};

/// How far a consumer group is behind in a partition.
struct GroupLag {
  std::string group, topic;
  std::int32_t partition = 0;
  std::uint64_t records = 0;
  std::int64_t age_ms = 0;  ///< of the batch that it has to read next; 0 when there is none
  Offset committed{0};      ///< It is negative if the group has none here: then all records count as unread.
  Offset end{0};
  Timestamp committed_at{-1};  ///< It is negative if the time is not known.
};
/// There may be very many, which are not to be moved when there is one more.
using GroupLags = std::deque<GroupLag>;

/// One of AMQP's virtual hosts.
struct VhostInfo {
  std::string name;
  std::string description = {};
  std::vector<std::string> tags = {};
  std::string default_queue_type = "classic";
};

/// A policy of AMQP's queues and exchanges, in RabbitMQ's words.
struct PolicyInfo {
  using Value = Json;
  std::string vhost, name, pattern;
  std::string apply_to = "all";
  std::int32_t priority = 0;
  std::map<std::string, Value> definition;
  bool of_operator = false;  ///< an operator policy; each kind has names of its own
};

struct Policies {
  std::vector<std::string> vhosts;   ///< all there are, sorted
  std::vector<PolicyInfo> policies;  ///< of all of them, sorted
};

/// By name; nothing takes back what was set.
using SettingEdits = std::map<std::string, std::optional<std::string>>;

template <class T>
using AdminReply = std::function<void(Result<T, AdminError>)>;

class AdminCall;
struct AdminRequest;
struct AdminResponse;
/// A route that works on the node itself (call/call.hpp).
struct AdminTask {
  void (*begin)(AdminCall&);
  bool needs_services = false;  ///< Only the leader of shard 0 can answer it.
  bool is_upkeep = false;       ///< it is wanted most when the node cannot let clients in
  bool calls_leaders = false;   ///< It runs on any node, and reaches the shards as a client's session does.
};

class AdminApi {
 public:
  virtual ~AdminApi() = default;
  virtual void begin(AdminTask task, const AdminRequest& request, std::function<void(AdminResponse)> reply) = 0;
  virtual void create_topic(const NewTopicRequest& request, AdminReply<TopicInfo> reply) = 0;
  virtual void delete_topic(const std::string& name, AdminReply<std::monostate> reply) = 0;
  /// By name: those that `rights` may describe, under the names that they have for it.
  virtual void list_topics(const security::Rights& rights, const PageWish& wish, bool with_figures,
                           AdminReply<TopicPage> reply) = 0;
  virtual void describe_topic(const std::string& name, AdminReply<TopicDescription> reply) = 0;
  /// Of an MQTT name, and whether it is there.
  virtual std::pair<std::string, bool> topic_keeping(std::string_view name) = 0;
  /// AMQP's virtual hosts, by name.
  virtual void list_vhosts(AdminReply<std::vector<VhostInfo>> reply) = 0;
  /// Makes it, or changes what is said of it. True when there was none of that name.
  virtual void set_vhost(const VhostInfo& vhost, AdminReply<bool> reply) = 0;
  /// With all that is in it; false when there was none.
  virtual void delete_vhost(const std::string& name, AdminReply<bool> reply) = 0;
  virtual void list_policies(bool of_operator, AdminReply<Policies> reply) = 0;
  /// True when there was none of that name.
  virtual void set_policy(const PolicyInfo& policy, AdminReply<bool> reply) = 0;
  /// False when there was none.
  virtual void delete_policy(const std::string& vhost, const std::string& name, bool of_operator,
                             AdminReply<bool> reply) = 0;
  /// What AMQP's clients and operators have defined, in RabbitMQ's form: of one virtual host, or of all.
  virtual void export_definitions(const std::optional<std::string>& vhost, AdminReply<Json> reply) = 0;
  /// Defines what such an export has. What is there already stays; the answer names what was left out.
  virtual void import_definitions(std::shared_ptr<const Json> definitions, const std::optional<std::string>& vhost,
                                  AdminReply<std::vector<std::string>> reply) = 0;
  /// Read index: answers when this node has every change of the catalog that anybody was told of before.
  virtual void catch_up(AdminReply<std::monostate> reply) = 0;
  /// These six in the form of docs/cluster.md.
  virtual Json describe_cluster() = 0;
  virtual void remove_node(NodeId node, bool by_force, AdminReply<Json> reply) = 0;
  /// Answers when that has begun.
  virtual void drain_node(NodeId node, bool is_drained, AdminReply<Json> reply) = 0;
  /// A node that is alone becomes a cluster of one, which others reach at `host`; empty: as its settings say.
  virtual void make_join_token(const std::string& host, std::int64_t lifetime_ms, AdminReply<Json> reply) = 0;
  virtual Json list_settings() = 0;
  /// Returns true if this shared setting has that value.
  virtual bool has_setting(const std::string& name, const std::string& text) = 0;
  /// All or none. Log-in is not turned on without an administrator.
  virtual void change_settings(const SettingEdits& edits, bool has_administrator, AdminReply<Json> reply) = 0;
  virtual void ask_registry(AskRegistry request, AdminReply<RegistryAnswered> reply) = 0;

  virtual void probe(Probe probe, std::function<void(const HealthReport&)> reply) = 0;
  /// Takes note of all damage that is known; how much that was.
  virtual void accept_damage(AdminReply<std::size_t> reply) = 0;
  /// In Prometheus' text format.
  virtual void metrics(AdminReply<std::string> reply) = 0;
  /// Of one consumer group, or of all.
  virtual void measure_lag(const std::optional<std::string>& group, AdminReply<GroupLags> reply) = 0;
};

}  // namespace braid
