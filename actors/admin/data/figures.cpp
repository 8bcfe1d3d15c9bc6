// Braid, Apache-2.0.
#include "actors/admin/data/figures.hpp"

#include <fmt/format.h>

#include "actors/admin/call/group_facts.hpp"
#include "actors/admin/call/node_totals.hpp"
#include "actors/admin/group_lag.hpp"
#include "actors/admin/metrics_detail.hpp"
#include "actors/admin/node_admin.hpp"
#include "actors/admin/queues/queue_rows.hpp"
#include "actors/admin/topic_page.hpp"
#include "actors/metrics/gather.hpp"
#include "actors/metrics/prometheus_text.hpp"

namespace braid {
namespace {

/// What is gathered for one answer.
struct Gathered {
  struct Partition {
    TopicRef topic;
    std::int32_t index;
    AdminAgent::LogFigures log;
  };
  struct GroupOfTopic {
    std::string group, topic;
    std::uint64_t committed = 0, lag = 0;
  };
  std::deque<Partition> partitions;
  std::deque<TopicRef> topics;
  std::shared_ptr<QueueRows> queues = std::make_shared<QueueRows>();
  GroupLags lags;
  std::deque<GroupOfTopic> sums;
  std::deque<std::pair<std::string, std::uint64_t>> members;  ///< of groups
  NodeFigures node;
  LoopMetrics counted;
  std::string identity;
  NodeId node_id;
  std::shared_ptr<const cluster::Loans> loans;
  std::uint64_t replicas = 1, in_sync = 1, least_disk_bytes = 0;
  bool memory_is_short = false, disk_is_low = false;

