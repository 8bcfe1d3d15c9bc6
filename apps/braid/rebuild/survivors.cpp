// Braid, Apache-2.0.
#include "apps/braid/rebuild/survivors.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "apps/braid/files.hpp"
#include "apps/braid/rebuild/new_data_directory.hpp"
#include "apps/braid/rebuild/source_files.hpp"
#include "cluster/storage/log_file.hpp"
#include "cluster/storage/replica_files.hpp"
#include "cluster/storage/vote_file.hpp"

namespace braid::cli {
namespace {

Bytes read_if_present(const std::string& path) {
  return exists(path) ? Bytes::copy(read_input(path, 2 * cluster::max_image_bytes)) : Bytes();
}

/// Raft's order of logs, by term and then by index. A replica with holes is taken only if there is no other.
auto rank_of(const StoredReplica& replica) {
  return std::tuple(replica.is_whole(), replica.last(), !replica.has_damage);
}

/// An acknowledged entry is on a majority of the voters, so any other majority has it too. That also holds for the
/// entry that changes the voters, since they change one at a time.
bool has_all_acknowledged(const std::vector<Survivor>& survivors, ShardId shard, const StoredReplica& longest) {
  const auto has_survived = [&](raft::ReplicaId voter) {
    const auto survivor = std::ranges::find(survivors, voter.node, &Survivor::node);
    const StoredReplica* replica = survivor == survivors.end() ? nullptr : survivor->shards.find(shard);
    return replica && replica->is_whole() && replica->mark.incarnation == voter.incarnation;
  };
  return longest.is_whole() && longest.latest_members.has_majority(has_survived);
}

}  // namespace

Survivor open_survivor(const std::string& directory) {
  auto lock = lock_or_fail(directory);
  const auto votes = cluster::VoteFile::parse(read_if_present(directory + "/catalog.votes"));
  if (!votes || !votes->identity.charter)
    fail("'" + directory + "' is not the data directory of a cluster's node, or its catalog.votes is damaged");
  const cluster::LogContent log = cluster::LogFile::parse(read_if_present(directory + "/catalog.log"));
  if (cluster::needed_version(*votes, log) > cluster::protocol_version())
    fail("'" + directory + "' has been upgraded by a newer release of Braid; recover it with that release");
  const NodeId node = votes->identity.replica.node;
  return {directory,
          std::move(lock),
          node,
          *votes->identity.charter,
          log.entries.empty() ? log.base.snapshot.last : log.entries.back().position,
          StoredNode(fmt::format("node {} ({})", node.value, directory), find_journal_files(directory),
                     votes->identity.charter->shards)};
}

void check_same_cluster(const std::vector<Survivor>& survivors) {
  const Survivor& first = survivors.front();
  for (const Survivor& survivor : survivors) {
    if (survivor.charter.cluster_id != first.charter.cluster_id || survivor.charter.nonce != first.charter.nonce)
      fail(fmt::format("'{}' and '{}' belong to different clusters", first.directory, survivor.directory));
    if (const auto same = std::ranges::find(survivors, survivor.node, &Survivor::node); &*same != &survivor)
      fail(fmt::format("'{}' and '{}' both belong to node {}; name only the newer one", same->directory,
                       survivor.directory, survivor.node.value));
  }
}

RecoveryPlan plan_recovery(const std::vector<Survivor>& survivors) {
  RecoveryPlan plan;
  plan.catalog = &*std::ranges::max_element(survivors, {}, &Survivor::catalog_end);
  for (std::uint32_t number = 0; number < plan.catalog->charter.shards; ++number) {
    const ShardId shard(number);
    const Survivor* source = nullptr;
    const StoredReplica* longest = nullptr;
    for (const Survivor& survivor : survivors)
      if (const StoredReplica* replica = survivor.shards.find(shard);
          replica && (!longest || rank_of(*replica) > rank_of(*longest))) {
        source = &survivor;
        longest = replica;
      }
    if (!longest) {
      plan.lost.push_back(shard);
      continue;
    }
    plan.replicas.push_back(longest);
    ++plan.shards_taken[source];
    (has_all_acknowledged(survivors, shard, *longest) ? plan.complete : plan.maybe_truncated).push_back(shard);
  }
  return plan;
}

}  // namespace braid::cli
