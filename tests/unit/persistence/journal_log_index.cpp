// Braid, Apache-2.0.
//
// What a row says of its segments is kept up to date by looking at few of them.
#include <catch2/catch.hpp>
#include <random>

#include "journal_fixture.hpp"
#include "persistence/journal/log_index.hpp"
#include "support/seed.hpp"

namespace braid::journal {

TEST_CASE("a log's largest timestamp is the first largest of its segments, whatever is moved or erased") {
  std::mt19937_64 random(test_seed());
  const auto below = [&](std::int64_t bound) {
    return std::uniform_int_distribution<std::int64_t>(0, bound - 1)(random);
  };
  JournalFixture fixture;
  fixture.open();
  for (int round = 0; round < 300; ++round) {
    Store store(*fixture.view, {});
    Row& row = store.partitions[store.partitions.find_or_insert(kFirst, ShardId(0))];
    FileInfo &sealed = store.files.insert(1, "/"), &open = store.files.insert(2, "/");
    const auto any_time = [&, times = 1 + below(round % 2 == 0 ? 4 : 100)] { return Timestamp(below(times) - 1); };
    const auto segment_of = [&](Offset first, std::int64_t length) {
      return Segment{.file = sealed.id,
                     .section_length = 1,
                     .first_offset = first,
                     .max_timestamp = any_time(),
                     .max_timestamp_distance = static_cast<std::uint32_t>(below(length)),
                     .end_distance = static_cast<std::uint32_t>(length)};
    };
    while (row.end.value < 100) add_segment(store, row, segment_of(row.end, 10), Offset(row.end.value + 10));

    for (int step = 0; step < 100; ++step) {
      const std::int64_t length = 1 + below(below(10) == 0 ? 30 : 3);
      const Offset first(below(100 - length)), behind(first.value + length);
      const IndexEntry batch{first, any_time(), 0, 100, static_cast<std::uint32_t>(length - 1)};
      const std::int64_t kind = below(3);
      REQUIRE((kind == 0   ? erase_range(store, row, first, behind)
               : kind == 1 ? move_batches(store, row, open, {&batch, 1}, 0)
                           : move_segment(store, row, segment_of(first, length), behind)));

      const auto newest = std::ranges::max_element(row.segments, {}, &Segment::max_timestamp);
      const bool has_time = newest != row.segments.end() && newest->max_timestamp.value >= 0;
      REQUIRE(row.max_timestamp.value == (has_time ? newest->max_timestamp.value : -1));
      const std::int64_t within = has_time ? newest->max_timestamp_distance % Segment::kFar : 0;  // unknown: its first
      REQUIRE(row.max_timestamp_offset.value == (has_time ? newest->first_offset.value + within : -1));
    }
  }
}

}  // namespace braid::journal
