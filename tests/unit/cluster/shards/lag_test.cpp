// Braid, Apache-2.0.
//
// A follower that answers all the time, and has everything late.
#include <catch2/catch.hpp>

#include "ledger.hpp"
#include "support/seed.hpp"

namespace braid::cluster::test {
namespace {

struct Lagging {
  ShardWorld shards{{.seed = test_seed()}, 3, 16 << 20};
  Ledger ledger{shards};
  Keeper& far = shards.keepers.back();

  Lagging() { REQUIRE(shards.form()); }
  bool is_in_sync(const Keeper& keeper) { return shards.appointed().status.followers->in_sync.contains(keeper.id); }
  /// Ten batches a second, until then.
  bool write_until(const std::function<bool()>& condition, std::int64_t at_most_ms) {
    for (std::int64_t ms = 0; ms < at_most_ms; ms += 100) {
      shards.on(shards.appointed(), [this] { ledger.append(shards.appointed(), 0); });
      if (shards.run_until(condition, 100)) return true;
    }
    return false;
  }
};

}  // namespace

TEST_CASE_METHOD(Lagging, "a follower that is many seconds behind is not in sync until it is close again", "[shards]") {
  const std::size_t offers = shards.tally["offers"];
  far.has_entries_late_ms = 8000;
  REQUIRE(write_until([&] { return !is_in_sync(far); }, 20'000));
  CHECK(!write_until([&] { return is_in_sync(far); }, 20'000));
  far.has_entries_late_ms = 3000;
  CHECK(!write_until([&] { return is_in_sync(far); }, 20'000));
  far.has_entries_late_ms = 0;
  CHECK(write_until([&] { return shards.is_whole(); }, 20'000));
  CHECK(shards.tally["offers"] == offers);
}

TEST_CASE_METHOD(Lagging, "a follower that is always a little behind stays in sync", "[shards]") {
  far.has_entries_late_ms = 3000;
  CHECK(!write_until([&] { return !is_in_sync(far); }, 30'000));
}

TEST_CASE_METHOD(Lagging, "where all followers are as slow, none is behind", "[shards]") {
  Keeper& other = shards.keepers[1];
  far.has_entries_late_ms = other.has_entries_late_ms = 8000;
  CHECK(!write_until([&] { return !is_in_sync(far) || !is_in_sync(other); }, 30'000));
  CHECK(ledger.acknowledged > 0);
}

}  // namespace braid::cluster::test
