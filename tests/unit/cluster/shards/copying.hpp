// Braid, Apache-2.0.
//
// Three keepers with one plain log, for the tests of copies and patches.
#pragma once

#include <catch2/catch.hpp>

#include "model/batch_builder.hpp"
#include "shard_world.hpp"
#include "support/seed.hpp"

namespace braid::cluster::test {

inline void submit_record(Keeper& at, PartitionId partition, std::size_t bytes, Durability durability,
                          AppendDone done) {
  ShardLog& log = at.logs.at(0);
  const Offset end = log.state(partition).end;
  BatchBuilder builder;
  builder.add(Timestamp(1), std::nullopt, std::string(bytes, 'x'));
  Bytes batch = builder.finish();
  stamp_batch(batch, end, LeaderEpoch(0));
  log.append({.partition = partition, .batch = batch, .base_offset = end, .last_offset = end, .durability = durability},
             std::move(done));
}

/// What `submit_record` writes at these offsets, as one batch.
inline Bytes records_as_one(Offset first, int count) {
  BatchBuilder builder;
  for (int i = 0; i < count; ++i) builder.add(Timestamp(1), std::nullopt, std::string(200, 'x'));
  Bytes batch = builder.finish();
  stamp_batch(batch, first, LeaderEpoch(0));
  return batch;
}

inline void damage_stored_batch(Keeper& keeper, const Bytes& batch) {
  SimDisk& disk = keeper.node.disk();
  std::size_t found = 0;
  for (const std::string& path : disk.paths()) {
    const std::string content = disk.content(path);
    for (std::size_t at = 0; (at = content.find(batch.view(), at)) != std::string::npos; ++found) {
      at += batch.size();
      disk.flip_bit(path, at - 1, 0);
    }
  }
  REQUIRE(found > 0);
}

struct Copying {
  static constexpr PartitionId partition{901};
  ShardWorld shards{{.seed = test_seed()}, 3, 1 << 10};  // so little history that who was away needs a copy

  Copying() { REQUIRE(shards.form()); }
  void append(int batches, Durability durability = Durability::sync) {
    int answered = 0;
    for (int i = 0; i < batches; ++i) {
      shards.on(shards.appointed(), [&] {
        submit_record(shards.appointed(), partition, 200, durability,
                      [&](Errc error) { answered += error == Errc::none; });
      });
      REQUIRE(shards.run_until([&] { return answered > i; }));
    }
  }
  void bring_back(Keeper& keeper) {
    shards.start(keeper);
    shards.run_for(1000);
    REQUIRE(shards.run_until([&] { return shards.is_whole(); }));
  }
  void come_to_rest() {
    shards.run_for(3000);
    REQUIRE(shards.run_until([&] { return shards.is_whole(); }));
  }
  void seal(Keeper& keeper) {
    come_to_rest();
    Journal& journal = *keeper.journal;
    shards.on(keeper, [&journal] { journal.rewritable_end(partition, true); });
    REQUIRE(shards.run_until([&] { return journal.rewritable_end(partition, false) == journal.state(partition).end; }));
  }
  void rewrite(Keeper& keeper, const RewriteRequest& request) {
    std::optional<Errc> result;
    shards.on(keeper, [&] { (void)keeper.journal->rewrite(request, [&](Errc error) { result = error; }); });
    REQUIRE(shards.run_until([&] { return result == Errc::none; }));
  }
};

}  // namespace braid::cluster::test
