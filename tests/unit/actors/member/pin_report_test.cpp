// Braid, Apache-2.0.
//
// No shard leaves the data node while a feature counts on it, in whichever order the catalog commits what the data node
// and the balancer propose.
#include "actors/member/pin_report.hpp"

#include <catch2/catch.hpp>

#include "actors/member/balancer.hpp"
#include "runtime/random.hpp"

namespace braid::member {
namespace {

constexpr ShardId kPinned{1};

struct PinCatalog {
  cluster::Pins pins;
  cluster::Loans loans;
};

/// It is committed only while the catalog has what its proposer has read.
struct PinProposal {
  PinCatalog read, next;
  bool is_of_balancer = false;

  bool is_current(const PinCatalog& now) const {
    return read.pins == now.pins && (!is_of_balancer || read.loans == now.loans);
  }
};

/// The data node, its loop and the catalog's leader each see the catalog with a delay of their own.
struct PinWorld {
  static constexpr std::int64_t kHoldsMs = 60;

  void pin() {
    if (!own.pin(kPinned, now_ms + kHoldsMs)) return;
    promised_until_ms = now_ms + kHoldsMs;
    ++promises;
  }
  void report() {
    if (const auto next = pin_report.next(own, at_data_node.pins, true, ++versions))
      proposed.push_back({at_data_node, {*next, {}}});
  }
  void run_balancer() {
    const std::set other{NodeId{2}};
    const Fitness fitness{.may_keep = other, .may_get = other, .is_settled = true};
    const cluster::Loans next = balance(at_leader.loans, at_leader.pins, fitness, LeaderEpoch{now_ms});
    if (next != at_leader.loans) proposed.push_back({at_leader, {{}, next}, true});
  }
  void commit(std::uint64_t choice) {
    std::erase_if(proposed, [this](const PinProposal& each) { return !each.is_current(catalog); });
    if (proposed.empty()) return;
    const PinProposal& chosen = proposed[choice % proposed.size()];
    chosen.is_of_balancer ? void(catalog.loans = chosen.next.loans) : void(catalog.pins = chosen.next.pins);
    moves += chosen.is_of_balancer ? 1 : 0;
  }
  void tell_loop() {
    const cluster::Loan loan = at_data_node.loans.of(kPinned);
    own.note_led(kPinned, loan.borrower ? std::nullopt : std::optional(loan.epoch));
  }

  void step(Random& chance) {
    ++now_ms;
    const bool is_needed = now_ms / 300 % 2 == 0 || chance.next() % 20 == 0;
    const std::function<void()> actions[] = {[&] { is_needed ? pin() : void(); },
                                             [&] { own.release(kPinned, now_ms); },
                                             [&] { report(); },
                                             [&] { pin_report.confirm(own, at_data_node.pins, at_data_node.loans); },
                                             [&] { run_balancer(); },
                                             [&] { commit(chance.next()); },
                                             [&] { at_data_node = catalog; },
                                             [&] { at_leader = catalog; },
                                             [&] { tell_loop(); }};
    actions[chance.next() % std::size(actions)]();
  }

  cluster::PinnedShards own;
  PinReport pin_report;
  PinCatalog catalog, at_data_node, at_leader;
  std::vector<PinProposal> proposed;
  std::uint64_t versions = 0;
  std::int32_t now_ms = 0, promises = 0, moves = 0;
  std::int64_t promised_until_ms = 0;
};

TEST_CASE("a shard that a pin has found on the data node stays there until the pin ends", "[member]") {
  const int seed = GENERATE(range(1, 200));
  Random chance(static_cast<std::uint64_t>(seed));
  PinWorld world;
  while (world.now_ms < 10'000) {
    world.step(chance);
    if (world.catalog.loans.of(kPinned).borrower && world.now_ms < world.promised_until_ms)
      FAIL("seed " << seed << ", at " << world.now_ms);
  }
  CHECK(std::min(world.promises, world.moves) > 5);
}

TEST_CASE("a state shard can be pinned at once until it has been released", "[member]") {
  PinWorld world;
  world.own.set_state_shards(128);
  world.tell_loop();
  CHECK(world.own.pin(kPinned, 10));
  REQUIRE(world.own.release(kPinned, 10));
  CHECK(world.own.wanted().released == std::set{kPinned});
  CHECK_FALSE(world.own.pin(kPinned, 20));
  world.pin_report.confirm(world.own, {}, {});
  CHECK(world.own.pin(kPinned, 20));
}

}  // namespace
}  // namespace braid::member
