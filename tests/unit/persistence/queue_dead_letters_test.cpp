// Braid, Apache-2.0.
//
// What a queue gives up by its rules, by expiry, limits and returns, and how that becomes a dead letter.
#include "queue_harness.hpp"

using namespace braid;

TEST_CASE("messages expire at the head, by the queue's time and by their own") {
  QueueHarness world(rules([&](QueueSettings& rule) {
    rule.dead_letter = true;
    rule.message_ttl_ms = 1000;
  }));
  world.publish({"slow"});
  world.publish({"quick"}, 0, 100);
  world.pump();
  REQUIRE(world.wake_at == Timestamp(world.now.value + 1000));
  world.now = Timestamp(world.now.value + 500);
  world.pump();
  CHECK(world.dead.empty());  // it is behind one that lives longer
  CHECK(world.queue->ready() == 2);
  world.now = *world.wake_at;
  world.pump();
  CHECK(world.dead ==
        std::vector<std::pair<std::string, DeadReason>>{{"slow", DeadReason::expired}, {"quick", DeadReason::expired}});
  CHECK(world.queue->ready() == 0);
  CHECK(world.queue->first(0) == Offset(2));
  CHECK_FALSE(world.wake_at);
  // Held by a consumer it does not expire; when it comes back it does.
  world.consume(1, {});
  world.publish({"held"});
  world.pump();
  world.now = Timestamp(world.now.value + 5000);
  world.pump();
  CHECK(world.dead.size() == 2);
  world.settle(1, world.held[1].front(), Settlement::requeue);
  world.pump();
  CHECK(world.dead.size() == 3);
  CHECK(world.queue->idle() == false);
  world.queue->stop(QueueHarness::key(1), true, true);
  world.pump();
  CHECK(world.queue->idle());
}

TEST_CASE("with no time to live a message reaches who is waiting for it, or nobody") {
  QueueHarness world(rules([&](QueueSettings& rule) { rule.message_ttl_ms = 0; }));
  world.publish({"nobody there"});
  world.pump();
  CHECK(world.queue->ready() == 0);
  world.consume(1, {.prefetch = 1});
  world.publish({"somebody there", "one too many"});
  world.pump();
  CHECK(world.texts(1) == Texts{"somebody there"});
  CHECK(world.queue->ready() == 0);
}

TEST_CASE("a full queue drops its oldest messages, to the dead-letter output if there is one") {
  const bool dead_letter = GENERATE(false, true);
  QueueHarness world(rules([&](QueueSettings& rule) {
    rule.dead_letter = dead_letter;
    rule.max_length = 3;
  }));
  world.publish_numbers(0, 5);
  world.pump();
  CHECK(world.queue->ready() == 3);
  CHECK(world.dead.size() == (dead_letter ? 2u : 0u));
  world.consume(1, {.prefetch = 2});
  world.pump();
  CHECK(world.texts(1) == Texts{"2", "3"});
  world.publish_numbers(5, 8);  // what is held does not count
  world.pump();
  CHECK(world.queue->ready() == 3);
  world.queue->stop(QueueHarness::key(1), true, false);
  world.pump();
  CHECK(world.queue->ready() == 3);
  CHECK(world.get()->text == "5");
}

TEST_CASE("a limit in bytes counts bodies, and drops as many as it takes") {
  QueueHarness world(rules([&](QueueSettings& rule) { rule.max_length_bytes = 10; }));
  world.publish({"12345", "12345"});
  world.pump();
  CHECK(world.queue->ready() == 2);
  world.publish({"1"});
  world.pump();
  CHECK(world.queue->ready() == 2);
  CHECK(world.queue->bytes() == 6);
  world.publish({std::string(50, 'x')});
  world.pump();
  CHECK(world.queue->ready() == 0);
}

TEST_CASE("a limit in bytes counts the messages that came after the state was written last") {
  const bool has_state = GENERATE(false, true);
  QueueHarness world(rules([&](QueueSettings& rule) {
    rule.max_length_bytes = 10;
    rule.max_priority = 1;
  }));
  world.publish({"1234"});
  world.pump();
  if (has_state) world.flush();
  world.publish({"56"});
  world.publish({"789"}, 1);
  world.open();
  world.pump();
  CHECK(world.queue->ready() == 3);
  CHECK(world.queue->bytes() == 9);
  world.flush();
  world.publish({"abcde"});
  world.open();
  world.pump();
  CHECK(world.queue->bytes() == 7);
  CHECK(world.get(true)->text == "56");
  CHECK(world.get(true)->text == "abcde");
}

