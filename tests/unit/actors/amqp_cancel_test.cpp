// Braid, Apache-2.0.
//
// What consumers of streams make a node keep, and what they leave behind when their client ends them: a cancel is
// answered at once, and their reads take as long as the disk does. And the end of very many consumers,
// deliveries or exclusive queues at once, and commits that take a while.
#include <optional>

#include "actors/node/node.hpp"
#include "runtime/simulation/sim_faults.hpp"
#include "support/seed.hpp"
#include "support/tiny_portions.hpp"
#include "unit/actors/amqp_sim.hpp"
#include "unit/actors/turns.hpp"

namespace braid::test {

namespace {

/// The first partition of the topic "s" has a record that is on the disk only.
struct CancelWorld : KafkaWorld {
  static constexpr std::int32_t kPartitions = 20;
  static constexpr std::uint32_t kMostConsumers = 20'000;

  CancelWorld() : KafkaWorld(change_settings, test_seed()) {
    create_topic("s", kPartitions);
    client().call<kafka::ProduceResponse>(produce_to("s", 0, make_batch({std::string(100'000, 'x')})), 9);
    world().run_for(1000);
  }
  static void change_settings(Settings& with) {
    with.storage.tail_cache_bytes = 0;
    with.amqp_protocol.max_consumers = kMostConsumers;
  }
  MemoryBudget& budget() { return node().services(0).budget; }

  Loop& clients = world().add_node("clients").loop();
};

}  // namespace

TEST_CASE("a connection gets no further consumers of streams while those that it has ended wait for the disk") {
  constexpr std::size_t kRounds = 50;
  const bool closes_channel = GENERATE(false, true);
  CancelWorld it;
  AmqpSim restless(it.world(), it.clients), other(it.world(), it.clients);
  hang_disk(it.machine(), true);
  for (std::size_t i = 0; i < kRounds; ++i) {
    restless.consume();
    if (!closes_channel) {
      restless.cancel();
      continue;
    }
    // A channel's number is free when its end is answered.
    restless.say(amqp::ChannelClose{});
    if (!restless.hears("channel.close-ok", i + 1)) {
      hang_disk(it.machine(), false);
      CHECK(restless.hears("channel.close-ok", i + 1));
      return;
    }
    restless.open_channel();
  }
  CHECK_FALSE(restless.hears("basic.consume-ok", kRounds));
  other.consume();
  CHECK(other.hears("basic.consume-ok", 1));

  hang_disk(it.machine(), false);
  CHECK(restless.hears("basic.consume-ok", kRounds));
}

TEST_CASE("a consumer of a stream is counted by its partitions, until it is cancelled") {
  constexpr std::uint64_t kLeastBytes = CancelWorld::kPartitions * 1000;
  CancelWorld it;
  AmqpSim consumer(it.world(), it.clients);
  hang_disk(it.machine(), true);  // so that it keeps no record
  it.world().run_for(1000);
  const std::uint64_t before = it.budget().kept_bytes();
  consumer.consume();
  REQUIRE(consumer.hears("basic.consume-ok", 1));
  it.world().run_for(1000);
  CHECK(it.budget().kept_bytes() >= before + kLeastBytes);
  consumer.cancel();
  REQUIRE(consumer.hears("basic.cancel-ok", 1));
  CHECK(it.world().run_until([&] { return it.budget().kept_bytes() < before + kLeastBytes; }, 10000));
  hang_disk(it.machine(), false);
}

TEST_CASE("a consumer of a stream does not begin while what is on its way has used up the memory") {
  CancelWorld it;
  AmqpSim consumer(it.world(), it.clients);
  BudgetShare others(it.budget());
  others.set(it.budget().limit_bytes() + 1);
  consumer.consume();
  CHECK_FALSE(consumer.hears("basic.consume-ok", 1));
  others.set(0);
  CHECK(consumer.hears("basic.deliver", 1));
}

TEST_CASE("the end of a channel with very many consumers holds up nobody, and is answered when they are gone",
          "[timed]") {
  enum class Ending { closed, failed, connection_closed, connection_lost };
  const Ending ending = GENERATE(Ending::closed, Ending::failed, Ending::connection_closed, Ending::connection_lost);
  CAPTURE(ending);
  CancelWorld it;
  std::optional<AmqpSim> client(std::in_place, it.world(), it.clients);
  client->declare();
  amqp::BasicConsume request;
  request.queue = "q";
  for (std::size_t i = 0; i < CancelWorld::kMostConsumers; ++i) client->say(request);
  REQUIRE(client->hears("basic.consume-ok", CancelWorld::kMostConsumers));

  watch_turns(it.machine());
  switch (ending) {
    case Ending::closed:
      client->say(amqp::ChannelClose{});
      client->open_channel();  // without waiting, and under the same number
      REQUIRE(client->hears("channel.close-ok", 1));
      break;
    case Ending::failed:
      client->say(amqp::TxCommit{});
      REQUIRE(client->hears("channel.close", 1));
      break;
    case Ending::connection_closed:
      client->say(amqp::ConnectionClose{}, 0);
      REQUIRE(client->hears("connection.close-ok", 1));
      break;
    case Ending::connection_lost:
      client.reset();
      it.world().run_for(1000);
  }
  CHECK(it.node().services(0).metrics.amqp_consumers + it.node().services(1).metrics.amqp_consumers == 0);
  if (ending == Ending::closed) CHECK(client->hears("basic.qos-ok", 2));
  it.world().run_for(1000);
  check_turns(it.machine());

  AmqpSim next(it.world(), it.clients);
  request.exclusive = true;
  next.say(request);
  CHECK(next.hears("basic.consume-ok", 1));
}

TEST_CASE("very many separate deliveries are settled or given back at once without holding up anybody", "[timed]") {
  constexpr std::size_t kSeparate = 120'000, kInWrite = 2000;
  enum class Fate { acknowledged, committed, closed, connection_lost };
  const Fate fate = GENERATE(Fate::acknowledged, Fate::committed, Fate::closed, Fate::connection_lost);
  CAPTURE(fate);
  CancelWorld it;
  std::optional<AmqpSim> client(std::in_place, it.world(), it.clients);
  client->declare();
  client->say(amqp::BasicQos{});
  amqp::BasicConsume request;
  request.queue = "q";
  request.consumer_tag = "t";
  client->say(request);
  for (std::size_t sent = 0; sent < 2 * kSeparate; sent += kInWrite) {
    client->publish(kInWrite);
    REQUIRE(client->hears("basic.deliver", sent + kInWrite));
    client->acknowledge_every_other(sent + 1, sent + kInWrite);
  }
  client->cancel();  // else the end of the consumer would give them back, whatever the channel does
  REQUIRE(client->hears("basic.cancel-ok", 1));

  watch_turns(it.machine());
  const amqp::BasicAck all{{2 * kSeparate}, true};
  if (fate == Fate::acknowledged) client->say(all);
  if (fate == Fate::committed) {
    client->say(amqp::TxSelect{});
    client->say(all);
    client->say(amqp::TxRollback{});
    client->say(all);
    client->say(amqp::TxCommit{});
  }
  if (fate == Fate::connection_lost) {
    client.reset();
  } else {
    client->say(amqp::ChannelClose{});
    REQUIRE(client->hears("channel.close-ok", 1));
  }
  it.world().run_for(1000);
  check_turns(it.machine());

  AmqpSim next(it.world(), it.clients);
  CHECK(next.declare() == (fate == Fate::acknowledged || fate == Fate::committed ? 0 : kSeparate));
}

TEST_CASE("an ordered stop waits for the rest of an acknowledgement that is done in portions") {
  constexpr std::size_t kSeparate = 1000;
  CancelWorld it;
  AmqpSim client(it.world(), it.clients);
  client.hold_separate(kSeparate);
  const TinyPortions tiny;
  client.declare();  // a turn has the portion that was set when the one before it ended

  const auto acknowledged = [&] {
    std::uint64_t sum = 0;
    for (std::size_t loop = 0; loop < it.node().loops(); ++loop)
      sum += it.node().services(loop).metrics.amqp_acknowledged;
    return sum;
  };
  client.say(amqp::BasicAck{{2 * kSeparate}, true});
  REQUIRE(it.world().run_until([&] { return acknowledged() > kSeparate; }, 10000));
  REQUIRE(acknowledged() < 2 * kSeparate);
  for (std::size_t loop = 0; loop < it.node().loops(); ++loop) {
    auto& services = it.node().services(loop);
    it.world().on(services.loop, [&] { services.sessions.end_all(); });
  }
  REQUIRE(client.hears("connection.close", 1));
  CHECK(AmqpSim(it.world(), it.clients).declare() == 0);
}

TEST_CASE("a commit that has begun is finished, though its client goes or the node stops") {
  const bool is_lost = GENERATE(true, false);
  CAPTURE(is_lost);
  CancelWorld it;
  constexpr std::uint16_t kHeartbeatS = 3;  // it sends none, and the disk hangs for longer than two
  std::optional<AmqpSim> client(std::in_place, it.world(), it.clients, kHeartbeatS);
  client->hold_separate(1);
  client->say(amqp::TxSelect{});
  client->say(amqp::BasicAck{{2}});
  client->publish(1);
  hang_disk(it.machine(), true);
  client->say(amqp::TxCommit{});
  REQUIRE_FALSE(client->hears("tx.commit-ok", 1));
  if (is_lost) client.reset();
  for (std::size_t loop = 0; loop < it.node().loops() && !is_lost; ++loop) {
    auto& services = it.node().services(loop);
    it.world().on(services.loop, [&] { services.sessions.end_all(); });
  }
  it.world().run_for(100);
  hang_disk(it.machine(), false);
  if (!is_lost) CHECK((client->hears("tx.commit-ok", 1) && client->hears("connection.close", 1)));
  it.world().run_for(3000);
  CHECK(it.node().services(0).metrics.amqp_connections + it.node().services(1).metrics.amqp_connections == 0);
  CHECK(AmqpSim(it.world(), it.clients).declare() == 1);
}

TEST_CASE("a commit of very many messages for many queues in turn holds up nobody", "[timed]") {
  constexpr std::size_t kQueues = 20, kEach = 500;
  CancelWorld it;
  AmqpSim client(it.world(), it.clients);
  for (std::size_t i = 1; i <= kQueues; ++i) client.declare(std::string(i, 'q'));
  client.say(amqp::TxSelect{});
  client.publish(kQueues * kEach, kQueues);
  REQUIRE(client.declare() == 0);
  watch_turns(it.machine());
  client.say(amqp::TxCommit{});
  REQUIRE(client.hears("tx.commit-ok", 1));
  check_turns(it.machine());
  for (std::size_t i = 1; i <= kQueues; ++i) CHECK(client.declare(std::string(i, 'q')) == kEach);
}

TEST_CASE("a transaction has its limit also for what goes to no queue") {
  KafkaWorld it([](Settings& with) { with.limits.max_inflight_bytes = 64 << 10; }, test_seed());
  AmqpSim client(it.world(), it.world().add_node("clients").loop());
  client.say(amqp::TxSelect{});
  client.publish(3000);
  CHECK(client.hears("connection.close", 1));
}

TEST_CASE("a client that says nothing is told that its virtual host is deleted, with whichever heartbeat") {
  const auto heartbeat_s = GENERATE(as<std::uint16_t>{}, 0, 600);
  KafkaWorld it({}, test_seed());
  const auto define = [&](auto request) {
    auto& services = it.node().services(0);
    it.world().on(services.loop, [&] { tell_from_outside(services.amqp_definitions, std::move(request)); });
    it.world().run_for(1000);
  };
  define(amqp::DefineVhost{"other"});
  AmqpSim client(it.world(), it.world().add_node("clients").loop(), heartbeat_s, "other");
  define(amqp::DropVhost{"other"});
  it.world().run_for(30'000);
  CHECK(client.hears("connection.close", 1));
}

TEST_CASE("recover-ok is sent when the last portion of deliveries has gone back") {
  constexpr std::size_t kSeparate = 1000;
  CancelWorld it;
  AmqpSim client(it.world(), it.clients);
  client.hold_separate(kSeparate);
  const TinyPortions tiny;
  client.declare();
  const auto sent_bytes = [&] {
    std::uint64_t sum = 0;
    for (std::size_t loop = 0; loop < it.node().loops(); ++loop)
      sum += it.node().services(loop).metrics.amqp_bytes_sent;
    return sum;
  };
  const std::uint64_t sent_before = sent_bytes(), kept_before = it.budget().kept_bytes();
  amqp::BasicRecover request;
  request.requeue = true;
  client.say(request);
  REQUIRE(it.world().run_until([&] { return sent_bytes() > sent_before; }, 10000));
  CHECK(it.budget().kept_bytes() < kept_before / 10);
  REQUIRE(client.hears("basic.recover-ok", 1));
  CHECK(client.declare() == kSeparate);
}

TEST_CASE("the deliveries of a channel that has ended are counted until they have gone back") {
  CancelWorld it;
  AmqpSim client(it.world(), it.clients);
  client.hold_separate(1000);
  const TinyPortions tiny;
  client.declare();
  const std::uint64_t before = it.budget().kept_bytes();
  client.say(amqp::ChannelClose{});
  REQUIRE(it.world().run_until([&] { return it.budget().kept_bytes() < before; }, 10000));
  CHECK(it.budget().kept_bytes() > before / 2);
  REQUIRE(client.hears("channel.close-ok", 1));
  CHECK(it.budget().kept_bytes() < before / 10);
}

TEST_CASE("a connection declares very many exclusive queues, and closes, without holding up anybody", "[timed]") {
  constexpr std::size_t kRounds = 280, kWatchedRounds = 5;
  CancelWorld it;
  AmqpSim client(it.world(), it.clients);
  for (std::uint16_t channel = 2; channel <= AmqpSim::kChannels; ++channel) client.say(amqp::ChannelOpen{}, channel);
  const auto name_of_queue = [](std::size_t number) { return std::string(200, 'q') + std::to_string(number); };
  std::size_t queues = 0;
  for (std::size_t round = 0; round < kRounds; ++round) {
    if (round + kWatchedRounds == kRounds) watch_turns(it.machine());
    for (std::uint16_t channel = 1; channel <= AmqpSim::kChannels; ++channel) {
      const std::string name = name_of_queue(queues++);
      amqp::QueueDeclare declare;
      declare.queue = name;
      declare.exclusive = true;
      client.say(declare, channel);
    }
    REQUIRE(client.hears("queue.declare-ok", queues));
  }
  check_turns(it.machine());

  client.say(amqp::ConnectionClose{}, 0);
  REQUIRE(client.hears("connection.close-ok", 1));
  check_turns(it.machine());
  const auto vhost = it.node().services(0).amqp.find("/");
  for (std::size_t number = 0; number < queues; ++number) REQUIRE(vhost->find_queue(name_of_queue(number)) == nullptr);
}

}  // namespace braid::test
