// Braid, Apache-2.0.
//
// Partitions that are dropped leave their rows in the table, and a checkpoint has to get past them.
#include "journal_fixture.hpp"

using namespace braid;

TEST_CASE("A checkpoint is whole when thousands of partitions in a row have been dropped") {
  constexpr std::uint64_t dropped = 10'000;
  const PartitionId kept(dropped);
  JournalFixture fixture;
  fixture.open();
  for (std::uint64_t id = 0; id < dropped; ++id) fixture.journal->create(PartitionId(id), ShardId(1));
  REQUIRE(fixture.submit(kept, plain_batch(1), 1, [](Errc) {}) == Errc::none);
  for (std::uint64_t id = 0; id < dropped; ++id) fixture.journal->drop(PartitionId(id), [](Errc) {});
  fixture.loop.run();
  REQUIRE(fixture.checkpoint() == Errc::none);
  REQUIRE(fixture.checkpoint() == Errc::none);
  fixture.crash();
  CHECK(fixture.open().damages == std::vector<std::string>());
  CHECK(fixture.journal->state(kept).end == Offset(1));
}
