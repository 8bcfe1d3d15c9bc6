// Braid, Apache-2.0.
//
// What clients define while the end of a queue is on its way to the disk.
#include "amqp_world.hpp"
#include "runtime/simulation/sim_faults.hpp"

using namespace braid;
using namespace braid::test;

TEST_CASE("a declaration that hears late of a queue's end leaves the next of that name its bindings") {
  AmqpWorld world;
  auto passing = world.queue_request("q", {});
  passing.durable = false;
  REQUIRE_FALSE(world.define<amqp::QueueDefined>(passing).refusal);
  const amqp::QueuePlace place = *world.vhost().find_queue("q");
  std::string neighbour = "n";
  while (queue_loop(world.services(0), amqp::host_name("/", neighbour)) != place.loop) neighbour += "n";
  REQUIRE(world.queue(neighbour) == "ok");
  const QueueId durable = world.vhost().find_queue(neighbour)->queue;

  // The host says that there is no such queue only when the neighbour's end is stored.
  hang_disk(world.machine, true);
  std::optional<amqp::QueueDefined> late;
  auto* actor = static_cast<AmqpTestSession*>(caf::actor_cast<caf::abstract_actor*>(world.own()));
  world.machine.loop(0).post([&] {
    actor->enter([&] {
      for (const QueueId queue : {durable, place.queue})
        tell_from_outside(world.services(0).queues[place.loop], DeleteQueue{queue});
      ask(
          actor, world.services(0).amqp_definitions, amqp::DefineQueue(passing),
          [&late](const amqp::QueueDefined& reply) { late = reply; }, [](const caf::error&) {});
    });
  });
  REQUIRE(world.wait([&] {
    const amqp::QueuePlace* now = world.vhost().find_queue("q");
    return !now || now->queue != place.queue;
  }));
  REQUIRE_FALSE(world.define<amqp::QueueDefined>(passing).refusal);
  REQUIRE(world.bind("q", "amq.fanout", "") == "ok");
  hang_disk(world.machine, false);

  REQUIRE(world.wait([&] { return late.has_value(); }));
  CHECK_FALSE(late->refusal);
  CHECK(world.route("amq.fanout", "") == std::vector<std::string>{"q"});
}

TEST_CASE("a durable queue that goes with its last consumer takes its exchange along without waiting for the disk") {
  AmqpWorld world;
  REQUIRE(world.exchange("x", "fanout", false, true) == "ok");
  auto request = world.queue_request("q", {});
  request.auto_delete = true;
  REQUIRE_FALSE(world.define<amqp::QueueDefined>(request).refusal);
  REQUIRE(world.bind("q", "x", "") == "ok");
  const amqp::QueuePlace place = *world.vhost().find_queue("q");
  StartConsuming consume;
  consume.queue = place.queue;
  consume.session = world.session();
  consume.consumer = 1;
  REQUIRE(world.call<ConsumeStarted>(world.own(), world.services(0).queues[place.loop], consume).error ==
          QueueErrc::none);

  // Else a client that declares both again would find the old exchange, and lose it before it binds.
  hang_disk(world.machine, true);
  world.end_session(consume.session);
  CHECK(world.wait([&] { return !world.vhost().topology().find_exchange("x"); }));
  hang_disk(world.machine, false);
}

TEST_CASE("a consumer is cancelled only when the end of its queue is stored, as the directory is told") {
  AmqpWorld world;
  REQUIRE(world.queue("q") == "ok");
  const amqp::QueuePlace place = *world.vhost().find_queue("q");
  const auto consumer = world.consume("q");
  const QueueHost host = world.services(0).queues[place.loop];

  hang_disk(world.machine, true);
  tell_from_outside(host, DeleteQueue{place.queue});
  for (int asked = 0; !world.call<QueuesDescribed>(world.own(), host, DescribeQueues{{place.queue}}).queues.empty();)
    REQUIRE(++asked < 1000);
  CHECK(consumer->cancelled.empty());
  hang_disk(world.machine, false);
  CHECK(world.wait([&] { return consumer->cancelled.size() == 1; }));
}

namespace {

/// The queue "q", whose dead letters go to "dead" by a policy: that is known only as long as the queue is.
struct LastLettersWorld : AmqpWorld {
  /// Of a batch each, more than a queue has on their way at once.
  static constexpr std::uint32_t letters = 100;

