// Braid, Apache-2.0.
//
// The verbs of a Kafka connection (access.hpp). Whatever is named is checked before it is looked for, so who is denied
// does not learn whether it exists.
#pragma once

#include "actors/access/access.hpp"
#include "actors/access/coordinator_calls.hpp"
#include "actors/access/kafka_services.hpp"
#include "actors/log/client_topics.hpp"
#include "actors/log/partition/look_at.hpp"

namespace braid::kafka {

/// See `Access::has_lost_second_copy`.
inline constexpr std::string_view kOneCopyOnly = "it is stored, but on fewer replicas than min.insync.replicas";

/// A partition of a topic that was opened.
class OpenPartition : public PartitionPlacement {
 public:
  OpenPartition() = default;
  template <class Self, class Request, class Done>
  void request(Self* self, Request request, Done done) const {
    client_->request(self, id, std::move(request), std::move(done));
  }

 private:
  friend class OpenTopic;
  OpenPartition(const PartitionPlacement& placement, PartitionClient* client)
      : PartitionPlacement(placement), client_(client) {}
  PartitionClient* client_ = nullptr;
};

/// False when it is denied or not there.
class OpenTopic {
 public:
  explicit operator bool() const { return topic_ != nullptr; }
  const Topic* operator->() const { return topic_.get(); }
  const Topic& operator*() const { return *topic_; }
  const TopicRef& ref() const { return topic_; }
  /// It is the whole topic, unless the topic was opened for its records.
  const Grant& grant() const { return grant_; }
  bool is_denied() const { return error_ == ErrorCode::topic_authorization_failed; }
  /// Why it is false, or has no such partition.
  ErrorCode error() const { return error_; }
  std::optional<OpenPartition> partition(std::int32_t index) const {
    const PartitionPlacement* found = topic_ ? topic_->partition(PartitionIndex{index}) : nullptr;
    return found ? std::optional(OpenPartition(*found, client_)) : std::nullopt;
  }

 private:
  friend class Access;
  TopicRef topic_;
  Grant grant_;
  PartitionClient* client_ = nullptr;
  ErrorCode error_ = ErrorCode::unknown_topic_or_partition;
};

/// All topics, of which only those come out that the client may describe. Any thread may look.
class TopicList {
 public:
  /// `visit(name as the client says it, topic)`
  template <class Visit>
  void for_each(Visit visit) const {
    for (const TopicRef& topic : all_)
      if (const auto said = name_within(rights_.principal().tenant, topic->name);
          said && rights_.decide(Verb::describe, {Kind::topic, *said}))
        visit(*said, topic);
  }
  /// Topics and partitions, at most.
  std::size_t things() const { return things_; }

 private:
  friend class Access;
  std::vector<TopicRef> all_;
  security::Rights rights_;
  std::size_t things_ = 0;
};

struct OpenGroup {
  std::string name;  ///< whole
  std::optional<GroupCoordinator> coordinator;
  ErrorCode error = ErrorCode::coordinator_not_available;  ///< when there is none
  bool is_denied() const { return error == ErrorCode::group_authorization_failed; }
};

struct OpenTransaction {
  std::string id;  ///< whole
  std::optional<TransactionCoordinator> coordinator = {};
  /// When there is none; invalid_producer_id_mapping while the cluster has never had a transactional producer.
  ErrorCode error = ErrorCode::invalid_producer_id_mapping;
  bool is_denied() const { return error == ErrorCode::transactional_id_authorization_failed; }
};

class Access final : public ConnectionAccess {
 public:
  Access(Caller caller, Services& services);
  using ConnectionAccess::quotas_for;
  /// For a user inside the broker, which cannot turn to another node: its partitions are reached by calls.
  void reach_all_leaders() { reaches_all_leaders_ = true; }

  /// For `read` and `write` the client needs the whole topic, since batches pass unopened.
  OpenTopic open_topic(Verb verb, std::string_view name) {
    return is_unlimited() ? opened(ClientTopics(services_.directory).find(name)) : open_limited(verb, name);
  }
  OpenTopic open_topic(Verb verb, const TopicId& id);
  /// For those who apply the result's grant to each record. `verb` is `replay` or `write`.
  OpenTopic open_records(Verb verb, std::string_view name);
  /// For a topic that belongs to a group, as RocketMQ's retry topics do. Whoever may read the group may use it, unless
  /// that is denied.
  OpenTopic open_topic_of_group(Verb verb, std::string_view group, std::string_view name);
  TopicList list_topics() const;
  /// Where the records wait that are delayed on their way to a topic that was opened for writing.
  const DelayActor& delays(const OpenTopic&) const { return services_.delay_proxy; }
  /// For the catalog. A name that is none stays as it is, and is refused there.
  std::string whole_topic(std::string_view name) const;
  /// What the client calls a topic that it has opened.
  std::string_view name_of(const Topic& topic) const { return name_within(tenant(), topic.name).value(); }

