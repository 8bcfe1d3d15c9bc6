// Braid, Apache-2.0.
//
// What waits for a peer that does not read.
#include "actors/core/outbox.hpp"

#include <catch2/catch.hpp>
#include <random>
#include <string>

#include "support/seed.hpp"

namespace braid::test {

TEST_CASE("a million tiny answers to a peer that does not read wait in few chunks") {
  constexpr std::size_t kAnswers = 1'000'000;
  Outbox outbox;
  for (std::size_t i = 0; i < kAnswers; ++i) {
    outbox.add(Bytes::copy("ok"));
    outbox.compact();
  }
  REQUIRE(outbox.bytes() == 2 * kAnswers);
  std::size_t chunks = 0;
  for (; outbox.bytes() > 0; ++chunks) outbox.drop(outbox.front().size());
  CHECK(chunks < kAnswers / 100);
}

TEST_CASE("an outbox gives what it got, whenever it is compacted") {
  const std::uint64_t seed = test_seed();
  INFO("BRAID_TEST_SEED=" << seed);
  std::mt19937_64 random(seed);
  Outbox outbox;
  std::string waiting;
  for (int step = 0; step < 20'000; ++step) {
    if (const auto action = random() % 5; action < 3) {
      const std::string chunk(random() % 400, static_cast<char>(step));
      outbox.add(Bytes::copy(chunk));
      waiting += chunk;
    } else if (action == 3) {
      outbox.compact();
    } else {
      std::string taken(std::min<std::size_t>(waiting.size(), random() % 1400), '\0');
      outbox.move_to(taken);
      REQUIRE(taken == waiting.substr(0, taken.size()));
      waiting.erase(0, taken.size());
    }
    REQUIRE(outbox.bytes() == waiting.size());
  }
}

}  // namespace braid::test
