// Braid, Apache-2.0.
//
// A shared object is deleted only on the word of all shards, and by at least one of them.
#include "actors/tier/census.hpp"

#include <catch2/catch.hpp>

#include "runtime/random.hpp"

namespace braid::tier {
namespace {

constexpr std::uint32_t kCensusShards = 6;
constexpr std::uint64_t kSectionBytes = 100;

objects::Extent section_of(ShardId shard) {
  objects::Extent extent;
  extent.partition = PartitionIndex(static_cast<std::int32_t>(shard.value));
  extent.store = "cold";
  extent.bytes = kSectionBytes;
  extent.pack = {{}, shard.value * kSectionBytes, kCensusShards * kSectionBytes};
  return extent;
}

/// Three nodes, whose shards each have a section of one pack.
struct PackCluster {
  std::map<NodeId, Inventory> nodes;
  std::vector<ShardLeader> leaders;
  std::vector<std::shared_ptr<ShardEpoch>> epochs{kCensusShards};
  std::vector<ObjectState> states{kCensusShards, ObjectState::live};
  AskedObject pack{"cold", section_of(ShardId{0}).object_key()};

  PackCluster() {
    for (ShardId shard{0}; shard.value < kCensusShards; ++shard.value) {
      leaders.push_back({NodeId{static_cast<std::int32_t>(shard.value % 3)}, LeaderEpoch{1}});
      attach(shard);
      leader_of(shard).note_loaded(shard, 0);
    }
  }

  Inventory& leader_of(ShardId shard) { return nodes[leaders[shard.value].node]; }

  void attach(ShardId shard) {
    epochs[shard.value] = std::make_shared<ShardEpoch>(Leadership{shard, leaders[shard.value].epoch});
    leader_of(shard).add_shard(epochs[shard.value]);
    leader_of(shard).note(section_of(shard), ObjectState::gone, states[shard.value]);
  }

  void detach(ShardId shard) {
    epochs[shard.value]->end();
    leader_of(shard).note(section_of(shard), states[shard.value], ObjectState::gone);
    leader_of(shard).remove_shard(shard);
  }

  void assign(ShardId shard, NodeId node) {
    leaders[shard.value] = {node, LeaderEpoch{leaders[shard.value].epoch.value + 1}};
  }

  void move(ShardId shard, NodeId node) {
    detach(shard);
    assign(shard, node);
    attach(shard);
    leader_of(shard).note_loaded(shard, 0);
  }

  void change(ShardId shard, ObjectState state) {
    leader_of(shard).note(section_of(shard), std::exchange(states[shard.value], state), state);
  }

  std::map<NodeId, NodeUses> ask() {
    std::map<NodeId, NodeUses> answers;
    for (auto& [id, inventory] : nodes) answers[id] = inventory.count_uses({pack}, 0);
    return answers;
  }

  std::optional<Census> count() { return add_up_uses(leaders, ask(), 1); }
};

TEST_CASE("a census needs the present leader of every shard", "[tier]") {
  PackCluster cluster;
  const ShardId shard{1};
  REQUIRE(cluster.count());
  CHECK(cluster.count()->objects[0].live_sections == kCensusShards);

  SECTION("a node is silent") {
    auto answers = cluster.ask();
    answers.erase(NodeId{2});
    CHECK_FALSE(add_up_uses(cluster.leaders, answers, 1));
  }
  SECTION("a leader has not heard of its successor") {
    cluster.assign(shard, NodeId{2});
    CHECK_FALSE(cluster.count());
  }
  SECTION("a leader has missed that the shard has been away") {
    cluster.assign(shard, NodeId{1});
    CHECK_FALSE(cluster.count());
  }
  SECTION("a leader has lost an election") {
    cluster.epochs[shard.value]->end();
    CHECK_FALSE(cluster.count());
  }
  SECTION("the new leader is still reading the manifest") {
    cluster.detach(shard);
    cluster.assign(shard, NodeId{2});
    cluster.attach(shard);
    CHECK_FALSE(cluster.count());
    cluster.leader_of(shard).note_loaded(shard, 2);
    REQUIRE(cluster.count());
    CHECK(cluster.count()->holds == 2);
  }
}

TEST_CASE("a pack is not dead while a node is writing it, even if the shard that names it has moved", "[tier]") {
  PackCluster cluster;
  const ShardId first{0};
  for (ShardId shard{0}; shard.value < kCensusShards; ++shard.value)
    cluster.change(shard, shard == first ? ObjectState::loose : ObjectState::gone);
  cluster.nodes[NodeId{0}].note_writing(section_of(first), true);
  cluster.move(first, NodeId{1});
  CHECK(judge_loose(cluster.pack, cluster.count().value().objects[0]) == Fate::wait);
  cluster.nodes[NodeId{0}].note_writing(section_of(first), false);
  CHECK(judge_loose(cluster.pack, cluster.count().value().objects[0]) == Fate::delete_object);
}

TEST_CASE("a pack is deleted when its last section has died, and no sooner, wherever the shards move", "[tier]") {
  for (std::uint64_t seed = 1; seed <= 500; ++seed) {
    CAPTURE(seed);
    Random random(seed);
    PackCluster cluster;
    bool is_deleted = false;
    while (std::ranges::count(cluster.states, ObjectState::gone) < std::ssize(cluster.states)) {
      const ShardId shard{static_cast<std::uint32_t>(random.next() % kCensusShards)};
      if (random.next() % 2 == 0) {
        cluster.move(shard, NodeId{static_cast<std::int32_t>(random.next() % 3)});
      } else if (cluster.states[shard.value] == ObjectState::live) {
        cluster.change(shard, ObjectState::loose);
      } else if (cluster.states[shard.value] == ObjectState::loose) {
        const Fate fate = judge_loose(cluster.pack, cluster.count().value().objects[0]);
        REQUIRE(fate != Fate::wait);
        is_deleted |= fate == Fate::delete_object;
        cluster.change(shard, ObjectState::gone);
      }
      REQUIRE_FALSE((is_deleted && std::ranges::count(cluster.states, ObjectState::live) > 0));
    }
    REQUIRE(is_deleted);
  }
}

TEST_CASE("a pack is rewritten for its dead sections, and not for those that other nodes use", "[tier]") {
  PackCluster cluster;
  Inventory& inventory = cluster.nodes[NodeId{0}];
  const auto is_chosen = [&] {
    for (const AskedObject& pack : inventory.list_uncounted(1, 10))
      inventory.note_counted(pack, cluster.count().value().objects[0].live_bytes, 0);
    return !inventory.choose({.object_bytes = kSectionBytes, .dead_for_ms = 1000}, 0).empty();
  };
  CHECK_FALSE(is_chosen());
  SECTION("most of it has died") {
    for (const std::uint32_t shard : {1, 2, 4, 5}) cluster.change(ShardId{shard}, ObjectState::loose);
    CHECK(is_chosen());
  }
  SECTION("another node has a section that must not stay") {
    cluster.change(ShardId{1}, ObjectState::loose);
    CHECK_FALSE(is_chosen());
    cluster.pack.is_unwanted = true;
    CHECK(judge_loose(cluster.pack, cluster.count().value().objects[0]) == Fate::wait);
    CHECK(is_chosen());
  }
}

}  // namespace
}  // namespace braid::tier
