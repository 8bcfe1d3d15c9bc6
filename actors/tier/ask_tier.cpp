// Braid, Apache-2.0.
#include "actors/tier/ask_tier.hpp"

#include <fmt/format.h>

namespace braid::tier {

void ask_tier(Archive& archive, std::size_t loop, std::function<void(Tier&, Tier::Then)> work) {
  LogServices& services = *archive.loops[loop];
  const auto begin = [&](Tier::Then done) {
    services.loop.post([&services, work = std::move(work), done = std::move(done)] {
      Tier& tier = static_cast<Tier&>(*services.cold);
      tier.enter([&] { work(tier, done); });
    });
  };
  if (archive.stopping || !archive.environment.wait_for(begin, archive.stopping))
    throw StepFailed("the node is stopping");
}

std::int64_t now_ms_of(Archive& archive) {
  return look_at_tier(archive, 0, [](Tier& tier) { return tier.loop().now_ms(); });
}

std::vector<TierReply> call_shards(Archive& archive, std::vector<std::pair<ShardId, TierRequest>> requests) {
  static constexpr calls::Patience kPatience{.total_ms = 30'000};
  struct Calls {
    std::vector<std::pair<ShardId, TierRequest>> requests;
    std::vector<TierReply> replies = std::vector<TierReply>(requests.size());
    std::size_t missing = requests.size();
    std::optional<ShardId> silent = {};
  };
  if (requests.empty()) return {};
  const auto all = std::make_shared<Calls>(Calls{std::move(requests)});
  ask_tier(archive, 0, [all](Tier& tier, const Tier::Then& done) {
    for (std::size_t i = 0; i < all->requests.size(); ++i)
      calls::call(&tier, tier.services, {all->requests[i].first}, all->requests[i].second, kPatience,
                  [all, i, done](Result<TierReply, Errc> reply) {
                    if (reply)
                      all->replies[i] = std::move(*reply);
                    else
                      all->silent = all->requests[i].first;
                    if (--all->missing == 0) done();
                  });
  });
  if (all->silent) throw StepFailed(fmt::format("the leader of shard {} does not answer", all->silent->value));
  return std::move(all->replies);
}

std::vector<ShardId> all_shards(const Archive& archive) {
  std::vector<ShardId> shards;
  for (ShardId shard{0}; shard.value < archive.loops.front()->shard_homes.size(); ++shard.value)
    shards.push_back(shard);
  return shards;
}

std::optional<std::vector<Extent>> fetch_pack_table(Archive& archive, const std::string& store,
                                                    const objects::PackName& name, std::uint64_t bytes) {
  if (bytes < name.table_bytes) return std::nullopt;
  auto table = archive.stores.get({store}, key_of(name), bytes - name.table_bytes, name.table_bytes);
  if (!table && table.error().is_lost) return std::nullopt;
  return read_pack_table(needed(std::move(table), store), name, store, bytes);
}

void set_hold(Archive& archive, Hold hold, bool is_on) {
  ask_shards(archive, hold == kDamaged ? all_shards(archive) : std::vector{ShardId{0}}, SetHold{hold, is_on});
}

std::optional<ShardId> find_shard_of(Archive& archive, const objects::ObjectName& name) {
  return look_at_tier(archive, 0, [name](Tier& tier) -> std::optional<ShardId> {
    const TopicRef topic = tier.services.directory.find(name.topic);
    const PartitionPlacement* partition = topic ? topic->partition(name.partition) : nullptr;
    return partition ? std::optional(partition->shard) : std::nullopt;
  });
}

}  // namespace braid::tier
