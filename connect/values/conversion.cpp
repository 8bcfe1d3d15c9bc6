// Braid, Apache-2.0.
#include "connect/values/conversion.hpp"

#include <cmath>

namespace braid::connect::values {
namespace {

// A current time that is read in too small a unit lands within weeks of 1970, and in too large a unit after the year
// 50,000. Uptime counters land near 1970 too.
constexpr std::int64_t kStartOfYear1900 = -2'208'988'800, kStartOfYear3000 = 32'503'680'000;
constexpr std::int64_t kNearEpochSeconds = 365 * kSecondsInDay;

[[noreturn]] void refuse_value(std::string_view column, std::string_view why) {
  throw Refused("'" + std::string(column) + "' " + std::string(why));
}

}  // namespace

Conversion::Conversion(const Options& options)
    : zone_offset_s_(parse_zone_offset(options.text("time_zone")).value_or(0)),
      leaves_zone_to_target_(options.text("time_zone") == "target"),
      rounds_(options.flag("round")) {
  const std::string& unit = options.text("time_unit");
  places_of_unit_ = unit == "s" ? 0 : unit == "us" ? 6 : unit == "ns" ? 9 : 3;
}

DateTime Conversion::plausible_time(const Decimal& count, int places, std::string_view column) {
  const Decimal seconds = count.shifted(-places);
  const double rough = seconds.to_double();
  if (rough < kStartOfYear1900 || rough >= kStartOfYear3000 || std::abs(rough) < kNearEpochSeconds) {
    constexpr const char* kUnits[] = {"seconds", "milliseconds", "microseconds", "nanoseconds"};
    refuse_value(column, std::string("is not a plausible time in ") + kUnits[(places + 2) / 3] +
                             " since 1970; set time_unit, or send it as ISO 8601 text");
  }
  const std::string digits = seconds.rounded(9).text(9);
  DateTime time{std::stoll(digits), std::stoll(digits.substr(digits.size() - 9))};
  if (time.seconds < 0 && time.nanos != 0) time = {time.seconds - 1, kNanosInSecond - time.nanos};
  return time;
}

std::optional<DateTime> Conversion::date_time_of(const Json& value, std::string_view column) const {
  if (const auto time = typed_date_time(value)) return time;
  if (typed_time_of_day(value)) refuse_value(column, "is a time of day without a date");
  if (const auto* text = value.get<std::string>()) return parse_date_time(*text);
  const auto number = number_of(value);
  if (!number) return std::nullopt;
  return plausible_time(*number, places_of_unit_, column);
}

DateTime Conversion::as_utc(DateTime time) const {
  return {time.seconds - (time.is_local ? zone_offset_s_ : 0), time.nanos, false};
}

DateTime Conversion::as_local(DateTime time) const {
  return {time.seconds + (time.is_local ? 0 : zone_offset_s_), time.nanos, true};
}

DateTime Conversion::as_date(DateTime time, std::string_view column) const {
  time = as_local(time);
  if (!time.is_midnight() && !rounds_)
    refuse_value(column, "has a time of day, and its column holds only dates; set round to drop the time");
  return {time.days() * kSecondsInDay, 0, true};
}

void Conversion::check_scale(const Decimal& number, std::int64_t scale, std::string_view column) const {
  if (!rounds_ && number.shifted(scale).fraction_digits() > 0)
    refuse_value(column, "has more fraction digits than its column; set round to allow rounding");
}

bool Conversion::fits_double(const Decimal& number) const {
  return (rounds_ && number.fraction_digits() > 0 && std::isfinite(number.to_double())) || number.fits_double();
}

void Conversion::check_double(const Decimal& number, std::string_view column) const {
  if (fits_double(number)) return;
  refuse_value(column, number.fraction_digits() > 0 ? "has more digits than a double; set round to allow rounding"
                                                    : "is a whole number with more digits than a double");
}

void Conversion::check_float(const Decimal& number, std::string_view column) {
  if (number.fraction_digits() == 0 && !number.fits_float())
    refuse_value(column, "is a whole number with more digits than a float");
}

}  // namespace braid::connect::values
