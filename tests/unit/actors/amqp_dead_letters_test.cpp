// Braid, Apache-2.0.
//
// Dead letters: what leaves a queue unconsumed goes to its dead-letter exchange with a history that reads as
// RabbitMQ's.
#include "actors/log/disk_watch.hpp"
#include "actors/vhosts/dead_letters/copies.hpp"
#include "actors/vhosts/interval.hpp"
#include "amqp_world.hpp"
#include "runtime/simulation/sim_disk.hpp"
#include "runtime/simulation/sim_faults.hpp"

using namespace braid;
using namespace braid::test;

namespace {

std::string printed_deaths(const AmqpMessage& message) {
  const auto deaths = message.properties.headers.find("x-death");
  if (!deaths) return "none";
  std::string text;
  for (const auto& each : deaths->as_array()) {
    const amqp::Table entry = each.value.as_table();
    for (const auto name : {"count", "reason", "queue", "exchange", "routing-keys", "original-expiration"})
      if (const auto value = entry.find(name)) {
        text += std::string(text.empty() ? "" : " ") + name + "=";
        value->print(text);
      }
    CHECK(entry.find("time")->type() == amqp::FieldType::timestamp);
    text += ";";
  }
  return text;
}

std::uint64_t deaths_counted(AmqpWorld& world) {
  std::uint64_t deaths = 0;
  for (std::size_t loop = 0; loop < AmqpWorld::loops; ++loop)
    deaths += world.services(loop).metrics.amqp_dead_expired + world.services(loop).metrics.amqp_dead_maxlen;
  return deaths;
}

/// The fanout exchange `name`, and the queues `name`0, `name`1, ... that are bound to it.
void declare_fan(AmqpWorld& world, const std::string& name, int queues,
                 const std::function<void(amqp::TableWriter&)>& arguments = {}) {
  REQUIRE(world.exchange(name, "fanout") == "ok");
  for (int i = 0; i < queues; ++i) {
    REQUIRE(world.queue(name + std::to_string(i), arguments) == "ok");
    REQUIRE(world.bind(name + std::to_string(i), name, "") == "ok");
  }
}

}  // namespace

TEST_CASE("a rejected message goes to the dead-letter exchange with its history") {
  AmqpWorld world;
  CHECK(world.exchange("dlx", "direct") == "ok");
  CHECK(world.queue("work", [](amqp::TableWriter& t) { t.put("x-dead-letter-exchange", "dlx"); }) == "ok");
  CHECK(world.queue("dead") == "ok");
  CHECK(world.bind("work", "amq.topic", "a.#") == "ok");
  CHECK(world.bind("dead", "dlx", "a.b") == "ok");
  const auto worker = world.consume("work");
  const auto undertaker = world.consume("dead");
  world.publish("amq.topic", "a.b", {.body = "hello", .headers = [](amqp::TableWriter& t) {
                                       t.put("keep", "me").put("x-death", "of a client");
                                     }});
  REQUIRE(world.wait([&] { return worker->messages.size() == 1; }));
  world.settle("work", *worker->messages[0], Settlement::reject);
  REQUIRE(world.wait([&] { return undertaker->messages.size() == 1; }));
  const AmqpMessage& dead = *undertaker->messages[0];
  CHECK(dead.body == "hello");
  CHECK(dead.exchange == "dlx");
  CHECK(dead.routing_key == "a.b");
  CHECK(dead.text("keep") == "me");
  CHECK(dead.properties.persistent());
  CHECK(printed_deaths(dead) == "count=1 reason='rejected' queue='work' exchange='amq.topic' routing-keys=['a.b'];");
  CHECK(dead.text("x-first-death-reason") == "rejected");
  CHECK(dead.text("x-first-death-queue") == "work");
  CHECK(dead.text("x-first-death-exchange") == "amq.topic");
  CHECK(dead.text("x-last-death-reason") == "rejected");
  CHECK(dead.text("x-last-death-queue") == "work");
  CHECK(dead.text("x-last-death-exchange") == "amq.topic");
  CHECK(world.wait([&] { return world.passive("work").messages == 0; }));
}

