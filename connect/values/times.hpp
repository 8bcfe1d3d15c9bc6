// Braid, Apache-2.0.
//
// Dates, times of day and timestamps: read from logical types or from ISO 8601 text, and written as such text.
#pragma once

#include <optional>

#include "config/json.hpp"

namespace braid::connect::values {

inline constexpr std::int64_t kNanosInSecond = 1'000'000'000, kSecondsInDay = 86'400;

/// A time in the years 1 to 9999.
struct DateTime {
  std::int64_t seconds = 0;  ///< Since 1970.
  std::int64_t nanos = 0;    ///< From 0 to just under a second.
  bool is_local = false;     ///< It has no zone, and `seconds` counts as if that were UTC.

  /// Throws Refused if it is out of range.
  static DateTime from_count(std::int64_t count, std::int64_t units_in_second, bool is_local = false);
  /// Drops what is finer than that unit. Throws Refused if the count needs more than 64 bits.
  std::int64_t count(std::int64_t units_in_second) const;
  std::int64_t days() const;
  bool is_midnight() const { return nanos == 0 && seconds % kSecondsInDay == 0; }

  /// "2031-05-01"
  std::string date_text() const;
  /// "2031-05-01 12:00:00.5", without a zone, and with at most `places` fraction digits.
  std::string text(char separator, int places) const;
};

/// Reads a date, optionally with a time after a T or a space, and optionally with a zone. A date alone is its midnight.
std::optional<DateTime> parse_date_time(std::string_view text);
/// Reads "Z", "+08", "+0800" or "+08:00" as seconds east of UTC.
std::optional<std::int64_t> parse_zone_offset(std::string_view text);
/// Nothing unless its logical type is a date or a timestamp. Throws Refused if it is out of range.
std::optional<DateTime> typed_date_time(const Json& value);
bool is_typed_date(const Json& value);

/// Times of day are nanoseconds since midnight.
std::optional<std::int64_t> parse_time_of_day(std::string_view text);
/// Nothing unless its logical type is a time of day. Throws Refused if it is out of range.
std::optional<std::int64_t> typed_time_of_day(const Json& value);
std::string time_of_day_text(std::int64_t nanos, int places);

/// Replaces each date, time of day and timestamp in the tree by its ISO 8601 text. Throws Refused.
Json with_times_as_text(const Json& value);

}  // namespace braid::connect::values
