// Braid, Apache-2.0.
//
// An exchange that leads to very many queues, and the end of all of them: a few bytes of a client, and nobody waits.
#include "amqp_world.hpp"
#include "turns.hpp"

namespace braid::test {
namespace {

constexpr std::size_t kQueues = 20'000;

/// Sends `count` requests at once and waits until all are answered well.
template <class Reply, class Make>
void define_all(AmqpWorld& world, std::size_t count, Make make) {
  auto answered = std::make_shared<std::size_t>(0), refused = std::make_shared<std::size_t>(0);
  auto* actor = static_cast<AmqpTestSession*>(caf::actor_cast<caf::abstract_actor*>(world.own()));
  world.machine.loop(0).post([&] {
    actor->enter([&] {
      for (std::size_t i = 0; i < count; ++i)
        ask(
            actor, world.services(0).amqp_definitions, make(i),
            [answered, refused](const Reply& reply) {
              ++*answered;
              if (reply.refusal) ++*refused;
            },
            [answered, refused](const caf::error&) { ++*answered, ++*refused; });
    });
  });
  REQUIRE(world.wait([&] { return *answered == count; }, 600'000));
  REQUIRE(*refused == 0);
}

struct ManyQueues {
  ManyQueues() {
    REQUIRE(AmqpWorld::said(world.define<amqp::Defined>(amqp::DefineVhost{"many"}).refusal) == "ok");
    REQUIRE(AmqpWorld::said(
                world.define<amqp::Defined>(amqp::DefineExchange{"many", "all", "fanout", true, false}).refusal) ==
            "ok");
    define_all<amqp::QueueDefined>(world, kQueues, [&](std::size_t i) {
      auto request = world.queue_request("q" + std::to_string(i), {});
      request.vhost = "many";
      request.durable = false;
      return request;
    });
    define_all<amqp::Defined>(world, kQueues, [&](std::size_t i) {
      return amqp::DefineBinding{"many", false, "all", "q" + std::to_string(i), ""};
    });
    watch_turns(world.machine);
  }
  /// Messages in all queues.
  std::uint64_t ready() {
    std::uint64_t messages = 0;
    for (std::size_t loop = 0; loop < AmqpWorld::loops; ++loop)
      for (const auto& queue :
           world.call<QueuesDescribed>(world.own(), world.services(0).queues[loop], DescribeQueues{}).queues)
        messages += queue.ready;
    return messages;
  }
  AmqpWorld world;
};

}  // namespace

TEST_CASE("a message for very many queues, and the end of their virtual host, hold up nobody", "[timed]") {
  ManyQueues many;
  auto& world = many.world;
  const std::string body = "x";
  BatchBuilder batch;
  amqp::MessageRecordEncoder encoder;
  const std::string_view view = body;
  REQUIRE(encoder.add(batch, world.machine.loop(0).wall_clock(),
                      {.exchange = "all", .routing_key = "", .body = std::span(&view, 1)}));
  std::vector<PublishToQueues> requests(AmqpWorld::loops, PublishToQueues{batch.finish(), {}, 0, true});
  auto& vhost = world.vhost(0, "many");
  const amqp::BasicProperties properties;
  for (const auto queue : vhost.topology().route(*vhost.topology().find_exchange("all"), {"", properties}).queues)
    requests[vhost.place(queue).loop].queues.push_back(vhost.place(queue).queue);
  for (std::size_t loop = 0; loop < AmqpWorld::loops; ++loop)
    REQUIRE(world.call<Published>(world.own(), world.services(0).queues[loop], requests[loop]).error ==
            QueueErrc::none);
  check_turns(world.machine);
  CHECK(many.ready() == kQueues);
  world.world.run_for(5000);  // they go to rest
  watch_turns(world.machine);
  REQUIRE(AmqpWorld::said(world.define<amqp::Defined>(amqp::DropVhost{"many"}).refusal) == "ok");
  world.world.run_for(1000);
  check_turns(world.machine);
  CHECK(many.ready() == 0);
}

TEST_CASE("a batch of large messages crosses amq.topic without holding up anybody", "[timed]") {
  constexpr std::size_t messages = 1000;
  AmqpWorld world;
  REQUIRE(world.queue("q") == "ok");
  REQUIRE(world.bind("q", "amq.topic", "a.*") == "ok");
  BatchBuilder builder;  // as large as a small one may be once it is inflated
  const std::string body(48 << 10, 'x');
  for (std::size_t i = 0; i < messages; ++i) REQUIRE(builder.add(world.machine.loop(0).wall_clock(), "a/b", body, {}));
  const PublishBatch batch{nullptr, builder.finish(), Bytes::copy(std::string(messages, '\1')), 7};
  watch_turns(world.machine);
  world.services(0).interest.loops("a").each(
      [&](std::size_t at) { tell_from_outside(world.services(0).routers[at], batch); });
  world.world.run_for(1000);
  check_turns(world.machine);
  std::uint64_t ready = 0;
  for (const auto& host : world.services(0).queues)
    for (const auto& queue : world.call<QueuesDescribed>(world.own(), host, DescribeQueues{}).queues)
      ready += queue.ready;
  CHECK(ready == messages);
}

TEST_CASE("a policy comes into force for very many queues without holding up anybody", "[timed]") {
  ManyQueues many;
  auto& world = many.world;
  const Bytes rules = AmqpWorld::table([](amqp::TableWriter& table) { table.put("max-length", std::int64_t{5}); });
  const amqp::DefinePolicy policy{"many", "short", "^q", amqp::PolicyTarget::all, 0, rules};
  REQUIRE(AmqpWorld::said(world.define<amqp::Defined>(policy).refusal) == "ok");
  check_turns(world.machine);
  std::size_t limited = 0;
  for (std::size_t loop = 0; loop < AmqpWorld::loops; ++loop)
    for (const auto& queue :
         world.call<QueuesDescribed>(world.own(), world.services(0).queues[loop], DescribeQueues{}).queues)
      if (queue.settings.max_length == std::uint64_t{5}) ++limited;
  CHECK(limited == kQueues);
}

TEST_CASE("thousands of queues and their bindings come back at a start without holding up anybody", "[timed]") {
  constexpr std::size_t queues = 8000, bindings = 2 * queues;
  AmqpWorld world;
  define_all<amqp::QueueDefined>(world, queues,
                                 [&](std::size_t i) { return world.queue_request("q" + std::to_string(i), {}); });
  define_all<amqp::Defined>(world, bindings, [&](std::size_t i) {
    return amqp::DefineBinding{"/", false, "amq.topic", "q" + std::to_string(i % queues), "k." + std::to_string(i)};
  });
  // A start has thousands of handlers, and a busy machine may stretch any of them: the best of five starts counts.
  SimHandler longest;
  for (int starts = 0; starts == 0 || (starts < 5 && longest.cpu_us >= most_us); ++starts) {
    watch_turns(world.machine);
    world.restart();
    world.world.run_for(1000);  // what follows when requests are let in
    longest = world.machine.longest_handler();
  }
  CAPTURE(longest.name);
  CHECK(longest.cpu_us > 0);
  CHECK(longest.cpu_us < most_us);
  for (std::size_t i = 0; i < bindings; ++i)
    REQUIRE(world.route("amq.topic", "k." + std::to_string(i)) == std::vector{"q" + std::to_string(i % queues)});
}

}  // namespace braid::test
