// Braid, Apache-2.0.
//
// A lane with nothing to do beats seldom, and is as quick as ever when that ends.
#include <catch2/catch.hpp>

#include "ledger.hpp"
#include "support/heap.hpp"
#include "support/seed.hpp"

namespace braid::cluster::test {
namespace {

struct Resting {
  ShardWorld shards{{.seed = test_seed()}, 3, 1 << 20};
  Ledger ledger{shards};

  Resting() {
    REQUIRE(shards.form());
    come_to_rest();
  }
  void come_to_rest() { shards.run_for(5000 + static_cast<std::int64_t>(shards.world.random() % rest_tick_ms)); }
  std::size_t parcels_in(std::int64_t ms) {
    const std::size_t before = shards.tally["parcels"];
    shards.run_for(ms);
    return shards.tally["parcels"] - before;
  }
  void append() {
    shards.on(shards.appointed(), [this] { ledger.append(shards.appointed(), 0); });
  }
  bool is_in_sync(const Keeper& keeper) { return shards.appointed().status.followers->in_sync.contains(keeper.id); }
};

}  // namespace

TEST_CASE_METHOD(Resting, "a lane that rests beats once a second, and keeps its terms", "[shards]") {
  const std::uint64_t terms = shards.appointed().lane->terms_won;
  // To two followers and back; a parcel that is late keeps it up for two seconds.
  CHECK(parcels_in(60'000) < 60 * 4 * 3 / 2);
  CHECK(shards.is_whole());
  CHECK(shards.appointed().lane->terms_won == terms);
}

TEST_CASE_METHOD(Resting, "an append ends the rest, so one that is lost is sent again at once", "[shards]") {
  for (std::size_t appends = 1; appends <= 15; ++appends) {  // the next beat may be near by chance
    shards.loss_per_million = 1'000'000;
    append();
    shards.run_for(20);
    shards.loss_per_million = 0;
    CHECK(shards.run_until([&] { return ledger.acknowledged == appends; }, 750));
    come_to_rest();
  }
}

TEST_CASE_METHOD(Resting, "history goes after a minute, but not while a follower is away", "[shards]") {
  const auto have_history = [this] {
    return std::ranges::count_if(shards.keepers, [](const Keeper& it) { return it.lane->memory_bytes() > 0; });
  };
  append();
  shards.run_for(50'000);
  CHECK(have_history() == 3);
  shards.run_for(20'000);
  CHECK(have_history() == 0);

  const std::size_t offers = shards.tally["offers"];
  shards.crash(shards.keepers.back());
  append();
  shards.run_for(180'000);
  shards.start(shards.keepers.back());
  REQUIRE(shards.run_until([&] { return shards.is_whole(); }));
  shards.run_for(70'000);
  CHECK(shards.tally["offers"] == offers);
  CHECK(have_history() == 0);
}

TEST_CASE("the room for the history of a burst goes with it, though its shard is never quite idle", "[shards]") {
  ShardWorld shards{{.seed = test_seed()}, 3, 4 << 20};
  Ledger ledger{shards};
  REQUIRE(shards.form());
  const auto append = [&](std::size_t count) {
    const std::size_t all = ledger.acknowledged + count;
    shards.on(shards.appointed(), [&] {
      for (std::size_t i = 0; i < count; ++i) ledger.append(shards.appointed(), 0);
    });
    REQUIRE(shards.run_until([&] { return ledger.acknowledged == all; }));
  };
  const auto all_have_at_most = [&](std::size_t bytes) {
    return std::ranges::all_of(shards.keepers, [&](const Keeper& it) { return it.lane->memory_bytes() <= bytes; });
  };
  for (int i = 0; i < 100; ++i) append(150);
  for (int i = 0; !all_have_at_most(10'000); ++i) {
    REQUIRE(i < 1000);
    append(1);
    shards.run_for(10'000);
  }
  const std::size_t with_a_trickle = braid::test::heap_bytes_in_use();
  REQUIRE(shards.run_until([&] { return all_have_at_most(0); }, 600'000));
  CHECK(with_a_trickle < braid::test::heap_bytes_in_use() + 1'000'000);
}

TEST_CASE_METHOD(Resting, "a follower that falls silent during the rest is missed", "[shards]") {
  Keeper& follower = shards.keepers.back();
  REQUIRE(is_in_sync(follower));
  follower.node.pause(true);
  CHECK(shards.run_until([&] { return !is_in_sync(follower); }, 2600));
}

TEST_CASE_METHOD(Resting, "a leader that falls silent during the rest is replaced, without the catalog", "[shards]") {
  shards.appointed().node.pause(true);
  const auto terms_won = [this] { return shards.keepers[1].lane->terms_won + shards.keepers[2].lane->terms_won; };
  const std::uint64_t before = terms_won();
  CHECK(shards.run_until([&] { return terms_won() > before; }, 9000));
}

TEST_CASE_METHOD(Resting, "a leader takes no batch once its journal has halted over a write of its own", "[shards]") {
  Keeper& leader = shards.appointed();
  append();
  REQUIRE(shards.run_until([&] { return ledger.acknowledged == 1; }));
  // A checkpoint has the commit written first. The lane waits for no such write.
  leader.node.disk().fail_by_chance(SimDisk::Operation::write, 1'000'000);
  leader.node.disk().fail_by_chance(SimDisk::Operation::sync, 1'000'000);
  shards.on(leader, [&] { leader.journal->checkpoint([](Errc) {}); });
  REQUIRE(shards.run_until([&] { return leader.journal->is_halted(); }));

  // The log's end moves no more, so the followers would get each batch for the same offset.
  SharedAppendRequest::Target target{queue_partition(session_queue(ShardId(0), 99), 0)};
  BatchBuilder builder;
  builder.add(Timestamp(1), std::nullopt, "late");
  const SharedAppendRequest request{ShardId(0), builder.finish(Compression::none, {}), {&target, 1}};
  Errc taken = Errc::none;
  shards.world.on(leader.node.loop(), [&] { taken = leader.lane->append_shared(request, [](Errc) {}); });
  CHECK(taken == Errc::not_leader);
  CHECK(leader.status.has_disk_failed);
}

TEST_CASE_METHOD(Resting, "a journal that has halted answers a rewrite, for which its closing would wait", "[shards]") {
  Keeper& leader = shards.appointed();
  Journal& journal = *leader.journal;
  append();
  shards.run_for(100);
  const PartitionId log = journal.partitions_of(ShardId(0)).front();
  const Offset end = journal.state(log).end;
  shards.on(leader, [&] { journal.rewritable_end(log, true); });
  shards.run_for(1000);
  leader.node.disk().fail_by_chance(SimDisk::Operation::write, 1'000'000);
  append();
  REQUIRE(shards.run_until([&] { return journal.is_halted(); }));
  Errc answer = Errc::none;
  shards.world.on(leader.node.loop(), [&] {
    CHECK(journal.rewrite({log, Offset(0), Offset(end.value - 1), {}}, [&](Errc error) { answer = error; }) ==
          Errc::none);
  });
  CHECK(shards.run_until([&] { return answer == Errc::storage_failed; }, 100));
}

TEST_CASE_METHOD(Resting, "what a deposed leader does not find is not called gone", "[shards]") {
  Keeper& leader = shards.appointed();
  shards.isolate(leader);
  REQUIRE(shards.run_until([&] { return !leader.lane->replica_of(ShardId(0)).serves(); }));

  // As if its successor had taken away a queue's log, or the end of it.
  std::optional<Errc> error;
  const ReadRequest request{queue_partition(session_queue(ShardId(0), 99), 0), Offset(0), Offset(1)};
  shards.world.on(leader.node.loop(),
                  [&] { leader.logs.front().read(request, [&](ReadResult read) { error = read.error; }); });
  REQUIRE(shards.world.run_until([&] { return error.has_value(); }, 20'000));
  CHECK(error == Errc::storage_failed);
}

TEST_CASE_METHOD(Resting, "history does not keep the whole frame that an entry came in", "[shards]") {
  const ShardId shard(0);
  Keeper &leader = shards.appointed(), &follower = shards.keepers.back();
  const ShardPosition own = follower.journal->shard_position(shard);
  const std::uint64_t from = decode_mark(leader.journal->shard_position(shard).mark).value().incarnation;
  const ReplicaMark mark = decode_mark(own.mark).value();
  shards.crash(leader);

  // The rest of it is for other lanes, as from a node with fewer loops.
  const Bytes change = encode_change(DropLog{PartitionId(77)});
  const Bytes frame = Bytes::copy(std::string(change.view()) + std::string(1 << 20, 'x'));
  const raft::Position position{mark.vote.term, raft::index_after(own.last)};
  shards.on(follower, [&] {
    raft::Append sent{{own.term, own.last}, position.index, {}};
    sent.entries.push_back({position, frame.slice(0, change.size())});
    Parcel parcel{shards.order.generation, {}};
    parcel.messages.push_back({shard, from, mark.incarnation, RaftFrame{position.term, std::move(sent)}});
    follower.lane->hear(leader.id, parcel);
  });
  shards.run_for(500);
  REQUIRE(follower.journal->shard_position(shard).committed == position.index);
  CHECK(frame.sharers() == 1);
}

}  // namespace braid::cluster::test
