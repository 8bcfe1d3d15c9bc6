// Braid, Apache-2.0.
#include "actors/links/backlog.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "actors/links/lag_report.hpp"
#include "model/record_batch.hpp"
#include "security/crypto.hpp"

namespace braid::links {
namespace {

/// The pause between two measurements grows with the partitions that have been asked.
constexpr std::int64_t kPauseMs = 400, kPauseForPartitionMs = 10;

void add_partition(TopicStatus& status, const PartitionProgress& it, Timestamp now) {
  const std::int64_t records = it.is_caught_up ? 0 : it.log_end - std::max(it.acknowledged, it.log_start);
  if (records > 0) {
    status.lag_records += records;
    const double share = static_cast<double>(records) / static_cast<double>(it.log_end - it.log_start);
    status.lag_bytes += static_cast<std::int64_t>(share * static_cast<double>(it.log_bytes));
    if (it.oldest_ms >= 0) status.lag_ms = std::max(status.lag_ms, now.value - it.oldest_ms);
  }
  // The sender counts a gap when it comes to it, which may be long after retention has made it.
  const std::int64_t gap = it.acknowledged < 0 ? 0 : it.log_start - std::max(it.acknowledged, it.sent);
  status.lost += it.lost + std::max<std::int64_t>(gap, 0);
  status.rejected += it.rejected;
  if (status.error.empty()) status.error = it.error;
}

}  // namespace

std::shared_ptr<Backlog> Backlog::continued(std::vector<Flow> flows, bool starts_at_end) const {
  auto next = std::make_shared<Backlog>(std::move(flows), starts_at_end);
  for (const Flow& flow : next->flows_) {
    const auto found = topics_.find(flow.source);
    if (found == topics_.end()) continue;
    // The link may lead to another receiver now.
    for (PartitionProgress& each : next->topics_.insert(*found).first->second.partitions) {
      each.is_confirmed = each.is_caught_up = false;
      each.error.clear();
    }
  }
  return next;
}

TopicProgress& Backlog::follow(const std::string& source, const kafka::OpenTopic& topic) {
  TopicProgress& progress = topics_[source];
  progress.error = topic               ? ""
                   : topic.is_denied() ? fmt::format("no ACL allows reading the topic '{}'", source)
                                       : fmt::format("the topic '{}' does not exist", source);
  if (topic && topic->id == progress.id) {
    progress.partitions.resize(std::max(progress.partitions.size(), topic->partitions.size()));
  } else if (topic || !topic.is_denied()) {
    progress.id = topic ? topic->id : TopicId();
    progress.partitions.resize(std::max(progress.partitions.size(), topic ? topic->partitions.size() : 0));
    for (PartitionProgress& each : progress.partitions) {
      PartitionProgress fresh;
      fresh.lost = each.lost;
      fresh.rejected = each.rejected;
      each = std::move(fresh);
    }
  }
  return progress;
}

PartitionProgress* Backlog::find(const std::string& source, const TopicId& id, std::int32_t partition) {
  const auto found = topics_.find(source);
  if (found == topics_.end() || found->second.id != id || partition >= std::ssize(found->second.partitions))
    return nullptr;
  return &found->second.partitions[static_cast<std::size_t>(partition)];
}

void Backlog::measure(PinnedBase& self, kafka::Access& access) {
  if (open_requests_ != 0 || self.loop().now_ms() < next_measure_ms_) return;
  std::size_t asked = 0;
  for (const Flow& flow : flows_) {
    // The sender's own check audits a denial, and this one would repeat that every second.
    if (!access.grant(Verb::replay, flow.source)) continue;
    const kafka::OpenTopic topic = access.open_records(Verb::replay, flow.source);
    const TopicProgress& progress = follow(flow.source, topic);
    for (std::int32_t i = 0; topic && i < std::ssize(topic->partitions) && asked < kMaxStreams; ++i) {
      if (progress.partitions[static_cast<std::size_t>(i)].is_caught_up) continue;
      ++asked;
      measure_partition(self, {flow.source, topic->id, i, *topic.partition(i)});
    }
  }
  next_measure_ms_ = self.loop().now_ms() + kPauseMs + static_cast<std::int64_t>(asked) * kPauseForPartitionMs;
}

void Backlog::measure_partition(PinnedBase& self, const Place& place) {
  ++open_requests_;
  place.partition.request(&self, DescribeLog{},
                          [this, alive = shared_from_this(), &self, place](const LogDescription& log) {
                            --open_requests_;
                            PartitionProgress* const it = find(place.source, place.topic, place.index);
                            if (!it || log.error != Errc::none) return;
                            it->log_start = log.log_start.value;
                            it->log_end = log.high_watermark.value;
                            it->log_bytes = static_cast<std::int64_t>(log.bytes);
                            if (it->acknowledged < 0) it->acknowledged = starts_at_end_ ? it->log_end : it->log_start;
                            if (!it->is_confirmed) it->acknowledged = std::min(it->acknowledged, it->log_end);
                            const std::int64_t oldest = std::max(it->acknowledged, it->log_start);
                            if (oldest >= it->log_end) it->oldest_ms = it->oldest_offset = -1;
                            if (oldest < it->log_end && oldest != it->oldest_offset) find_oldest(self, place, oldest);
                          });
}

void Backlog::find_oldest(PinnedBase& self, const Place& place, std::int64_t offset) {
  ++open_requests_;
  place.partition.request(&self, ReadBatches{.from = Offset(offset), .max_bytes = 1},
                          [this, alive = shared_from_this(), place, offset](const BatchesRead& read) {
                            --open_requests_;
                            PartitionProgress* const it = find(place.source, place.topic, place.index);
                            if (!it || read.batches.empty()) return;
                            const auto header = read_batch_header(read.batches.front());
                            if (!header) return;
                            it->oldest_offset = offset;
                            it->oldest_ms = header->max_timestamp.value;
                          });
}

std::vector<TopicStatus> Backlog::status(Timestamp now) const {
  std::vector<TopicStatus> all;
  for (const Flow& flow : flows_) {
    TopicStatus& status = all.emplace_back(TopicStatus{flow.source});
    const auto found = topics_.find(flow.source);
    if (found == topics_.end()) continue;
    status.resets = found->second.resets;
    status.error = found->second.error;
    for (const PartitionProgress& each : found->second.partitions) add_partition(status, each, now);
    if (!found->second.error.empty()) status.lag_records = status.lag_bytes = -1;
  }
  return all;
}

Json::Object Backlog::to_stored() const {
  Json::Array topics;
  for (const auto& [source, topic] : topics_) {
    Json::Array partitions;
    for (const PartitionProgress& each : topic.partitions)
      partitions.emplace_back(
          Json::Object{{"at", each.acknowledged}, {"lost", each.lost}, {"rejected", each.rejected}});
    const std::string id = security::to_base64(std::string(topic.id.bytes.begin(), topic.id.bytes.end()));
    topics.emplace_back(Json::Object{{"name", source}, {"id", id}, {"partitions", std::move(partitions)}});
  }
  return Json::Object{{"topics", std::move(topics)}};
}

void Backlog::restore(const Json& stored) {
  for (const Json& each : stored.items("topics")) {
    TopicProgress& topic = topics_[each.text("name")];
    const std::string id = security::from_base64(each.text("id")).value_or("");
    if (id.size() == topic.id.bytes.size()) std::ranges::copy(id, topic.id.bytes.begin());
    for (const Json& partition : each.items("partitions")) {
      PartitionProgress& progress = topic.partitions.emplace_back();
      progress.acknowledged = integer_of(partition, "at");
      progress.lost = integer_of(partition, "lost");
      progress.rejected = integer_of(partition, "rejected");
    }
  }
}

}  // namespace braid::links
