// Braid, Apache-2.0.
#include "actors/sessions/remote/consumer_progress.hpp"

#include <catch2/catch.hpp>
#include <map>

namespace braid::mqtt::consumer_progress_test {
namespace {

DeliverMessages delivery(std::int64_t first, std::uint32_t count, std::uint32_t unused = 0) {
  DeliverMessages delivered;
  if (count != 0) delivered.runs.push_back({{}, Offset(0), Timestamp(0), Offset(first), count});
  delivered.messages = count;
  delivered.unused = unused;
  return delivered;
}

Settle settle(std::int64_t first, std::uint32_t count, Settlement settlement) {
  return {0, {{{}, 0, Offset(first), count, 0, settlement}}};
}

using Settlements = std::map<std::int64_t, Settlement>;

Settlements by_offset(const std::vector<Settle::Range>& ranges) {
  Settlements all;
  for (const Settle::Range& range : ranges)
    for (std::uint32_t i = 0; i < range.count; ++i)
      REQUIRE(all.emplace(range.first.value + i, range.settlement).second);
  return all;
}

/// The connection has had the messages 0 to 4. It has acknowledged 0, finished 1, received 2, and holds 3 and 4.
ConsumerPosition example_position() {
  ConsumerRecord record(4096, {});
  record.note(GrantCredit{.queue = {}, .messages = 8});
  record.note(delivery(0, 5));
  record.note(settle(0, 1, Settlement::acknowledge));
  record.note(settle(1, 2, Settlement::receive));
  record.note(settle(1, 1, Settlement::finish));
  return record.position();
}

}  // namespace

TEST_CASE("a consumer's record has what its connection holds, has received and may still get", "[mqtt]") {
  const ConsumerPosition position = example_position();
  CHECK(position.window_bytes == 4096);
  CHECK(position.delivered_end == Offset(5));
  CHECK(position.held == std::vector{Offset(3), Offset(4)});
  CHECK(position.received == std::vector{Offset(2)});
  CHECK(position.credit == 3);
}

TEST_CASE("a queue that has lost all settlements is brought to the connection's position", "[mqtt]") {
  ConsumerCatchUp catch_up(example_position());
  CHECK(catch_up.start({}).empty());
  const std::uint32_t credit = catch_up.begin_round();
  REQUIRE(credit > 7);
  // The messages 5 and 6 are new. They return to the queue only when the round has no credit left.
  CHECK(by_offset(catch_up.take(delivery(0, 7))) ==
        Settlements{{0, Settlement::acknowledge}, {1, Settlement::acknowledge}, {2, Settlement::receive}});
  CHECK(catch_up.is_in_round());
  CHECK(by_offset(catch_up.take(delivery(0, 0, credit - 7))) ==
        Settlements{{5, Settlement::requeue_uncounted}, {6, Settlement::requeue_uncounted}});
  CHECK_FALSE(catch_up.is_in_round());
  CHECK(catch_up.begin_round() == 0);
}

TEST_CASE("a queue finishes the QoS 2 deliveries that the connection has completed", "[mqtt]") {
  const ConsumerCatchUp catch_up(example_position());
  CHECK(by_offset(catch_up.start({Offset(1), Offset(2)})) == Settlements{{1, Settlement::finish}});
}

TEST_CASE("catching up takes as many rounds as the connection is ahead", "[mqtt]") {
  constexpr std::uint32_t round = ConsumerCatchUp::kRoundMessages;
  ConsumerCatchUp catch_up({.delivered_end = Offset(2 * round)});
  for (std::int64_t first : {0U, round}) {
    REQUIRE(catch_up.begin_round() == round);
    CHECK(by_offset(catch_up.take(delivery(first, round))).size() == round);
  }
  CHECK(catch_up.begin_round() == 0);
  CHECK(ConsumerCatchUp({}).begin_round() == 0);
}

}  // namespace braid::mqtt::consumer_progress_test
