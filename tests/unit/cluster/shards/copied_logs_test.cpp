// Braid, Apache-2.0.
//
// A replica that got a log by a copy has what the leader has, also where the log is not a plain row of batches.
#include <catch2/catch.hpp>

#include "cluster/shards/copy.hpp"
#include "copying.hpp"
#include "model/batch_builder.hpp"
#include "model/transaction_marker.hpp"
#include "support/seed.hpp"
#include "unit/actors/turns.hpp"

namespace braid::cluster::test {
namespace {

/// A node that has been alone gets a second one, so nobody else has what it cannot read.
struct Joining {
  static constexpr PartitionId partition{1};
  ShardWorld shards{{.seed = test_seed()}, 2, 1 << 10};
  Keeper &leader = shards.keepers[0], &joining = shards.keepers[1];
  std::vector<Bytes> batches;
  std::map<std::int64_t, std::int32_t> sequences;

  void add_record(std::int64_t producer) {
    BatchBuilder builder;
    builder.add(Timestamp(1), std::nullopt, std::string(200, 'x'));
    batches.push_back(
        builder.finish(Compression::none, {ProducerId(producer), ProducerEpoch(0), sequences[producer]++, true}));
  }
  void add_marker(std::int64_t producer, Marker marker) {
    batches.push_back(encode_marker({ProducerId(producer), ProducerEpoch(0)}, marker, 0, Timestamp(1)));
  }
  void push_out_of_cache(std::uint64_t first_id, std::uint64_t last_id) {
    for (std::uint64_t id = first_id; id <= last_id; ++id) {
      shards.on(leader, [this, id] { submit_record(leader, PartitionId(id), 20'000, Durability::sync, [](Errc) {}); });
      shards.run_for(500);
    }
  }
  void join() {
    shards.found(7);
    shards.tell_order();
    REQUIRE(shards.run_until([&] { return leader.status.followers.has_value(); }));
    shards.order.founds = false;
    shards.order.keepers = {leader.id, joining.id};
    shards.tell_order();
  }
  /// With `while_broken_off` the copy is broken off before the batch that is lost, and goes on by another offer.
  const TransactionIndex& copy_without(std::size_t lost, const std::function<void()>& while_broken_off = {}) {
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
    shards.run_for(100);
    push_out_of_cache(2, 4);
    damage_stored_batch(leader, batches[lost]);
    join();
    if (while_broken_off) {
      const Offset reached(static_cast<std::int64_t>(lost));
      REQUIRE(shards.run_until([&] { return joining.journal->state(partition).disk_end == reached; }));
      shards.run_for(500);
      shards.crash(joining, false);
      while_broken_off();
      shards.start(joining);
    }
    REQUIRE(shards.run_until([&] { return joining.journal->knows(PartitionId(4)); }, 60'000));
    REQUIRE(joining.journal->state(partition).end == leader.journal->state(partition).end);
    const TransactionIndex* copied = joining.journal->transactions(partition);
    REQUIRE(copied != nullptr);
    return *copied;
  }
};

}  // namespace

TEST_CASE_METHOD(Copying, "the copy of a compacted log begins where that does, behind a restart too", "[shards]") {
  Keeper &leader = shards.appointed(), &away = shards.keepers[2];
  shards.crash(away);
  append(100);
  shards.on(leader, [&] { leader.journal->rewritable_end(partition, true); });
  shards.run_for(1000);
  shards.on(leader, [&] {
    REQUIRE(leader.journal->rewrite({partition, Offset(0), Offset(49), {}, Timestamp(1)}, [](Errc) {}) == Errc::none);
  });
  shards.run_for(1000);
  bring_back(away);
  shards.crash(away, false);
  bring_back(away);
  CHECK(away.journal->state(partition).log_start == Offset(0));
  CHECK(shards.read(away, partition) == shards.read(leader, partition));
}

TEST_CASE_METHOD(Copying, "a reader is not sent past damage while the other voters are away", "[shards]") {
  Keeper& leader = shards.appointed();
  append(120);  // out of the cache
  damage_stored_batch(leader, records_as_one(Offset(5), 1));
  shards.isolate(leader);
  REQUIRE(shards.run_until([&] { return leader.status.followers && leader.status.followers->in_sync.size() == 1; }));
  std::optional<Errc> error;
  shards.on(leader, [&] {
    leader.logs.at(0).read({partition, Offset(5), Offset(6)}, [&](const ReadResult& read) { error = read.error; });
  });
  REQUIRE(shards.run_until([&] { return error.has_value(); }));
  CHECK(error == Errc::storage_failed);
}

TEST_CASE_METHOD(Copying, "a repair fetches all of a merged batch, wherever in it the damage was met", "[shards]") {
  Keeper& follower = shards.keepers[2];
  const Bytes merged = records_as_one(Offset(2), 8);
  const RewriteRequest merge{partition, Offset(2), Offset(9), merged, Timestamp(1)};
  std::function<void(ReadResult)> after_read = [](const ReadResult&) {};
  Bytes damaged = merged;
  append(20);
  seal(follower);
  SECTION("a reader begins within it") {
    rewrite(follower, merge);
    seal(follower);
  }
  SECTION("compaction merges between the read and the repair") {
    rewrite(follower, {partition, Offset(0), Offset(1), {}, Timestamp(1)});
    damaged = records_as_one(Offset(5), 1);
    after_read = [&](const ReadResult&) { (void)follower.journal->rewrite(merge, [](Errc) {}); };
  }
  append(100);  // out of the cache
  come_to_rest();
  damage_stored_batch(follower, damaged);
  shards.on(follower, [&] { follower.journal->read({partition, Offset(5), Offset(6)}, after_read); });
  come_to_rest();
  const LogContent repaired = shards.read(follower, partition).value();
  CHECK(repaired.is_readable);
  for (std::int64_t offset = 2; offset < 120; ++offset) CHECK(repaired.records.contains(Offset(offset)));
}

TEST_CASE_METHOD(Copying, "a copy does not go on behind offsets that were in memory", "[shards]") {
  Keeper& former = shards.appointed();
  append(10);
  append(40, Durability::memory);
  shards.on(former, [&] { former.journal->checkpoint([](Errc) {}); });
  shards.run_for(1000);
  shards.crash(former, false);
  shards.appoint(shards.keepers[1]);
  REQUIRE(shards.run_until([&] { return shards.appointed().serves(); }));
  append(100);
  bring_back(former);
  CHECK(shards.read(former, partition) == shards.read(shards.appointed(), partition));
}

TEST_CASE_METHOD(Copying, "a copy has nothing of what is in memory before a batch that is not committed", "[shards]") {
  Keeper &leader = shards.appointed(), &away = shards.keepers[2];
  shards.crash(away);
  append(100);
  append(40, Durability::memory);
  shards.run_for(500);
  shards.keepers[1].deaf_to.insert(leader.id);  // so the commit has to wait for the copy
  shards.on(leader, [&] { submit_record(leader, partition, 200, Durability::sync, [](Errc) {}); });
  shards.start(away);
  REQUIRE(shards.run_until([&] { return away.journal->state(partition).end == Offset(141); }));
  const LogContent copied = shards.read(away, partition).value();
  CHECK(copied.records.contains(Offset(99)));
  CHECK(!copied.records.contains(Offset(100)));
}

TEST_CASE_METHOD(Copying, "a copy ends before what was in memory, also when the tail behind that was recovered",
                 "[shards]") {
  Keeper &leader = shards.appointed(), &away = shards.keepers[2];
  shards.crash(away);
  append(100);
  // Else a start does not know that these are committed.
  bool is_noted = false;
  shards.on(leader, [&] { leader.journal->checkpoint([&](Errc) { is_noted = true; }); });
  REQUIRE(shards.run_until([&] { return is_noted; }));
  append(40, Durability::memory);
  shards.crash(shards.keepers[1]);  // so the commit has to wait for the copy
  shards.on(leader, [&] { submit_record(leader, partition, 200, Durability::sync, [](Errc) {}); });
  shards.run_for(500);
  shards.crash(leader, false);
  shards.start(leader);
  REQUIRE(leader.journal->state(partition).end == Offset(141));
  shards.start(away);
  REQUIRE(shards.run_until([&] {
    return away.journal->knows(partition) && !decode_mark(away.journal->shard_position(ShardId(0)).mark)->is_copying;
  }));
  CHECK(away.journal->state(partition).disk_end == Offset(100));
}

TEST_CASE("a copy leaves nothing out for reads that fail now and then", "[shards]") {
  ShardWorld shards{{.seed = test_seed()}, 2, 1 << 10};
  Keeper &leader = shards.keepers[0], &joining = shards.keepers[1];
  const PartitionId first(1), second(2), last(10);  // the others push these two out of the cache
  for (std::uint64_t id = first.value; id <= last.value; ++id) {
    const std::size_t bytes = id == first.value ? 1 << 20 : 20'000;  // so the second is fetched by itself
    shards.on(leader, [=, &leader] { submit_record(leader, PartitionId(id), bytes, Durability::sync, [](Errc) {}); });
    shards.run_for(100);
  }
  shards.found(7);
  shards.tell_order();
  REQUIRE(shards.run_until([&] { return leader.status.followers.has_value(); }));
  shards.order.founds = false;
  shards.order.keepers = {leader.id, joining.id};
  shards.tell_order();

  for (const PartitionId partition : {first, second}) {
    const std::uint64_t failed = leader.journal->statistics().failed_reads;
    leader.node.disk().fail_by_chance(SimDisk::Operation::read, 1'000'000);
    REQUIRE(shards.run_until([&] { return leader.journal->statistics().failed_reads > failed; }));
    shards.run_for(3200);  // seven tries, of the ten that a place has
    leader.node.disk().heal();
    REQUIRE(shards.run_until([&] { return joining.journal->knows(partition); }));
  }
  REQUIRE(shards.run_until([&] { return joining.journal->knows(last); }));
  for (const PartitionId partition : {first, second})
    CHECK(shards.read(joining, partition).value().records.size() == 1);
}

TEST_CASE_METHOD(Joining, "behind what a copy has left out, the next place has all its tries", "[shards]") {
  const PartitionId second(2), last(10);
  push_out_of_cache(partition.value, last.value);
  join();
  leader.node.disk().fail_by_chance(SimDisk::Operation::read, 1'000'000);
  REQUIRE(shards.run_until([&] { return joining.journal->knows(partition); }, 60'000));
  const std::uint64_t failed = leader.journal->statistics().failed_reads;
  REQUIRE(shards.run_until([&] { return leader.journal->statistics().failed_reads > failed + 4; }));
  leader.node.disk().heal();
  REQUIRE(shards.run_until([&] { return joining.journal->knows(last); }));
  CHECK(shards.read(joining, second).value().records.size() == 1);
}

TEST_CASE_METHOD(Joining, "a copy knows that a transaction was aborted when its marker cannot be read", "[shards]") {
  for (const Marker marker : {Marker::abort, Marker::commit}) {
    add_record(7);
    add_marker(7, marker);
  }
  const TransactionIndex& copied = copy_without(1);
  CHECK(copied.find_aborted(*read_batch_header(batches[0])).has_value());
  CHECK(!copied.find_aborted(*read_batch_header(batches[2])).has_value());
  CHECK(!copied.first_unstable().has_value());
}

TEST_CASE_METHOD(Joining, "a copy knows that a transaction was committed when its marker cannot be read", "[shards]") {
  const std::int64_t producer = GENERATE(1, 2, 3);
  const bool has_neighbours = GENERATE(false, true), aborts_next = GENERATE(false, true);
  std::vector<std::int64_t> neighbours;
  if (has_neighbours) neighbours = {producer % 3 + 1, (producer + 1) % 3 + 1};
  add_record(producer);
  for (const std::int64_t neighbour : neighbours) add_record(neighbour);
  const std::size_t lost = batches.size();
  add_marker(producer, Marker::commit);
  if (aborts_next) {
    add_record(producer);
    add_marker(producer, Marker::abort);
  }
  for (const std::int64_t neighbour : neighbours) add_marker(neighbour, Marker::commit);

  const TransactionIndex& copied = copy_without(lost);
  CHECK(!copied.first_unstable().has_value());
  CHECK(!copied.find_aborted(*read_batch_header(batches[0])).has_value());
  if (aborts_next) CHECK(copied.find_aborted(*read_batch_header(batches[lost + 1])).has_value());
}

TEST_CASE_METHOD(Joining, "a copy that goes on within a transaction keeps it committed without its marker",
                 "[shards]") {
  for (const Marker marker : {Marker::commit, Marker::abort}) {
    add_record(7);
    add_marker(7, marker);
  }
  const TransactionIndex& copied = copy_without(1, [] {});
  CHECK(!copied.find_aborted(*read_batch_header(batches[0])).has_value());
  CHECK(copied.find_aborted(*read_batch_header(batches[2])).has_value());
  CHECK(!copied.first_unstable().has_value());
}

TEST_CASE_METHOD(Joining, "a copy keeps nothing of an aborted transaction that its leader has forgotten", "[shards]") {
  add_record(7);
  add_marker(7, Marker::abort);
  add_record(7);
  add_marker(7, Marker::commit);
  const TransactionIndex& copied = copy_without(1, [&] {
    Journal& journal = *leader.journal;
    shards.on(leader, [&] { journal.rewritable_end(partition, true); });
    REQUIRE(shards.run_until([&] { return journal.rewritable_end(partition, false) == Offset(4); }));
    std::optional<Errc> erased;
    shards.on(leader, [&] {
      (void)journal.rewrite({partition, Offset(0), Offset(0), {}, Timestamp(1)}, [&](Errc error) { erased = error; });
    });
    REQUIRE(shards.run_until([&] { return erased == Errc::none; }));
    journal.transactions(partition)->forget_before(Offset(2));
  });
  CHECK(!copied.first_unstable().has_value());
  CHECK(!shards.read(joining, partition).value().records.contains(Offset(0)));
}

TEST_CASE_METHOD(Joining, "a copy commits no transaction that goes on behind what cannot be read", "[shards]") {
  for (const std::int64_t producer : {1, 2, 3}) add_record(producer);
  add_marker(1, Marker::abort);
  const TransactionIndex& copied = copy_without(2);
  CHECK(copied.find_aborted(*read_batch_header(batches[0])).has_value());
  CHECK(copied.open_from(ProducerId(2)) == Offset(1));
}

TEST_CASE_METHOD(Copying, "a copy does not go on behind a gap whose next batch was cut off", "[shards]") {
  Keeper& former = shards.appointed();
  append(10);
  // Else a start does not know that these are committed, and they are cut off too.
  shards.on(former, [&] { former.journal->checkpoint([](Errc) {}); });
  shards.run_for(1000);
  append(40, Durability::memory);
  shards.loss_per_million = 1'000'000;
  shards.on(former, [&] { submit_record(former, partition, 200, Durability::sync, [](Errc) {}); });
  shards.run_for(200);
  REQUIRE(former.journal->state(partition).disk_end == Offset(51));
  shards.crash(former, false);
  shards.loss_per_million = 0;
  shards.appoint(shards.keepers[1]);
  REQUIRE(shards.run_until([&] { return shards.appointed().serves(); }));
  append(100);
  bring_back(former);
  CHECK(shards.read(former, partition) == shards.read(shards.appointed(), partition));
}

TEST_CASE_METHOD(Copying, "a copy does not go on behind such a gap in a log that has been compacted", "[shards]") {
  Keeper& former = shards.appointed();
  append(10);
  seal(former);
  rewrite(former, {partition, Offset(0), Offset(1), {}, Timestamp(1)});
  bool is_noted = false;
  shards.on(former, [&] { former.journal->checkpoint([&](Errc) { is_noted = true; }); });
  REQUIRE(shards.run_until([&] { return is_noted; }));
  append(40, Durability::memory);
  shards.loss_per_million = 1'000'000;
  shards.on(former, [&] { submit_record(former, partition, 200, Durability::sync, [](Errc) {}); });
  shards.run_for(200);
  REQUIRE(former.journal->state(partition).disk_end == Offset(51));
  shards.crash(former, false);
  shards.loss_per_million = 0;
  shards.appoint(shards.keepers[1]);
  REQUIRE(shards.run_until([&] { return shards.appointed().serves(); }));
  append(100);
  bring_back(former);
  const LogContent copied = shards.read(former, partition).value();
  for (std::int64_t offset = 2; offset < 110; ++offset) CHECK(copied.records.contains(Offset(offset)));
}

TEST_CASE_METHOD(Copying, "a log that was dropped and made again is no damage to a copy", "[shards]") {
  Keeper& leader = shards.appointed();
  append(10);
  shards.on(leader, [&] { (void)leader.logs.at(0).drop(partition, [](Errc) {}); });
  REQUIRE(shards.run_until([&] { return !leader.journal->knows(partition); }));
  append(1);
  const LogRange wanted{partition, Offset(5), Offset(10)};
  std::optional<CopyPiece> piece;
  shards.on(leader, [&] {
    answer_fetch(leader.lane->loop(), *leader.journal, {wanted}, 1024,
                 [&](CopyPiece got, Errc) { piece = std::move(got); });
  });
  REQUIRE(shards.run_until([&] { return piece.has_value(); }));
  CHECK(piece->lost_until <= wanted.start);
  CHECK(piece->log_start == wanted.end);
}

TEST_CASE_METHOD(Copying, "a copy gets the newest batches of very many producers, and holds up nobody",
                 "[shards][timed]") {
  constexpr std::int64_t producers = 100'000, end = 5 * producers;
  Keeper& leader = shards.appointed();
  append(1);
  for (std::int64_t at = 0; at < end; ++at) {
    const auto sequence = static_cast<std::int32_t>(at / producers);
    leader.journal->producers(partition).appended(ProducerId(at * 7919 % producers), ProducerEpoch(0),
                                                  {sequence, sequence, Offset(at), Offset(at), Timestamp(1)},
                                                  Timestamp(1));
  }
  const LogRange gone{partition, Offset(5), Offset(end - 100)};
  std::optional<CopyPiece> piece;
  braid::test::watch_turns(leader.node);
  shards.on(leader, [&] {
    answer_fetch(leader.lane->loop(), *leader.journal, {gone}, 1024,
                 [&](CopyPiece got, Errc) { piece = std::move(got); });
  });
  REQUIRE(shards.run_until([&] { return piece.has_value(); }));
  braid::test::check_turns(leader.node);
  REQUIRE(piece->batches.size() == 8192);
  std::int64_t next = gone.end.value - 8192;
  CHECK(std::ranges::all_of(piece->batches, [&](const CopiedBatch& each) { return each.base_offset.value == next++; }));
}

TEST_CASE_METHOD(Copying, "a copy goes over a link that takes seconds only once", "[shards]") {
  constexpr int batches = 10;
  Keeper& far = shards.keepers[2];
  shards.wipe(far);
  append(batches);
  std::size_t& copied = shards.tally["batches copied"];
  copied = 0;
  far.hears_late_ms = 3000;
  shards.start(far);
  REQUIRE(shards.run_until([&] { return copied > 0 && shards.is_whole(); }, 300'000));
  CHECK(copied <= std::size_t{batches});
  CHECK(shards.read(far, partition) == shards.read(shards.appointed(), partition));
}

TEST_CASE_METHOD(Copying, "a copy goes on within a batch that its leader has merged", "[shards]") {
  Keeper& away = shards.keepers[2];
  append(100);
  come_to_rest();
  shards.crash(away, false);
  append(20);
  Keeper& leader = shards.appointed();
  shards.on(leader, [&] { leader.journal->rewritable_end(partition, true); });
  shards.run_for(3000);
  rewrite(leader, {partition, Offset(90), Offset(109), records_as_one(Offset(90), 20), Timestamp(1)});
  shards.tally["batches copied"] = 0;
  bring_back(away);
  CHECK(shards.tally["batches copied"] == 11);
  CHECK(shards.read(away, partition) == shards.read(leader, partition));
}

TEST_CASE("the copy for a far follower gains on a busy log", "[shards]") {
  ShardWorld shards({.seed = test_seed()}, 3, 4 << 20);
  REQUIRE(shards.form());
  Keeper &leader = shards.appointed(), &far = shards.keepers[2];
  const auto write_for = [&](int seconds) {
    for (int i = 0; i < 50 * seconds; ++i) {
      shards.on(leader, [&] { submit_record(leader, Copying::partition, 20'000, Durability::sync, [](Errc) {}); });
      shards.run_for(20);
    }
  };
  shards.crash(far);
  write_for(8);
  far.hears_late_ms = 200;
  shards.start(far);
  write_for(25);
  CHECK(leader.journal->state(Copying::partition).end.value - far.journal->state(Copying::partition).end.value < 50);
}

TEST_CASE_METHOD(Copying, "a piece that is slow to arrive is not sent for each fetch", "[shards]") {
  Keeper& away = shards.keepers[2];
  shards.crash(away);
  append(100);
  std::size_t& copied = shards.tally["batches copied"];
  copied = 0;
  shards.start(away);
  REQUIRE(shards.run_until([&] { return copied > 0; }));
  away.deaf_to.insert(shards.appointed().id);
  const std::size_t in_piece = copied;
  shards.run_for(8000);
  CHECK(copied <= 8 * in_piece);
  shards.heal();
  shards.run_for(1000);
  REQUIRE(shards.run_until([&] { return shards.is_whole(); }));
  CHECK(shards.read(away, partition) == shards.read(shards.appointed(), partition));
}

}  // namespace braid::cluster::test
