// Braid, Apache-2.0.
//
// amq.topic, where AMQP, MQTT and topics meet: what is published on one side comes out on the other, once.
#include "amqp_world.hpp"
#include "mqtt_world.hpp"
#include "persistence/testing/sim_disk.hpp"
#include "runtime/simulation/sim_faults.hpp"
#include "support/seed.hpp"

using namespace braid;
using namespace braid::test;

namespace {

/// An MQTT subscriber, as its session would be.
class Subscriber : public Pinned<SubscriberActor::base> {
 public:
  Subscriber(caf::actor_config& config, Loop& at,
             std::shared_ptr<std::vector<std::shared_ptr<const braid::Publication>>> got)
      : Pinned(config, at), got_(std::move(got)) {}

 protected:
  behavior_type make_behavior() override {
    return {[this](const Deliver& delivery) {
      for (const auto& each : delivery.deliveries) got_->push_back(each.publication);
    }};
  }

 private:
  std::shared_ptr<std::vector<std::shared_ptr<const braid::Publication>>> got_;
};

/// Who has published, and waits for a router's word.
class AwaitingPublisher : public Pinned<Interface<Takes<MessagesStored>>::base> {
 public:
  AwaitingPublisher(caf::actor_config& config, Loop& at, std::shared_ptr<std::optional<Errc>> told)
      : Pinned(config, at), told_(std::move(told)) {}

 protected:
  behavior_type make_behavior() override {
    return {[this](const MessagesStored& stored) { *told_ = stored.error; }};
  }

 private:
  std::shared_ptr<std::optional<Errc>> told_;
};

/// Live traffic, as an MQTT session sends it to the loops that are interested.
void publish_live(AmqpWorld& world, const std::string& topic, const std::string& payload, std::uint64_t publisher,
                  Timestamp time, std::span<const HeaderView> headers) {
  BatchBuilder batch;
  REQUIRE(batch.add(time, topic, payload, headers));
  const Bytes bytes = batch.finish();
  world.services(1).interest.loops(topic.substr(0, topic.find('/'))).each([&](std::size_t at) {
    tell_from_outside(world.services(1).routers[at], PublishBatch{nullptr, bytes, Bytes::literal("\1"), publisher});
  });
}

void publish_live(AmqpWorld& world, const std::string& topic, const std::string& payload, std::uint64_t publisher = 7) {
  const std::array<HeaderView, 2> headers{{{"colour", "blue"}, {"braid.content-type", "text/plain"}}};
  publish_live(world, topic, payload, publisher, world.machine.loop(1).wall_clock(), headers);
}

}  // namespace

TEST_CASE("what MQTT publishes reaches queues that are bound to amq.topic, once") {
  AmqpWorld world;
  CHECK(world.queue("q") == "ok");
  CHECK(world.bind("q", "amq.topic", "sensors.*.temp") == "ok");
  CHECK(world.bind("q", "amq.topic", "sensors.#") == "ok");
  publish_live(world, "sensors/10.0.0.1/temp", "21");
  publish_live(world, "elsewhere/x", "22");
  const auto noted = world.consume("q");
  REQUIRE(world.wait([&] { return !noted->messages.empty(); }));
  world.world.run_for(500);
  REQUIRE(noted->messages.size() == 1);
  const AmqpMessage& message = *noted->messages[0];
  CHECK(message.body == "21");
  CHECK(message.exchange == "amq.topic");
  CHECK(message.routing_key == "sensors.10%2E0%2E0%2E1.temp");
  CHECK(message.text("colour") == "blue");
  CHECK(message.properties.content_type == "text/plain");

  // Without a binding nobody looks any more.
  CHECK(world.unbind("q", "amq.topic", "sensors.*.temp") == "ok");
  CHECK(world.unbind("q", "amq.topic", "sensors.#") == "ok");
  world.world.run_for(100);
  CHECK(world.services(1).interest.loops("sensors").empty());
}

