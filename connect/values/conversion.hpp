// Braid, Apache-2.0.
//
// The rules by which every sink with typed columns fits a value into one. A value either arrives exactly, or these
// functions throw Refused with the reason.
#pragma once

#include "connect/driver/driver.hpp"
#include "connect/values/scalars.hpp"
#include "connect/values/times.hpp"

namespace braid::connect::values {

inline constexpr Option kTimeUnitOption{
    "time_unit", Option::Kind::choice, "ms",
    "The unit of a plain number that is written as a time. An implausible time becomes a dead letter.", "s ms us ns"};
inline constexpr Option kTimeZoneOption{"time_zone", Option::Kind::text, "UTC",
                                        "The zone of times and columns that have none: `UTC`, an offset such as "
                                        "`+08:00`, or `target` for the server's own."};
inline constexpr Option kRoundOption{
    "round", Option::Kind::flag, "false",
    "Rounds a fraction that has more digits than its column. If false, the message becomes a dead letter."};

inline constexpr Option kWholeNumbersOption{"whole_numbers", Option::Kind::choice, "double",
                                            "The type that is inferred for a whole number.", "double long"};

class Conversion {
 public:
  Conversion() = default;
  /// Reads the three options above.
  explicit Conversion(const Options& options);
  static bool is_time_zone(std::string_view text) { return text == "target" || parse_zone_offset(text); }

  bool rounds() const { return rounds_; }
  bool leaves_zone_to_target() const { return leaves_zone_to_target_; }

  /// Reads a logical type, a number in `time_unit`, or ISO 8601 text. Nothing for any other value.
  std::optional<DateTime> date_time_of(const Json& value, std::string_view column) const;
  /// For a number that counts units of 10^-places seconds since 1970.
  static DateTime plausible_time(const Decimal& count, int places, std::string_view column);
  /// The same time for a column with a zone, and for a column without one.
  DateTime as_utc(DateTime time) const;
  DateTime as_local(DateTime time) const;
  /// The midnight for a date column.
  DateTime as_date(DateTime time, std::string_view column) const;

  /// The number must have at most `scale` fraction digits, unless it may be rounded.
  void check_scale(const Decimal& number, std::int64_t scale, std::string_view column) const;
  /// Whether a double keeps the number, or may round it. A whole number is never rounded.
  bool fits_double(const Decimal& number) const;
  void check_double(const Decimal& number, std::string_view column) const;
  /// A column of single precision is meant for approximate values, so only a whole number must be exact.
  static void check_float(const Decimal& number, std::string_view column);

 private:
  int places_of_unit_ = 3;
  std::int64_t zone_offset_s_ = 0;
  bool leaves_zone_to_target_ = false, rounds_ = false;
};

}  // namespace braid::connect::values