  struct Coordinator {
    NodeId node;
    bool is_available = true;
  };
  /// Of a group or a transactional id, by the name of the coordinators' topic.
  Coordinator find_coordinator(std::string_view topic, std::string_view key) const;

  OpenGroup open_group(Verb verb, std::string_view name);
  /// For the requests that are forwarded if another node coordinates the group (actors/groups/dispatcher.hpp).
  OpenGroup open_group_on_any_node(Verb verb, std::string_view name);
  /// A coordinator that is about to stop says NOT_COORDINATOR first, since kafkajs looks for another only when it is
  /// told to. It lets nobody join: who has just done so is not told again.
  OpenGroup open_group_to_join(std::string_view name);
  /// For a heartbeat or a commit. Only one is refused, and only on a connection from before: others come back while
  /// this node is still named, and librdkafka gives up a commit that is refused again and again.
  OpenGroup open_group_as_member(std::string_view name);
  /// Asks each coordinator, and calls `done(GroupsListed)` with what of its answer the client may describe.
  template <class Self, class Done>
  std::size_t list_groups(Self* self, Done done) {
    for (const GroupCoordinator& coordinator : services_.coordinators)
      ask(
          self, coordinator, ListGroups{},
          [this, done](GroupsListed& listed) {
            if (!is_unlimited()) keep_visible(listed);
            done(listed);
          },
          [done](const caf::error&) {
            done(GroupsListed{ErrorCode::coordinator_not_available, {}});
          });
    return services_.coordinators.size();
  }

  /// Whether a topic, as the client says it, is one that it may describe. Any thread may ask.
  MayDescribeRef topic_filter();

  /// What it is told when it wants to read a topic that it knows by its id, for the topic's whole name. Null when it
  /// may read all.
  std::function<ErrorCode(std::string_view)> read_refusals() const;

  OpenTransaction open_transaction(Verb verb, std::string_view id);
  /// For a producer that begins: `done(OpenTransaction)`, when the coordinators' topic is there.
  template <class Self, class Done>
  void begin_transactions(Self* self, std::string_view id, Done done) {
    const OpenTransaction open = open_transaction(Verb::write, id);
    if (open.coordinator || open.error != ErrorCode::invalid_producer_id_mapping) return done(open);
    const auto again = [this, whole = open.id, done] {
      done(find_transaction(whole, ErrorCode::coordinator_not_available));
    };
    ask(
        self, services_.catalog, create_transactions_topic(), [again](const TopicsApplied&) { again(); },
        [again](const caf::error&) { again(); });
  }
  CreateTopics create_transactions_topic() const;
  /// Asks each coordinator, and calls `done(TransactionsListed)` with all that it has: whole names, of which the client
  /// may be told those that its `rights()` let it describe.
  template <class Self, class Done>
  std::size_t list_transactions(Self* self, Done done) {
    for (const TransactionCoordinator& coordinator : services_.transaction_coordinators)
      ask(
          self, coordinator, ListTransactions{}, [done](TransactionsListed& listed) { done(std::move(listed)); },
          [done](const caf::error&) { done(TransactionsListed{ErrorCode::coordinator_not_available}); });
    return services_.transaction_coordinators.size();
  }
  /// Nothing unless it may alter the cluster, or act as one of its brokers.
  std::optional<Interface<Answers<WriteMarker, TransactionAnswer>>> write_markers();
  /// For those markers; null when there is none.
  TopicRef find_marked_topic(std::string_view name) const { return ClientTopics(services_.directory).find(name); }

