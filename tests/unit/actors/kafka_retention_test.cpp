// Braid, Apache-2.0.
//
// What age means, and that nobody's clock can empty the broker.
#include "actors/node/node.hpp"
#include "persistence/journal/shard_log.hpp"
#include "unit/actors/kafka_log.hpp"

namespace braid::test {

using namespace kafka;

namespace {

constexpr std::int64_t kMinuteMs = 60'000, kYearMs = 365ll * 24 * 60 * kMinuteMs;

std::int64_t start_of(KafkaClient& client, const std::string& topic) {
  return list_one(client, topic, -2).offset;
}
Timestamp now_of(KafkaWorld& world) {
  return world.node().services(0).loop.wall_clock();
}

}  // namespace

TEST_CASE("records that are old when they come stay as long as others, also over a restart") {
  for (const bool restarted : {false, true}) {
    CAPTURE(restarted);
    KafkaWorld world;
    world.create_topic("late", 1, {{"retention.ms", "600000"}});
    REQUIRE(produce_one(world.client(), produce_to("late", 0, make_batch({"a", "b"}, Timestamp{1'000'000'000})))
                .error_code == ErrorCode::none);
    world.world().run_for(3 * kMinuteMs);
    if (restarted) world.restart();
    world.world().run_for(6 * kMinuteMs);
    auto& client = world.client();
    CHECK(start_of(client, "late") == 0);
    CHECK(values_of(fetch_one(client, fetch_from("late", {{0, 0}}))) == std::vector<std::string>{"a", "b"});
    world.world().run_for(10 * kMinuteMs);
    CHECK(start_of(world.client(), "late") == 2);
  }
}

TEST_CASE("a clock that jumps ahead for a minute deletes nothing, one that stays ahead is believed") {
  KafkaWorld world;
  world.create_topic("t", 1, {{"retention.ms", "86400000"}});
  REQUIRE(produce_one(world.client(), produce_to("t", 0, make_batch({"a"}, now_of(world)))).error_code ==
          ErrorCode::none);
  for (int time = 0; time < 3; ++time) {
    world.world().run_for(4 * kMinuteMs);
    world.machine().jump_clock(kYearMs);
    world.world().run_for(kMinuteMs);
    CHECK(start_of(world.client(), "t") == 0);
    // Producing meanwhile works, and does not make the clock's word count.
    REQUIRE(produce_one(world.client(), produce_to("t", 0, make_batch({"b"}, now_of(world)))).error_code ==
            ErrorCode::none);
    world.machine().jump_clock(-kYearMs);
  }
  world.world().run_for(kMinuteMs);
  CHECK(start_of(world.client(), "t") == 0);
  world.machine().jump_clock(3 * kYearMs);
  world.world().run_for(6 * kMinuteMs);
  CHECK(start_of(world.client(), "t") == 4);
}

TEST_CASE("a topic that is deleted while somebody writes to it leaves nothing behind") {
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    CAPTURE(seed);
    KafkaWorld world({}, seed);
    world.create_topic("busy", 3);
    std::vector<PartitionId> partitions;
    for (const auto& placement : world.node().services(0).directory.find("busy")->partitions)
      partitions.push_back(placement.id);
    auto& writer = world.client();
    auto& admin = world.client();
    std::int32_t last = 0;
    for (int i = 0; i < 40; ++i) last = writer.send(produce_to("busy", i % 3, make_batch({"v"})), 9);
    DeleteTopicsRequest request;
    request.topic_names.push_back(Text("busy"));
    const std::int32_t deleted = admin.send(request, 5);
    for (int i = 0; i < 200; ++i) {
      last = writer.send(produce_to("busy", i % 3, make_batch({"v"})), 9);
      if (i % 8 == 0) world.world().run_for(1);
    }
    REQUIRE(admin.wait(deleted));
    REQUIRE(writer.wait(last));
    world.world().run_for(100);
    for (std::size_t loop = 0; loop < 2; ++loop)
      for (const Journal* journal : world.node().services(loop).journals)
        for (const PartitionId partition : partitions) CHECK_FALSE(journal->knows(partition));
  }
}

}  // namespace braid::test
