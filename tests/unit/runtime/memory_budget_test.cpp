// Braid, Apache-2.0.
//
// Who is asked to give way when clients keep too much, and connections whose peers do not read.
#include "runtime/memory_budget.hpp"

#include <catch2/catch.hpp>
#include <chrono>
#include <deque>
#include <thread>

#include "unit/runtime/plain_client.hpp"
#include "unit/runtime/stream_server.hpp"

using namespace braid;
using namespace braid::test;

namespace {

constexpr std::uint64_t kib = 1 << 10, mib = 1 << 20;

/// Holders on one loop that free everything when they are asked, in the order in which they were.
struct Holders {
  NodeRuntime runtime{options(1)};
  MemoryBudget budget{20 * mib};
  std::deque<KeptMemory> kept;
  std::vector<std::size_t> asked;
  bool obedient = true;

  explicit Holders(std::size_t count) {
    for (std::size_t i = 0; i < count; ++i) kept.emplace_back(budget);
    runtime.start();
  }
  void set(std::size_t i, std::uint64_t bytes) {
    runtime.run_on(0, [&] { change(i, bytes); });
    runtime.run_on(0, [] {});  // whoever was asked has had its turn
  }
  void change(std::size_t i, std::uint64_t bytes) {
    kept[i].set(runtime.loop(0), bytes, [this, i] {
      asked.push_back(i);
      if (obedient) change(i, 0);
    });
  }
};

}  // namespace

TEST_CASE("the group that keeps most is asked first, even if another has the largest holder") {
  Holders holders(12);
  holders.kept[0].join("red");
  holders.set(0, 3 * mib);
  holders.set(1, 2 * mib);
  for (std::size_t i = 1; i < 12; ++i) holders.kept[i].join("blue");
  for (std::size_t i = 2; i < 8; ++i) holders.set(i, mib);
  CHECK(holders.asked == std::vector<std::size_t>{1});
}

TEST_CASE("Past half of the budget whoever keeps most gives way, not who came last") {
  Holders holders(4);
  holders.set(0, 2 * mib);
  holders.set(1, 5 * mib);
  holders.set(2, 1 * mib);
  holders.set(3, 2 * mib);
  CHECK(holders.asked.empty());
  CHECK(holders.budget.kept_bytes() == 10 * mib);
  holders.set(2, 2 * mib);
  CHECK(holders.asked == std::vector<std::size_t>{1});
  CHECK(holders.budget.kept_bytes() == 6 * mib);
}

TEST_CASE("Clients keep less while definitions and caches take much, but a largest request fits") {
  Holders holders(1);
  DefinedMemory defined(holders.budget, MemoryOf::topics);
  BudgetShare cached(holders.budget, true);
  defined.set(5 * mib);
  holders.set(0, 10 * mib);
  cached.set(100 * mib);
  holders.set(0, 0);
  holders.set(0, holders.budget.largest_request_bytes());
  CHECK(holders.asked.empty());
  holders.set(0, 4 * mib);
  CHECK(holders.asked.size() == 1);
}

TEST_CASE("Nobody is asked for what was inherited, and others have room beside it") {
  const std::uint64_t inherited = GENERATE(9 * mib, 100 * mib);
  Holders holders(2);
  holders.kept[0].inherit(inherited);
  holders.set(0, inherited + 100 * kib);
  holders.set(1, holders.budget.largest_request_bytes());
  CHECK(holders.asked.empty());
  CHECK_FALSE(holders.budget.exceeded());
  CHECK(holders.budget.used_bytes() > inherited);
  holders.set(1, 4 * mib);
  CHECK(holders.asked == std::vector<std::size_t>{1});
  CHECK(holders.kept[1].may_grow_to(kib));
  CHECK(holders.kept[1].may_grow_to(mib) == (inherited < 10 * mib));

  holders.set(0, mib);
  CHECK(holders.kept[0].may_grow_to(inherited));
  holders.set(0, inherited);
  holders.set(0, inherited + inherited / 4);  // a step of its table
  CHECK(holders.asked.size() == 1);
  holders.set(0, 3 * inherited);
  CHECK(holders.asked == std::vector<std::size_t>{1, 0});
  CHECK(holders.budget.used_bytes() == 0);
}

TEST_CASE("One that has shrunk since it was the largest is left alone") {
  Holders holders(3);
  holders.set(0, 9 * mib);
  holders.set(0, 100 * kib);
  holders.set(1, 6 * mib);
  holders.set(2, 5 * mib);
  CHECK(holders.asked == std::vector<std::size_t>{1});
}