TEST_CASE("a limit in bytes does not count after a crash what was acknowledged out of order") {
  QueueHarness world(rules([&](QueueSettings& rule) { rule.max_length_bytes = 10; }));
  world.consume(1, {.prefetch = 2});
  world.publish({"1111", "2222"});
  world.pump();
  world.queue->stop(QueueHarness::key(1), false, false);
  world.publish({"333", "444"});
  world.pump();
  world.flush();
  world.settle(1, QueueHarness::Message(world.held[1].back()));
  world.flush();
  world.open();
  world.pump();
  CHECK(world.queue->ready() == 3);
  CHECK(world.queue->bytes() == 10);
}

TEST_CASE("a message that cannot be read when its bytes are counted keeps nobody from the others") {
  QueueHarness world(rules([&](QueueSettings& rule) { rule.max_length_bytes = 10; }));
  world.publish({"1"});
  world.flush();
  world.publish({"22"});
  world.publish({"lost"});
  world.open();
  world.log[0].pop_back();
  world.pump();
  CHECK(world.queue->bytes() == 3);
  world.consume(1, {});
  world.pump();
  CHECK(world.texts(1) == Texts{"1", "22"});
}

TEST_CASE("what the log has lost does not count against a limit in bytes for good") {
  QueueHarness world(rules([&](QueueSettings& rule) { rule.max_length_bytes = 10; }));
  world.publish({"111"});
  world.publish({"lost!"});
  SECTION("from when its turn has come") {
    world.publish({"22"});
    world.log[0].erase(world.log[0].begin() + 1);
    world.queue->failed(0);
    world.publish({"333", "444"});
  }
  SECTION("nor after a restart, if it was the last") {
    world.flush();
    world.log[0].pop_back();
    world.open();
    world.publish({"22", "333"});
  }
  world.pump();
  CHECK(world.queue->ready() == 3);
  CHECK(world.queue->bytes() == 8);
}

TEST_CASE("a limit in bytes that comes later begins with the bytes that are there") {
  QueueHarness world;
  world.publish({"1", "22", "333"});
  SECTION("after a restart that found messages behind the position") {
    world.flush();
    world.publish({"4444"});
    world.open();
    SECTION("and no other") {}
    SECTION("and one more") {
      world.queue->touch_positions();
      world.flush();
      world.open();
    }
  }
  SECTION("after a restart that found one acknowledged out of order") {
    world.publish({"acknowledged", "4444"});
    world.consume(1, {});
    world.pump();
    world.flush();
    world.settle(1, world.delivered[1].at(3));
    world.flush();
    world.open();
  }
  SECTION("after a limit in messages has dropped some unread") {
    world.queue->purge();
    world.queue->change(rules([](QueueSettings& rule) { rule.max_length = 4; }));
    world.publish({std::string(100, 'x'), "1", "22", "333", "4444"});
    world.pump();
  }
  world.queue->change(rules([](QueueSettings& rule) { rule.max_length_bytes = 10; }));
  world.pump();
  CHECK(world.queue->ready() == 4);
  CHECK(world.queue->bytes() == 10);
}

TEST_CASE("a limit in bytes that came just before a crash does not count what had left out of order") {
  QueueHarness world;
  world.publish({"1", "taken out", "22", "333", "4444"});
  world.flush();
  REQUIRE(world.queue->take_out(0, Offset(1), 9));
  world.flush();
  world.settings.max_length_bytes = 10;
  world.open();
  world.pump();
  CHECK(world.queue->ready() == 4);
  CHECK(world.queue->bytes() == 10);
}

TEST_CASE("what happens while bytes are counted does not falsify the count") {
  QueueHarness world;
  world.publish({"1", "22", "333"});
  world.open();
  const auto first = world.get(), second = world.get();
  world.settle(99, *first, Settlement::requeue);
  world.settings.max_length_bytes = 10;
  world.queue->change(world.settings);
  world.answer_reads = false;
  world.pump();
  world.publish({"4444"});
  std::uint64_t left = 10;
  SECTION("a restart") {
    world.flush();
    world.open();
  }
  SECTION("a message that comes back") {
    world.settle(99, *second, Settlement::requeue);
  }
  SECTION("one that is taken out") {
    CHECK(world.queue->take_out(0, Offset(2), 3));
    left = 5;
  }
  world.answer_all();
  world.answer_reads = true;
  world.pump();
  CHECK(world.queue->bytes() == left);
}

TEST_CASE("what has come back is counted though a read fails and a message arrives before the next") {
  QueueHarness world;
  world.publish({"1", "22"});
  world.open();
  world.settle(99, *world.get(), Settlement::requeue);
  world.queue->take_out(0, Offset(1), 2);
  world.queue->change(rules([](QueueSettings& rule) { rule.max_length_bytes = 10; }));
  world.answer_reads = false;
  world.pump();
  REQUIRE(world.reads.size() == 1);
  world.queue->loaded(std::exchange(world.reads, {}).front(), Errc::storage_failed, {}, {});
  world.publish({"333"});
  world.answer_reads = true;
  world.pump();
  CHECK(world.queue->bytes() == 4);
}