TEST_CASE("a message that expires loses its expiration, gets the new routing key, and counts each way that it died") {
  AmqpWorld world;
  CHECK(world.queue("wait", [](amqp::TableWriter& t) {
    t.put("x-dead-letter-exchange", "").put("x-dead-letter-routing-key", "work");
  }) == "ok");
  CHECK(world.queue("work", [](amqp::TableWriter& t) {
    t.put("x-dead-letter-exchange", "").put("x-dead-letter-routing-key", "again");
  }) == "ok");
  CHECK(world.queue("again", [](amqp::TableWriter& t) {
    t.put("x-dead-letter-exchange", "").put("x-dead-letter-routing-key", "work").put("x-message-ttl", 100);
  }) == "ok");
  const auto worker = world.consume("work");
  world.publish("", "wait", {.body = "x", .expiration = "50", .headers = [](amqp::TableWriter& t) {
                               t.open_array("CC").add(amqp::FieldValue::text("nowhere")).close();
                             }});
  REQUIRE(world.wait([&] { return worker->messages.size() == 1; }));
  const AmqpMessage& first = *worker->messages[0];
  CHECK(first.routing_key == "work");
  CHECK_FALSE(first.properties.has(amqp::PropertyFlag::expiration));
  CHECK_FALSE(first.properties.headers.find("CC"));
  CHECK(printed_deaths(first) ==
        "count=1 reason='expired' queue='wait' exchange='' routing-keys=['wait', 'nowhere'] original-expiration='50';");
  // Rejected here, it waits in "again" and comes back, over and over: a client is in the circle, so it is not cut.
  for (std::size_t turn = 0; turn < 3; ++turn) {
    world.settle("work", *worker->messages[turn], Settlement::reject);
    REQUIRE(world.wait([&] { return worker->messages.size() == turn + 2; }));
  }
  CHECK(printed_deaths(*worker->messages[3]) ==
        "count=3 reason='expired' queue='again' exchange='' routing-keys=['again']; "
        "count=3 reason='rejected' queue='work' exchange='' routing-keys=['work']; "
        "count=1 reason='expired' queue='wait' exchange='' routing-keys=['wait', 'nowhere'] original-expiration='50';");
  CHECK(worker->messages[3]->text("x-first-death-queue") == "wait");
  CHECK(worker->messages[3]->text("x-last-death-queue") == "again");
}

TEST_CASE("a circle that turns by itself is cut, and without a dead-letter exchange a dead letter is gone") {
  AmqpWorld world;
  CHECK(world.queue("a", [](amqp::TableWriter& t) {
    t.put("x-dead-letter-exchange", "").put("x-dead-letter-routing-key", "b").put("x-message-ttl", 10);
  }) == "ok");
  CHECK(world.queue("b", [](amqp::TableWriter& t) {
    t.put("x-dead-letter-exchange", "").put("x-dead-letter-routing-key", "a").put("x-message-ttl", 10);
  }) == "ok");
  CHECK(world.queue("lost", [](amqp::TableWriter& t) {
    t.put("x-dead-letter-exchange", "absent").put("x-max-length", 1);
  }) == "ok");
  world.publish("", "a", {.body = "round"});
  for (int i = 0; i < 5; ++i) world.publish("", "lost", {.body = std::to_string(i)});
  world.world.run_for(2000);
  CHECK(world.passive("a").messages == 0);
  CHECK(world.passive("b").messages == 0);
  CHECK(world.passive("lost").messages == 1);
}

