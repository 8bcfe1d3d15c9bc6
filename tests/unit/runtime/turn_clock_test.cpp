// Braid, Apache-2.0.
//
// What a loop measures of itself: which handler had it for how long, in CPU time and by the clock on the wall.
#include <time.h>

#include <catch2/catch.hpp>
#include <optional>
#include <thread>

#include "runtime/loop_times.hpp"
#include "runtime/pinned.hpp"
#include "unit/runtime/messages.hpp"
#include "unit/runtime/support.hpp"

using namespace braid;
using namespace braid::test;

namespace {

constexpr std::uint64_t kMs = 1'000'000;

std::uint64_t cpu_ns() {
  timespec now{};
  ::clock_gettime(CLOCK_THREAD_CPUTIME_ID, &now);
  return static_cast<std::uint64_t>(now.tv_sec) * 1000 * kMs + static_cast<std::uint64_t>(now.tv_nsec);
}

void work_us(std::uint64_t us) {
  for (const auto until = cpu_ns() + us * 1000; cpu_ns() < until;) {
  }
}

class BusyWorker : public Pinned<Interface<Takes<Begin>, Takes<Ping>>::base> {
 public:
  using Pinned::Pinned;
  const char* name() const override { return "worker"; }

 protected:
  behavior_type make_behavior() override {
    return {[](const Begin&) { work_us(15'000); }, [](const Ping&) { work_us(500); }};
  }
};

LoopTimes times_in(NodeRuntime& runtime) {
  LoopTimes times;
  runtime.run_on(0, [&] { times = *times_of(runtime.loop(0)); });
  return times;
}

}  // namespace

TEST_CASE("A loop knows which handler took long, and whether it worked or waited", "[timed]") {
  NodeRuntime runtime(options(1));
  runtime.start();
  runtime.run_on(0, [] { work_us(3000); });
  const auto worker = spawn_on<BusyWorker>(runtime.loop(0));
  tell_from_outside(worker, Begin{});
  REQUIRE(eventually(runtime, 0, [&] { return times_of(runtime.loop(0))->handlers.contains("BusyWorker"); }));
  runtime.loop(0).post(
      [&] { (void)runtime.loop(0).after(0, [] { std::this_thread::sleep_for(std::chrono::milliseconds(15)); }); });
  REQUIRE(eventually(runtime, 0, [&] { return times_of(runtime.loop(0))->handlers.contains("timer"); }));

  const LoopTimes times = times_in(runtime);
  const auto& posted = times.handlers.at("posted function");
  CHECK(posted.longest.cpu_ns >= 3 * kMs);
  CHECK(posted.long_by_cpu == 0);
  const auto& busy = times.handlers.at("BusyWorker");
  CHECK(busy.longest.cpu_ns >= 15 * kMs);
  CHECK(busy.longest.wall_ns >= busy.longest.cpu_ns);
  CHECK(busy.long_by_cpu == 1);
  CHECK(busy.long_by_wall == 1);
  const auto& idle = times.handlers.at("timer");
  CHECK(idle.longest.wall_ns >= 15 * kMs);
  CHECK(idle.longest.cpu_ns < 5 * kMs);
  CHECK(idle.long_by_wall == 1);
  CHECK(idle.long_by_cpu == 0);
}

TEST_CASE("An actor with many messages lets others in between when they take long", "[timed]") {
  NodeRuntime runtime(options(1));
  runtime.start();
  const auto worker = spawn_on<BusyWorker>(runtime.loop(0));
  runtime.run_on(0, [&] {
    for (int i = 0; i < 100; ++i) tell_from_outside(worker, Ping{});  // half a millisecond each
  });
  REQUIRE(eventually(runtime, 0, [&] { return times_of(runtime.loop(0))->handlers.contains("BusyWorker"); }));
  const LoopTimes times = times_in(runtime);
  CHECK(times.handlers.at("BusyWorker").longest.cpu_ns < 15 * kMs);
}

TEST_CASE("Behind one message that has taken long it is the turn of others", "[timed]") {
  NodeRuntime runtime(options(1));
  runtime.start();
  const auto worker = spawn_on<BusyWorker>(runtime.loop(0));
  runtime.run_on(0, [&] {
    for (int i = 0; i < 3; ++i) tell_from_outside(worker, Begin{});
  });
  CHECK(eventually(runtime, 0, [&] {
    const auto& handlers = times_of(runtime.loop(0))->handlers;
    return handlers.contains("BusyWorker") && handlers.at("BusyWorker").long_by_wall >= 3;
  }));
}

TEST_CASE("Actors that take long do not keep a loop from its timers and sockets", "[timed]") {
  NodeRuntime runtime(options(1));
  runtime.start();
  const auto worker = spawn_on<BusyWorker>(runtime.loop(0));
  std::optional<std::uint64_t> waited_for;
  runtime.run_on(0, [&] {
    for (int i = 0; i < 20; ++i) tell_from_outside(worker, Begin{});
    runtime.loop(0).after(
        0, [&] { waited_for = LoopTimes(*times_of(runtime.loop(0))).handlers["BusyWorker"].long_by_wall; });
  });
  REQUIRE(eventually(runtime, 0, [&] { return waited_for.has_value(); }));
  CHECK(*waited_for <= 3);  // one for each round of a turn
}

TEST_CASE("A loop counts its turns, and sleep is none of them", "[timed]") {
  NodeRuntime runtime(options(1));
  runtime.start();
  std::this_thread::sleep_for(std::chrono::milliseconds(50));
  for (int i = 0; i < 100; ++i) runtime.run_on(0, [] {});
  const LoopTimes times = times_in(runtime);
  std::uint64_t turns = 0;
  for (const auto count : times.turns_wall.counts()) turns += count;
  CHECK(turns >= 100);
  CHECK(times.turns_cpu.sum_ns() <= times.turns_wall.sum_ns());
  CHECK(times.turns_cpu.sum_ns() < 50 * kMs);
}
