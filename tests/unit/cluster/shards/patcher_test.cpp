// Braid, Apache-2.0.
//
// A batch that cannot be read comes from whichever replica has it, and nothing else is touched.
#include "copying.hpp"
#include "model/transaction_marker.hpp"

namespace braid::cluster::test {
namespace {

struct Patching : Copying {
  Keeper &leader = shards.keepers[0], &second = shards.keepers[1], &third = shards.keepers[2];
  LogContent whole;

  Patching() {
    append(150);  // the first ones are out of the cache
    come_to_rest();
    whole = shards.read(leader, partition).value();
    shards.tally.clear();
  }
  /// As a scrubber would find it.
  void spoil(Keeper& keeper, std::int64_t offset) {
    damage_stored_batch(keeper, records_as_one(Offset(offset), 1));
    meet(keeper, offset);
  }
  void meet(Keeper& keeper, std::int64_t offset) {
    shards.on(keeper, [&keeper, offset] {
      keeper.journal->read({partition, Offset(offset), Offset(offset + 1)},
                           [](const ReadResult& read) { CHECK(read.error == Errc::damaged); });
    });
  }
};

}  // namespace

TEST_CASE_METHOD(Patching, "a log that is damaged on all replicas loses nothing that one of them has", "[shards]") {
  const std::uint64_t life = leader.life;
  for (std::int64_t offset = 0; offset < 30; ++offset)
    for (Keeper& keeper : shards.keepers)
      if (keeper.id.value % 3 != offset % 3) spoil(keeper, offset);
  come_to_rest();
  CHECK(shards.tally["offers"] == 0);
  CHECK(leader.life == life);
  for (Keeper& keeper : shards.keepers) {
    CHECK(shards.read(keeper, partition) == whole);
    shards.crash(keeper);
    bring_back(keeper);
    CHECK(shards.read(keeper, partition) == whole);
  }
}

TEST_CASE_METHOD(Patching, "all batches of a bad sector are patched when the first is met", "[shards]") {
  for (std::int64_t offset = 6; offset < 30; ++offset) damage_stored_batch(second, records_as_one(Offset(offset), 1));
  spoil(second, 5);
  come_to_rest();
  CHECK(shards.read(second, partition) == whole);
}

TEST_CASE_METHOD(Patching, "a resident's read waits for the patch, also with one follower away", "[shards]") {
  shards.crash(third);
  damage_stored_batch(leader, records_as_one(Offset(5), 1));
  std::optional<ReadResult> got;
  shards.on(leader, [&] { leader.logs.at(0).read({partition, Offset(5), Offset(6)}, [&](auto read) { got = read; }); });
  REQUIRE(shards.run_until([&] { return got.has_value(); }));
  REQUIRE(got->batches.size() == 1);
  CHECK(got->batches.front().view() == records_as_one(Offset(5), 1).view());
  CHECK(leader.serves());
}

TEST_CASE_METHOD(Patching, "a leader asks again for a batch that only a node has which was away", "[shards]") {
  shards.isolate(third);
  damage_stored_batch(second, records_as_one(Offset(5), 1));
  spoil(leader, 5);
  REQUIRE(shards.run_until([&] { return !leader.status.damaged.empty(); }));
  shards.heal();
  come_to_rest();
  for (Keeper& keeper : shards.keepers) CHECK(shards.read(keeper, partition) == whole);
}

TEST_CASE_METHOD(Patching, "a batch that was thinned out is not patched by one that was thinned out otherwise",
                 "[shards]") {
  const auto only = [](char filling) {
    BatchBuilder builder;
    builder.add(Timestamp(1), std::nullopt, std::string(200, filling));
    std::string batch = builder.finish().str();
    batch[26] = 1;  // the last offset's delta
    return Bytes::copy(batch);
  };
  for (Keeper* keeper : {&second, &third}) {
    seal(*keeper);
    rewrite(*keeper, {partition, Offset(0), Offset(1), only(keeper == &second ? 'a' : 'b'), Timestamp(1)});
  }
  append(100);
  damage_stored_batch(second, only('a'));
  meet(second, 0);
  come_to_rest();
  CHECK(shards.read(second, partition) == shards.read(leader, partition));
}

TEST_CASE_METHOD(Patching, "of a transaction only what was committed is patched", "[shards]") {
  const auto marker = GENERATE(as<std::optional<Marker>>(), Marker::commit, Marker::abort, std::nullopt);
  BatchBuilder builder;
  builder.add(Timestamp(1), std::nullopt, std::string(200, 't'));
  std::vector batches{builder.finish(Compression::none, {ProducerId(7), ProducerEpoch(0), 0, true})};
  if (marker) batches.push_back(encode_marker({ProducerId(7), ProducerEpoch(0)}, *marker, 0, Timestamp(1)));
  shards.on(leader, [&] {
    ShardLog& log = leader.logs.at(0);
    for (Bytes& batch : batches) {
      const Offset end = log.state(partition).end;
      stamp_batch(batch, end, LeaderEpoch(0));
      log.append({.partition = partition, .batch = batch, .base_offset = end, .last_offset = end}, [](Errc) {});
      log.producers(partition).appended(*read_batch_header(batch), batch, end, Timestamp(1));
    }
    log.producers(partition).transactions().settle(log.state(partition).end);
  });
  append(150);
  come_to_rest();
  shards.tally.clear();
  damage_stored_batch(second, batches.front());
  meet(second, 150);
  come_to_rest();
  CHECK((shards.tally["offers"] == 0) == (marker == Marker::commit));
  CHECK(shards.read(second, partition) == shards.read(leader, partition));
}

TEST_CASE_METHOD(Patching, "a batch that a start could not read gets its producer back, whatever starts follow",
                 "[shards]") {
  const bool is_checkpointed = GENERATE(false, true), is_met_again = GENERATE(false, true);
  CAPTURE(is_checkpointed, is_met_again);
  BatchBuilder builder;
  builder.add(Timestamp(1), std::nullopt, std::string(200, 'p'));
  Bytes batch = builder.finish(Compression::none, {ProducerId(7), ProducerEpoch(0), 0, false});
  const Offset at = whole.end;
  stamp_batch(batch, at, LeaderEpoch(0));
  shards.on(leader, [&] {
    leader.logs.at(0).append({.partition = partition, .batch = batch, .base_offset = at, .last_offset = at},
                             [](Errc) {});
    leader.logs.at(0).producers(partition).appended(*read_batch_header(batch), batch, at, Timestamp(1));
  });
  come_to_rest();
  // With the new term the commit gets to the disk. An entry behind that would hold footers and checkpoints back.
  second.has_entries_late_ms = 2000;
  shards.appoint(third);
  shards.run_for(1500);
  second.has_entries_late_ms = 0;

  shards.isolate(second);  // so that it is not repaired in this life
  shards.crash(second, false);
  damage_stored_batch(second, batch);
  shards.start(second);
  REQUIRE(second.journal->damaged_ranges() == std::vector<DamagedRange>{{partition, at, at}});
  if (is_checkpointed) shards.on(second, [&] { second.journal->checkpoint([](Errc) {}); });
  shards.run_for(3000);  // the file gets its footer
  shards.crash(second);
  shards.start(second);
  if (is_met_again) meet(second, at.value);
  shards.heal();
  come_to_rest();
  CHECK(second.journal->producers(partition).check(ProducerId(7), ProducerEpoch(0), 0, 0).duplicate);
  CHECK(shards.read(second, partition) == shards.read(third, partition));

  shards.tally.clear();
  shards.crash(second);
  bring_back(second);
  come_to_rest();
  CHECK(shards.tally["offers"] == 0);
}

TEST_CASE_METHOD(Patching, "a repair is followed by a round of scrubbing, and a clean round by none", "[shards]") {
  shards.scrub_interval_ms = 1'000'000'007;
  shards.crash(second);
  bring_back(second);
  damage_stored_batch(second, records_as_one(Offset(5), 1));
  spoil(second, 25);
  shards.run_for(20'000);
  const auto reads = second.journal->statistics().disk_reads;
  shards.run_for(20'000);
  CHECK(second.journal->statistics().disk_reads == reads);
  CHECK(shards.read(second, partition) == whole);
}

TEST_CASE_METHOD(Patching, "starts do not put scrubbing off", "[shards]") {
  shards.scrub_interval_ms = 30'000;
  append(300);
  come_to_rest();
  shards.on(second, [&] { second.journal->checkpoint([](Errc) {}); });  // so that no start meets it
  come_to_rest();
  damage_stored_batch(second, records_as_one(Offset(5), 1));
  for (int start = 0; start < 6; ++start) {
    shards.crash(second);
    bring_back(second);
    shards.run_for(12'000);
  }
  CHECK(shards.tally["patches"] > 0);
  CHECK(shards.read(second, partition) == shards.read(leader, partition));
}

TEST_CASE_METHOD(Patching, "what the disk refuses to a scrubber is patched", "[shards]") {
  shards.scrub_interval_ms = 10'000;
  shards.crash(second);
  bring_back(second);
  shards.run_for(10'000);                                   // a round has loaded the indexes
  second.node.disk().fail(SimDisk::Operation::read, 1, 2);  // with its neighbours, and alone
  const auto place = [&] {
    std::uint64_t found = 0;
    shards.on(second, [&] {
      second.journal->list_batches(partition, Offset(0), 1, [&](auto all) { found = all.at(0).place; });
    });
    REQUIRE(shards.run_until([&] { return found != 0; }));
    return found;
  };
  const std::uint64_t before = place();
  shards.run_for(12'000);
  CHECK(place() > before);
  CHECK(shards.read(second, partition) == whole);
}

}  // namespace braid::cluster::test
