// Braid, Apache-2.0.
//
// A stream is a queue at its host and a topic in the catalog. However its end is interrupted or overtaken, the queue is
// not left without the topic: it would drop what it confirms. Nor is the topic left to a later stream of that name.
#include "amqp_world.hpp"
#include "cluster/catalog_door.hpp"
#include "runtime/simulation/sim_disk.hpp"
#include "runtime/simulation/sim_faults.hpp"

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
  TopicId id_of(const std::string& name) {
    const TopicRef topic = services(0).directory.find(name);
    return topic ? topic->id : TopicId{};
  }
  bool has_stream(const std::string& in) {
    const auto view = services(0).amqp.find(in);
    return view && view->find_queue("meters");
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
  /// The same for its first deletion of a topic, which comes when the queue has gone.
  template <class Request>
  void hold_topic_end_of(Request request) {
    // When the other loop has either change, the command of that batch is with the real catalog.
    tell_keeper(std::move(request));
    tell_keeper(amqp::DefineExchange{"/", "behind", "fanout", false});
    REQUIRE(wait([&] {
      return vhost(1).topology().find_exchange("behind") ||
             (std::is_same_v<Request, amqp::DropVhost> && !services(1).amqp.find("other"));
    }));
    const CatalogActor real = std::exchange(services(0).catalog, door);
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
  hold_topic_end_of(amqp::DropQueue{"/", "meters"});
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
    const DeleteTopics drop{{{"other.meters", id_of("other.meters")}}};
    for (const Bytes& command : held->commands) CHECK(command != encode(drop));
    world.run_for(1000);
    CHECK(has_topic("other.meters"));
    SECTION("and a crash leaves the streams too") {
      restart();
      CHECK(has_stream("other"));
    }
    SECTION("and go when it takes that at another try") {
      answer_held(Errc::storage_failed);
      CHECK(wait([&] { return !has_topic("other.meters"); }));
    }
  }
}

TEST_CASE_METHOD(StreamEndWorld, "a stream's deletion that is cut off before its topic is finished") {
  REQUIRE_FALSE(define<amqp::Defined>(amqp::DefineVhost{"other"}).refusal);
  declare_stream("other");
  const TopicId old = id_of("other.meters");
  if (GENERATE(false, true))
    hold_topic_end_of(amqp::DropVhost{"other"});
  else
    hold_topic_end_of(amqp::DropQueue{"other", "meters"});
  REQUIRE_FALSE(has_stream("other"));
  REQUIRE(has_topic("other.meters"));
  SECTION("by the next start") {
    restart();
    CHECK(wait([&] { return !has_topic("other.meters"); }));
  }
  SECTION("by another try") {
    answer_held(Errc::storage_failed);
    CHECK(wait([&] { return !has_topic("other.meters"); }));
  }
  SECTION("by the next of its name") {
    answer_held(Errc::storage_failed);
    REQUIRE_FALSE(define<amqp::Defined>(amqp::DefineVhost{"other"}).refusal);
    declare_stream("other");
    restart();
    world.run_for(2000);
    CHECK(has_topic("other.meters"));
    CHECK(id_of("other.meters") != old);
  }
  SECTION("but takes no topic that was made since") {
    call<TopicsApplied>(own(), services(0).catalog, DeleteTopics{{{"other.meters", {}}}});
    CreateTopics anew;
    anew.topics.emplace_back().name = "other.meters";
    call<TopicsApplied>(own(), services(0).catalog, anew);
    restart();
    world.run_for(2000);
    CHECK(has_topic("other.meters"));
  }
}

TEST_CASE_METHOD(StreamEndWorld, "a stream's deletion that the disk has refused takes the topic when the queue goes") {
  declare_stream();
  machine.disk().fail(SimDisk::Operation::write, 1, 1000000);  // not the catalog's
  REQUIRE(define<amqp::QueueDropped>(amqp::DropQueue{"/", "meters"}).refusal);
  world.run_for(2000);
  CHECK(has_topic("meters"));
  machine.disk().heal();
  REQUIRE(wait([&] { return !has_stream("/"); }));
  CHECK(wait([&] { return !has_topic("meters"); }));
}