TEST_CASE("queues that dead-letter to one another do not pass a message through each of their orders") {
  const std::string way = GENERATE(as<std::string>{}, "drop-head", "reject-publish-dlx", "expiry");
  CAPTURE(way);
  AmqpWorld world;
  declare_fan(world, "all", 8, [&](amqp::TableWriter& t) {
    t.put("x-dead-letter-exchange", "all");
    if (way == "expiry")
      t.put("x-message-ttl", 0);
    else
      t.put("x-max-length", 0).put("x-overflow", std::string_view(way));
  });
  world.publish("", "all0", {.body = "once"});
  constexpr std::uint64_t deaths = 1 + 7 + 7 * 6 + 7 * 6 * 5;  // of 13,700
  REQUIRE(world.wait([&] { return deaths_counted(world) >= deaths; }));
  CHECK_FALSE(world.wait([&] { return deaths_counted(world) > deaths; }, 5000));
}

TEST_CASE("one of a thousand copies goes on, but is copied again only when a client has rejected it") {
  AmqpWorld world;
  const auto expiring_to = [](std::string_view exchange) {
    return [exchange](amqp::TableWriter& t) { t.put("x-message-ttl", 0).put("x-dead-letter-exchange", exchange); };
  };
  declare_fan(world, "a", 1, expiring_to("b"));
  declare_fan(world, "b", 32, expiring_to("c"));
  declare_fan(world, "c", 32, expiring_to("parked"));
  declare_fan(world, "parked", 1, [](amqp::TableWriter& t) { t.put("x-dead-letter-exchange", "rejected"); });
  declare_fan(world, "rejected", 2);
  const auto parked = world.consume("parked0");
  world.publish("a", "", {.body = "first"});
  REQUIRE(world.wait([&] { return parked->messages.size() == 32 * 32; }));

  const auto one = world.consume("rejected0"), other = world.consume("rejected1");
  world.settle("parked0", *parked->messages[0], Settlement::reject);
  CHECK(world.wait([&] { return one->messages.size() == 1 && other->messages.size() == 1; }));

  REQUIRE(world.bind("b0", "parked", "") == "ok");
  REQUIRE(world.wait([&] { return deaths_counted(world) == 1 + 32 + 32 * 32; }));
  const std::uint64_t before = deaths_counted(world);
  world.publish("a", "", {.body = "second"});
  REQUIRE(world.wait([&] { return deaths_counted(world) >= before + 1 + 32 + 32 * 32; }));
  CHECK_FALSE(world.wait([&] { return deaths_counted(world) > before + 1 + 32 + 32 * 32; }, 5000));
}

TEST_CASE("a queue where dead letters end may listen at each step of a long chain") {
  AmqpWorld world;
  constexpr int steps = 16;
  REQUIRE(world.queue("audit") == "ok");
  for (int i = 0; i <= steps; ++i) {
    const std::string name = "step" + std::to_string(i) + "-", next = "step" + std::to_string(i + 1) + "-";
    declare_fan(world, name, 1, [&](amqp::TableWriter& t) {
      if (i < steps) t.put("x-message-ttl", 0).put("x-dead-letter-exchange", std::string_view(next));
    });
    REQUIRE(world.bind("audit", name, "") == "ok");
  }
  const auto last = world.consume("step16-0");
  world.publish("step0-", "", {.body = "through"});
  CHECK(world.wait([&] { return last->messages.size() == 1; }));
}

TEST_CASE("one step of a dead letter may be of any width, and a chain of any length") {
  CHECK(amqp::doublings_after(0, DeadReason::expired, 1'000'000) == std::uint8_t{20});
  CHECK(amqp::doublings_after(20, DeadReason::expired, 1) == std::uint8_t{20});
  CHECK(amqp::doublings_after(9, DeadReason::maxlen, 2) == std::uint8_t{10});
  CHECK_FALSE(amqp::doublings_after(9, DeadReason::maxlen, 3).has_value());
  CHECK(amqp::doublings_after(20, DeadReason::delivery_limit, 3) == std::uint8_t{0});
}

