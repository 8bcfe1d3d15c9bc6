// Braid, Apache-2.0.
#include <catch2/catch.hpp>
#include <map>
#include <random>
#include <set>

#include "persistence/journal/partition_table.hpp"
#include "support/seed.hpp"

using namespace braid;
using namespace braid::journal;

TEST_CASE("The table of partitions finds what is in it and nothing else") {
  std::mt19937_64 random(test_seed());
  PartitionTable table;
  std::map<std::uint64_t, std::uint32_t> expected;
  for (int step = 0; step < 200'000; ++step) {
    // Ids come in sequence, as the catalog gives them out, and go in any order.
    const std::uint64_t id = random() % 3000 + static_cast<std::uint64_t>(step) / 100;
    if (const auto known = expected.find(id); known != expected.end() && random() % 2) {
      table.erase(known->second);
      expected.erase(known);
    } else {
      const std::uint32_t row = table.find_or_insert(PartitionId(id), ShardId(1));
      const auto [at, fresh] = expected.emplace(id, row);
      REQUIRE(at->second == row);
    }
    REQUIRE(table.size() == expected.size());
  }
  for (std::uint64_t id = 0; id < 6000; ++id) {
    const auto known = expected.find(id);
    REQUIRE(table.find(PartitionId(id)) == (known == expected.end() ? PartitionTable::kNone : known->second));
  }
}

TEST_CASE("The table of partitions knows those of each shard, as they come and go") {
  std::mt19937_64 random(test_seed());
  PartitionTable table;
  std::map<ShardId, std::multiset<PartitionId>> expected;
  for (int step = 0; step < 5000; ++step) {
    const PartitionId partition(random() % 20);
    if (const std::uint32_t row = table.find(partition); row != PartitionTable::kNone) {
      expected[table[row].shard].erase(partition);
      table.erase(row);
    } else {
      const ShardId shard(static_cast<std::uint32_t>(random() % 4));
      table.find_or_insert(partition, shard);
      expected[shard].insert(partition);
    }
    for (const auto& [shard, partitions] : expected) {
      const std::vector<PartitionId> found = table.partitions_of(shard);
      REQUIRE(std::multiset<PartitionId>(found.begin(), found.end()) == partitions);
    }
  }
}
