// Braid, Apache-2.0.
//
// Dates and times. 'local' is UTC, so that a rule yields the same on every node.
#include <algorithm>
#include <chrono>

#include "rules/functions/function.hpp"

namespace braid::rules {

namespace {

constexpr std::int64_t kNanoseconds = 1'000'000'000, kSecondsOfDay = 86'400;
constexpr std::int64_t kPerSecond[] = {1, 1000, 1'000'000, kNanoseconds};
/// By unit.
constexpr std::string_view kRfc3339[] = {"%Y-%m-%dT%H:%M:%S%:z", "%Y-%m-%dT%H:%M:%S.%3N%:z", "%Y-%m-%dT%H:%M:%S.%6N%:z",
                                         "%Y-%m-%dT%H:%M:%S.%N%:z"};
constexpr std::string_view kPartLetters = "YmdHMS";

struct Instant {
  std::int64_t seconds = 0, nanoseconds = 0;
};

std::size_t unit_of(const Call& call, std::size_t index) {
  return call.choice(index, "second millisecond microsecond nanosecond");
}

Instant instant_of(std::int64_t count, std::size_t unit) {
  const std::int64_t per = kPerSecond[unit], rest = (count % per + per) % per;
  return {count / per - (count % per < 0 ? 1 : 0), rest * (kNanoseconds / per)};
}

Value count_of(Instant instant, std::size_t unit) {
  std::int64_t count = 0;
  if (__builtin_mul_overflow(instant.seconds, kPerSecond[unit], &count) ||
      __builtin_add_overflow(count, instant.nanoseconds / (kNanoseconds / kPerSecond[unit]), &count))
    fail("the result does not fit in 64 bits");
  return Value::of_integer(count);
}

Instant present(const Call& call) {
  const auto now_ms = call.evaluation.surroundings().time_ms();
  if (!now_ms) fail("the current time is not available here");
  return instant_of(*now_ms, 1);
}

/// Takes parts of a date from the front of its text.
struct DateText {
  bool take(char sign) { return rest.starts_with(sign) && (rest.remove_prefix(1), true); }
  bool is_at_digit() const { return !rest.empty() && rest.front() >= '0' && rest.front() <= '9'; }
  [[noreturn]] void fail_here() const {
    fail(rest.empty() ? "the time ends too early"
                      : "the time does not fit its format at '" + std::string(rest.substr(0, 20)) + "'");
  }
  int number(int most_digits) {
    if (!is_at_digit()) fail_here();
    int value = 0;
    for (; most_digits > 0 && is_at_digit(); --most_digits, rest.remove_prefix(1))
      value = value * 10 + (rest.front() - '0');
    return value;
  }
  std::int64_t fraction(int most_digits) {
    const std::size_t before = rest.size();
    std::int64_t value = number(most_digits);
    for (std::size_t digits = before - rest.size(); digits < 9; ++digits) value *= 10;
    return value;
  }
  /// Z, +HH, +HHMM, +HH:MM or +HH:MM:SS, in seconds.
  int offset() {
    if (take('Z') || take('z')) return 0;
    const bool is_west = take('-');
    if (!is_west && !take('+')) fail_here();
    int seconds = number(2) * 3600;
    for (const int each : {60, 1})
      if (take(':') || is_at_digit()) seconds += number(2) * each;
    return is_west ? -seconds : seconds;
  }
  std::string_view rest;
};

int offset_of(const Call& call, std::size_t index) {
  if (call[index].is_number()) return static_cast<int>(call.integer(index, -kSecondsOfDay, kSecondsOfDay));
  if (call.text(index) == "local") return 0;
  DateText text{call.text(index)};
  const int seconds = text.offset();
  if (!text.rest.empty()) text.fail_here();
  return seconds;
}

/// What stands behind a '%'.
struct Placeholder {
  explicit Placeholder(std::string_view& format) {
    DateText text{format.substr(1)};
    digits = text.take('3') ? 3 : text.take('6') ? 6 : 9;
    while (colons < 2 && text.take(':')) ++colons;
    if (text.rest.empty() || std::string_view("YmdHMSNz%").find(text.rest.front()) == std::string_view::npos)
      fail("expected one of Y m d H M S N 3N 6N z :z ::z % after %");
    letter = text.rest.front();
    format = text.rest.substr(1);
  }
  char letter;
  int digits, colons = 0;
};

Value written(Instant instant, int offset, std::string_view format, const Call& call) {
  using namespace std::chrono;
  if (instant.seconds < -62'167'132'800 || instant.seconds > 253'402'300'799)
    fail("the time is not in the years 0 to 9999");
  const sys_seconds local{seconds(instant.seconds + offset)};
  const year_month_day date{floor<days>(local)};
  const std::int64_t of_day = (local - floor<days>(local)).count();
  const std::int64_t parts[] = {static_cast<int>(date.year()),
                                static_cast<unsigned>(date.month()),
                                static_cast<unsigned>(date.day()),
                                of_day / 3600,
                                of_day / 60 % 60,
                                of_day % 60};
  TextBuilder to = call.builder();
  const auto add_number = [&](std::int64_t number, std::size_t digits) {
    const std::string text = std::to_string(number);
    to.add(std::string(digits - std::min(digits, text.size()), '0')).add(text);
  };
  while (!format.empty()) {
    if (format.front() != '%') {
      to.add(format.front());
      format.remove_prefix(1);
    } else if (const Placeholder it(format); it.letter == 'N') {
      add_number(instant.nanoseconds / kPerSecond[3 - it.digits / 3], static_cast<std::size_t>(it.digits));
    } else if (it.letter == 'z') {
      to.add(offset < 0 ? '-' : '+'), add_number(std::abs(offset) / 3600, 2);
      to.add(it.colons > 0 ? ":" : ""), add_number(std::abs(offset) / 60 % 60, 2);
      if (it.colons == 2) to.add(':'), add_number(std::abs(offset) % 60, 2);
    } else if (it.letter == '%') {
      to.add('%');
    } else {
      add_number(parts[kPartLetters.find(it.letter)], it.letter == 'Y' ? 4 : 2);
    }
  }
  return to.value();
}

/// Takes from `text` what the format is for. An offset that it lacks at its end is `offset`.
Instant read_time(DateText& text, std::string_view format, int offset) {
  using namespace std::chrono;
  int parts[] = {1970, 1, 1, 0, 0, 0};
  std::int64_t fraction = 0;
  while (!format.empty()) {
    if (format.front() != '%') {
      if (!text.take(format.front())) text.fail_here();
      format.remove_prefix(1);
    } else if (const Placeholder it(format); it.letter == 'N') {
      fraction = text.fraction(it.digits);
    } else if (it.letter == 'z') {
      if (!text.rest.empty()) offset = text.offset();
    } else if (it.letter != '%') {
      parts[kPartLetters.find(it.letter)] = text.number(it.letter == 'Y' ? 4 : 2);
    } else if (!text.take('%')) {
      text.fail_here();
    }
  }
  const year_month_day date = year(parts[0]) / parts[1] / parts[2];
  if (!date.ok() || parts[3] > 23 || parts[4] > 59 || parts[5] > 60) fail("there is no such time");
  return {
      sys_days(date).time_since_epoch().count() * kSecondsOfDay + parts[3] * 3600 + parts[4] * 60 + parts[5] - offset,
      fraction};
}

Value from_date(const Call& call) {
  const std::size_t last = call.arguments.size() - 1;
  DateText text{call.text(last)};
  const Instant instant = read_time(text, call.text(last - 1), last == 3 ? offset_of(call, 1) : 0);
  if (!text.rest.empty()) text.fail_here();
  return count_of(instant, unit_of(call, 0));
}

Value from_rfc3339(const Call& call) {
  DateText text{call.text(0)};
  Instant instant = read_time(text, "%Y-%m-%d", 0);
  if (!text.take('T') && !text.take('t') && !text.take(' ')) text.fail_here();
  instant.seconds += read_time(text, "%H:%M:%S", 0).seconds;
  if (text.take('.')) instant.nanoseconds = text.fraction(9);
  while (text.is_at_digit()) text.rest.remove_prefix(1);
  instant.seconds -= text.offset();
  if (!text.rest.empty()) text.fail_here();
  return count_of(instant, unit_of(call, 1));
}

constexpr Function kTimeFunctions[] = {
    {"now_timestamp", 0, 1, 0, [](const Call& c) { return count_of(present(c), unit_of(c, 0)); }},
    {"now_rfc3339", 0, 1, 0, [](const Call& c) { return written(present(c), 0, kRfc3339[unit_of(c, 0)], c); }},
    {"unix_ts_to_rfc3339", 1, 2, 0,
     [](const Call& c) { return written(instant_of(c.integer(0), unit_of(c, 1)), 0, kRfc3339[unit_of(c, 1)], c); }},
    {"rfc3339_to_unix_ts", 1, 2, 10, from_rfc3339},
    {"format_date", 3, 4, 30,
     [](const Call& c) {
       const std::size_t unit = unit_of(c, 0);
       const std::int64_t count = c.has(3) ? c.integer(3) : count_of(present(c), unit).integer();
       return written(instant_of(count, unit), offset_of(c, 1), c.text(2), c);
     }},
    {"date_to_unix_ts", 3, 4, 20, from_date},
    {"as_timestamp", 1, 1, 0,
     [](const Call& c) { return Value::of_integer(c.integer(0)).with_type(LogicalType::timestamp_ms); }},
    {"timezone_to_offset_seconds", 1, 1, 0, [](const Call& c) { return Value::of_integer(offset_of(c, 0)); }},
    {"timezone_to_second", 1, 1, 0, [](const Call& c) { return Value::of_integer(offset_of(c, 0)); }},
};

}  // namespace

std::span<const Function> time_functions() {
  return kTimeFunctions;
}

}  // namespace braid::rules