TEST_CASE_METHOD(StreamEndWorld, "a stream that outlives a refused deletion keeps its topic when its queue is lost") {
  declare_stream();
  const amqp::QueuePlace place = *vhost().find_queue("meters");
  hold_command_of(amqp::DropQueue{"/", "meters"});
  answer_held(Errc::storage_failed);
  world.run_for(2000);
  REQUIRE(has_stream("/"));
  call<QueueEmptied>(own(), services(0).queues[place.loop], DeleteQueue{place.queue});  // as damage might
  restart();
  world.run_for(2000);
  CHECK(has_topic("meters"));
}

TEST_CASE_METHOD(StreamEndWorld, "a declaration that is repeated owns the topic that its first try has made") {
  const bool is_anothers = GENERATE(false, true);
  if (is_anothers) {
    CreateTopics create;
    create.topics.emplace_back().name = "meters";
    tell_from_outside(services(0).catalog, create);
  } else {
    tell_keeper(stream());
  }
  REQUIRE(wait([&] { return has_topic("meters"); }));
  restart();
  REQUIRE_FALSE(has_stream("/"));
  declare_stream();
  REQUIRE_FALSE(define<amqp::QueueDropped>(amqp::DropQueue{"/", "meters"}).refusal);
  CHECK(has_topic("meters") == is_anothers);
}

TEST_CASE_METHOD(StreamEndWorld, "a crash at any moment of a deletion leaves a stream with its topic, or neither") {
  const bool of_vhost = GENERATE(false, true);
  bool has_gone = false;
  for (int steps = 0; !has_gone; ++steps) {
    CAPTURE(of_vhost, steps);
    REQUIRE_FALSE(define<amqp::Defined>(amqp::DefineVhost{"other"}).refusal);
    declare_stream("other");
    if (of_vhost)
      tell_keeper(amqp::DropVhost{"other"});
    else
      tell_keeper(amqp::DropQueue{"other", "meters"});
    int left = steps;
    wait([&] { return left-- <= 0; });
    has_gone = !has_topic("other.meters");
    restart();
    world.run_for(100);
    REQUIRE(has_stream("other") == has_topic("other.meters"));
    REQUIRE(steps < 200);
  }
}

TEST_CASE_METHOD(StreamEndWorld, "a stream is not deleted before a topic that stays has what was confirmed") {
  constexpr int kMessages = 20'000;  // several times what the bridge takes at once
  const bool is_slow = GENERATE(false, true);
  CreateTopics create;
  create.topics.push_back({.name = "meters", .id = {}, .partitions = 1, .config = {}, .placement = {}});
  REQUIRE(call<TopicsApplied>(own(), services(0).catalog, create).error == Errc::none);
  declare_stream();
  publish("", "meters", {.body = "x", .copies = kMessages});
  const auto drop = [this] { return said(define<amqp::QueueDropped>(amqp::DropQueue{"/", "meters"}).refusal); };
  if (is_slow) {
    hang_disk(machine, true);
    CHECK_THAT(drop(), Catch::StartsWith("406") && Catch::Contains("not in its topic yet"));
    hang_disk(machine, false);
  }
  CHECK(drop() == "ok");
  CHECK(services(0).metrics.records_appended + services(1).metrics.records_appended == kMessages);
}

TEST_CASE_METHOD(StreamEndWorld, "a start drops the delayed messages of a virtual host that has gone, and no others") {
  REQUIRE(said(define<amqp::Defined>(amqp::DefineVhost{"there"}).refusal) == "ok");
  for (const char* space : {"/", "there", "gone"}) {
    BatchBuilder batch;
    batch.add(machine.loop(0).wall_clock(), "key", "body", {});
    const DelayMessages delay{space, "later", 3600'000, batch.finish()};
    REQUIRE(call<Published>(own(), services(0).delays, delay).error == QueueErrc::none);
  }
  restart();
  std::set<std::string> spaces;
  for (const QueueHost& host : services(0).queues)
    for (const auto& each : call<QueuesDescribed>(own(), host, DescribeQueues{}).queues)
      if (const auto delay = parse_delay_queue_name(each.name)) spaces.emplace(delay->space);
  CHECK(spaces == std::set<std::string>{"/", "there"});
}
