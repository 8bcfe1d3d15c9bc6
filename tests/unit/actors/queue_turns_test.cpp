// Braid, Apache-2.0.
//
// A queue may have a million messages, and a consumer may hold all of them. Whatever becomes of them at once holds up
// nobody, and nothing is lost or out of order for it.
#include "queue_world.hpp"
#include "turns.hpp"

namespace braid::test {
namespace {

constexpr std::size_t kMessages = 1'000'000, kInBatch = 10'000;

/// Holds what it gets, and notes no more of it than its number and whether its order was right.
class Hoarder : public Pinned<QueueConsumer::base> {
 public:
  struct Seen {
    std::size_t messages = 0, redelivered = 0;
    std::int64_t next = 0;
    bool in_order = true;
  };
  Hoarder(caf::actor_config& config, Loop& at, std::shared_ptr<Seen> seen)
      : Pinned(config, at), seen_(std::move(seen)) {}

 protected:
  behavior_type make_behavior() override {
    return {[this](const DeliverMessages& delivery) {
              for (const MessageRun& run : delivery.runs) {
                seen_->in_order = seen_->in_order && run.first.value == seen_->next;
                seen_->next = run.first.value + run.count;
                seen_->messages += run.count;
                if (run.redelivered) seen_->redelivered += run.count;
              }
            },
            [](const ConsumerCancelled&) {}};
  }