  void declare(const amqp::DefineQueue& request) {
    REQUIRE(queue("dead") == "ok");
    REQUIRE(bind("dead", "amq.fanout", "") == "ok");
    const Bytes rules = table([](amqp::TableWriter& t) { t.put("dead-letter-exchange", "amq.fanout"); });
    const amqp::DefinePolicy policy{"/", "p", "^q$", amqp::PolicyTarget::all, 0, rules};
    REQUIRE_FALSE(define<amqp::Defined>(policy).refusal);
    REQUIRE_FALSE(define<amqp::QueueDefined>(request).refusal);
    place = *vhost().find_queue("q");
  }
  /// With a disk that hangs, so that the letters are on their way for as long as the test wants.
  void reject_all() {
    for (std::uint32_t i = 0; i < letters; ++i) publish("", "q", {.body = "letter"});
    StartConsuming consume;
    consume.queue = place.queue;
    consume.session = consumer;
    consume.consumer = 1;
    REQUIRE(call<ConsumeStarted>(own(), host(), consume).error == QueueErrc::none);
    REQUIRE(wait([this] { return noted->messages.size() == letters; }));
    hang_disk(machine, true);
    tell_from_outside(host(), Settle{consumer.id(), {{place.queue, 1, Offset(0), letters, 0, Settlement::reject}}});
    world.run_for(50);
  }
  template <class Reply, class Request>
  std::shared_ptr<std::optional<Reply>> define_later(const Request& request) {
    const auto reply = std::make_shared<std::optional<Reply>>();
    auto* actor = static_cast<AmqpTestSession*>(caf::actor_cast<caf::abstract_actor*>(own()));
    machine.loop(0).post([=, this] {
      actor->enter([&] {
        ask(
            actor, services(0).amqp_definitions, Request(request), [reply](const Reply& got) { *reply = got; },
            [](const caf::error&) {});
      });
    });
    world.run_for(50);
    return reply;
  }
  QueueAccess host() { return services(0).queue_host(place.loop); }
  bool is_at_host() { return !call<QueuesDescribed>(own(), host(), DescribeQueues{{place.queue}}).queues.empty(); }

  const std::shared_ptr<AmqpNoted> noted = std::make_shared<AmqpNoted>();
  const QueueConsumer consumer = session(noted);
  amqp::QueuePlace place;
};

}  // namespace

TEST_CASE_METHOD(LastLettersWorld, "a queue that ends lets its dead letters leave first") {
  auto request = queue_request("q", {});
  SECTION("with its last consumer") {
    request.auto_delete = true;
    declare(request);
    reject_all();
    end_session(consumer);
  }
  SECTION("with its connection") {
    request.exclusive = true;
    request.session = consumer;
    declare(request);
    reject_all();
    end_session(consumer);
  }
  SECTION("unused") {
    request.arguments = table([](amqp::TableWriter& t) { t.put("x-expires", 20'000); });
    declare(request);
    reject_all();
    end_session(consumer);
    world.run_for(20'100);
  }
  SECTION("deleted") {
    declare(request);
    reject_all();
    define_later<amqp::QueueDropped>(amqp::DropQueue{"/", "q"});
  }
  hang_disk(machine, false);
  world.run_for(1000);
  CHECK_FALSE(is_at_host());
  CHECK(passive("dead").messages == letters);
}

TEST_CASE_METHOD(LastLettersWorld, "who declares a queue that waits for its last dead letters gets a new one") {
  auto request = queue_request("q", {});
  request.auto_delete = true;
  declare(request);
  reject_all();
  end_session(consumer);
  const auto declared = define_later<amqp::QueueDefined>(request);
  hang_disk(machine, false);
  REQUIRE(wait([&] { return declared->has_value(); }));
  CHECK_FALSE((*declared)->refusal);
  world.run_for(1000);
  REQUIRE(vhost().find_queue("q"));
  CHECK(vhost().find_queue("q")->queue != place.queue);
  CHECK(passive("dead").messages == letters);
}

TEST_CASE_METHOD(LastLettersWorld, "who declares an exchange that goes with such a queue can bind to it") {
  auto request = queue_request("q", {});
  request.auto_delete = true;
  declare(request);
  const amqp::DefineExchange passing{"/", "x", "direct", false, true};
  REQUIRE_FALSE(define<amqp::Defined>(passing).refusal);
  REQUIRE(bind("q", "x", "") == "ok");
  REQUIRE_FALSE(define<amqp::Defined>(passing).refusal);
  reject_all();
  end_session(consumer);
  const auto declared = define_later<amqp::Defined>(passing);
  hang_disk(machine, false);
  REQUIRE(wait([&] { return declared->has_value(); }));
  CHECK_FALSE((*declared)->refusal);
  REQUIRE_FALSE(define<amqp::QueueDefined>(request).refusal);
  CHECK(bind("q", "x", "") == "ok");
}

TEST_CASE_METHOD(LastLettersWorld, "dead letters that do not get away keep their queue only for a while") {
  auto request = queue_request("q", {});
  request.auto_delete = true;
  declare(request);
  reject_all();
  SECTION("it has ended by itself") {
    end_session(consumer);
    CHECK(is_at_host());
    world.run_for(5000);
  }
  SECTION("not at all for who waits for no answer, as when its virtual host goes") {
    tell_from_outside(host(), DeleteQueue{place.queue});
    world.run_for(50);
  }
  CHECK_FALSE(is_at_host());
  hang_disk(machine, false);
}
