// Braid, Apache-2.0.
//
// After months, what compaction has left of a log lies billions of offsets apart, and side by side in one file.
#include "journal_fixture.hpp"
#include "persistence/compaction/batch_merge.hpp"

using namespace braid;

TEST_CASE("Batches that span more offsets than 32 bits count are written anew, and erased") {
  constexpr std::int64_t span = 2'000'000'000, batches = 6;
  const bool are_in_one_file = GENERATE(false, true), crashes = GENERATE(false, true);
  CAPTURE(are_in_one_file, crashes);
  JournalFixture fixture;
  fixture.open();
  const auto seal = [&] {
    fixture.journal->rewritable_end(kFirst, true);
    REQUIRE(fixture.append(kSecond, plain_batch(0)) == Errc::none);
  };
  const auto rewrite = [&](const std::vector<compaction::LogPiece>& pieces) {
    seal();
    for (const compaction::LogPiece& piece : pieces) {
      std::optional<Errc> result;
      REQUIRE(fixture.journal->rewrite({kFirst, piece.first, piece.last, piece.batch},
                                       [&](Errc error) { result = error; }) == Errc::none);
      fixture.loop.run();
      REQUIRE(result == Errc::none);
    }
    crashes ? fixture.crash() : fixture.shut();
    REQUIRE(fixture.open().damages.empty());
  };

  std::vector<compaction::LogPiece> pieces;
  for (std::int64_t i = 0; i < batches; ++i) {
    REQUIRE(fixture.append(kFirst, plain_batch(i), span) == Errc::none);
    if (!are_in_one_file) seal();
    pieces.push_back({Offset(i * span), Offset((i + 1) * span - 1), {}});
  }
  for (const int round : {1, 2}) {
    for (compaction::LogPiece& piece : pieces) piece.batch = plain_batch(piece.first.value + round);
    rewrite(pieces);
    for (const compaction::LogPiece& piece : pieces)
      CHECK(fixture.read(kFirst, piece.last.value).batches.at(0) == piece.batch);
  }
  const Bytes newest = pieces.back().batch;
  pieces.pop_back();
  for (compaction::LogPiece& piece : pieces) piece.batch = {};
  rewrite(compaction::merge_small(pieces, {}));
  CHECK(fixture.read(kFirst, fixture.journal->state(kFirst).log_start.value).batches == std::vector{newest});
}
