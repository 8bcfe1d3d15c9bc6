// Braid, Apache-2.0.
//
// A copy of many logs that each lack little takes few round trips, and no more bytes for that.
#include <catch2/catch.hpp>

#include "copying.hpp"

namespace braid::cluster::test {
namespace {

struct ManyLogs : Copying {
  static constexpr std::uint64_t logs = 400;
  Keeper &leader = shards.appointed(), &far = shards.keepers[2];

  void on_each_log(const std::function<void(PartitionId, AppendDone)>& change) {
    std::uint64_t done = 0;
    for (std::uint64_t id = 1; id <= logs; ++id) {
      shards.on(leader, [&, id] { change(PartitionId(id), [&](Errc error) { done += error == Errc::none; }); });
      if (id % 8 == 0) REQUIRE(shards.run_until([&] { return done == id; }));  // more would not fit into the tail
    }
  }
  void append_to_each(std::size_t bytes = 200, Durability durability = Durability::sync) {
    on_each_log(
        [&](PartitionId log, AppendDone done) { submit_record(leader, log, bytes, durability, std::move(done)); });
  }
  void catch_up_within(std::int64_t ms) {
    shards.tally.clear();
    shards.start(far);
    const PartitionId last(logs);
    REQUIRE(shards.run_until([&] { return far.journal->state(last).end == leader.journal->state(last).end; }, ms));
    come_to_rest();
    for (std::uint64_t id = 1; id <= logs; ++id)
      REQUIRE(shards.read(far, PartitionId(id)) == shards.read(leader, PartitionId(id)));
  }
};

}  // namespace

TEST_CASE_METHOD(ManyLogs, "a far follower gets many logs in a few round trips", "[shards]") {
  append_to_each();
  come_to_rest();
  const bool is_emptied = GENERATE(false, true), have_starts_moved = GENERATE(false, true);
  is_emptied ? shards.wipe(far) : shards.crash(far, false);
  append_to_each();
  append_to_each();
  if (have_starts_moved)
    on_each_log(
        [&](PartitionId log, AppendDone done) { leader.logs.at(0).set_log_start(log, Offset(2), std::move(done)); });
  far.hears_late_ms = 100;
  catch_up_within(15'000);  // one for each log would be 40 s; the simulated disk takes up to five
  const std::size_t lacked = logs * (have_starts_moved ? 1 : is_emptied ? 3 : 2);
  CHECK(shards.tally["batches copied"] < lacked * 3 / 2);  // a late answer may be asked for again
}

TEST_CASE_METHOD(ManyLogs, "an answer with many logs is no larger than one with a single log", "[shards]") {
  shards.crash(far, false);
  append_to_each(20'000);
  catch_up_within(60'000);
  CHECK(shards.tally["further pieces"] > logs / 2);
  CHECK(shards.tally["bytes of the largest piece"] <= (1 << 20) + 1000);
}

TEST_CASE_METHOD(ManyLogs, "logs that have to begin anew are not sent ahead again and again", "[shards]") {
  append_to_each();
  come_to_rest();
  shards.crash(far, false);
  append_to_each(200, Durability::memory);  // a gap, as compaction leaves one
  append_to_each();
  shards.tally.clear();
  shards.start(far);
  const PartitionId last(logs);
  REQUIRE(shards.run_until([&] { return far.journal->state(last).end == Offset(3); }, 60'000));
  CHECK(shards.tally["batches copied"] < 8 * logs);
}

}  // namespace braid::cluster::test
