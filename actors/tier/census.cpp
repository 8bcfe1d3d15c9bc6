// Braid, Apache-2.0.
#include "actors/tier/census.hpp"

#include "actors/tier/ask_tier.hpp"
#include "cluster/shards/loans.hpp"

namespace braid::tier {
namespace {

constexpr std::int64_t kCensusPatienceMs = 10'000, kShortestCensusPauseMs = 10, kLongestCensusPauseMs = 500;
constexpr calls::Patience kAskEachNodeOnce{3000, 0};

/// Each loop addresses the calls to its own shards, so each has to be up to date.
bool read_catalog_on_all_loops(Archive& archive) {
  for (std::size_t loop = 0; loop < archive.loops.size(); ++loop) {
    const auto has_read = std::make_shared<bool>(true);
    ask_tier(archive, loop, [has_read](Tier& tier, const Tier::Then& done) {
      if (!tier.services.is_replicated()) return done();
      tier.services.read_catalog([has_read, done](bool is_read) {
        *has_read = is_read;
        done();
      });
    });
    if (!*has_read) return false;
  }
  return true;
}

/// Returns none if they are not known.
std::vector<ShardLeader> find_leaders(Archive& archive) {
  if (!read_catalog_on_all_loops(archive)) return {};
  return look_at_tier(archive, 0, [](Tier& tier) {
    const LogServices& services = tier.services;
    std::vector<ShardLeader> leaders;
    for (ShardId shard{0}; shard.value < services.shard_homes.size(); ++shard.value) {
      if (services.leader_of(shard) == cluster::kNoLeader) return std::vector<ShardLeader>();
      leaders.push_back({services.leader_of(shard), services.epoch_of(shard)});
    }
    return leaders;
  });
}

/// Nodes that do not answer are left out.
std::map<NodeId, NodeUses> ask_leaders(Archive& archive, const std::vector<ShardLeader>& leaders,
                                       const std::vector<AskedObject>& objects) {
  std::set<NodeId> nodes;
  for (const ShardLeader& leader : leaders) nodes.insert(leader.node);
  const auto answers = std::make_shared<std::map<NodeId, NodeUses>>();
  if (nodes.empty()) return {};
  ask_tier(archive, 0, [nodes, answers, request = CountObjectUses{objects}](Tier& tier, const Tier::Then& done) {
    const auto missing = std::make_shared<std::size_t>(nodes.size());
    for (const NodeId node : nodes)
      calls::call(&tier, tier.services, {ShardId{0}, std::nullopt, node}, request, kAskEachNodeOnce,
                  [=](Result<NodeUses, Errc> uses) {
                    if (uses) (*answers)[node] = std::move(*uses);
                    if (--*missing == 0) done();
                  });
  });
  return std::move(*answers);
}

/// Calls `attempt` until it returns true.
void repeat_for_a_while(Archive& archive, const std::function<bool()>& attempt) {
  const std::int64_t until_ms = now_ms_of(archive) + kCensusPatienceMs;
  for (std::int64_t pause_ms = kShortestCensusPauseMs; !attempt();
       pause_ms = std::min(2 * pause_ms, kLongestCensusPauseMs)) {
    if (now_ms_of(archive) >= until_ms) throw StepFailed("a shard has no leader, or its leader does not answer");
    ask_tier(archive, 0, [pause_ms](Tier& tier, const Tier::Then& done) { tier.loop().after(pause_ms, done); });
  }
}

}  // namespace

std::vector<ShardLeader> confirm_leaders(Archive& archive) {
  std::vector<ShardLeader> leaders;
  repeat_for_a_while(archive, [&] {
    leaders = find_leaders(archive);
    return !leaders.empty();
  });
  return leaders;
}

std::optional<Census> add_up_uses(const std::vector<ShardLeader>& leaders, const std::map<NodeId, NodeUses>& answers,
                                  std::size_t count) {
  Census census{.objects = std::vector<ObjectUse>(count)};
  std::size_t counted_shards = 0;
  for (const auto& [node, uses] : answers) {
    if (uses.objects.size() != count) return std::nullopt;
    for (const auto& [shard, claim] : uses.shards) {
      if (shard.value >= leaders.size() || !claim.is_current) return std::nullopt;
      if (leaders[shard.value].node != node || leaders[shard.value].epoch != claim.epoch) return std::nullopt;
      census.holds |= claim.holds;
      ++counted_shards;
    }
    for (std::size_t i = 0; i < count; ++i) {
      census.objects[i].live_sections += uses.objects[i].live_sections;
      census.objects[i].live_bytes += uses.objects[i].live_bytes;
      census.objects[i].is_busy |= uses.objects[i].is_busy;
    }
  }
  if (leaders.empty() || counted_shards != leaders.size()) return std::nullopt;
  return census;
}

Census take_census(Archive& archive, const std::vector<AskedObject>& objects) {
  std::optional<Census> census;
  repeat_for_a_while(archive, [&] {
    const std::vector<ShardLeader> leaders = find_leaders(archive);
    census = add_up_uses(leaders, ask_leaders(archive, leaders, objects), objects.size());
    return census.has_value();
  });
  return std::move(*census);
}

Fate judge_loose(const AskedObject& asked, const ObjectUse& use) {
  if (use.is_busy) return Fate::wait;
  if (use.live_sections == 0) return Fate::delete_object;
  return asked.is_unwanted ? Fate::wait : Fate::forget;
}

}  // namespace braid::tier
