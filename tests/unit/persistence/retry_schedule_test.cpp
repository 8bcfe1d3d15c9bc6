// Braid, Apache-2.0.
#include "persistence/queue/retry_schedule.hpp"

#include <catch2/catch.hpp>

using namespace braid;

TEST_CASE("a retry's delay grows with the delivery count, from the minimum to the maximum") {
  const DelayedRetry retry{RetryType::all, 1000, 2500};
  CHECK(retry_delay_ms(retry, false, 0) == 1000);
  CHECK(retry_delay_ms(retry, true, 1) == 1000);
  CHECK(retry_delay_ms(retry, true, 2) == 2000);
  CHECK(retry_delay_ms(retry, true, 3) == 2500);
  CHECK(retry_delay_ms({RetryType::all, 1000, 0}, true, 3) == 1000);
}

TEST_CASE("messages that wait for a retry are due in the order of their times, and neighbours as one range") {
  RetrySchedule schedule;
  schedule.add(0, Offset(5), 300);
  schedule.add(0, Offset(6), 100);
  schedule.add(0, Offset(7), 100);
  schedule.start_delays(Timestamp(1000));
  CHECK(schedule.next_due().value_or(Timestamp(0)).value == 1100);
  CHECK_FALSE(schedule.take_due(Timestamp(1099)));
  const RetrySchedule::Range first = schedule.take_due(Timestamp(1100)).value();
  CHECK(first.first.value == 6);
  CHECK(first.count == 2);
  CHECK_FALSE(schedule.take_due(Timestamp(1299)));
  CHECK(schedule.take_due(Timestamp(1300)).value().first.value == 5);
  CHECK(schedule.empty());
}
