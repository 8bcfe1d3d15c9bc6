// Braid, Apache-2.0.
//
// To which nodes a leader sends a batch, and how a node recognises a batch that it has routed before.
#include <catch2/catch.hpp>

#include "actors/log/delivery/destinations.hpp"
#include "actors/log/delivery/offset_ranges.hpp"
#include "model/batch_builder.hpp"

namespace braid::delivery {
namespace {

struct SubscribedNodes {
  interest::Table table{1, {}};
  const RouteTable routes{{}};
  Topic topic;

  SubscribedNodes() {
    topic.name = "plant";
    table.set_summaries(interest::StoredSummaries{});
  }
  /// The node has clean sessions with these filters. With `shards` it has them for each of so many shards too.
  void announce(int node, std::initializer_list<std::string_view> filters, std::uint32_t shards = 0) {
    interest::Piece piece{{1, 1, 1, 0}, {shards, LeaderEpoch{4}}, {}, {}, true};
    for (const std::string_view filter : filters) {
      const interest::FilterKey key = interest::key_of_filter(filter, 1);
      piece.added.push_back({interest::Owner::of(NodeId{node}), key});
      for (ShardId shard{0}; shard.value < shards; ++shard.value)
        piece.added.push_back({interest::Owner::of(shard), key});
    }
    REQUIRE(table.apply(NodeId{node}, piece));
  }
  std::optional<std::multiset<int>> nodes_for(std::initializer_list<std::string_view> keys,
                                              std::optional<NodeId> routed_at = {}) {
    BatchBuilder builder;
    for (const std::string_view key : keys) builder.add(Timestamp{1}, key, "value");
    AppendBatch stored;
    stored.batch = builder.finish();
    stored.routed_at = routed_at;
    const auto found = find_destinations(*table.publish(), routes, topic, stored);
    if (!found) return std::nullopt;
    std::multiset<int> nodes;
    for (const interest::Destination& each : *found) nodes.insert(each.node.value);
    return nodes;
  }
};

TEST_CASE_METHOD(SubscribedNodes, "a batch goes once to each node that has a subscriber for one of its records") {
  announce(1, {"plant/+/heat", "plant/7/#"}, 16);
  announce(2, {"plant/8/speed"});
  announce(3, {"orders/#"});
  CHECK(nodes_for({"plant/7/heat", "plant/8/heat"}) == std::multiset{1});
  CHECK(nodes_for({"plant/7/heat", "plant/8/speed"}) == std::multiset{1, 2});
  CHECK(nodes_for({"plant/7/heat", "plant/8/speed"}, NodeId{1}) == std::multiset{2});
  CHECK(nodes_for({"plant/9/speed", "orders/1"}) == std::multiset<int>{});
  // A record whose key is no name of its topic has the topic's name.
  announce(4, {"plant"});
  CHECK(nodes_for({"orders/1"}) == std::multiset{4});
}

TEST_CASE_METHOD(SubscribedNodes, "a batch waits for a missing table only if that shard's summary has its topic") {
  const std::string_view filter = GENERATE("plant/1", "orders/1");
  const interest::Summary summary{false, {interest::key_of_filter(filter, 1).first_level}};
  table.set_summaries(interest::StoredSummaries{LeaderEpoch{4}, {{ShardId{2}, summary}}});
  CHECK(nodes_for({"plant/2"}).has_value() == (filter == "orders/1"));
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
