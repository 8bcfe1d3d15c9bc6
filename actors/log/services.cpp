// Braid, Apache-2.0.
#include "actors/log/services.hpp"

#include "actors/log/calls/multiplexer.hpp"
#include "actors/log/delivery/destinations.hpp"
#include "actors/log/health/node_health.hpp"
#include "actors/log/reserved_offsets.hpp"
#include "cluster/shards/lane.hpp"
#include "persistence/queue/types.hpp"

namespace braid {

LogServices::LogServices(Loop& own_loop, std::size_t number_of_loops, const Settings& node_settings,
                         const RouteTable& route_table, MemoryBudget& memory_budget)
    : LoopServices(own_loop, number_of_loops, node_settings, memory_budget),
      routes(route_table),
      health(std::make_shared<NodeHealth>(number_of_loops)),
      multiplexer(std::make_unique<calls::Multiplexer>(*this)) {}

LogServices::~LogServices() = default;

LeaderEpoch LogServices::leader_epoch(const PartitionPlacement& partition) const {
  return std::max(partition.epoch, epoch_of(partition.shard));
}

NodeId LogServices::leader_of(ShardId shard) const {
  return loans->of(shard).leader;
}

LeaderEpoch LogServices::epoch_of(ShardId shard) const {
  return loans->of(shard).epoch;
}

bool LogServices::is_assigned_here(const ShardEpoch& own) const {
  return !own.is_over() && is_leader_of(own.shard) && own.epoch == epoch_of(own.shard);
}

void LogServices::open_shards(std::vector<Journal*> own_journals, std::vector<ShardHome> homes) {
  journals = std::move(own_journals);
  shard_homes = std::move(homes);
  state_shards = static_cast<std::uint32_t>(shard_homes.size());
  shard_logs.resize(shard_homes.size());
  for (std::uint32_t shard = 0; shard < shard_homes.size(); ++shard) {
    ShardHome& home = shard_homes[shard];
    if (home.loop != loop.index().value) {
      home.journal = nullptr;
      continue;
    }
    shard_logs[shard] = std::make_unique<ShardLog>(ShardId(shard), *home.journal);
    shard_lives.add(loop, {ShardId(shard), first_epoch});
  }
}

bool LogServices::is_replicated() const {
  return lane ? lane->is_replicated() : has_replicating_neighbour;
}

bool LogServices::has_partitions_of(ShardId shard) const {
  return lane ? lane->replica_of(shard).serves() : !is_in_cluster;
}

std::uint32_t LogServices::tenure_of(ShardId shard) const {
  return lane ? lane->replica_of(shard).tenure() : 0;
}

bool LogServices::serves(ShardId shard) const {
  return !lane || !lane->is_replicated() || lane->replica_of(shard).serves();
}

bool LogServices::lacks_lease() {
  return is_replicated() && !cluster_interest.leased_snapshot() && !cluster_interest.awaits_first_lease();
}

Errc LogServices::append_shared(Journal& journal, const SharedAppendRequest& request, AppendDone done) const {
  if (lane && lane->is_replicated()) return lane->append_shared(request, std::move(done));
  return journal.append_shared(request, std::move(done));
}

std::optional<ShardId> LogServices::find_shard(PartitionId partition) const {
  if (is_queue_partition(partition)) return shard_of(queue_of(partition));
  const auto place = directory.find_partition(owner_of_log(partition));
  if (!place) return std::nullopt;
  return place->topic->partition(place->index)->shard;
}

bool LogServices::is_wanted_elsewhere(std::string_view name) {
  if (!routes_across_nodes()) return false;
  const auto& snapshot = cluster_interest.leased_snapshot();
  if (!snapshot) return true;
  const interest::Interested found = snapshot->find(name);
  return found.must_wait || std::ranges::any_of(found.owners, [this](interest::Owner owner) {
           if (owner.kind == interest::Owner::Kind::node) return owner != interest::Owner::of(NodeId{settings.node_id});
           return ShardId{owner.id} != common_shard() && !subscriber_shards->is_open(ShardId{owner.id});
         });
}

bool LogServices::may_be_wanted_by_services(std::string_view name) {
  if (!routes_across_nodes() || subscriber_shards->is_open(common_shard())) return false;
  const auto& snapshot = cluster_interest.leased_snapshot();
  return !snapshot || std::ranges::count(snapshot->find(name).owners, interest::Owner::of(common_shard())) != 0;
}

bool LogServices::is_wanted_elsewhere(const Topic& topic) {
  if (!routes_across_nodes() || topic.internal) return false;
  const auto& snapshot = cluster_interest.leased_snapshot();
  if (!snapshot) return true;
  const auto found = delivery::find_owners(*snapshot, routes, topic, {});
  return !found || !found->empty();
}

LoopSet LogServices::interested_loops(const Topic& topic, bool has_names) const {
  if (topic.internal) return {};
  LoopSet result = interest.loops(topic.name);
  if (!routes.empty()) {
    std::vector<std::string_view> levels;
    bool wildcard = false;
    routes.first_levels(topic, has_names, levels, wildcard);
    if (wildcard) return interest.any();
    for (const auto level : levels) result |= interest.loops(level);
  }
  return result;
}

}  // namespace braid
