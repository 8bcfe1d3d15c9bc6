// Braid, Apache-2.0.
//
// Shards under every fault at once, while their leadership is given to anybody at any time. Each seed draws its own
// world and mix of faults. A majority keeps its disks: one machine of each seed may lose what it has, or else copies
// move.
#include <fmt/format.h>

#include <catch2/catch.hpp>
#include <numeric>

#include "ledger.hpp"
#include "runtime/log.hpp"
#include "support/long.hpp"
#include "support/seed.hpp"

namespace braid::cluster::test {
namespace {

class ShardChaos {
 public:
  explicit ShardChaos(std::uint64_t seed)
      : shards_({.seed = seed, .io_max_us = seed % 5 == 0 ? 30'000 : 3000}, 4, seed % 3 == 0 ? 1 << 20 : 2000) {
    for (auto& weight : weights_) weight = below(3) == 0 ? 0 : 1 + below(4);
    weights_[0] += 2;
    if (seed % 2 == 0) shards_.scrub_interval_ms = 2000;
    if (below(3) != 0) unlucky_ = &shards_.keepers[below(3)];
  }

  /// What went wrong; empty if nothing did.
  std::string run() {
    work_for(static_cast<std::int64_t>(below(200)));
    for (int i = 0; i < 5; ++i) work();  // on their way while the shards are founded
    if (!shards_.form()) return "the shards were not formed\n" + shards_.describe();
    for (int round = 0; round < 40 && ledger_.violations.empty(); ++round) {
      if (below(8) == 0) shards_.run_for(static_cast<std::int64_t>(2000 + below(3000)));  // lanes come to rest
      harm();
      work_for(static_cast<std::int64_t>(below(4) == 0 ? below(5000) : below(400)));
      if (below(3) == 0) shards_.heal();
      if (below(6) == 0) ledger_.check_promises(shards_.appointed());
    }
    const std::string wrong = settle();
    if (wrong.empty() && ledger_.violations.empty()) return {};
    return wrong + fmt::format("\nviolated: {}\n", fmt::join(ledger_.violations, "; ")) + shards_.describe();
  }
  void add_to(std::map<std::string, std::size_t>& tally) {
    for (const auto& [what, count] : shards_.tally) tally[what] += count;
    tally["acknowledged"] += ledger_.acknowledged;
    tally["virtual seconds"] += static_cast<std::size_t>(shards_.world.now_us() / 1'000'000);
  }
  std::uint64_t trace() const { return shards_.world.trace_hash(); }

 private:
  std::uint64_t below(std::uint64_t bound) { return shards_.world.random() % bound; }
  Keeper& anybody() { return shards_.keepers[below(shards_.keepers.size())]; }
  Keeper& any_keeper() {
    return shards_.keepers[static_cast<std::size_t>(
        std::next(shards_.order.keepers.begin(), static_cast<std::ptrdiff_t>(below(3)))->value - 1)];
  }

  void work() {
    for (Keeper& keeper : shards_.keepers)
      shards_.on(keeper, [this, &keeper, dice = below(200), which = below(100)] {
        if (dice == 0) return keeper.journal->checkpoint([](Errc) {});
        if (dice < 3) return keeper.journal->reclaim(1 << 20);
        if (!keeper.serves()) return;
        if (dice < 5) return ledger_.drop(keeper, which);
        if (dice < 15) return ledger_.trim(keeper, which);
        if (dice < 60) return ledger_.append_shared(keeper);
        if (dice >= 170) return ledger_.end_transaction(keeper, which);
        ledger_.append(keeper, which, dice < 70 ? 5000 : 40);
      });
  }
  void work_for(std::int64_t ms) {
    for (const std::int64_t until_us = shards_.world.now_us() + ms * 1000; shards_.world.now_us() < until_us;) {
      for (std::uint64_t burst = 1 + below(3); burst > 0; --burst) work();
      shards_.run_for(static_cast<std::int64_t>(1 + below(ms > 400 ? 200 : 20)));
      make_way_for_repair();
    }
  }
  void make_way_for_repair() {
    if (!shards_.assigned.has_leader()) return;
    const LaneStatus& led = shards_.appointed().status;
    if (Keeper* other = led.damaged.empty() ? nullptr : &any_keeper();
        other && led.followers && led.followers->in_sync.contains(other->id))
      shards_.appoint(*other);
  }

  void harm() {
    std::uint64_t dice = below(std::accumulate(weights_.begin(), weights_.end(), std::uint64_t{0}));
    std::size_t kind = 0;
    while (dice >= weights_[kind]) dice -= weights_[kind++];
    Keeper& victim = below(2) == 0 ? shards_.appointed() : anybody();
    for (int i = 0; i < 3; ++i) work();
    shards_.run_for(static_cast<std::int64_t>(below(4)));
    log::info("chaos", "at {} ms: harm {}, {}", shards_.world.now_us() / 1000, kind, victim.node.name());
    switch (kind) {
      case 0:
        return shards_.appoint(any_keeper(), below(2) == 0 ? 0 : 2000);
      case 1:
        shards_.crash(victim, below(4) != 0);
        return below(2) == 0 ? shards_.start(victim) : shards_.appoint(any_keeper());
      case 2:
        for (Keeper& keeper : shards_.keepers) shards_.crash(keeper);
        return shards_.heal();
      case 3:
        shards_.isolate(victim);
        work_for(100);
        return shards_.appoint(any_keeper(), 1000);
      case 4:
        return void(victim.deaf_to.insert(anybody().id));
      case 5:
        return victim.node.pause(true);
      case 6:
        return victim.node.disk().fail(below(2) == 0 ? SimDisk::Operation::write : SimDisk::Operation::sync,
                                       1 + below(5), 1 + below(3));
      case 7:
        return hang_disk(victim.node, true);
      case 8:
        return void(shards_.loss_per_million = static_cast<std::uint32_t>(below(200'000)));
      case 9:
        return unlucky_ ? wipe() : move_copies();
      default:
        return unlucky_ ? flip_bit() : move_copies();
    }
  }
  void wipe() {
    ++shards_.tally["emptied"];
    shards_.wipe(*unlucky_);
    shards_.start(*unlucky_);
  }
  /// Behind a kill, which leaves the note of the last sync: without that, damage at the very end may seem torn.
  void flip_bit() {
    if (!unlucky_->node.running()) return;
    unlucky_->node.disk().heal();
    shards_.crash(*unlucky_, false);
    SimDisk& disk = unlucky_->node.disk();
    auto paths = disk.paths();
    std::erase_if(paths,
                  [&](const std::string& path) { return !path.ends_with(".journal") || disk.content(path).empty(); });
    if (!paths.empty()) {
      const std::string& path = paths[below(paths.size())];
      disk.flip_bit(path, below(disk.content(path).size()), static_cast<int>(below(8)));
      ++shards_.tally["bits flipped"];
    }
    shards_.start(*unlucky_);
  }
  void move_copies() {
    const NodeId goes = any_keeper().id, comes = anybody().id;
    if (goes == shards_.assigned.leader || shards_.order.keepers.contains(comes)) return;
    ++shards_.tally["moved"];
    shards_.order.keepers.erase(goes);
    shards_.order.keepers.insert(comes);
    shards_.tell_order(500);
  }

  /// Liveness: in bounded time one serves, takes appends, and all have the same.
  std::string settle() {
    shards_.heal();
    shards_.run_for(2100);  // orders that are on their way
    shards_.heal();
    std::string wrong;
    for (int tries = 0; tries < 40; ++tries) {
      const auto is_whole = [&] { return make_way_for_repair(), shards_.is_whole(); };
      if (!shards_.run_until(is_whole, 60'000)) return "it does not become whole";
      const std::size_t before = ledger_.acknowledged;
      shards_.on(shards_.appointed(), [this] { ledger_.append(shards_.appointed(), 0); });
      shards_.run_for(1500);
      wrong = ledger_.acknowledged == before ? "nothing is acknowledged" : ledger_.compare_replicas();
      if (wrong.empty()) break;
    }
    ledger_.check_promises(shards_.appointed());
    return wrong;
  }

  ShardWorld shards_;
  Ledger ledger_{shards_};
  std::array<std::uint64_t, 11> weights_{};
  Keeper* unlucky_ = nullptr;
};

}  // namespace

TEST_CASE("replicated shards lose nothing that was acknowledged, and end up the same", "[shards][long]") {
  const char* asked = std::getenv("BRAID_SEEDS");
  const int seeds = asked ? std::atoi(asked) : how_many(200, 10'000);
  std::map<std::string, std::size_t> tally;
  std::uint64_t seed = test_seed();
  for (int i = 0; i < seeds; ++i, ++seed) {
    INFO("BRAID_TEST_SEED=" << seed << " BRAID_SEEDS=1");  // first, so that a crash names it too
    ShardChaos chaos(seed);
    const std::string wrong = chaos.run();
    chaos.add_to(tally);
    INFO(wrong);
    CHECK(wrong.empty());
  }
  if (seeds < 100) return;
  for (const char* what : {"acknowledged", "promotions", "lost terms", "failed disks", "emptied", "bits flipped",
                           "journals with lost entries", "moved", "leaves granted", "offers", "batches copied",
                           "batches copied jointly", "further pieces", "virtual seconds"}) {
    std::printf("%s: %zu\n", what, tally[what]);
    CHECK(tally[what] > 0);
  }
}

TEST_CASE("a seed of the shards replays", "[shards]") {
  const auto trace_of = [](std::uint64_t seed) {
    ShardChaos chaos(seed);
    chaos.run();
    return chaos.trace();
  };
  const auto seed = test_seed();
  CHECK(trace_of(seed) == trace_of(seed));
}

}  // namespace braid::cluster::test