TEST_CASE("a headers exchange behind amq.topic sees the headers of what the other protocols publish") {
  AmqpWorld world;
  REQUIRE(world.exchange("colours", "headers") == "ok");
  const auto bind = [&world](amqp::DefineBinding binding) {
    return world.said(world.define<amqp::Defined>(std::move(binding)).refusal);
  };
  REQUIRE(bind({"/", true, "amq.topic", "colours", "a.*"}) == "ok");
  for (const char* colour : {"blue", "red"}) {
    REQUIRE(world.queue(colour) == "ok");
    const Bytes arguments = world.table([colour](amqp::TableWriter& t) { t.put("colour", colour); });
    REQUIRE(bind({"/", false, "colours", colour, "", arguments}) == "ok");
  }
  const auto blue = world.consume("blue"), red = world.consume("red");
  publish_live(world, "a/b", "sky");
  world.world.run_for(1000);
  CHECK(blue->messages.size() == 1);
  // For so many at once the bridge looks whether any exchange may want headers.
  BatchBuilder batch;
  const std::array<HeaderView, 1> headers{{{"colour", "blue"}}};
  for (int i = 0; i < 20; ++i) REQUIRE(batch.add(world.machine.loop(0).wall_clock(), "a/b", "sea", headers));
  tell_from_outside(world.services(0).routers[0],
                    PublishBatch{nullptr, batch.finish(), Bytes::copy(std::string(20, '\1')), 7});
  world.world.run_for(1000);
  CHECK(blue->messages.size() == 21);
  CHECK(red->messages.empty());
}

