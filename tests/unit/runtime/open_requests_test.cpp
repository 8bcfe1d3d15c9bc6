// Braid, Apache-2.0.
//
// However many requests an actor has open, CAF sees few, and each answer finds its handler.
#include <catch2/catch.hpp>
#include <random>

#include "runtime/pinned.hpp"
#include "unit/runtime/messages.hpp"
#include "unit/runtime/support.hpp"

using namespace braid;
using namespace braid::test;

namespace {

constexpr int kAsked = 5000;

/// Answers when it has all questions, in any order.
struct Hoarder final : Pinned<caf::event_based_actor> {
  using Pinned::Pinned;
  caf::behavior make_behavior() override {
    return {[this](const Ping& ping) {
      open.emplace_back(ping.number, make_response_promise());
      if (std::ssize(open) < kAsked) return;
      std::shuffle(open.begin(), open.end(), std::mt19937(1));
      for (auto& [number, promise] : std::exchange(open, {})) promise.deliver(Pong{number, true});
    }};
  }
  std::vector<std::pair<int, caf::response_promise>> open;
};

struct Tally {
  int wanted = 0, right = 0;
  std::size_t most_at_hand = 0;
  Inbox<bool> ends;
};

/// Has no behaviour: it lives as long as it waits for an answer.
struct Inquirer final : Pinned<caf::event_based_actor> {
  Inquirer(caf::actor_config& config, Loop& at, const std::shared_ptr<Tally>& its) : Pinned(config, at), tally(its) {}
  caf::behavior make_behavior() override {
    ask_from(0, spawn_on<Hoarder>(loop()));
    return {};
  }
  void ask_from(int number, const caf::actor& hoarder) {
    request(hoarder, caf::infinite, Ping{number}).then([this, number, held = tally](const Pong& pong) {
      if ((held->right += pong.number == number) == held->wanted) quit();
    });
    tally->most_at_hand = std::max(tally->most_at_hand, multiplexed_responses_.size());
    if (number + 1 < kAsked) loop().post(guard([=, this] { ask_from(number + 1, hoarder); }));
  }
  void on_exit() override { std::exchange(tally, nullptr)->ends.put(true); }
  std::shared_ptr<Tally> tally;
};

}  // namespace

TEST_CASE("Thousands of open requests are answered, or let go with their actor") {
  const auto tally = std::make_shared<Tally>();
  tally->wanted = GENERATE(10, kAsked + 1);
  NodeRuntime runtime(options(1));
  runtime.start();
  const auto not_destroyed = spawn_on<Inquirer>(runtime.loop(0), tally);
  REQUIRE(tally->ends.take());
  runtime.run_on(0, [] {});
  CHECK(tally->right == std::min(tally->wanted, kAsked));
  CHECK(tally->most_at_hand < 100);
  CHECK(tally.use_count() == 1);
}
