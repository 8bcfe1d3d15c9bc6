// Braid, Apache-2.0.
#include "actors/vhosts/remote/consumer_records.hpp"

#include <catch2/catch.hpp>
#include <random>
#include <set>

using namespace braid;
using amqp::ConsumerRecords;

namespace {

constexpr QueueId kRecordedQueue{7};
constexpr std::uint64_t kRecordedSession = 3;

DeliverMessages delivery_of(std::int64_t first, std::uint32_t count, std::uint8_t priority = 0) {
  return {kRecordedQueue, 1, {{{}, Offset(0), Timestamp(0), Offset(first), count, priority}}, count};
}

using Places = std::set<std::pair<int, std::int64_t>>;

Places places_in(const std::vector<Settle::Range>& ranges) {
  Places all;
  for (const Settle::Range& range : ranges)
    for (std::uint32_t i = 0; i < range.count; ++i) all.emplace(range.priority, range.first.value + i);
  return all;
}

}  // namespace

TEST_CASE("a proxy knows what a consumer holds, and what it has finished") {
  std::mt19937 random(GENERATE(1u, 2u, 3u));
  ConsumerRecords records;
  records.start(kRecordedSession, {.queue = kRecordedQueue, .session = {}, .consumer = 1}, true);
  Places held, finished;
  for (int step = 0; step < 2000; ++step) {
    const auto priority = static_cast<std::uint8_t>(random() % 2);
    const auto first = static_cast<std::int64_t>(random() % 300);
    const auto count = static_cast<std::uint32_t>(random() % 8 + 1);
    const Settlement how = random() % 8 == 0 ? Settlement::acknowledge : Settlement::requeue;
    const Settle::Range range{kRecordedQueue, 1, Offset(first), count, priority, how};
    const Places places = places_in({range});
    if (random() % 2 == 0) {
      records.settle({kRecordedSession, {range}}, 1);
      for (const auto& place : places)
        if (held.erase(place) > 0 && how == Settlement::acknowledge) finished.insert(place);
    } else if (std::ranges::none_of(places,
                                    [&](const auto& it) { return held.contains(it) || finished.contains(it); })) {
      records.note_delivery(kRecordedSession, delivery_of(first, count, priority));
      held.insert(places.begin(), places.end());
    }
    REQUIRE(places_in(records.resume().at(kRecordedSession).held) == held);
  }
  records.end_session(kRecordedSession);
  CHECK(records.resume().empty());
  records.forget_settled(1);
  CHECK(places_in(records.settled()) == finished);
  records.forget_settled(2);
  CHECK(!records.has_settled());
}

TEST_CASE("a resumed consumer has no credit, and its session gets back what it had granted") {
  const bool on_demand = GENERATE(false, true);
  ConsumerRecords records;
  records.start(kRecordedSession,
                {.queue = kRecordedQueue, .session = {}, .consumer = 1, .granted = !on_demand, .on_demand = on_demand},
                false);
  records.add_credit(kRecordedSession, kRecordedQueue, 1, 10);
  records.note_delivery(kRecordedSession, delivery_of(0, 4));
  const auto resumed = records.resume().at(kRecordedSession);
  CHECK(resumed.consumers.at(0).was_active);
  CHECK(resumed.returned_credit.at(0).unused == (on_demand ? 6 : 0));
  CHECK(resumed.returned_credit.at(0).revoked == (on_demand ? 0 : 6));
  CHECK(records.resume().at(kRecordedSession).returned_credit.empty());

  records.stop(kRecordedSession, kRecordedQueue, 1, false);
  CHECK(records.resume().at(kRecordedSession).consumers.empty());
  CHECK(places_in(records.resume().at(kRecordedSession).held).size() == 4);
  records.stop(kRecordedSession, kRecordedQueue, 1, true);
  CHECK(records.resume().empty());
}