TEST_CASE("a new limit refuses nothing by the rough count of a priority that waits for its turn to be counted") {
  QueueHarness world(rules([](QueueSettings& rule) { rule.max_priority = 1; }));
  world.publish({"1"});
  world.publish({"22", "acknowledged"}, 1);
  world.flush();
  world.queue->take_out(1, Offset(1), 12);
  world.flush();
  world.publish({"1"});
  world.open();
  world.queue->change(rules([](QueueSettings& rule) {
    rule.max_length_bytes = 10;
    rule.overflow = Overflow::reject_publish;
  }));
  world.answer_reads = false;
  world.pump();
  CHECK(world.publish({"4444"}) == 1);
}

TEST_CASE("what is too much before somebody comes for a message is not his, and what comes afterwards is") {
  const bool dead_letter = GENERATE(false, true), in_bytes = GENERATE(false, true);
  QueueHarness world(rules([&](QueueSettings& rule) {
    rule.dead_letter = dead_letter;
    (in_bytes ? rule.max_length_bytes : rule.max_length) = 2;
  }));
  SECTION("a get") {
    world.publish_numbers(0, 5);
    CHECK(world.get()->text == "3");
  }
  SECTION("a consumer") {
    world.publish_numbers(0, 5);
    world.consume(1, {});
    world.publish_numbers(5, 8);
    world.pump();
    CHECK(world.texts(1) == Texts{"3", "4", "5", "6", "7"});
  }
  SECTION("credit") {
    world.consume(1, {.granted = true});
    world.publish_numbers(0, 5);
    world.queue->grant(QueueHarness::key(1), 1, 0);
    world.pump();
    CHECK(world.texts(1) == Texts{"3"});
  }
  SECTION("a consumer after a crash that has lost the drops") {
    world.publish_numbers(0, 5);
    world.flush();
    world.open();
    world.consume(1, {});
    world.pump();
    CHECK(world.texts(1) == Texts{"3", "4"});
  }
  CHECK(world.dead.size() == (dead_letter ? 3u : 0u));
}

TEST_CASE("a queue that refuses what is too much says how much it took") {
  QueueHarness world(rules([&](QueueSettings& rule) {
    rule.overflow = Overflow::reject_publish;
    rule.max_length = 3;
  }));
  CHECK(world.publish({"1", "2"}) == 2);
  CHECK(world.publish({"3", "4"}) == 1);
  CHECK(world.publish({"5"}) == 0);
  CHECK(world.get(true)->text == "1");
  CHECK(world.publish({"6"}) == 1);
  QueueHarness bytes(rules([&](QueueSettings& rule) {
    rule.overflow = Overflow::reject_publish;
    rule.max_length_bytes = 4;
  }));
  CHECK(bytes.publish({"123", "456", "789"}) == 2);
}

TEST_CASE("a message that came back too often leaves the queue when it is returned once more") {
  QueueHarness world(rules([&](QueueSettings& rule) {
    rule.dead_letter = true;
    rule.delivery_limit = 2;
  }));
  world.publish({"poison"});
  world.consume(1, {});
  for (int i = 0; i < 3; ++i) {
    world.pump();
    REQUIRE(world.held[1].size() == 1);
    CHECK(world.held[1].front().deliveries == i);
    world.settle(1, world.held[1].front(), Settlement::requeue);
  }
  world.pump();
  CHECK(world.held[1].empty());
  CHECK(world.dead == std::vector<std::pair<std::string, DeadReason>>{{"poison", DeadReason::delivery_limit}});
  CHECK(world.queue->first(0) == Offset(1));
}

TEST_CASE("a rejected message stays until the dead-letter output has stored it") {
  QueueHarness world(rules([&](QueueSettings& rule) { rule.dead_letter = true; }));
  world.publish_numbers(0, 3);
  world.consume(1, {.prefetch = 2});
  world.pump();
  world.dead_succeeds = false;
  world.settle(1, world.held[1].front(), Settlement::reject);
  world.pump();
  CHECK(world.dead.size() == 1);
  CHECK(world.queue->first(0) == Offset(0));
  CHECK(world.wake_at);
  world.dead_succeeds = true;
  world.now = Timestamp(world.now.value + 2000);
  world.pump();
  CHECK(world.dead.size() == 2);
  CHECK(world.dead.back() == std::pair<std::string, DeadReason>{"0", DeadReason::rejected});
  CHECK(world.queue->first(0) == Offset(1));
  CHECK(world.texts(1) == Texts{"0", "1", "2"});
}