 private:
  std::shared_ptr<Seen> seen_;
};

struct LongQueue {
  explicit LongQueue(const QueueSettings& settings = {}, std::size_t messages = kMessages) {
    name = world.neighbours(1).front();
    queue = world.declare(name, settings).queue;
    const std::vector<std::string> texts(kInBatch, "x");
    const auto batch = QueueWorld::publication({queue}, texts, world.machine.loop(0).wall_clock());
    for (std::size_t sent = 0; sent < messages; sent += kInBatch)
      REQUIRE(world.call<Published>(world.own(), 0, batch).error == QueueErrc::none);
    watch_turns(world.machine);
  }
  /// Has all that is ready delivered to a new session.
  QueueConsumer hoard(std::shared_ptr<Hoarder::Seen> seen = std::make_shared<Hoarder::Seen>()) {
    const std::size_t ready = world.describe(0, queue).ready;
    const QueueConsumer hoarder = spawn_on<Hoarder>(world.machine.loop(0), seen);
    StartConsuming request;
    request.queue = queue;
    request.session = hoarder;
    request.consumer = 1;
    request.window_bytes = 1ull << 40;
    REQUIRE(world.call<ConsumeStarted>(world.own(), 0, request).error == QueueErrc::none);
    REQUIRE(world.wait([&] { return seen->messages >= ready; }, 600'000));
    return hoarder;
  }
  void settle(const QueueConsumer& hoarder, Settlement settlement) {
    Settle message;
    message.session = hoarder.id();
    message.ranges.push_back({queue, 1, Offset(0), kMessages, 0, settlement});
    world.in(world.own(), [&](QueueSession& actor) { actor.tell_host(0, message); });
  }
  bool wait_for(std::size_t ready, std::size_t held) {
    for (int tries = 0; tries < 10'000; ++tries) {
      const auto now = world.describe(0, queue);
      if (now.ready == ready && now.unacknowledged == held) return true;
      world.world.run_for(5);
    }
    return false;
  }

  QueueWorld world;
  std::string name;
  QueueId queue;
};

}  // namespace

TEST_CASE("a long queue is emptied and deleted without holding up anybody", "[timed]") {
  LongQueue long_queue;
  auto& world = long_queue.world;
  CHECK(world.call<QueueEmptied>(world.own(), 0, PurgeQueue{long_queue.queue}).messages == kMessages);
  CHECK(long_queue.wait_for(0, 0));
  check_turns(world.machine);
}

TEST_CASE("what a session held comes back in its order when it ends, without holding up anybody", "[timed]") {
  LongQueue long_queue;
  auto& world = long_queue.world;
  const QueueConsumer first = long_queue.hoard();
  check_turns(world.machine);
  caf::anon_send_exit(first, caf::exit_reason::user_shutdown);
  CHECK(long_queue.wait_for(kMessages, 0));
  check_turns(world.machine);
  const auto seen = std::make_shared<Hoarder::Seen>();
  long_queue.hoard(seen);
  CHECK(seen->in_order);
  CHECK(seen->redelivered == kMessages);
  check_turns(world.machine);
  DeleteQueue request;
  request.queue = long_queue.queue;
  CHECK(world.call<QueueEmptied>(world.own(), 0, request).error == QueueErrc::none);
  check_turns(world.machine);
}

TEST_CASE("a session with thousands of queues and consumers ends without holding up anybody", "[timed]") {
  constexpr std::size_t queues = 10'000;
  QueueWorld world;
  const QueueConsumer session = world.session(std::make_shared<Noted>());
  for (const std::string& name : world.neighbours(queues)) {
    const QueueId queue = world.declare(name, {}, session).queue;
    REQUIRE(world.consume(session, 0, queue, 1) == QueueErrc::none);
  }
  REQUIRE(world.call<QueuesDescribed>(world.own(), 0, DescribeQueues{}).queues.size() == queues);
  watch_turns(world.machine);
  caf::anon_send_exit(session, caf::exit_reason::user_shutdown);
  world.world.run_for(1000);
  check_turns(world.machine);
  CHECK(world.call<QueuesDescribed>(world.own(), 0, DescribeQueues{}).queues.empty());
}

TEST_CASE("a session with thousands of consumers of one queue ends without holding up anybody", "[timed]") {
  constexpr std::size_t consumers = 10'000;
  QueueSettings settings;
  settings.single_active_consumer = GENERATE(false, true);
  QueueWorld world;
  const QueueId queue = world.declare(world.neighbours(1).front(), settings).queue;
  const QueueConsumer session = world.session(std::make_shared<Noted>());
  for (std::size_t i = 1; i <= consumers; ++i) REQUIRE(world.consume(session, 0, queue, i) == QueueErrc::none);
  watch_turns(world.machine);
  caf::anon_send_exit(session, caf::exit_reason::user_shutdown);
  world.world.run_for(1000);
  check_turns(world.machine);
  CHECK(world.describe(0, queue).consumers == 0);
}

TEST_CASE("thousands of consumers are told that their queue is deleted without holding up anybody", "[timed]") {
  constexpr std::size_t consumers = 10'000;
  QueueWorld world;
  DeleteQueue request;
  request.queue = world.declare(world.neighbours(1).front()).queue;
  const auto noted = std::make_shared<Noted>();
  const QueueConsumer session = world.session(noted);
  for (std::size_t i = 1; i <= consumers; ++i) REQUIRE(world.consume(session, 0, request.queue, i) == QueueErrc::none);
  watch_turns(world.machine);
  CHECK(world.call<QueueEmptied>(world.own(), 0, request).error == QueueErrc::none);
  CHECK(world.wait([&] { return noted->cancelled.size() == consumers; }, 10'000));
  check_turns(world.machine);
}

TEST_CASE("thousands of queues go with their last consumer without holding up anybody", "[timed]") {
  QueueSettings settings;
  settings.auto_delete = true;
  QueueWorld world;
  const QueueConsumer session = world.session(std::make_shared<Noted>());
  for (const std::string& name : world.neighbours(5000))
    REQUIRE(world.consume(session, 0, world.declare(name, settings).queue, 1) == QueueErrc::none);
  watch_turns(world.machine);
  caf::anon_send_exit(session, caf::exit_reason::user_shutdown);
  world.world.run_for(1000);
  check_turns(world.machine);
  CHECK(world.call<QueuesDescribed>(world.own(), 0, DescribeQueues{}).queues.empty());
}

TEST_CASE("a loop comes to have very many queues without holding up anybody", "[timed]") {
  constexpr std::size_t queues = 180'000, at_once = 50;
  QueueWorld world;
  const std::vector<std::string> names = world.neighbours(queues);
  const auto created = std::make_shared<std::size_t>(0);
  for (std::size_t from = 0; from < queues; from += at_once) {
    if (from == queues / 2) watch_turns(world.machine);  // what doubles does so in the second half
    world.in(world.own(), [&](QueueSession& actor) {
      for (std::size_t i = from; i < from + at_once; ++i) {
        DeclareQueue request;
        request.name = names[i];
        request.settings.durable = false;
        actor.call<QueueDeclared>(0, std::move(request), [created](const QueueDeclared& reply) {
          if (reply.created) ++*created;
        });
      }
    });
    REQUIRE(world.wait([&] { return *created == from + at_once; }));
  }
  check_turns(world.machine);
  for (std::size_t i = 0; i < queues; i += 1000) CHECK(world.describe(0, world.find(names[i]).queue).name == names[i]);
}

TEST_CASE("a million messages are settled at once without holding up anybody", "[timed]") {
  const auto settlement = GENERATE(Settlement::acknowledge, Settlement::requeue, Settlement::reject);
  CAPTURE(static_cast<int>(settlement));
  LongQueue long_queue;
  auto& world = long_queue.world;
  const QueueConsumer hoarder = long_queue.hoard();
  watch_turns(world.machine);
  if (settlement == Settlement::requeue) {
    StopConsuming request;
    request.queue = long_queue.queue;
    request.session = hoarder.id();
    request.consumer = 1;
    CHECK(world.call<ConsumeStopped>(world.own(), 0, request).error == QueueErrc::none);
  }
  long_queue.settle(hoarder, settlement);
  const bool all_back = settlement == Settlement::requeue;
  CHECK(long_queue.wait_for(all_back ? kMessages : 0, 0));
  check_turns(world.machine);
  if (!all_back) return;
  CHECK(world.call<QueueEmptied>(world.own(), 0, PurgeQueue{long_queue.queue}).messages == kMessages);
  CHECK(long_queue.wait_for(0, 0));
  check_turns(world.machine);
}

TEST_CASE("a million ranges are settled at once without holding up anybody", "[timed]") {
  LongQueue long_queue;
  auto& world = long_queue.world;
  const QueueConsumer hoarder = long_queue.hoard();
  Settle message;
  message.session = hoarder.id();
  for (std::size_t i = 0; i < kMessages; ++i)
    message.ranges.push_back({long_queue.queue, 1, Offset(static_cast<std::int64_t>(i))});
  watch_turns(world.machine);
  world.in(world.own(), [&](QueueSession& actor) { actor.tell_host(0, std::move(message)); });
  CHECK(long_queue.wait_for(0, 0));
  check_turns(world.machine);
}

TEST_CASE("a million messages expire, or become too many, without holding up anybody", "[timed]") {
  LongQueue long_queue;
  auto& world = long_queue.world;
  QueueSettings settings;
  SECTION("expired") {
    settings.message_ttl_ms = 1;
  }
  SECTION("too many") {
    settings.max_length = 0;
  }
  SECTION("too many bytes") {
    settings.max_length_bytes = 0;
  }
  CHECK(world.call<QueueChanged>(world.own(), 0, ChangeQueue{long_queue.queue, settings}).error == QueueErrc::none);
  CHECK(long_queue.wait_for(0, 0));
  check_turns(world.machine);
}

}  // namespace braid::test
