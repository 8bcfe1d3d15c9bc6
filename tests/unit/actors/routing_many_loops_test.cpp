// Braid, Apache-2.0.
//
// Nothing may depend on the number of loops, up to the most that the settings allow.
#include "actors/log/interest.hpp"
#include "actors/routing/shared_groups.hpp"
#include "config/table.hpp"
#include "mqtt_world.hpp"
#include "support/seed.hpp"

using namespace braid;
using namespace braid::test;

TEST_CASE("a set of loops holds as many as the settings allow") {
  const Setting* setting = find_setting("node.loops");
  REQUIRE(setting);
  REQUIRE(setting->maximum == static_cast<std::int64_t>(max_loops));
  LoopSet set;
  std::vector<std::size_t> expected;
  for (std::size_t loop = 0; loop < max_loops; loop += 5) {
    CHECK_FALSE(set.contains(loop));
    set.insert(loop);
    expected.push_back(loop);
  }
  std::vector<std::size_t> seen;
  set.each([&](std::size_t loop) { seen.push_back(loop); });
  CHECK(seen == expected);
  CHECK(set.size() == expected.size());
  CHECK(LoopSet().empty());
}

TEST_CASE("interest is known of every loop") {
  InterestTable table;
  const auto note = [&](std::size_t loop, const std::string& level, bool interested) {
    InterestChanged change{LoopIndex(static_cast<std::uint16_t>(loop)), interested, level == "+"};
    if (level != "+") change.first_levels.push_back(Bytes::copy(level));
    table.note(change);
  };
  for (std::size_t loop = 0; loop < max_loops; ++loop) {
    note(loop, "a", true);
    CHECK(table.loops("a").contains(loop));
    CHECK(table.loops("a").size() == 1);
    CHECK(table.loops("b").empty());
    for (const bool interested : {true, true, false, false}) note(loop, "c", interested);
    CHECK(table.any().contains(loop));
    note(loop, "+", true);
    CHECK(table.loops("b").contains(loop));
    CHECK(table.loops("$a").empty());
    CHECK(table.any().size() == 1);
    note(loop, "a", false);
    note(loop, "+", false);
    CHECK(table.any().empty());
  }
}

TEST_CASE("the number of a shared subscription names its loop, and is the same after a restart") {
  routing::SharedGroups groups, after_restart;
  after_restart.join("$share/before/t", routing::Posting(7, 1, false, false, 0));
  for (std::size_t loops = 1; loops <= max_loops; ++loops) {
    const std::string filter = "$share/g" + std::to_string(loops) + "/t";
    const auto joined = groups.join(filter, routing::Posting(7, 1, false, false, 0));
    const auto number = groups.number(joined.group);
    CHECK(number != 0);
    CHECK(routing::SharedGroups::loop_of(number, loops) == routing::share_loop(filter, loops));
    CHECK(groups.find(number) == joined.group);
    CHECK(after_restart.number(after_restart.join(filter, routing::Posting(7, 1, false, false, 0)).group) == number);
    groups.leave(filter, 7);
    CHECK_FALSE(groups.find(number));
  }
}

TEST_CASE("a machine of 96 cores delivers live and stored messages to subscribers on all of its loops") {
  MqttWorld world(test_seed(), [](Settings& settings) { settings.loops = 96; });
  world.create_topic("stored", 1);
  auto& publisher = world.client({.client_id = "p"});
  std::vector<MqttSim*> subscribers;
  for (int i = 0; i < 40; ++i) {
    const auto name = std::to_string(i);
    auto& one = *subscribers.emplace_back(&world.client({.client_id = "s" + name}));
    REQUIRE(one.subscribe("live/#") == 1);
    REQUIRE(one.subscribe("stored/#") == 1);
    REQUIRE(one.subscribe("$share/g" + name + "/live/" + name) == 1);
    publisher.publish_and_wait("live/" + name, "x");
    publisher.publish_and_wait("stored/" + name, "x");
  }
  for (std::size_t i = 0; i < subscribers.size(); ++i) {
    CAPTURE(i);
    // All that came behind its subscriptions, and its own live one once more as the group's.
    CHECK(subscribers[i]->wait_received(2 * (subscribers.size() - i) + 1));
  }
}