TEST_CASE("dead letters do not take more than the memory budget: refused ones are lost then, others come later") {
  Settings settings;
  settings.limits.memory_budget_bytes = 16u << 20;
  AmqpWorld world(1, settings);
  constexpr std::uint32_t queues = 48;
  const std::string mebibyte(1u << 20, 'x');
  declare_fan(world, "refused", 1);
  declare_fan(world, "full", queues, [](amqp::TableWriter& t) {
    t.put("x-max-length", 0).put("x-overflow", "reject-publish-dlx").put("x-dead-letter-exchange", "refused");
  });
  declare_fan(world, "expired", 1);
  declare_fan(world, "brief", queues,
              [](amqp::TableWriter& t) { t.put("x-message-ttl", 1000).put("x-dead-letter-exchange", "expired"); });

  hang_disk(world.machine, true);
  world.machine.loop(0).post(
      [&world] { world.machine.loop(0).after(500, [&world] { hang_disk(world.machine, false); }); });
  world.publish("full", "", {.body = mebibyte});
  CHECK(world.passive("refused0").messages > 0);
  CHECK(world.passive("refused0").messages < queues);

  const std::uint64_t before = deaths_counted(world);
  world.publish("brief", "", {.body = mebibyte});
  REQUIRE(world.wait([&] { return deaths_counted(world) >= before + queues; }));
  CHECK(world.wait([&] { return world.passive("expired0").messages == queues; }));
}

TEST_CASE("dead letters survive a power failure between two queues") {
  AmqpWorld world(3);
  CHECK(world.queue("short", [](amqp::TableWriter& t) {
    t.put("x-dead-letter-exchange", "").put("x-dead-letter-routing-key", "dead").put("x-max-length", 2);
  }) == "ok");
  CHECK(world.queue("dead") == "ok");
  for (int i = 0; i < 20; ++i) world.publish("", "short", {.body = std::to_string(i)});
  world.restart();
  REQUIRE(world.wait([&] { return world.passive("dead").messages >= 18; }));
  // Those of which it was not written down that they had gone are routed once more.
  REQUIRE(world.wait([&] { return world.passive("short").messages == 2; }));
  const auto undertaker = world.consume("dead");
  REQUIRE(world.wait([&] { return undertaker->messages.size() >= 18; }));
  std::vector<std::string> bodies;
  for (const auto& message : undertaker->messages) bodies.push_back(message->body);
  for (int i = 0; i < 18; ++i) CHECK(std::count(bodies.begin(), bodies.end(), std::to_string(i)) >= 1);
}

TEST_CASE("a delayed message comes when its time has come, over a power failure too, and then expires as it says") {
  AmqpWorld world;
  const auto declare = [&] {
    return world.said(world
                          .define<amqp::Defined>(amqp::DefineExchange{
                              "/", "later", "x-delayed-message", true, false, false,
                              AmqpWorld::table([](amqp::TableWriter& t) { t.put("x-delayed-type", "direct"); })})
                          .refusal);
  };
  CHECK(declare() == "ok");
  CHECK(world.queue("q") == "ok");
  CHECK(world.bind("q", "later", "k") == "ok");
  const auto delay = [&](const std::string& body, std::int64_t ms, const std::string& expiration = {}) {
    amqp::BasicProperties properties;
    amqp::TableWriter headers;
    headers.put("x-delay", static_cast<std::int32_t>(ms));
    properties.headers = headers.table();
    properties.set(amqp::PropertyFlag::headers);
    properties.delivery_mode = amqp::persistent_delivery;
    properties.set(amqp::PropertyFlag::delivery_mode);
    properties.expiration = expiration;
    if (!expiration.empty()) properties.set(amqp::PropertyFlag::expiration);
    auto& topology = world.vhost().topology();
    const auto routed = topology.route(*topology.find_exchange("later"), {"k", properties});
    REQUIRE(routed.queues.empty());
    REQUIRE(routed.delayed.size() == 1);
    REQUIRE(amqp::delay_ms(properties) == ms);
    ByteWriter encoded;
    amqp::encode_properties(encoded, properties);
    const std::string_view part = body;
    BatchBuilder batch;
    amqp::MessageRecordEncoder encoder;
    REQUIRE(encoder.add(batch, world.machine.loop(0).wall_clock(),
                        {.exchange = "later", .routing_key = "k", .properties = encoded.view(), .body = {&part, 1}}));
    const auto done = world.call<Published>(world.own(), world.services(0).delays,
                                            DelayMessages{"/", "later", ms, batch.finish(), true});
    REQUIRE(done.error == QueueErrc::none);
  };
  delay("second", 2000);
  delay("first", 500);
  delay("late", 60000);
  delay("short", 700, "60000");
  auto noted = world.consume("q");
  world.world.run_for(300);
  CHECK(noted->messages.empty());
  REQUIRE(world.wait([&] { return noted->messages.size() >= 3; }, 3000));
  CHECK(noted->messages[0]->body == "first");
  CHECK(noted->messages[1]->body == "short");
  CHECK(noted->messages[1]->properties.expiration == "60000");
  CHECK(noted->messages[2]->body == "second");
  CHECK(noted->messages[0]->properties.headers.find("x-delay")->as_integer() == -500);
  CHECK(noted->messages[0]->exchange == "later");
  CHECK(noted->messages[0]->properties.headers.find("x-death") == std::nullopt);
  world.restart();
  noted = world.consume("q");
  REQUIRE(world.wait(
      [&] {
        return std::any_of(noted->messages.begin(), noted->messages.end(),
                           [](const auto& m) { return m->body == "late"; });
      },
      90000));
}