  /// Null when that is denied.
  const CatalogActor* change(Verb verb, const Resource& resource) {
    return allow(verb, resource) ? &services_.catalog : nullptr;
  }
  /// For a topic that was opened with the verb of the change.
  const CatalogActor* change(const OpenTopic& topic) const { return topic ? &services_.catalog : nullptr; }
  const CatalogActor* create_topic(std::string_view name) { return change(Verb::create, {Kind::topic, name}); }
  ClientQuotasRef read_quotas() {
    return allow(Verb::describe_configs, kCluster) ? services_.directory.quotas() : nullptr;
  }
  /// Whole names. Of whatever is taken from it the client has to be allowed to describe the settings.
  const ResourceConfigsRef& resource_configs() const { return services_.directory.resources(); }
  /// By loop; none when the cluster may not be described.
  std::vector<Interface<Answers<MeasureLogs, LogsMeasured>>> measure_logs();
  /// False, and `done` is not called, for who may write nowhere (KIP-679).
  template <class Self>
  bool take_producer_id(Self* self, ProducerIds::Done done) {
    if (!rights().has_any(Verb::write, {Kind::topic}) && !allow(Verb::idempotent_write, kCluster)) return false;
    services_.producer_ids.take(self, services_.catalog, std::move(done));
    return true;
  }

  // What is nobody's secret.
  /// In a cluster that has a leader. `done` when the directory is up to date (read index), or after a second: clients
  /// find the messages without a majority, too.
  bool can_catch_up() const;
  void catch_up(std::function<void()> done);
  /// In a cluster. `done` when its rights are those that a majority knows of, or with why that cannot be told.
  void confirm_rights(cluster::MemberLink::Done done) { services_.read_barrier->wait(std::move(done)); }
  template <class Self>
  void unpark(Self* self, PartitionId partition) {
    services_.led_partitions.tell(self, partition, Unpark{self->id()});
  }
  /// Whoever leads the partition: `done(OffsetFound)` with its end.
  template <class Self, class Done>
  void look_at_end(Self* self, const OpenPartition& partition, Done done) {
    look_at(self, services_, partition.id, FindOffset{}, std::move(done));
  }
  LeaderEpoch leader_epoch(const PartitionPlacement& partition) const { return services_.leader_epoch(partition); }
  /// Null while the node is alone. These two for who may describe the cluster.
  std::shared_ptr<const cluster::MemberStatus> member_status() const { return services_.member->status(); }
  std::uint64_t catalog_version() const { return services_.directory.version(); }
  /// For who may alter the cluster, on a node that is in one. `done` on this loop.
  void direct(cluster::Direction direction, cluster::MemberLink::Done done);
  void remove_node(NodeId node, cluster::MemberLink::Done done);
  /// Whoever has logged in may tell of itself.
  const std::shared_ptr<ClientTelemetry>& telemetry() const { return services_.telemetry; }
  /// Counts a connection from there: how long it has to wait, or nothing when that is too long for it to be taken.
  std::optional<std::int64_t> count_connection_us(const std::string& ip) {
    return services_.quota_buckets->count_connection_us(*services_.directory.quotas(), ip, services_.loop.now_us());
  }
  /// Than its min.insync.replicas asks for, in any shard that this node leads; while it leads none, in any at all.
  bool has_fewer_in_sync(const Topic& topic) const;
  /// The same, but a shard that is kept apart answers for itself.
  bool has_fewer_in_sync(const Topic& topic, ShardId shard) const;
  /// Whether an append that has just succeeded may be on only one of two nodes, though the topic asks for more.
  bool has_lost_second_copy(const Topic& topic) const;
  bool leads(ShardId shard) const { return services_.is_leader_of(shard); }
  calls::RemoteCoordinators remote_coordinators() const { return calls::RemoteCoordinators(services_); }
  std::size_t loop_of(ShardId shard) const { return services_.loop_of(shard); }
  const std::shared_ptr<const ClusterSettings>& cluster_settings() const { return services_.directory.settings(); }
  /// Topics that were opened under the same number need not be opened again.
  std::uint64_t version() const { return services_.directory.version() + (is_unlimited() ? 0 : rights_version()); }

 private:
  OpenTopic opened(TopicRef topic, ErrorCode otherwise = ErrorCode::unknown_topic_or_partition) const {
    OpenTopic open;
    if (!topic) open.error_ = otherwise;
    open.topic_ = std::move(topic);
    open.client_ = reaches_all_leaders_ ? &services_.partitions : &services_.led_partitions;
    return open;
  }
  bool allow_whole(Verb verb, std::string_view topic);
  OpenTopic open_limited(Verb verb, std::string_view name);
  void keep_visible(GroupsListed& listed) const;
  OpenTransaction find_transaction(std::string whole, ErrorCode without_topic) const;
  bool is_node_leaving() const;

  KafkaServices& services_;
  bool reaches_all_leaders_ = false;
  bool is_owed_notice_ = !is_node_leaving();
  MayDescribeRef topic_filter_;
  std::uint64_t topic_filter_version_ = 0;  ///< of the rights
};

}  // namespace braid::kafka