TEST_CASE("No more are asked than necessary while the first has not freed its memory yet") {
  Holders holders(3);
  holders.obedient = false;
  holders.set(0, 4 * mib);
  holders.set(1, 6 * mib);
  holders.set(2, 3 * mib);
  holders.set(2, 3 * mib + 1);
  CHECK(holders.asked == std::vector<std::size_t>{1});
  // It has given up some, and grows again: it is asked again.
  holders.set(1, 1 * mib);
  holders.set(1, 8 * mib);
  CHECK(holders.asked == std::vector<std::size_t>{1, 1});
}

TEST_CASE("Who has grown before it could answer, and gives up much of that, is asked again") {
  Holders holders(1);
  holders.obedient = false;
  holders.runtime.run_on(0, [&] {
    holders.change(0, 11 * mib);  // it will be asked, and goes on
    holders.change(0, 24 * mib);
  });
  holders.set(0, 8 * mib);
  CHECK(holders.asked == std::vector<std::size_t>{0});
  holders.set(0, 12 * mib);
  CHECK(holders.asked == std::vector<std::size_t>{0, 0});
}

TEST_CASE("Who keeps little never pays, and who is gone is not asked") {
  Holders holders(3000);
  for (std::size_t i = 0; i < 2998; ++i) holders.runtime.run_on(0, [&] { holders.change(i, 4 * kib - 1); });
  CHECK(holders.budget.kept_bytes() > 10 * mib);
  holders.set(2998, 8 * kib);
  CHECK(holders.asked == std::vector<std::size_t>{2998});
  holders.obedient = false;
  holders.runtime.run_on(0, [&] {
    holders.change(2999, 1 * mib);
    holders.kept.pop_back();
  });
  holders.set(0, 100);
  CHECK(holders.asked == std::vector<std::size_t>{2998});
}

TEST_CASE("A large request waits for others, but begins when there are hardly any") {
  MemoryBudget budget(16 * mib);
  BudgetShare others(budget), cache(budget, true);
  cache.set(20 * mib);
  CHECK(budget.exceeded());
  others.set(1 * mib);
  CHECK(budget.has_room_for(100 * mib));
  others.set(2 * mib);
  CHECK(budget.has_room_for(2 * mib));
  CHECK_FALSE(budget.has_room_for(2 * mib + 1));
}

TEST_CASE("Past the budget who has nothing on its way waits for what others have, but for a few bytes") {
  MemoryBudget budget(16 * mib);
  BudgetShare others(budget), cache(budget, true);
  others.set(5 * mib);
  CHECK_FALSE(budget.holds_back(1 * mib));
  cache.set(12 * mib);
  CHECK(budget.holds_back(4097));
  CHECK_FALSE(budget.holds_back(4096));
  // Nothing would end the wait.
  others.set(0);
  cache.set(20 * mib);
  CHECK_FALSE(budget.holds_back(1 * mib));
}

TEST_CASE("Definitions are full at a quarter of the budget, but not for a kind that takes little of it") {
  MemoryBudget budget(16 * mib);
  DefinedMemory queues(budget, MemoryOf::queues), retained(budget, MemoryOf::retained_messages);
  {
    DefinedMemory bindings(budget, MemoryOf::queues);
    bindings.set(3 * mib);
    queues.set(1 * mib);
    CHECK_FALSE(queues.is_full());
    queues.set(1 * mib + 1);
    CHECK(queues.is_full());
    CHECK(bindings.is_full());
    CHECK_FALSE(retained.is_full());
    retained.set(1 * mib + 1);
    CHECK(retained.is_full());
    CHECK(budget.used_bytes() == 5 * mib + 2);
  }
  CHECK_FALSE(queues.is_full());
  CHECK_FALSE(retained.is_full());
}