TEST_CASE("what a consumer has made a dead letter is one after a restart, and takes no room meanwhile") {
  const Settlement settlement = GENERATE(Settlement::reject, Settlement::requeue);
  QueueHarness world(rules([&](QueueSettings& rule) {
    rule.dead_letter = true;
    rule.delivery_limit = 0;
    rule.overflow = Overflow::reject_publish;
    rule.max_length = 1;
  }));
  world.publish({"dead"});
  world.consume(1, {.prefetch = 1});
  world.pump();
  world.dead_succeeds = false;
  world.settle(1, world.held[1].front(), settlement);
  world.pump();
  world.flush();
  world.open();
  CHECK(world.queue->ready() == 0);
  CHECK(world.publish({"next"}) == 1);
  world.dead_succeeds = true;
  world.pump();
  CHECK(world.buried == std::set<std::string>{"dead"});
}

TEST_CASE("dead letters that have to arrive wait in their queue, over a restart too") {
  QueueHarness world(rules([&](QueueSettings& rule) {
    rule.dead_letter = rule.keep_dead_letters = true;
    rule.overflow = Overflow::reject_publish;
    rule.max_length = 6;
  }));
  world.publish_numbers(0, 6);
  world.consume(1, {.prefetch = 5});
  world.pump();
  world.dead_refused = {"1", "3"};
  for (const std::size_t place : {4, 3, 1, 0}) world.settle(1, world.held[1][place], Settlement::reject);
  world.pump();
  CHECK(world.buried == std::set<std::string>{"0", "4"});
  // They count for the limit, and are nobody's to consume.
  CHECK(world.queue->ready() == 0);
  CHECK(world.publish({"6", "7", "8", "9", "10"}) == 4);
  CHECK_FALSE(world.queue->idle());

  world.flush();
  world.open();
  world.dead.clear();
  CHECK(world.queue->ready() == 6);  // 2 and 5 were held by a consumer
  CHECK(world.publish({"too much"}) == 0);
  world.pump();
  CHECK(world.dead ==
        std::vector<std::pair<std::string, DeadReason>>{{"1", DeadReason::rejected}, {"3", DeadReason::rejected}});
  // Nothing is tried before its time, however often somebody looks.
  for (int i = 0; i < 10; ++i) world.pump();
  CHECK(world.dead.size() == 2);
  world.consume(1, {});
  world.pump();
  CHECK(world.texts(1) == Texts{"0", "1", "2", "3", "4", "5", "2", "5", "6", "7", "8", "9"});
  world.dead_refused = {"3"};
  world.now = *world.wake_at;
  world.pump();
  CHECK(world.buried == std::set<std::string>{"0", "1", "4"});
  world.dead_refused = {};
  world.now = *world.wake_at;
  world.pump();
  CHECK(world.buried == std::set<std::string>{"0", "1", "3", "4"});
  while (!world.held[1].empty()) world.settle(1, world.held[1].front());
  CHECK(world.queue->first(0) == Offset(10));
  CHECK(world.queue->held() == 0);
}

TEST_CASE("many dead letters that nobody takes cost little, and go out at once when somebody does") {
  QueueHarness world(rules([&](QueueSettings& rule) { rule.dead_letter = rule.keep_dead_letters = true; }));
  for (int i = 0; i < 100; ++i) world.publish_numbers(i * 100, i * 100 + 100);
  world.consume(1, {});
  world.pump();
  world.dead_succeeds = false;
  while (!world.held[1].empty()) world.settle(1, world.held[1].back(), Settlement::reject);
  world.pump();
  CHECK(world.dead.size() == 10000);  // each once
  for (int i = 1; i <= 3; ++i) {
    world.now = *world.wake_at;
    world.pump();
    CHECK(world.dead.size() <= 10000u + 256 * i);
  }
  world.dead_succeeds = true;
  world.now = *world.wake_at;
  world.pump();
  CHECK(world.buried.size() == 10000);
  CHECK(world.queue->first(0) == Offset(10000));
}

TEST_CASE("a few dead letters that nobody takes do not slow the others down") {
  QueueHarness world(rules([&](QueueSettings& rule) { rule.dead_letter = rule.keep_dead_letters = true; }));
  for (int i = 0; i < 100; ++i) world.publish_numbers(i * 100, i * 100 + 100);
  world.consume(1, {});
  world.pump();
  for (int i = 0; i < 10000; ++i) world.dead_refused.insert(std::to_string(i));
  while (!world.held[1].empty()) world.settle(1, world.held[1].front(), Settlement::reject);
  world.pump();
  REQUIRE(world.buried.empty());
  world.dead_refused.clear();
  for (int i = 0; i < 10000; i += 10) world.dead_refused.insert(std::to_string(i));
  world.now = *world.wake_at;
  world.pump();
  CHECK(world.buried.size() == 9000);
}
