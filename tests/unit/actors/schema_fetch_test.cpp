// Braid, Apache-2.0.
//
// A loop asks a registry that is away. All else of schema checks: tests/clients/python/.
#include "actors/node/node.hpp"
#include "actors/registry/registry.hpp"
#include "actors/registry/topic_schemas.hpp"
#include "runtime/pinned.hpp"
#include "unit/actors/kafka_world.hpp"

namespace braid::test {

namespace {

struct RegistryOutage {
  int requests = 0;
  bool is_over = false;
};

class FailingRegistry final : public Pinned<SchemaRegistry::base> {
 public:
  FailingRegistry(caf::actor_config& config, Loop& loop, RegistryOutage& outage)
      : Pinned(config, loop), outage_(outage) {}

 protected:
  behavior_type make_behavior() override {
    return {[this](const AskRegistry&) -> caf::result<RegistryAnswered> {
      ++outage_.requests;
      const auto reply = std::make_shared<schemas::Reply>(schemas::error_reply(schemas::Code::store_failed, "away"));
      if (outage_.is_over) *reply = {.text = "", .found = std::make_shared<schemas::Found>()};
      return RegistryAnswered{reply};
    }};
  }

 private:
  RegistryOutage& outage_;
};

}  // namespace

TEST_CASE("who wants a schema that others have long been waiting for is not given up with them") {
  RegistryOutage outage;
  std::optional<std::string> early, late;
  KafkaWorld world;
  LogServices& services = world.node().services(0);
  world.world().on(services.loop, [&] {
    spawn_schema_checker(services, spawn_on<FailingRegistry>(services.loop, outage),
                         std::make_shared<std::atomic<std::uint64_t>>(0));
  });
  const auto want = [&](std::optional<std::string>& problem) {
    world.world().on(services.loop, [&] {
      services.schemas->learn("orders", nullptr, {.subject = "orders-value"},
                              [to = &problem](TopicSchemas::KnownRef known) { *to = known->begin()->second->problem; });
    });
  };
  want(early);
  REQUIRE(world.world().run_until([&] { return outage.requests >= 20; }, 30000));
  want(late);
  REQUIRE(world.world().run_until([&] { return early.has_value(); }, 30000));
  CHECK(*early == "away");
  outage.is_over = true;
  REQUIRE(world.world().run_until([&] { return late.has_value(); }, 30000));
  CHECK(*late == "");
}

}  // namespace braid::test
