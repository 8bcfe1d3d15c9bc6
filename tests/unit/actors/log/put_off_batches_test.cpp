// Braid, Apache-2.0.
#include "actors/log/partition/put_off_batches.hpp"

#include <catch2/catch.hpp>

namespace braid {
namespace {

NumberedBatch numbered(std::int64_t producer, std::int32_t sequence) {
  BatchHeader header;
  header.producer_id = ProducerId{producer};
  header.base_sequence = sequence;
  return NumberedBatch(header);
}

TEST_CASE("Batches that were put off count in the memory budget until they come again or are old") {
  MemoryBudget budget(1 << 30);
  PutOffBatches batches(budget);
  for (std::int64_t producer = 0; producer < 1000; ++producer) batches.note(numbered(producer, 5), 0, SIZE_MAX);
  const std::uint64_t all = budget.used_bytes();
  CHECK(all >= 1000 * sizeof(NumberedBatch));
  CHECK(batches.would_overtake(numbered(1, 6), 1));
  CHECK(budget.used_bytes() == all);
  CHECK_FALSE(batches.would_overtake(numbered(1, 5), 1));
  CHECK(budget.used_bytes() < all);
  CHECK_FALSE(batches.would_overtake(numbered(2, 6), PutOffBatches::kept_ms + 1));
  CHECK(budget.used_bytes() == 0);
}

}  // namespace
}  // namespace braid
