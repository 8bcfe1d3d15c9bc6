// Braid, Apache-2.0.
//
// A stream is a queue at its host and a topic in the catalog. However its end is interrupted or overtaken, the queue is
// not left without the topic: it would drop what it confirms.
#include "amqp_world.hpp"
#include "cluster/catalog_door.hpp"

using namespace braid;
using namespace braid::test;

namespace {

/// Applies nothing, and answers what and when the test says.
struct HeldCatalog : CatalogBackend {
  void open(Publish) override {}
  void apply(std::vector<Bytes> batch, Answer given) override {
    commands = std::move(batch);
    answer = std::move(given);
  }
  void close(std::function<void()> closed) override { closed(); }

  std::vector<Bytes> commands;
  Answer answer;
};

struct StreamEndWorld : AmqpWorld {
  amqp::DefineQueue stream(const std::string& in = "/") {
    auto request = queue_request("meters", [](amqp::TableWriter& t) { t.put("x-queue-type", "stream"); });
    request.vhost = in;
    return request;
  }
  void declare_stream(const std::string& in = "/") {
    REQUIRE(said(define<amqp::QueueDefined>(stream(in)).refusal) == "ok");
  }
  template <class Request>
  void tell_keeper(Request request) {
    tell_from_outside(services(0).amqp_definitions, std::move(request));
  }
  bool has_topic(const std::string& name) { return services(0).directory.find(name) != nullptr; }

  /// The first command that this request leads to goes to `held`, and all others to the real catalog.
  template <class Request>
  void hold_command_of(Request request) {
    const CatalogActor real = std::exchange(services(0).catalog, door);
    tell_keeper(std::move(request));
    REQUIRE(wait([&] { return !held->commands.empty(); }));
    services(0).catalog = real;
  }
  void answer_held(Errc error) {
    machine.loop(0).post([this, error] { std::exchange(held->answer, nullptr)({refused_command(error, "held")}); });
  }

  const std::shared_ptr<HeldCatalog> held = std::make_shared<HeldCatalog>();
  const CatalogActor door = spawn_catalog_door(machine.loop(0), held, {}, {});
};

}  // namespace

TEST_CASE_METHOD(StreamEndWorld, "a stream does not count on a topic whose deletion may still be committed") {
  declare_stream();
  hold_command_of(amqp::DropQueue{"/", "meters"});
  answer_held(Errc::unknown_outcome);
  world.run_for(100);
  tell_from_outside(services(0).catalog, DeleteTopics{{{"meters", {}}}});
  tell_keeper(stream());
  REQUIRE(wait([&] { return vhost().find_queue("meters") != nullptr; }));
  world.run_for(1000);
  CHECK(has_topic("meters"));
}

TEST_CASE_METHOD(StreamEndWorld, "a stream does not count on a topic whose deletion began while it asked for it") {
  hold_command_of(stream());
  declare_stream();
  tell_keeper(amqp::DropQueue{"/", "meters"});
  REQUIRE(wait([&] { return !vhost().find_queue("meters"); }));
  answer_held(Errc::topic_exists);
  REQUIRE(wait([&] { return vhost().find_queue("meters") != nullptr; }));
  world.run_for(1000);
  CHECK(has_topic("meters"));
}

TEST_CASE_METHOD(StreamEndWorld, "a deletion of topics expects nothing while a node would pass that over") {
  const int behind = GENERATE(0, 1);
  const auto common = static_cast<std::uint16_t>(cluster::version_of_fenced_deletions - behind);
  const auto backend = std::make_shared<HeldCatalog>();
  const CatalogActor gated = spawn_catalog_door(machine.loop(0), backend, {}, {}, {[common] { return common; }});
  const DeleteTopics plain{{{"meters", {}}}};
  DeleteTopics fenced = plain;
  fenced.expected.push_back({DefinitionKind::cluster, Bytes::copy("tenure"), std::nullopt});
  tell_from_outside(gated, fenced);
  REQUIRE(wait([&] { return !backend->commands.empty(); }));
  CHECK(backend->commands.front() == encode(behind ? plain : fenced));
}

TEST_CASE_METHOD(StreamEndWorld, "the topics of a virtual host's streams go with it, and not before it") {
  REQUIRE_FALSE(define<amqp::Defined>(amqp::DefineVhost{"other"}).refusal);
  declare_stream("other");
  SECTION("they have gone when that is answered") {
    REQUIRE_FALSE(define<amqp::Defined>(amqp::DropVhost{"other"}).refusal);
    CHECK_FALSE(has_topic("other.meters"));
  }
  SECTION("the next of its name has topics of its own") {
    tell_keeper(amqp::DropVhost{"other"});
    REQUIRE_FALSE(define<amqp::Defined>(amqp::DefineVhost{"other"}).refusal);
    declare_stream("other");
    world.run_for(1000);
    CHECK(has_topic("other.meters"));
  }
  SECTION("they stay while the catalog has not taken its end") {
    hold_command_of(amqp::DropVhost{"other"});
    for (const Bytes& command : held->commands) CHECK(command != encode(DeleteTopics{{{"other.meters", {}}}}));
    world.run_for(1000);
    CHECK(has_topic("other.meters"));
  }
}