TEST_CASE("a queue's time to live counts from the arrival of a record, its own expiry from its time") {
  AmqpWorld world;
  REQUIRE(world.queue("q", [](amqp::TableWriter& t) { t.put("x-message-ttl", 10'000); }) == "ok");
  REQUIRE(world.bind("q", "amq.topic", "a.*") == "ok");
  const std::int64_t now = world.machine.loop(1).wall_clock().value, hour = 3'600'000;
  const auto publish = [&world](const std::string& body, std::int64_t time, const char* expiration = nullptr) {
    std::vector<HeaderView> headers;
    if (expiration) headers.push_back({"braid.expiration", expiration});
    publish_live(world, "a/b", body, 7, Timestamp(time), headers);
  };
  SECTION("an old one is delivered with its time") {
    publish("over", now - hour, "60000");
    publish("old", now - hour);
    publish("a minute left", now - hour, "3660000");
    world.world.run_for(1000);
    const auto noted = world.consume("q");
    world.world.run_for(1000);
    REQUIRE(noted->messages.size() == 2);
    CHECK(noted->messages[0]->body == "old");
    CHECK(noted->messages[0]->properties.timestamp == static_cast<std::uint64_t>((now - hour) / 1000));
    CHECK(noted->messages[0]->properties.headers.empty());
    CHECK(noted->messages[1]->properties.expiration == "60000");
  }
  SECTION("one without a time has not expired, nor has one that lasts for ever") {
    publish("timeless", -1, "60000");
    publish("lasting", now, "18446744073709551615");
    const auto noted = world.consume("q");
    world.world.run_for(1000);
    CHECK(noted->messages.size() == 2);
  }
  SECTION("one that is dated ahead does not stay") {
    publish("ahead", now + hour);
    world.world.run_for(20'000);
    const auto noted = world.consume("q");
    world.world.run_for(1000);
    CHECK(noted->messages.empty());
  }
}

TEST_CASE("the expiration of an AMQP message does not count from its timestamp for MQTT's subscribers") {
  AmqpWorld world;
  const auto got = std::make_shared<std::vector<std::shared_ptr<const braid::Publication>>>();
  Subscribe subscribe;
  subscribe.session = 77;
  subscribe.client = 78;
  subscribe.subscriber = spawn_on<Subscriber>(world.machine.loop(0), got);
  subscribe.filters.emplace_back(Bytes::literal("news/+"), SubscribeOptions{});
  world.call<Subscribed>(world.own(), world.services(0).routers[0], subscribe);
  const Timestamp before = world.machine.loop(0).wall_clock();
  const auto yesterday = static_cast<std::uint64_t>(before.value / 1000 - 86'400);
  world.publish("amq.topic", "news.old", {.body = "x", .expiration = "60000", .timestamp = yesterday});
  REQUIRE(world.wait([&] { return got->size() == 1; }));
  CHECK(got->front()->expiry_interval_s.value_or(0) == 60);
  CHECK(got->front()->published.value >= before.value);
}

TEST_CASE("a client that calls itself amq.topic reaches bound queues like any other") {
  AmqpWorld world;
  REQUIRE(world.queue("q") == "ok");
  REQUIRE(world.bind("q", "amq.topic", "a.*") == "ok");
  publish_live(world, "a/b", "mine", client_number("amq.topic"));
  const auto noted = world.consume("q");
  CHECK(world.wait([&] { return noted->messages.size() == 1; }));
}

TEST_CASE("a publisher is acknowledged when the queues that are bound to amq.topic have its message") {
  AmqpWorld world;
  CreateTopics create;
  create.topics.push_back(
      {.name = "meters", .id = {}, .partitions = 1, .config = {{"durability", "memory"}}, .placement = {}});
  REQUIRE(world.call<TopicsApplied>(world.own(), world.services(0).catalog, create).error == Errc::none);
  REQUIRE(world.queue("q") == "ok");
  world.services(1).lasting_sessions = world.services(0).lasting_sessions;  // as a node has it
  REQUIRE(world.bind("q", "amq.topic", "meters.*") == "ok");
  const auto append = [&world] {
    BatchBuilder batch;
    REQUIRE(batch.add(world.machine.loop(0).wall_clock(), "meters/7", "21", {}));
    AppendBatch request;
    request.batch = batch.finish();
    request.trusted = true;
    const auto topic = world.services(0).directory.find("meters");
    return world.ask_partition<Appended>(topic->partitions.at(0).id, std::move(request)).error;
  };
  SECTION("it is there behind a power failure") {
    REQUIRE(append() == Errc::none);
    world.restart();
    const auto noted = world.consume("q");
    CHECK(world.wait([&] { return noted->messages.size() == 1; }));
  }
  SECTION("what the disk refuses is not acknowledged") {
    world.machine.disk().fail(SimDisk::Operation::write, 1, 1000000);
    CHECK(append() != Errc::none);
    world.machine.disk().heal();
  }
  SECTION("without a binding nobody waits") {
    REQUIRE(world.unbind("q", "amq.topic", "meters.*") == "ok");
    CHECK_FALSE(world.services(0).waits_for_sessions());
  }
}

// As much as a compressed batch of Kafka may hold. Refused in part, it would be sent again and refused again.
TEST_CASE("a batch of more than 64 MiB whose publisher waits reaches the queues that are bound to amq.topic") {
  AmqpWorld world;
  REQUIRE(world.queue("q") == "ok");
  REQUIRE(world.bind("q", "amq.topic", "a.*") == "ok");
  constexpr std::size_t kMessages = 180;
  const std::string payload(400 << 10, 'x');
  BatchBuilder batch;
  for (std::size_t i = 0; i < kMessages; ++i)
    REQUIRE(batch.add(world.machine.loop(0).wall_clock(), "a/b", payload, {}));
  const auto told = std::make_shared<std::optional<Errc>>();
  const auto publisher = spawn_on<AwaitingPublisher>(world.machine.loop(0), told);
  PublishBatch message{nullptr, batch.finish(), Bytes::copy(std::string(kMessages, '\1')), 7};
  message.stored = {1, publisher};
  tell_from_outside(world.services(0).routers[0], std::move(message));
  REQUIRE(world.wait([&] { return told->has_value(); }));
  CHECK(**told == Errc::none);
  CHECK(world.passive("q").messages == kMessages);
}

TEST_CASE("bindings that are restored bring MQTT's messages again after a power failure") {
  AmqpWorld world;
  CHECK(world.queue("q") == "ok");
  CHECK(world.bind("q", "amq.topic", "a.*") == "ok");
  world.restart();
  publish_live(world, "a/b", "after");
  const auto noted = world.consume("q");
  REQUIRE(world.wait([&] { return noted->messages.size() == 1; }));
  CHECK(noted->messages[0]->body == "after");
}

TEST_CASE("what AMQP publishes to amq.topic reaches MQTT subscribers, and comes back to no queue twice") {
  AmqpWorld world;
  const auto got = std::make_shared<std::vector<std::shared_ptr<const braid::Publication>>>();
  Subscribe subscribe;
  subscribe.session = 77;
  subscribe.client = 78;
  subscribe.subscriber = spawn_on<Subscriber>(world.machine.loop(0), got);
  subscribe.filters.emplace_back(Bytes::literal("news/+"), SubscribeOptions{});
  world.call<Subscribed>(world.own(), world.services(0).routers[0], subscribe);
  CHECK(world.queue("q") == "ok");
  CHECK(world.bind("q", "amq.topic", "news.#") == "ok");
  world.publish("amq.topic", "news.today",
                {.body = "hello", .headers = [](amqp::TableWriter& t) { t.put("author", "me").put("count", 3); }});
  world.publish("amq.topic", "no/name", {.body = "for nobody"});
  const auto noted = world.consume("q");
  REQUIRE(world.wait([&] { return got->size() == 1 && noted->messages.size() == 1; }));
  world.world.run_for(1000);
  CHECK(got->size() == 1);
  CHECK(noted->messages.size() == 1);
  CHECK(got->front()->topic.view() == "news/today");
  CHECK(got->front()->payload.view() == "hello");
  CHECK_FALSE(got->front()->properties.empty());
  // All of it was acknowledged: nothing comes after a restart.
  world.world.run_for(3000);
  const auto* place = world.vhost().find_queue(std::string(amqp::bridge_queue));
  REQUIRE(place);
  const auto described =
      world.call<QueuesDescribed>(world.own(), world.services(0).queues[place->loop], DescribeQueues{{place->queue}});
  REQUIRE(described.queues.size() == 1);
  CHECK(described.queues[0].ready == 0);
  CHECK(described.queues[0].unacknowledged == 0);
  // It is nobody's but the broker's.
  CHECK(world.said(world.passive(std::string(amqp::bridge_queue)).refusal).starts_with("405"));
}

TEST_CASE("a message to a stream is in the topic of its name, over a power failure too, and goes with the stream") {
  const auto stream = [](amqp::TableWriter& t) { t.put("x-queue-type", "stream").put("x-max-age", "1h"); };
  AmqpWorld world;
  CHECK(world.queue("meters", stream) == "ok");
  CHECK(world.bind("meters", "amq.fanout", "") == "ok");
  const auto records = [&world] {
    const auto topic = world.services(0).directory.find("meters");
    if (!topic) return std::int64_t{-1};
    return world.ask_partition<OffsetFound>(topic->partitions.at(0).id, FindOffset{}).offset.value;
  };
  REQUIRE(records() == 0);
  CHECK(world.services(1).directory.find("meters")->config.at("retention.ms") == "3600000");
  world.publish("", "meters", {.body = "by name"});
  REQUIRE(world.wait([&] { return records() == 1; }));
  world.world.run_for(1000);
  world.publish("amq.fanout", "any", {.body = "on its way"});
  world.restart();
  // It may have come twice: once before the power failed, and again when that was not written down yet.
  REQUIRE(world.wait([&] { return records() >= 2; }));
  world.world.run_for(1000);
  const auto there = records();
  CHECK(there <= 3);
  // It is the same stream: declared again, bound as it was, and not another type of queue.
  CHECK(world.queue("meters", stream) == "ok");
  CHECK(world.queue("meters").starts_with("406"));
  world.publish("amq.fanout", "any", {.body = "later"});
  REQUIRE(world.wait([&] { return records() == there + 1; }));
  CHECK(world.said(world.define<amqp::QueueDropped>(amqp::DropQueue{"/", "meters"}).refusal) == "ok");
  CHECK(records() == -1);
  CHECK(world.route("amq.fanout", "any").empty());
}

TEST_CASE("a confirmed message does not expire on its way to a topic") {
  AmqpWorld world;
  REQUIRE(world.queue("meters", [](amqp::TableWriter& t) { t.put("x-queue-type", "stream"); }) == "ok");
  const bool by_name = GENERATE(true, false), is_old = GENERATE(true, false);
  CAPTURE(by_name, is_old);
  if (is_old) {  // as earlier versions have declared these queues
    const auto* place = world.vhost().find_queue(by_name ? "meters" : std::string(amqp::bridge_queue));
    REQUIRE(place);
    const auto host = world.services(0).queues[place->loop];
    REQUIRE(world.call<QueueChanged>(world.own(), host, ChangeQueue{place->queue, {}}).error == QueueErrc::none);
  }
  world.world.run_for(1000);
  if (is_old) world.restart();
  constexpr int kMessages = 5000;  // more than the bridge takes at once
  world.publish(by_name ? "" : "amq.topic", "meters", {.body = "x", .expiration = "0", .copies = kMessages});
  world.world.run_for(3000);
  const auto partition = world.services(0).directory.find("meters")->partitions.at(0).id;
  CHECK(world.ask_partition<OffsetFound>(partition, FindOffset{}).offset.value == kMessages);
}

// Retention would stop at it for good. Milliseconds where AMQP has seconds are a common mistake.
TEST_CASE("a timestamp that is further ahead than its topic allows is not the time of a record") {
  AmqpWorld world;
  REQUIRE(world.queue("meters", [](amqp::TableWriter& t) { t.put("x-queue-type", "stream"); }) == "ok");
  const auto now_ms = static_cast<std::uint64_t>(world.machine.loop(0).wall_clock().value);
  const std::uint64_t soon_s = now_ms / 1000 + 600;
  world.publish("", "meters", {.body = "milliseconds", .timestamp = now_ms});
  world.publish("", "meters", {.body = "a clock that is fast", .timestamp = soon_s});
  world.world.run_for(1000);
  const auto partition = world.services(0).directory.find("meters")->partitions.at(0).id;
  const FindOffset first_ahead{static_cast<std::int64_t>(soon_s) * 1000};
  CHECK(world.ask_partition<OffsetFound>(partition, first_ahead).offset.value == 1);
}

TEST_CASE("a stream that is declared while one of its name is being deleted has a topic") {
  const auto stream = [](amqp::TableWriter& t) { t.put("x-queue-type", "stream"); };
  AmqpWorld world;
  REQUIRE(world.queue("meters", stream) == "ok");
  tell_from_outside(world.services(0).amqp_definitions, amqp::DropQueue{"/", "meters"});
  REQUIRE(world.wait([&] { return !world.vhost().find_queue("meters"); }));
  REQUIRE(world.queue("meters", stream) == "ok");
  world.world.run_for(1000);
  world.publish("", "meters", {.body = "confirmed"});
  world.world.run_for(1000);
  const auto topic = world.services(0).directory.find("meters");
  REQUIRE(topic);
  CHECK(world.ask_partition<OffsetFound>(topic->partitions.at(0).id, FindOffset{}).offset.value == 1);
}

TEST_CASE("a second deletion of a stream is answered when the topic has gone") {
  AmqpWorld world;
  REQUIRE(world.queue("meters", [](amqp::TableWriter& t) { t.put("x-queue-type", "stream"); }) == "ok");
  const amqp::DropQueue drop{"/", "meters"};
  SECTION("the first is under way") {
    tell_from_outside(world.services(0).amqp_definitions, amqp::DropQueue(drop));
  }
  SECTION("the disk has refused the first") {
    world.machine.disk().fail(SimDisk::Operation::write, 1, 1000000);
    REQUIRE(world.define<amqp::QueueDropped>(drop).refusal);
    world.machine.disk().heal();
  }
  REQUIRE(world.wait([&] { return !world.vhost().find_queue("meters"); }));
  CHECK(world.said(world.define<amqp::QueueDropped>(drop).refusal) == "ok");
  CHECK_FALSE(world.services(0).directory.find("meters"));
}

TEST_CASE("a stream over a topic that was there leaves it there") {
  AmqpWorld world;
  CreateTopics create;
  create.topics.push_back({.name = "old", .id = {}, .partitions = 3, .config = {}, .placement = {}});
  REQUIRE(world.call<TopicsApplied>(world.own(), world.services(0).catalog, create).error == Errc::none);
  CHECK(world.queue("old", [](amqp::TableWriter& t) { t.put("x-queue-type", "stream"); }) == "ok");
  CHECK(world.said(world.define<amqp::QueueDropped>(amqp::DropQueue{"/", "old"}).refusal) == "ok");
  REQUIRE(world.services(0).directory.find("old"));
  CHECK(world.services(0).directory.find("old")->partitions.size() == 3);
}

TEST_CASE("a confirmed message reaches a topic that takes only smaller ones") {
  AmqpWorld world;
  CreateTopics create;
  create.topics.push_back(
      {.name = "old", .id = {}, .partitions = 1, .config = {{"max.message.bytes", "1024"}}, .placement = {}});
  REQUIRE(world.call<TopicsApplied>(world.own(), world.services(0).catalog, create).error == Errc::none);
  REQUIRE(world.queue("old", [](amqp::TableWriter& t) { t.put("x-queue-type", "stream"); }) == "ok");
  for (const std::size_t bytes : {10u, 2000u, 10u}) world.publish("", "old", {.body = std::string(bytes, 'x')});
  world.world.run_for(1000);
  CHECK(world.services(0).metrics.records_appended + world.services(1).metrics.records_appended == 3);
}

TEST_CASE("clients are let in when all bindings of amq.topic are in force, however long the start takes") {
  MqttWorld world(test_seed(), [](Settings& settings) { settings.loops = 1; });
  const auto services = [&world]() -> Services& { return world.node().services(0); };
  constexpr std::size_t bindings = 1000;  // they are restored in several turns
  {
    const auto asker = spawn_on<AmqpTestSession>(world.machine().loop(0), std::make_shared<AmqpNoted>());
    auto* const self = static_cast<AmqpTestSession*>(caf::actor_cast<caf::abstract_actor*>(asker));
    const auto define = [&]<class Reply>(auto request, std::optional<Reply> reply) {
      world.world().on(world.machine().loop(0), [&] {
        self->enter([&] {
          ask(
              self, services().amqp_definitions, request, [&reply](const Reply& got) { reply = got; },
              [](const caf::error&) {});
        });
      });
      REQUIRE(world.world().run_until([&] { return reply.has_value(); }, 60'000));
      REQUIRE_FALSE(reply->refusal);
    };
    define(amqp::DefineQueue{.vhost = "/", .name = "jobs", .durable = true}, std::optional<amqp::QueueDefined>());
    for (std::size_t i = 0; i < bindings; ++i)
      define(amqp::DefineBinding{"/", false, "amq.topic", "jobs", "plant." + std::to_string(i)},
             std::optional<amqp::Defined>());
  }
  world.restart();
  const auto lets_in = [&] { return services().shard_life.has_loaded(); };
  hang_disk(world.machine(), true);
  world.world().run_until(lets_in, 20'000);
  hang_disk(world.machine(), false);
  REQUIRE(world.world().run_until(lets_in, 60'000));
  const auto vhost = services().amqp.find("/");
  REQUIRE(vhost);
  CHECK(vhost->topology().bindings() >= bindings);
}
