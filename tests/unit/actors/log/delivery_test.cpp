// Braid, Apache-2.0.
//
// To which nodes a leader sends a batch, and how a node recognises a batch that it has routed before.
#include <catch2/catch.hpp>

#include "actors/log/delivery/destinations.hpp"
#include "actors/log/delivery/offset_ranges.hpp"
#include "actors/log/delivery/routed_shards.hpp"
#include "actors/log/delivery/subscriber_shards.hpp"
#include "model/batch_builder.hpp"

namespace braid::delivery {
namespace {

struct SubscribedNodes {
  interest::Table table{1, {}, 16};
  interest::StoredSummaries summaries;
  const RouteTable routes{{}};
  Topic topic;

  SubscribedNodes() {
    topic.name = "plant";
    for (ShardId shard{0}; shard.value <= 16; ++shard.value) summaries[shard];
    table.set_summaries(summaries);
  }
  /// The node has clean sessions with these filters. With `shards` it has them for each of so many shards too.
  void announce(int node, std::initializer_list<std::string_view> filters, std::uint32_t shards = 0) {
    interest::Piece piece{.id = {1, 1, 1, 0}, .completed = {interest::Owner::of(NodeId{node})}};
    for (ShardId shard{0}; shard.value < shards; ++shard.value) {
      piece.opened.push_back({shard, LeaderEpoch{4}, 1});
      piece.completed.push_back(interest::Owner::of(shard));
    }
    for (const std::string_view filter : filters) {
      const interest::FilterKey key = interest::key_of_filter(filter, 1);
      piece.added.push_back({interest::Owner::of(NodeId{node}), key});
      for (ShardId shard{0}; shard.value < shards; ++shard.value)
        piece.added.push_back({interest::Owner::of(shard), key});
    }
    REQUIRE(table.apply(NodeId{node}, piece));
  }
  std::optional<std::set<int>> nodes_for(std::initializer_list<std::string_view> keys,
                                         std::optional<NodeId> routed_at = {}) {
    BatchBuilder builder;
    for (const std::string_view key : keys) builder.add(Timestamp{1}, key, "value");
    AppendBatch stored;
    stored.batch = builder.finish();
    stored.routed_at = routed_at;
    const auto snapshot = table.publish();
    const auto found = find_owners(*snapshot, routes, topic, stored);
    if (!found) return std::nullopt;
    std::set<int> nodes;
    for (const interest::Owner each : *found) nodes.insert(snapshot->destination_of(each).node.value);
    return nodes;
  }
};

TEST_CASE_METHOD(SubscribedNodes, "a batch goes once to each node that has a subscriber for one of its records") {
  announce(1, {"plant/+/heat", "plant/7/#"}, 16);
  announce(2, {"plant/8/speed"});
  announce(3, {"orders/#"});
  CHECK(nodes_for({"plant/7/heat", "plant/8/heat"}) == std::set{1});
  CHECK(nodes_for({"plant/7/heat", "plant/8/speed"}) == std::set{1, 2});
  CHECK(nodes_for({"plant/7/heat", "plant/8/speed"}, NodeId{1}) == std::set{2});
  CHECK(nodes_for({"plant/9/speed", "orders/1"}) == std::set<int>{});
  // A record whose key is no name of its topic has the topic's name.
  announce(4, {"plant"});
  CHECK(nodes_for({"orders/1"}) == std::set{4});
}

TEST_CASE_METHOD(SubscribedNodes, "a batch waits for a missing table only if that shard's summary has its topic") {
  const std::string_view filter = GENERATE("plant/1", "orders/1");
  const interest::Summary summary{false, {interest::key_of_filter(filter, 1).first_level}};
  summaries[ShardId{2}].summary = summary;
  table.set_summaries(summaries);
  CHECK(nodes_for({"plant/2"}).has_value() == (filter == "orders/1"));
}

ShardSet set_of(std::initializer_list<std::uint32_t> shards) {
  ShardSet set;
  for (const std::uint32_t shard : shards) set.insert(ShardId{shard});
  return set;
}

TEST_CASE("a node remembers for which shards it has routed an offset") {
  RoutedShards routed;
  routed.add(Offset{0}, Offset{10}, set_of({1, 100}));
  routed.add(Offset{10}, Offset{20}, set_of({1, 100}));
  routed.add(Offset{10}, Offset{20}, set_of({2}));
  CHECK(routed.size() == 2);
  CHECK(routed.at(Offset{0}) == set_of({1, 100}));
  CHECK(routed.at(Offset{10}) == set_of({1, 2, 100}));
  CHECK((routed.at(Offset{-1}).empty() && routed.at(Offset{20}).empty()));
}

TEST_CASE("a batch is admitted to the shards that are open in its life, and counts for those that have had it") {
  SubscriberShards shards;
  const auto staying = std::make_shared<ShardEpoch>(Leadership{}), moving = std::make_shared<ShardEpoch>(Leadership{});
  const std::vector<AddressedShard> wanted{{ShardId{1}, 5}, {ShardId{2}, 5}, {ShardId{3}, 5}, {ShardId{9}, 5}};
  const auto first = shards.open(wanted[0], staying);
  shards.open(wanted[1], moving);
  shards.open({ShardId{3}, 6}, staying);
  AdmissionRef admission = shards.admit(wanted);
  CHECK(admission->shards() == set_of({1, 2}));
  admission->note_moved();
  moving->end();
  CHECK(admission->served() == std::vector{ShardId{1}, ShardId{2}});
  admission->note_moved();
  CHECK(admission->served() == std::vector{ShardId{1}});
  first->intake = SubscriberShard::Intake::of_own_services;
  CHECK((shards.admit(wanted)->empty() && shards.admit(wanted, true)->shards() == set_of({1})));
  CHECK(first->admissions == 1);
  admission.reset();
  CHECK(first->admissions == 0);
}

TEST_CASE("routed offsets are remembered in any order, and only the oldest are forgotten") {
  OffsetRanges routed;
  routed.add(Offset{20}, Offset{30});
  routed.add(Offset{0}, Offset{10});
  for (const int offset : {-1, 0, 9, 10, 19, 20, 29, 30})
    CHECK(routed.contains(Offset{offset}) == (offset >= 0 && offset / 10 % 2 == 0));
  routed.add(Offset{10}, Offset{20});
  CHECK((routed.size() == 1 && routed.contains(Offset{15})));
  for (std::int64_t i = 0; i < std::int64_t{OffsetRanges::kMostRanges}; ++i)
    routed.add(Offset{100 + 2 * i}, Offset{101 + 2 * i});
  CHECK(routed.size() == OffsetRanges::kMostRanges);
  CHECK((!routed.contains(Offset{15}) && routed.contains(Offset{100})));
}

}  // namespace
}  // namespace braid::delivery