  std::uint64_t replicas_of(std::size_t i) const {
    const cluster::ReplicaSet* set = loans->set_of(partitions[i].log.shard);
    return set ? set->wanted.size() : replicas;
  }
  std::uint64_t in_sync_of(std::size_t i) const {
    const cluster::ReplicaSet* set = loans->set_of(partitions[i].log.shard);
    return set ? std::min(set->found.in_sync.size(), set->wanted.size()) : in_sync;
  }
};

/// What a family has a sample for, and its labels.
struct Samples {
  std::string_view labels;
  std::size_t (*count)(const Gathered&);
  std::string (*labels_of)(const Gathered&, std::size_t);
};
std::string place_labels(std::string_view topic, std::int32_t partition) {
  return metric_label("topic", topic) + ',' + metric_label("partition", std::to_string(partition));
}
constexpr auto kOnce = [](const Gathered&) -> std::size_t { return 1; };
constexpr Samples kOfNode{"", kOnce, [](const Gathered&, std::size_t) { return std::string(); }};
constexpr Samples kOfAmqp{"protocol", kOnce,
                          [](const Gathered&, std::size_t) { return metric_label("protocol", "amqp091"); }};
constexpr Samples kOfIdentity{"rabbitmq_node, rabbitmq_cluster", kOnce,
                              [](const Gathered& it, std::size_t) { return it.identity; }};
constexpr Samples kOfTopic{"topic", [](const Gathered& it) { return it.topics.size(); },
                           [](const Gathered& it, std::size_t i) { return metric_label("topic", it.topics[i]->name); }};
constexpr Samples kOfPartition{"topic, partition", [](const Gathered& it) { return it.partitions.size(); },
                               [](const Gathered& it, std::size_t i) {
                                 return place_labels(it.partitions[i].topic->name, it.partitions[i].index);
                               }};
constexpr Samples kOfQueue{"vhost, queue", [](const Gathered& it) { return it.queues->size(); },
                           [](const Gathered& it, std::size_t i) {
                             return metric_label("vhost", (*it.queues)[i].vhost) + ',' +
                                    metric_label("queue", (*it.queues)[i].name);
                           }};
constexpr Samples kOfGroup{
    "consumergroup", [](const Gathered& it) { return it.members.size(); },
    [](const Gathered& it, std::size_t i) { return metric_label("consumergroup", it.members[i].first); }};
constexpr Samples kOfOffset{"consumergroup, topic, partition", [](const Gathered& it) { return it.lags.size(); },
                            [](const Gathered& it, std::size_t i) {
                              return metric_label("consumergroup", it.lags[i].group) + ',' +
                                     place_labels(it.lags[i].topic, it.lags[i].partition);
                            }};
constexpr Samples kOfSum{"consumergroup, topic", [](const Gathered& it) { return it.sums.size(); },
                         [](const Gathered& it, std::size_t i) {
                           return metric_label("consumergroup", it.sums[i].group) + ',' +
                                  metric_label("topic", it.sums[i].topic);
                         }};

/// A counter if its name says so.
struct Family {
  std::string_view name, meaning;
  const Samples& samples;
  std::uint64_t (*value)(const Gathered&, std::size_t);
};
#define BRAID_FIGURE(expression)                                            \
  []([[maybe_unused]] const Gathered& it, [[maybe_unused]] std::size_t i) { \
    return static_cast<std::uint64_t>(expression);                          \
  }

constexpr Family kOurPartitions[] = {
    {kFirstOffsetMetric.name, kFirstOffsetMetric.meaning, kOfPartition, BRAID_FIGURE(it.partitions[i].log.start.value)},
    {kNextOffsetMetric.name, kNextOffsetMetric.meaning, kOfPartition, BRAID_FIGURE(it.partitions[i].log.end.value)},
    {kPartitionBytesMetric.name, kPartitionBytesMetric.meaning, kOfPartition, BRAID_FIGURE(it.partitions[i].log.bytes)},
};

constexpr Family kOurQueues[] = {
    {"braid_queue_ready_messages", "Messages that are ready for delivery", kOfQueue,
     BRAID_FIGURE((*it.queues)[i].ready)},
    {"braid_queue_ready_bytes", "Size of the bodies of ready messages", kOfQueue,
     BRAID_FIGURE((*it.queues)[i].ready_bytes)},
    {"braid_queue_unacknowledged_messages", "Messages that are delivered but not yet acknowledged", kOfQueue,
     BRAID_FIGURE((*it.queues)[i].unacknowledged)},
    {"braid_queue_consumers", "Consumers of the queue", kOfQueue, BRAID_FIGURE((*it.queues)[i].consumers)},
    {"braid_queue_arrived_total", "Messages that the queue has received since it was declared", kOfQueue,
     BRAID_FIGURE((*it.queues)[i].arrived)},
};

constexpr Family kKafkaExporter[] = {
    {"kafka_brokers", "Reachable nodes", kOfNode, BRAID_FIGURE(it.node.nodes - it.node.nodes_unreachable)},
    {"kafka_topic_partitions", "Partitions of the topic", kOfTopic, BRAID_FIGURE(it.topics[i]->partitions.size())},
    {"kafka_topic_partition_current_offset", "Offset of the next record", kOfPartition,
     BRAID_FIGURE(it.partitions[i].log.end.value)},
    {"kafka_topic_partition_oldest_offset", "Offset of the oldest record", kOfPartition,
     BRAID_FIGURE(it.partitions[i].log.start.value)},
    {"kafka_topic_partition_leader", "ID of the leader node", kOfPartition,
     BRAID_FIGURE(it.loans->of(it.partitions[i].log.shard).leader.value)},
    {"kafka_topic_partition_replicas", "Replicas of the partition", kOfPartition, BRAID_FIGURE(it.replicas_of(i))},
    {"kafka_topic_partition_in_sync_replica", "In-sync replicas of the partition", kOfPartition,
     BRAID_FIGURE(it.in_sync_of(i))},
    {"kafka_topic_partition_under_replicated_partition", "1 while the partition is under-replicated", kOfPartition,
     BRAID_FIGURE(it.in_sync_of(i) < it.replicas_of(i))},
    {"kafka_consumergroup_members", "Members of the group", kOfGroup, BRAID_FIGURE(it.members[i].second)},
    {"kafka_consumergroup_current_offset", "Committed offset of the group", kOfOffset,
     BRAID_FIGURE(it.lags[i].committed.value)},
    {"kafka_consumergroup_current_offset_sum", "Sum of the group's committed offsets in a topic", kOfSum,
     BRAID_FIGURE(it.sums[i].committed)},
    {"kafka_consumergroup_lag", "Lag of the group, in records", kOfOffset, BRAID_FIGURE(it.lags[i].records)},
    {"kafka_consumergroup_lag_sum", "Sum of the group's lag in a topic", kOfSum, BRAID_FIGURE(it.sums[i].lag)},
};

constexpr Family kRabbitmq[] = {
    {"rabbitmq_identity_info", "Always 1; dashboards join with it", kOfIdentity, BRAID_FIGURE(1)},
    {"rabbitmq_connections", "AMQP connections", kOfNode, BRAID_FIGURE(it.counted.amqp_connections)},
    {"rabbitmq_channels", "Open channels", kOfNode, BRAID_FIGURE(it.counted.amqp_channels)},
    {"rabbitmq_consumers", "Consumers of queues and streams", kOfNode, BRAID_FIGURE(it.counted.amqp_consumers)},
    {"rabbitmq_queues", "Queues in all virtual hosts", kOfNode, BRAID_FIGURE(it.node.queues)},
    {"rabbitmq_process_resident_memory_bytes",
     "Memory that counts against the memory budget, not that of the whole process", kOfNode,
     BRAID_FIGURE(it.node.memory_used_bytes)},
    {"rabbitmq_resident_memory_limit_bytes", "The memory budget; above it, publishers are blocked", kOfNode,
     BRAID_FIGURE(it.node.memory_budget_bytes)},
    {"rabbitmq_disk_space_available_bytes", "Free space on the data volume", kOfNode,
     BRAID_FIGURE(it.node.disk_free_bytes)},
    {"rabbitmq_disk_space_available_limit_bytes", "The minimum free space; below it, publishers are blocked", kOfNode,
     BRAID_FIGURE(it.least_disk_bytes)},
    {"rabbitmq_alarms_memory_used_watermark", "1 while publishers are blocked by low memory", kOfNode,
     BRAID_FIGURE(it.memory_is_short)},
    {"rabbitmq_alarms_free_disk_space_watermark", "1 while publishers are blocked by low disk space", kOfNode,
     BRAID_FIGURE(it.disk_is_low)},
    {"rabbitmq_global_messages_received_total", "Published", kOfAmqp, BRAID_FIGURE(it.counted.amqp_published)},
    {"rabbitmq_global_messages_delivered_total", "Messages delivered to consumers", kOfAmqp,
     BRAID_FIGURE(it.counted.amqp_delivered)},
    {"rabbitmq_global_messages_redelivered_total", "Messages redelivered", kOfAmqp,
     BRAID_FIGURE(it.counted.amqp_redelivered)},
    {"rabbitmq_global_messages_acknowledged_total", "Messages acknowledged by consumers", kOfAmqp,
     BRAID_FIGURE(it.counted.amqp_acknowledged)},
    {"rabbitmq_global_messages_unroutable_dropped_total", "Messages dropped as unroutable", kOfAmqp,
     BRAID_FIGURE(it.counted.amqp_unroutable)},
    {"rabbitmq_global_messages_dead_lettered_rejected_total", "Messages dead-lettered because consumers rejected them",
     kOfNode, BRAID_FIGURE(it.counted.amqp_dead_rejected)},
    {"rabbitmq_global_messages_dead_lettered_expired_total", "Messages dead-lettered because they expired", kOfNode,
     BRAID_FIGURE(it.counted.amqp_dead_expired)},
    {"rabbitmq_global_messages_dead_lettered_maxlen_total", "Messages dead-lettered by a queue's length limit", kOfNode,
     BRAID_FIGURE(it.counted.amqp_dead_maxlen)},
    {"rabbitmq_global_messages_dead_lettered_delivery_limit_total", "Messages dead-lettered by the delivery limit",
     kOfNode, BRAID_FIGURE(it.counted.amqp_dead_delivery_limit)},
    {"rabbitmq_queue_messages", "Ready and unacknowledged messages", kOfQueue,
     BRAID_FIGURE((*it.queues)[i].ready + (*it.queues)[i].unacknowledged)},
    {"rabbitmq_queue_messages_ready", "Messages that are ready for delivery", kOfQueue,
     BRAID_FIGURE((*it.queues)[i].ready)},
    {"rabbitmq_queue_messages_ready_bytes", "Size of the bodies of ready messages", kOfQueue,
     BRAID_FIGURE((*it.queues)[i].ready_bytes)},
    {"rabbitmq_queue_messages_unacked", "Messages that are delivered but not yet acknowledged", kOfQueue,
     BRAID_FIGURE((*it.queues)[i].unacknowledged)},
    {"rabbitmq_queue_consumers", "Consumers of the queue", kOfQueue, BRAID_FIGURE((*it.queues)[i].consumers)},
};
#undef BRAID_FIGURE

void pour_families(AdminCall& call, std::span<const Family> families, const std::shared_ptr<const Gathered>& gathered) {
  call.pour(PrometheusText::kContentType,
            [families, gathered, writer = PrometheusText(), next = std::size_t{0}](std::string& text) mutable {
              const Family& family = families.front();
              if (next == 0)
                writer.family(family.name, family.name.ends_with("_total") ? "counter" : "gauge", family.meaning);
              const std::size_t count = family.samples.count(*gathered);
              if (next < count) writer.sample(family.value(*gathered, next), family.samples.labels_of(*gathered, next));
              text += writer.take();
              if (++next < count) return true;
              next = 0;
              families = families.subspan(1);
              return !families.empty();
            });
}

void gather_partitions(AdminCall& call, const std::shared_ptr<Gathered>& gathered, const AdminAgent::Then& done) {
  const auto measure_some = [&call, gathered](std::size_t part, const AdminAgent::Then& next) {
    const auto first = gathered->partitions.begin() + static_cast<std::ptrdiff_t>(part * AdminAgent::kPerStep);
    std::vector<AdminAgent::LogFigures> logs;
    for (auto at = first; at != gathered->partitions.end() && logs.size() < AdminAgent::kPerStep; ++at)
      logs.push_back(at->log);
    call.measure_logs(std::move(logs), [at = first, next](const std::vector<AdminAgent::LogFigures>& measured) mutable {
      for (const AdminAgent::LogFigures& log : measured) at++->log = log;
      next();
    });
  };
  const auto leave_out_unknown = [gathered] {
    std::erase_if(gathered->partitions, [](const Gathered::Partition& it) { return !it.log.is_known; });
  };
  walk_topics(
      &call, call.caller.rights(),
      [gathered](std::string_view, const TopicRef& topic) {
        gathered->topics.push_back(topic);
        std::int32_t index = 0;
        for (const PartitionPlacement& each : topic->partitions)
          gathered->partitions.push_back({topic, index++, {each.shard, each.id}});
      },
      [=, &call] {
        const std::size_t count = gathered->partitions.size();
        if (call.count_memory(count * sizeof(Gathered::Partition)))
          call.one_by_one(count / AdminAgent::kPerStep + 1, measure_some,
                          [=, &call] { call.elsewhere(leave_out_unknown, done); });
      });
}

void add_up_lags(Gathered& gathered, const security::Rights& rights) {
  std::erase_if(gathered.lags, [&](const GroupLag& lag) {
    return lag.committed.value < 0 || !rights.decide(Verb::describe, {Kind::topic, lag.topic});
  });
  for (const GroupLag& lag : gathered.lags) {
    if (gathered.sums.empty() || gathered.sums.back().group != lag.group || gathered.sums.back().topic != lag.topic)
      gathered.sums.push_back({lag.group, lag.topic});
    gathered.sums.back().committed += static_cast<std::uint64_t>(lag.committed.value);
    gathered.sums.back().lag += lag.records;
  }
}

void gather_groups(AdminCall& call, const std::shared_ptr<Gathered>& gathered, const AdminAgent::Then& done) {
  list_groups(&call, [=, &call](Result<GroupList, AdminError> found) {
    if (!found) return call.fail(found.error().code, found.error().text);
    const auto all = call.share<GroupList>(std::move(*found)), seen = call.share<GroupList>();
    const auto count_members = [=, &call](std::size_t i, const AdminAgent::Then& next) {
      const ListedGroup& group = (*all)[i];
      if (call.caller.rights().decide(Verb::describe, {Kind::group, group.group}).is_forbidden()) return next();
      seen->push_back(group);
      gathered->members.emplace_back(group.group, 0);
      if (group.state == GroupState::empty) return next();
      describe_group(call, group.group, [gathered, next](const GroupFacts& facts) {
        gathered->members.back().second = facts.members.size();
        next();
      });
    };
    call.one_by_one(all->size(), count_members, [=, &call] {
      measure_groups(&call, std::move(*seen), false, [=, &call](Result<GroupLags, AdminError> lags) {
        if (!lags) return call.fail(lags.error().code, lags.error().text);
        gathered->lags = std::move(*lags);
        call.elsewhere([gathered, rights = call.caller.rights()] { add_up_lags(*gathered, rights); }, done);
      });
    });
  });
}

std::shared_ptr<QueueRows> without_those_down(const AdminCall& call, std::shared_ptr<QueueRows> rows) {
  if (!call.unanswered.empty()) std::erase_if(*rows, [](const QueueRow& row) { return row.is_down; });
  return rows;
}

void add_families(std::string& page, std::span<const Family> families) {
  page += "\n| name | labels | meaning |\n|---|---|---|\n";
  for (const Family& family : families)
    page += fmt::format("| `{}` | {} | {} |\n", family.name, family.samples.labels, family.meaning);
}

}  // namespace

void figures_of_topics(AdminCall& call) {
  const auto gathered = call.share<Gathered>();
  gather_partitions(call, gathered, [&call, gathered] { pour_families(call, kOurPartitions, gathered); });
}

void figures_of_queues(AdminCall& call) {
  const auto gathered = call.share<Gathered>();
  const auto pour = [&call, gathered] { pour_families(call, kOurQueues, gathered); };
  const std::string name = call.given.text("queue");
  if (name == "*")
    return gather_queues(call, vhost_named(call), true, [=, &call](std::shared_ptr<QueueRows> rows) {
      gathered->queues = without_those_down(call, std::move(rows));
      pour();
    });
  find_vhosts(call, vhost_named(call).value_or("/"), [=, &call](const std::vector<VhostRef>& vhosts) {
    const auto place =
        allow_to_see(call, Kind::queue, vhosts[0]->name(), name) ? find_queue(call, *vhosts[0], name) : std::nullopt;
    if (!place) return;
    gathered->queues->push_back({vhosts[0]->name(), name, *place});
    describe_queues(call, gathered->queues, true, pour);
  });
}

void compatible_figures(AdminCall& call) {
  call.node.gather_figures(call.guard([&call](const NodeFigures& node) {
    const Services& services = call.services;
    const auto it = call.share<Gathered>();
    it->node = node;
    it->identity = metric_label("rabbitmq_node", node_name(services)) + ',' +
                   metric_label("rabbitmq_cluster", services.cluster_id);
    it->node_id = NodeId{services.settings.node_id};
    it->loans = services.loans;
    it->least_disk_bytes = services.disk_space->limit_bytes();
    it->memory_is_short = services.budget.exceeded();
    it->disk_is_low = services.disk_space->low();
    if (const auto status = services.member->status();
        status && status->default_set && !status->default_set->copies.empty()) {
      // Also a keeper that is being filled, which does not vote yet.
      it->replicas =
          std::max(status->default_set->copies.size(), status->wanted_copies() >= 3 ? status->wanted_copies() : 0);
      it->in_sync = status->default_set->in_sync.size();
    }
    if (call.given.text("as") == "kafka_exporter")
      return gather_partitions(
          call, it, [&call, it] { gather_groups(call, it, [&call, it] { pour_families(call, kKafkaExporter, it); }); });
    measure_all_nodes(call, [&call, it](const ClusterTotals& totals) {
      it->counted = totals.counted;
      gather_queues(call, std::nullopt, false, [&call, it](std::shared_ptr<QueueRows> rows) {
        it->queues = without_those_down(call, std::move(rows));
        pour_families(call, kRabbitmq, it);
      });
    });
  }));
}

std::string figures_reference() {
  std::string page =
      "\n"
      "## Queue metrics\n\n"
      "`GET /metrics/detail?queue=NAME`, or `?queue=*` for all. `&vhost=` selects the virtual host.\n";
  add_families(page, kOurQueues);
  page +=
      "\n"
      "## Compatible metric names\n\n"
      "These names let existing dashboards and alerts work. They cover the whole cluster, like the details of\n"
      "groups and queues above. Only the leader of shard 0 serves them, so that a scraper of all nodes counts nothing "
      "twice.\n\n"
      "`GET /metrics/compat?as=kafka_exporter`:\n";
  add_families(page, kKafkaExporter);
  page += "\n`GET /metrics/compat?as=rabbitmq`, with the per-queue names of RabbitMQ's Prometheus plugin:\n";
  add_families(page, kRabbitmq);
  return page;
}

}  // namespace braid