TEST_CASE("delays are kept to four digits, never shorter") {
  CHECK(rounded_delay_ms(0) == 0);
  CHECK(rounded_delay_ms(9999) == 9999);
  CHECK(rounded_delay_ms(12345) == 12350);
  CHECK(rounded_delay_ms(12350) == 12350);
  CHECK(rounded_delay_ms(99999) == 100000);
  CHECK(rounded_delay_ms(INT64_MAX) == amqp::longest_life_ms);
  const auto name = delay_queue_name({"/", std::string("a\0b", 3), 5, {}});
  const auto parsed = parse_delay_queue_name(name);
  REQUIRE(parsed);
  CHECK(parsed->space == "/");
  CHECK(parsed->destination == std::string_view("a\0b", 3));
  CHECK_FALSE(parse_delay_queue_name("amqp:/"));
}

TEST_CASE("what a full queue refuses is on its publisher's way until the disk has its dead letter") {
  AmqpWorld world;
  CHECK(world.queue("dead") == "ok");
  CHECK(world.queue("full", [](amqp::TableWriter& t) {
    t.put("x-max-length", 1).put("x-overflow", "reject-publish-dlx");
    t.put("x-dead-letter-exchange", "").put("x-dead-letter-routing-key", "dead");
  }) == "ok");
  world.publish("", "full", {.body = "taken"});
  const auto hangs = std::make_shared<bool>(true);
  hang_disk(world.machine, true);
  world.machine.loop(0).post([&world, hangs] {
    world.machine.loop(0).after(500, [&world, hangs] { hang_disk(world.machine, *hangs = false); });
  });
  world.publish("", "full", {.body = "refused"});
  CHECK_FALSE(*hangs);
  CHECK(world.wait([&] { return !*hangs; }));
  CHECK(world.passive("dead").messages == 1);
}

TEST_CASE("a dead letter that is tried again is counted once") {
  AmqpWorld world;
  declare_fan(world, "dead", 1);
  declare_fan(world, "brief", 1,
              [](amqp::TableWriter& t) { t.put("x-message-ttl", 1000).put("x-dead-letter-exchange", "dead"); });
  world.publish("brief", "", {.body = "once"});
  world.machine.disk().fail_by_chance(SimDisk::Operation::write, 1'000'000);
  world.world.run_for(5000);
  world.machine.disk().heal();
  REQUIRE(world.wait([&] { return deaths_counted(world) >= 1; }));
  CHECK_FALSE(world.wait([&] { return deaths_counted(world) > 1; }, 5000));
}

