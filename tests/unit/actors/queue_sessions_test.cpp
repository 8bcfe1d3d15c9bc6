// Braid, Apache-2.0.
//
// Queues of sessions: nobody declares them, one that nobody reads costs nothing but its log, and what a consumer has
// received is known after a restart.
#include "model/batch_builder.hpp"
#include "queue_world.hpp"
#include "runtime/simulation/sim_disk.hpp"
#include "support/seed.hpp"
#include "support/tiny_portions.hpp"

using namespace braid;
using namespace braid::test;

namespace {

Bytes batch(const std::vector<std::string>& values) {
  BatchBuilder builder;
  for (const auto& value : values) builder.add(Timestamp{1000}, "k", value);
  return builder.finish();
}

std::vector<QueueId> queues(std::uint64_t count) {
  std::vector<QueueId> all;
  for (std::uint64_t i = 1; i <= count; ++i) all.push_back(session_queue(ShardId(0), i));
  return all;
}

StoredForSessions store(QueueWorld& world, const std::vector<QueueId>& to, const std::vector<std::string>& values) {
  StoreForSessions request;
  request.parts.push_back({batch(values), to});
  return world.call<StoredForSessions>(world.own(), 0, std::move(request));
}

}  // namespace

TEST_CASE("a message for ten thousand sessions that are away is a few entries, and none of their queues is woken") {
  QueueWorld world(test_seed());
  const auto all = queues(10'000);
  Journal& journal = world.journal(0);
  const auto before = journal.statistics().appends;
  CHECK(store(world, all, {"one", "two"}).error == QueueErrc::none);
  CHECK(journal.statistics().appends - before == (all.size() + 255) / 256);
  // No queue has a row that could be described.
  CHECK(world.call<QueuesDescribed>(world.own(), 0, DescribeQueues{}).queues.empty());
  world.restart();
  CHECK(world.call<SessionQueuesKept>(world.own(), 0, KeepSessionQueues{ShardId(0), all}).next_number == 10'001);
  for (const std::size_t i : {0u, 255u, 256u, 9'999u}) {
    auto noted = std::make_shared<Noted>();
    const auto session = world.session(noted);
    CHECK(world.consume(session, 0, all[i], 0) == QueueErrc::none);
    REQUIRE(world.wait([&] { return noted->messages.size() == 2; }));
    CHECK(texts(*noted) == std::vector<std::string>{"one", "two"});
  }
}

TEST_CASE("queues of sessions that are not kept go at the start, with what is in them") {
  QueueWorld world(test_seed());
  const auto all = queues(3);
  store(world, all, {"x"});
  world.restart();
  world.call<SessionQueuesKept>(world.own(), 0, KeepSessionQueues{ShardId(0), {all[1]}});
  Journal& journal = world.journal(0);
  CHECK_FALSE(journal.knows(queue_partition(all[0], 0)));
  CHECK(journal.knows(queue_partition(all[1], 0)));
  CHECK_FALSE(journal.knows(queue_partition(all[2], 0)));
}

TEST_CASE("what was received does not come again, and is known until it is finished, over restarts") {
  QueueWorld world(test_seed());
  const QueueId queue = session_queue(ShardId(0), 1);
  store(world, {queue}, {"0", "1", "2", "3"});
  auto noted = std::make_shared<Noted>();
  auto session = world.session(noted);
  world.consume(session, 0, queue, 0);
  REQUIRE(world.wait([&] { return noted->messages.size() == 4; }));
  world.settle(session, 0, noted->messages[1], Settlement::receive);
  world.settle(session, 0, noted->messages[2], Settlement::receive);
  world.settle(session, 0, noted->messages[3]);
  world.sync(0);
  for (const bool power : {true, false}) {
    world.restart(power);
    world.call<SessionQueuesKept>(world.own(), 0, KeepSessionQueues{ShardId(0), {queue}});
    noted = std::make_shared<Noted>();
    session = world.session(noted);
    StartConsuming request;
    request.queue = queue;
    const auto started = world.consume(session, 0, std::move(request));
    CHECK(started.received == std::vector<Offset>{Offset(1), Offset(2)});
    REQUIRE(world.wait([&] { return noted->messages.size() == 1; }));
    CHECK(noted->messages[0].text == "0");
    CHECK(noted->messages[0].redelivered);
  }
  QueueMessage one;
  one.queue = queue;
  one.offset = Offset(1);
  world.settle(session, 0, one, Settlement::finish);
  world.sync(0);
  world.restart();
  world.call<SessionQueuesKept>(world.own(), 0, KeepSessionQueues{ShardId(0), {queue}});
  session = world.session(std::make_shared<Noted>());
  StartConsuming request;
  request.queue = queue;
  CHECK(world.consume(session, 0, std::move(request)).received == std::vector<Offset>{Offset(2)});
}

TEST_CASE("a session's queue that rests leaves nothing in the budget") {
  QueueWorld world(test_seed());
  const QueueId queue = session_queue(ShardId(0), 1);
  const auto session = world.session(std::make_shared<Noted>());
  const auto come_and_go = [&] {
    world.consume(session, 0, queue, 0);
    world.stop_consuming(session, 0, queue, 0);
    world.world.run_for(10'000);
    return world.budget().used_bytes();
  };
  const auto before = come_and_go();
  CHECK(come_and_go() == before);
}

TEST_CASE("who waits for settlements hears of a failing disk, however many queues have changed") {
  const TinyPortions portions;
  QueueWorld world(test_seed());
  const auto all = queues(100);
  store(world, all, {"x"});
  auto noted = std::make_shared<Noted>();
  const auto session = world.session(noted);
  for (std::size_t i = 0; i < all.size(); ++i) world.consume(session, 0, all[i], i);
  REQUIRE(world.wait([&] { return noted->messages.size() == all.size(); }));
  world.sync(0);
  world.machine.disk().fail(SimDisk::Operation::write, 1, 1'000'000);
  for (const auto& message : noted->messages) world.settle(session, 0, message, Settlement::receive);
  CHECK(world.call<SettlementsSynced>(world.own(), 0, SyncSettlements{}).error == QueueErrc::unknown_outcome);
}

TEST_CASE("a session's queue at its limit refuses what is too much, and says how much that was") {
  QueueWorld world(test_seed());
  const auto all = queues(2);
  const auto limit = MqttSettings().max_queued_messages;
  store(world, {all[0]}, std::vector<std::string>(limit - 1, "x"));
  const auto reply = store(world, all, {"fits", "too much", "too much"});
  CHECK(reply.error == QueueErrc::none);
  CHECK(reply.refused == 2);
  Journal& journal = world.journal(0);
  CHECK(journal.state(queue_partition(all[0], 0)).end == Offset(static_cast<std::int64_t>(limit)));
  CHECK(journal.state(queue_partition(all[1], 0)).end == Offset(3));
}

TEST_CASE("what a session has acknowledged just before a crash does not count against its limits") {
  QueueWorld world(test_seed());
  const QueueId queue = session_queue(ShardId(0), 1);
  store(world, {queue}, {"acknowledged"});
  store(world, {queue}, {"in flight"});
  auto noted = std::make_shared<Noted>();
  const auto session = world.session(noted);
  world.consume(session, 0, queue, 0);
  REQUIRE(world.wait([&] { return noted->messages.size() == 2; }));
  world.settle(session, 0, noted->messages[0]);
  world.sync(0);
  world.restart();
  world.call<SessionQueuesKept>(world.own(), 0, KeepSessionQueues{ShardId(0), {queue}});
  CHECK(store(world, {queue}, std::vector<std::string>(MqttSettings().max_queued_messages, "x")).refused == 1);
}
