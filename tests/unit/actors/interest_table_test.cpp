// Braid, Apache-2.0.
//
// The table of interest, against the plain matcher of codecs/mqtt/topic.hpp.
#include <catch2/catch.hpp>
#include <random>

#include "actors/log/interest/table.hpp"
#include "codecs/mqtt/topic.hpp"
#include "support/seed.hpp"

namespace braid::interest {
namespace {

constexpr std::uint64_t kInterestSeed = 7;
constexpr Owner kShardOwner{Owner::Kind::shard, 3}, kNodeOwner{Owner::Kind::node, 3};
using Outcome = Table::Outcome;
using Owners = std::vector<Owner>;
using FiltersByOwner = std::map<Owner, std::set<std::string>>;

std::vector<FilterKey> keys_of(std::initializer_list<std::string_view> filters) {
  std::vector<FilterKey> keys;
  for (const std::string_view filter : filters) keys.push_back(key_of_filter(filter, kInterestSeed));
  return keys;
}

/// Few different levels, so that matches are frequent. A deep topic begins with a long run of equal levels.
std::string random_topic(std::mt19937_64& random, std::size_t most_levels, bool is_filter, bool is_deep) {
  constexpr std::array<std::string_view, 6> levels{"a", "b", "", "$sys", "a level of more than sixteen bytes", "+"};
  std::string topic;
  for (int i = 0; is_deep && i < kMostLevels - 2; ++i) topic += "a/";
  for (std::size_t left = 1 + random() % most_levels; left > 0; --left) {
    const bool is_hash = is_filter && left == 1 && random() % 4 == 0;
    topic.append(is_hash ? "#" : levels[random() % (levels.size() - !is_filter)]).append(left > 1 ? "/" : "");
  }
  return topic.empty() ? "a" : topic;
}

Owners matching_owners(const FiltersByOwner& filters, std::string_view name) {
  Owners owners;
  for (const auto& [owner, its] : filters)
    if (std::ranges::any_of(its, [&](const std::string& each) { return mqtt::matches(each, name); }))
      owners.push_back(owner);
  return owners;
}

TEST_CASE("the table of interest misses no owner, and is exact while its shapes suffice") {
  const bool has_few_shapes = GENERATE(true, false);
  const std::size_t most_levels = has_few_shapes ? 3 : 6;
  std::mt19937_64 random(test_seed());
  const auto topic = [&](bool is_filter) {
    return random_topic(random, most_levels, is_filter, !has_few_shapes && random() % 8 == 0);
  };
  Table table(kInterestSeed);
  FiltersByOwner filters;
  std::map<Owner, std::uint64_t> numbers;
  std::vector<std::pair<std::shared_ptr<const Snapshot>, FiltersByOwner>> history;
  for (int round = 1; round <= 3000; ++round) {
    const Owner owner{static_cast<Owner::Kind>(random() % 2), static_cast<std::uint32_t>(random() % 40)};
    std::set<std::string>& own = filters[owner];
    Change change{owner, {1, ++numbers[owner]}, numbers[owner] == 1 || random() % 50 == 0};
    if (change.is_whole) own.clear();
    if (!own.empty() && random() % 2 == 0) {
      const auto gone = std::next(own.begin(), static_cast<std::ptrdiff_t>(random() % own.size()));
      change.removed = keys_of({own.extract(gone).value()});
    }
    if (const auto [added, is_new] = own.insert(topic(true)); is_new) change.added = keys_of({*added});
    REQUIRE(table.apply(change) == Outcome::applied);
    if (round % 300 == 0) history.emplace_back(table.publish(), filters);
  }
  // Earlier snapshots are checked only now, so this shows that later changes have left them alone.
  for (const auto& [snapshot, its_filters] : history) {
    REQUIRE(snapshot->shape_count() <= Table::kMostShapes + kMostPrefixLevels + 1);
    for (int i = 0; i < 200; ++i) {
      const std::string name = topic(false);
      const Owners wanted = matching_owners(its_filters, name), found = snapshot->find(name).owners;
      CAPTURE(name);
      REQUIRE((has_few_shapes ? found == wanted : std::ranges::includes(found, wanted)));
      REQUIRE(std::ranges::includes(snapshot->find_first_level(mqtt::first_level(name)).owners, wanted));
    }
  }
  for (const auto& [owner, own] : filters) {
    Change change{owner, {1, ++numbers[owner]}};
    for (const std::string& filter : own) change.removed.push_back(key_of_filter(filter, kInterestSeed));
    REQUIRE(table.apply(change) == Outcome::applied);
  }
  const auto emptied = table.publish();
  CHECK((emptied->shape_count() == 0 && emptied->find_first_level("a").owners.empty()));
}

TEST_CASE("a fleet's filters take under 16 bytes each, and a name leads to the one shard that wants it") {
  constexpr std::uint32_t kDevices = 200'000, kShards = 128;
  Table table(kInterestSeed);
  for (std::uint32_t shard = 0; shard < kShards; ++shard) {
    Change change{{Owner::Kind::shard, shard}, {1, 1}, true};
    for (std::uint32_t device = shard; device < kDevices; device += kShards)
      change.added.push_back(key_of_filter("devices/" + std::to_string(device) + "/commands/+", kInterestSeed));
    REQUIRE(table.apply(change) == Outcome::applied);
  }
  const auto snapshot = table.publish();
  CHECK(snapshot->memory_bytes() < 16 * kDevices);
  for (std::uint32_t device = 0; device < kDevices; device += 97)
    REQUIRE(snapshot->find("devices/" + std::to_string(device) + "/commands/reboot").owners ==
            Owners{{Owner::Kind::shard, device % kShards}});
  CHECK(snapshot->find("devices/7/readings/heat").owners.empty());
  CHECK(snapshot->find_first_level("orders").owners.empty());
}

TEST_CASE("an owner's changes of interest apply in order, and a gap or a new epoch needs its whole table") {
  Table table(kInterestSeed);
  CHECK(table.apply({kShardOwner, {4, 1}, false, keys_of({"a"})}) == Outcome::needs_whole);
  CHECK(table.apply({kShardOwner, {4, 1}, true, keys_of({"a"})}) == Outcome::applied);
  CHECK(table.apply({kShardOwner, {4, 1}, false, {}, keys_of({"a"})}) == Outcome::out_of_date);
  CHECK(table.apply({kShardOwner, {4, 3}, false, keys_of({"b"})}) == Outcome::needs_whole);
  CHECK(table.apply({kShardOwner, {5, 2}, false, keys_of({"b"})}) == Outcome::needs_whole);
  CHECK(table.publish()->find("a").owners == Owners{kShardOwner});
  CHECK(table.apply({kShardOwner, {5, 2}, true, keys_of({"b"})}) == Outcome::applied);
  CHECK(table.apply({kShardOwner, {4, 9}, true, keys_of({"a"})}) == Outcome::out_of_date);
  const auto snapshot = table.publish();
  CHECK((snapshot->find("a").owners.empty() && snapshot->find("b").owners == Owners{kShardOwner}));
}

TEST_CASE("the interest of a fenced incarnation ends, and its late changes do not bring it back") {
  Table table(kInterestSeed);
  for (const Owner owner : {kShardOwner, kNodeOwner})
    REQUIRE(table.apply({owner, {1, 1}, true, keys_of({"#"})}) == Outcome::applied);
  table.fence(NodeId{3}, 1);
  CHECK(table.apply({kNodeOwner, {1, 2}, true, keys_of({"#"})}) == Outcome::out_of_date);
  CHECK(table.publish()->find("a").owners == Owners{kShardOwner});
  CHECK(table.apply({kNodeOwner, {2, 1}, true, keys_of({"+"})}) == Outcome::applied);
  table.fence(NodeId{3}, 1);
  CHECK(table.publish()->find("a").owners == Owners{kShardOwner, kNodeOwner});
}

TEST_CASE("a missing table of interest holds up only the names that match its shard's summary") {
  Table table(kInterestSeed);
  Summary summary;
  const auto waits = [&](std::string_view name) {
    table.set_summary(ShardId{3}, summary);
    return table.publish()->find(name).must_wait;
  };
  CHECK_FALSE(waits("plant/1"));
  CHECK(summary.widen("plant/+"));
  CHECK_FALSE(summary.widen("plant/2/#"));
  for (std::size_t i = 1; i < Summary::kMostFirstLevels; ++i) REQUIRE(summary.widen(std::to_string(i)));
  CHECK((waits("plant/1") && !waits("orders")));
  CHECK(summary.widen(GENERATE("one/too/many", "+/status")));
  CHECK(waits("orders"));
  REQUIRE(table.apply({kShardOwner, {1, 1}, true}) == Outcome::applied);
  CHECK_FALSE(waits("orders"));
}

TEST_CASE("the hash of a filter is stable, and depends on the cluster's seed") {
  CHECK(key_of_filter("devices/+/commands", 1).exact.hash == 0x9e00ac25beeeb181u);
  CHECK(key_of_filter("devices/+/commands", 2).exact.hash != key_of_filter("devices/+/commands", 1).exact.hash);
}

}  // namespace
}  // namespace braid::interest
