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
