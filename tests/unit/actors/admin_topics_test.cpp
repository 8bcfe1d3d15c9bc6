// Braid, Apache-2.0.
//
// What the admin port does to topics, against the catalog of a simulated node.
#include <catch2/catch.hpp>

#include "actors/admin/node_admin.hpp"
#include "actors/node/node.hpp"
#include "unit/actors/kafka_world.hpp"

namespace braid::test {

TEST_CASE("a deletion by the admin port that comes late does not take the next topic of that name") {
  KafkaWorld world;
  world.create_topic("orders");
  Services& services = world.node().services(0);
  const std::vector<Services*> all{&services};
  NodeAdmin admin(all, services, world.settings());
  std::vector<Errc> answers;
  const auto note = [&](const auto& answer) { answers.push_back(answer ? Errc::none : answer.error().code); };
  NewTopicRequest again;
  again.name = "orders";
  // In one turn, so that both deletions are meant for the first topic.
  world.world().on(world.machine().loop(0), [&] {
    admin.delete_topic("orders", note);
    admin.create_topic(again, note);
    admin.delete_topic("orders", note);
  });
  REQUIRE(world.world().run_until([&] { return answers.size() == 3; }, 30000));
  CHECK(answers == std::vector{Errc::none, Errc::none, Errc::unknown_topic});
  CHECK(world.partitions("orders") == 1);
}

}  // namespace braid::test
