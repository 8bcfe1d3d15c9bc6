// Braid, Apache-2.0.
#include "apps/braid/rebuild/stored_node.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "apps/braid/exit_codes.hpp"
#include "cluster/shards/copy.hpp"

namespace braid::cli {
namespace {

/// A replica applies a log start or a drop only at its commit, and the commit reaches the disk late. So the entry may
/// have been acknowledged although the journal does not show its effect.
void apply_late_change(const cluster::ShardChange& change, std::map<PartitionId, offline::LogToCopy>& logs) {
  if (const auto* drop = std::get_if<cluster::DropLog>(&change)) logs.erase(drop->partition);
  if (const auto* starts = std::get_if<std::vector<LogStart>>(&change))
    for (const LogStart& start : *starts)
      if (const auto found = logs.find(start.partition); found != logs.end()) {
        offline::LogToCopy& log = found->second;
        log.start = std::max(log.start, start.offset);
        log.end = std::max(log.end, log.start);
      }
}

StoredReplica read_replica(offline::SourceJournal& source, ShardId shard) {
  Journal& journal = source.journal();
  StoredReplica replica;
  replica.journal = &source;
  replica.content.position = journal.shard_position(shard);
  replica.mark = cluster::decode_mark(replica.content.position.mark).value_or(cluster::ReplicaMark{});
  replica.latest_members = replica.mark.members;
  std::map<PartitionId, offline::LogToCopy> logs;
  for (const auto& [partition, start, end] : cluster::list_logs(journal, shard))
    logs[partition] = {partition, start, end};
  for (const ReplicatedEntry& stored : journal.take_tail(shard)) {
    const auto entry = std::holds_alternative<Bytes>(stored.content) ? cluster::from_journal(stored) : std::nullopt;
    if (!entry) continue;
    if (entry->members) replica.latest_members = *entry->members;
    if (const auto change = cluster::decode_change(entry->body)) apply_late_change(*change, logs);
  }
  for (const auto& [partition, log] : logs) {
    replica.content.logs.push_back(log);
    replica.bytes += journal.state(partition).bytes;
  }
  return replica;
}

}  // namespace

StoredNode::StoredNode(std::string name, const offline::SourceFiles& files, std::uint32_t shards)
    : name_(std::move(name)) {
  std::map<std::string, offline::SourceFiles> by_journal;
  for (const auto& file : files) by_journal[file.first.substr(0, file.first.rfind('/'))].insert(file);
  for (auto& [directory, own_files] : by_journal) {
    auto source = offline::SourceJournal::open(std::move(own_files), directory);
    if (!source) fail(fmt::format("cannot read {} of {}: {}", directory, name_, source.error()));
    for (const std::string& damage : (*source)->report().damages)
      damages_.push_back(fmt::format("{} of {} is damaged: {}", directory, name_, damage));
    add_replicas(*journals_.emplace_back(std::move(*source)), shards);
  }
}

void StoredNode::add_replicas(offline::SourceJournal& source, std::uint32_t shards) {
  std::set<ShardId> damaged;
  for (const DamagedRange& range : source.journal().damaged_ranges())
    damaged.insert(source.journal().state(range.partition).shard);
  for (std::uint32_t number = 0; number < shards; ++number) {
    const ShardId shard(number);
    StoredReplica replica = read_replica(source, shard);
    if (replica.content.logs.empty() && replica.last().index.value == 0) continue;
    replica.has_damage = damaged.contains(shard);
    // As at a node's start, a shard lives in the journal that has its records.
    if (!replicas_.contains(shard) || !replica.content.logs.empty()) replicas_[shard] = std::move(replica);
  }
}

const StoredReplica* StoredNode::find(ShardId shard) const {
  const auto found = replicas_.find(shard);
  return found == replicas_.end() ? nullptr : &found->second;
}

}  // namespace braid::cli
