// Braid, Apache-2.0.
#include "actors/admin/metrics_detail.hpp"

#include <string_view>

#include "actors/admin/data/figures.hpp"
#include "actors/admin/usage/quota_routes.hpp"
#include "actors/metrics/prometheus_text.hpp"

namespace braid {
namespace {

/// A gauge with a sample for each `Part`.
template <class Part>
struct DetailMetric {
  std::string_view name, text;
  void (*sample)(PrometheusText& text, const Part& part, std::string_view labels);
};

constexpr DetailMetric<PartitionInfo> kOfTopics[] = {
    {kFirstOffsetMetric.name, kFirstOffsetMetric.meaning,
     [](auto& text, const auto& part, auto labels) {
       text.sample(static_cast<std::uint64_t>(part.log_start.value), labels);
     }},
    {kNextOffsetMetric.name, kNextOffsetMetric.meaning,
     [](auto& text, const auto& part, auto labels) {
       text.sample(static_cast<std::uint64_t>(part.end.value), labels);
     }},
    {kPartitionBytesMetric.name, kPartitionBytesMetric.meaning,
     [](auto& text, const auto& part, auto labels) { text.sample(part.bytes, labels); }},
};

constexpr DetailMetric<GroupLag> kOfGroups[] = {
    {"braid_group_committed_offset", "The group's committed offset",
     [](auto& text, const auto& part, auto labels) {
       if (part.committed.value >= 0) text.sample(static_cast<std::uint64_t>(part.committed.value), labels);
     }},
    {"braid_group_lag_records",
     "The group's lag: records after its committed offset, or all if it has none in that partition",
     [](auto& text, const auto& part, auto labels) { text.sample(part.records, labels); }},
    {"braid_group_lag_seconds",
     "The age of the next batch that the group has to read, by its timestamp; 0 if there is none",
     [](auto& text, const auto& part, auto labels) {
       text.sample_seconds(static_cast<std::uint64_t>(part.age_ms) * 1'000'000, labels);
     }},
};

template <class Table, class Parts, class Labels>
std::string write_samples(const Table& table, const Parts& parts, Labels labels_of) {
  PrometheusText text;
  for (const auto& metric : table) {
    text.family(metric.name, "gauge", metric.text);
    for (const auto& part : parts) metric.sample(text, part, labels_of(part));
  }
  return text.take();
}

std::string partition_labels(std::string_view topic, std::int32_t partition) {
  return metric_label("topic", topic) + "," + metric_label("partition", std::to_string(partition));
}

template <class Table>
void add_rows(std::string& page, std::string_view query, const Table& table) {
  for (const auto& metric : table)
    page.append("| `")
        .append(metric.name)
        .append("` | ")
        .append(query)
        .append(" | ")
        .append(metric.text)
        .append(" |\n");
}

}  // namespace

std::string exposition(const TopicDescription& topic) {
  return write_samples(kOfTopics, topic.partitions, [&](const PartitionInfo& partition) {
    return partition_labels(topic.topic.name, partition.index.value);
  });
}

std::string exposition(const GroupLags& lags) {
  return write_samples(kOfGroups, lags, [](const GroupLag& lag) {
    return metric_label("group", lag.group) + "," + partition_labels(lag.topic, lag.partition);
  });
}

std::string detail_reference() {
  std::string page =
      "\n"
      "## Topic and consumer group metrics\n\n"
      "`GET /metrics/detail` with `?topic=NAME` or `?group=NAME`, or `*` for all. Each partition has its own gauge,\n"
      "with the labels `topic` and `partition`. Group metrics also have the label `group`.\n\n"
      "| name | parameter | meaning |\n"
      "|---|---|---|\n";
  add_rows(page, "`topic`", kOfTopics);
  add_rows(page, "`group`", kOfGroups);
  return page + tenant_metrics_reference() + figures_reference();
}

}  // namespace braid