TEST_CASE("dead letters go on while the disk is low, but leave the last half of that room to others") {
  Settings settings;
  settings.storage.path = "data";
  settings.limits.disk_free_bytes = 40u << 20;
  AmqpWorld world(1, settings);
  declare_fan(world, "dead", 1);
  declare_fan(world, "brief", 1,
              [](amqp::TableWriter& t) { t.put("x-message-ttl", 0).put("x-dead-letter-exchange", "dead"); });
  const auto dead = world.consume("dead0");
  const auto space = world.services(1).disk_space = world.services(0).disk_space;
  SimDisk& disk = world.machine.disk();
  disk.limit_bytes(disk.used_bytes() + (32u << 20));
  const auto watch = spawn_disk_watch({&world.services(0), &world.services(1)});
  REQUIRE(world.wait([&] { return space->low(); }));
  world.publish("brief", "", {.body = "first"});
  REQUIRE(world.wait([&] { return dead->messages.size() == 1; }));

  disk.limit_bytes(disk.used_bytes() + (16u << 20));
  REQUIRE(world.wait([&] { return space->free_bytes() < (20u << 20); }));
  world.publish("brief", "", {.body = "second"});
  CHECK_FALSE(world.wait([&] { return dead->messages.size() > 1; }, 5000));
  disk.limit_bytes(disk.used_bytes() + (32u << 20));
  CHECK(world.wait([&] { return dead->messages.size() == 2; }));
}

namespace {

/// They expire at once, into a fan of "full", which refuses all, and of its neighbours.
void send_letters_to_a_full_queue(AmqpWorld& world, std::uint32_t letters, int neighbours) {
  declare_fan(world, "dead", neighbours);
  REQUIRE(world.queue("full", [](amqp::TableWriter& t) {
    t.put("x-max-length", 0).put("x-overflow", "reject-publish");
  }) == "ok");
  REQUIRE(world.bind("full", "dead", "") == "ok");
  declare_fan(world, "brief", 1, [](amqp::TableWriter& t) {
    t.put("x-queue-type", "quorum").put("x-overflow", "reject-publish").put("x-dead-letter-strategy", "at-least-once");
    t.put("x-message-ttl", 1).put("x-dead-letter-exchange", "dead");
  });
  for (std::uint32_t sent = 0; sent < letters; sent += 1000) world.publish("brief", "", {.body = "x", .copies = 1000});
}

}  // namespace

TEST_CASE("dead letters that were held back for want of memory go on as soon as the others do") {
  Settings settings;
  settings.limits.memory_budget_bytes = 64u << 20;
  AmqpWorld world(1, settings);
  constexpr std::uint32_t letters = 70'000;
  send_letters_to_a_full_queue(world, letters, 2);
  world.world.run_for(120'000);  // in one line with the others, those that are remembered would be last by now
  REQUIRE(world.passive("dead0").messages < letters);

  REQUIRE(world.unbind("full", "dead", "") == "ok");
  REQUIRE(world.wait([&] { return deaths_counted(world) == letters; }, 30'000));
  CHECK(world.passive("dead0").messages == letters);
  CHECK(world.passive("dead1").messages == letters);
}

TEST_CASE("however many dead letters wait for a full queue, its neighbour gets each once") {
  Settings settings;
  settings.limits.memory_budget_bytes = 64u << 20;
  AmqpWorld world(1, settings);
  constexpr std::uint32_t letters = 70'000;
  send_letters_to_a_full_queue(world, letters, 1);
  world.world.run_for(400'000);  // each is tried again, 256 a second
  CHECK(world.passive("dead0").messages <= letters);

  REQUIRE(world.unbind("full", "dead", "") == "ok");
  REQUIRE(world.wait([&] { return deaths_counted(world) == letters; }, 600'000));
  CHECK(world.passive("dead0").messages == letters);
}