TEST_CASE("A client that sends but does not read any more is closed, one that reads slowly is not", "[timed]") {
  Server server(false);
  MemoryBudget budget{1 << 30};
  PlainClient client(server.port, 4096);
  REQUIRE(server.accepted());
  const std::string text = pattern(16 << 20);
  server.on([&] {
    server.side.stream->limit_backlog(budget, 400);
    server.side.stream->start(server.side);
    server.side.stream->write(Bytes::copy(text));
  });
  // Three times as long as it may take nothing.
  std::size_t read = 0;
  for (int i = 0; i < 24; ++i) {
    REQUIRE(client.send("alive"));
    read += client.receive(300'000).size();
    std::this_thread::sleep_for(std::chrono::milliseconds(50));
  }
  CHECK(read == 24 * 300'000);
  server.on([&] {
    CHECK(server.side.closed == 0);
    CHECK(budget.kept_bytes() >= 4u << 20);
  });
  CHECK(server.eventually([&] {
    client.send("alive");
    return server.side.closed == 1;
  }));
  server.on([&] {
    CHECK(server.side.reason.kind == CloseReason::Kind::stalled);
    CHECK(budget.kept_bytes() == 0);
  });
}

TEST_CASE("What a client does not read, and what it has begun to send, is counted and ends it when memory is short") {
  Server server(false);
  MemoryBudget budget{8 << 20};
  PlainClient client(server.port, 4096);
  REQUIRE(server.accepted());
  server.on([&] {
    server.side.stream->limit_backlog(budget, 60'000);
    server.side.take_at_most = 0;
    server.side.stream->start(server.side);
  });
  REQUIRE(client.send(std::string(100'000, 'x')));
  CHECK(server.eventually([&] { return budget.kept_bytes() >= 100'000; }));
  server.on([&] { server.side.stream->write(Bytes::copy(pattern(16 << 20))); });
  CHECK(server.eventually([&] { return server.side.closed == 1; }));
  server.on([&] {
    CHECK(server.side.reason.kind == CloseReason::Kind::over_budget);
    CHECK(budget.kept_bytes() == 0);
  });
}

TEST_CASE("Nobody gives up anything for a shortage that is over when its turn comes") {
  NodeRuntime runtime(options(1));
  runtime.start();
  MemoryBudget budget{64 << 20};
  KeptMemory modest(budget), greedy(budget);
  int modest_asked = 0;
  const auto keep = [&](KeptMemory& who, std::uint64_t bytes) {
    who.set(runtime.loop(0), bytes, [&, it = &who] {
      modest_asked += it == &modest;
      it->set(runtime.loop(0), 0, [] {});
    });
  };
  runtime.run_on(0, [&] {
    keep(modest, mib);
    keep(greedy, 40 * mib);
    keep(greedy, 80 * mib);  // chosen already, it seems not to be enough
  });
  runtime.run_on(0, [&] {
    CHECK(greedy.bytes() == 0);
    CHECK(modest_asked == 0);
    keep(modest, 40 * mib);
  });
  runtime.run_on(0, [&] { CHECK(modest_asked == 1); });
}

TEST_CASE("One message to many connections is in memory once: none of them ends when memory is short") {
  Server server(false);
  MemoryBudget budget{64 << 20};
  std::deque<PlainClient> clients;
  std::deque<Side> sides;
  for (int i = 0; i < 20; ++i) {
    clients.emplace_back(server.port, 4096);
    REQUIRE(server.accepted());
    server.on([&] {
      auto& side = sides.emplace_back();
      server.side.stream->limit_backlog(budget, 60'000);
      side.take(std::move(server.side.stream));
    });
  }
  server.on([&] {
    const Bytes everybody = Bytes::copy(pattern(16 << 20));
    for (auto& side : sides) side.stream->write(everybody);
  });
  // 20 times about 12 MiB that wait, against 32 that may.
  CHECK(server.eventually([&] { return budget.kept_bytes() > 0 && budget.kept_bytes() < 32u << 20; }));
  server.on([&] {
    for (auto& side : sides) CHECK(side.closed == 0);
    // One that has as much for itself is another matter.
    for (int i = 0; i < 3; ++i) sides[0].stream->write(Bytes::copy(pattern(16 << 20)));
  });
  CHECK(server.eventually([&] { return sides[0].closed == 1; }));
  server.on([&] {
    for (std::size_t i = 1; i < sides.size(); ++i) CHECK(sides[i].closed == 0);
  });

  // What the others have left is no less, and the last one's own.
  std::size_t left_bytes = 0;
  server.on([&] {
    while (sides.size() > 2) sides.pop_back();
    left_bytes = sides[1].stream->unsent_bytes();
  });
  CHECK(server.eventually([&] { return budget.kept_bytes() >= left_bytes - mib; }));
  server.on([&] { sides.clear(); });
}

TEST_CASE("Small slices of large blocks do not pin them behind a client that does not read") {
  Server server;
  PlainClient client(server.port, 4096);
  REQUIRE(server.accepted());
  std::vector<BlockRef> blocks;
  server.on([&] { server.side.stream->write(Bytes::copy(pattern(16 << 20))); });
  server.on([&] {
    for (int i = 0; i < 100; ++i) {
      blocks.push_back(BlockRef::make(100'000));
      server.side.stream->write(Bytes(blocks.back(), blocks.back()->data(), 10));
    }
  });
  server.on([&] {
    for (const auto& block : blocks) CHECK(block->unique());
  });
}
