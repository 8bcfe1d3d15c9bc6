// Braid, Apache-2.0.
#include "connect/values/times.hpp"

#include <chrono>

#include "connect/driver/driver.hpp"

namespace braid::connect::values {
namespace {

constexpr std::int64_t kStartOfYear1 = -62'135'596'800, kStartOfYear10000 = 253'402'300'800;

std::int64_t floor_divide(std::int64_t number, std::int64_t divisor) {
  return number / divisor - (number % divisor < 0 ? 1 : 0);
}

bool take_char(std::string_view& text, std::string_view any_of) {
  if (text.empty() || any_of.find(text.front()) == std::string_view::npos) return false;
  text.remove_prefix(1);
  return true;
}

/// Exactly `count` digits, or -1.
std::int64_t take_number(std::string_view& text, std::size_t count) {
  if (text.size() < count) return -1;
  std::int64_t number = 0;
  for (const char digit : text.substr(0, count)) {
    if (digit < '0' || digit > '9') return -1;
    number = number * 10 + (digit - '0');
  }
  text.remove_prefix(count);
  return number;
}

std::optional<std::int64_t> days_of(std::int64_t year, std::int64_t month, std::int64_t day) {
  namespace chrono = std::chrono;
  if (year < 1 || year > 9999 || month < 1 || month > 12 || day < 1 || day > 31) return std::nullopt;
  const chrono::year_month_day date{chrono::year(static_cast<int>(year)), chrono::month(static_cast<unsigned>(month)),
                                    chrono::day(static_cast<unsigned>(day))};
  if (!date.ok()) return std::nullopt;
  return chrono::sys_days(date).time_since_epoch().count();
}

std::optional<std::int64_t> nanos_of(std::int64_t hour, std::int64_t minute, std::int64_t second, std::int64_t nanos) {
  if (hour < 0 || hour > 23 || minute < 0 || minute > 59 || second < 0 || second > 59 || nanos < 0 ||
      nanos >= kNanosInSecond)
    return std::nullopt;
  return (hour * 3600 + minute * 60 + second) * kNanosInSecond + nanos;
}

std::optional<std::int64_t> take_time_of_day(std::string_view& text) {
  const std::int64_t hour = take_number(text, 2), minute = take_char(text, ":") ? take_number(text, 2) : -1;
  if (!take_char(text, ":")) return nanos_of(hour, minute, 0, 0);
  const std::int64_t second = take_number(text, 2);
  std::int64_t nanos = 0;
  if (take_char(text, ".,"))
    for (std::int64_t worth = kNanosInSecond / 10, digit = 0; (digit = take_number(text, 1)) >= 0; worth /= 10)
      nanos += digit * worth;
  return nanos_of(hour, minute, second, nanos);
}

void append_padded(std::string& text, std::int64_t number, std::size_t width) {
  const std::string digits = std::to_string(number);
  text.append(width - std::min(width, digits.size()), '0').append(digits);
}

std::int64_t integer_field(const Json& message, std::string_view name) {
  const Json* field = message.find(name);
  if (!field || !field->get<std::int64_t>()) throw Refused("a date or time has no '" + std::string(name) + "'");
  return *field->get<std::int64_t>();
}

[[noreturn]] void refuse_date() {
  throw Refused("a date or timestamp is not valid, or is outside the years 1 to 9999");
}

DateTime midnight_of(std::optional<std::int64_t> days) {
  if (!days || *days < kStartOfYear1 / kSecondsInDay || *days >= kStartOfYear10000 / kSecondsInDay) refuse_date();
  return {*days * kSecondsInDay, 0, true};
}

}  // namespace

DateTime DateTime::from_count(std::int64_t count, std::int64_t units_in_second, bool is_local) {
  const std::int64_t seconds = floor_divide(count, units_in_second);
  if (seconds < kStartOfYear1 || seconds >= kStartOfYear10000) refuse_date();
  const std::int64_t rest = (count % units_in_second + units_in_second) % units_in_second;
  return {seconds, rest * (kNanosInSecond / units_in_second), is_local};
}

std::int64_t DateTime::count(std::int64_t units_in_second) const {
  std::int64_t result = 0;
  if (__builtin_mul_overflow(seconds, units_in_second, &result) ||
      __builtin_add_overflow(result, nanos / (kNanosInSecond / units_in_second), &result))
    throw Refused("its time is out of range for nanoseconds since 1970");
  return result;
}

std::int64_t DateTime::days() const {
  return floor_divide(seconds, kSecondsInDay);
}

std::string DateTime::date_text() const {
  if (seconds < kStartOfYear1 || seconds >= kStartOfYear10000) refuse_date();
  const std::chrono::year_month_day date{std::chrono::sys_days(std::chrono::days(days()))};
  std::string result;
  append_padded(result, static_cast<int>(date.year()), 4);
  append_padded(result += '-', static_cast<unsigned>(date.month()), 2);
  append_padded(result += '-', static_cast<unsigned>(date.day()), 2);
  return result;
}

std::string DateTime::text(char separator, int places) const {
  return date_text() + separator +
         time_of_day_text((seconds - days() * kSecondsInDay) * kNanosInSecond + nanos, places);
}

std::optional<std::int64_t> parse_zone_offset(std::string_view text) {
  if (text == "Z" || text == "z" || text == "UTC") return 0;
  const bool is_west = text.starts_with('-');
  if (!take_char(text, "+-")) return std::nullopt;
  const std::int64_t hours = take_number(text, 2);
  const std::int64_t minutes = take_char(text, ":") || !text.empty() ? take_number(text, 2) : 0;
  if (hours < 0 || hours > 23 || minutes < 0 || minutes > 59 || !text.empty()) return std::nullopt;
  return (hours * 3600 + minutes * 60) * (is_west ? -1 : 1);
}

std::optional<DateTime> parse_date_time(std::string_view text) {
  const std::int64_t year = take_number(text, 4), month = take_char(text, "-") ? take_number(text, 2) : -1;
  const auto days = days_of(year, month, take_char(text, "-") ? take_number(text, 2) : -1);
  if (!days) return std::nullopt;
  if (text.empty()) return midnight_of(days);
  const auto nanos = take_char(text, "Tt ") ? take_time_of_day(text) : std::nullopt;
  if (!nanos) return std::nullopt;
  take_char(text, " ");
  const auto offset = text.empty() ? 0 : parse_zone_offset(text);
  if (!offset) return std::nullopt;
  return DateTime{*days * kSecondsInDay + *nanos / kNanosInSecond - *offset, *nanos % kNanosInSecond, text.empty()};
}

bool is_typed_date(const Json& value) {
  return value.logical_type() == LogicalType::date || value.logical_type() == LogicalType::date_message;
}

std::optional<DateTime> typed_date_time(const Json& value) {
  using enum LogicalType;
  const LogicalType type = value.logical_type();
  if (type == date_message)
    return midnight_of(
        days_of(integer_field(value, "year"), integer_field(value, "month"), integer_field(value, "day")));
  if (type == timestamp_message) {
    DateTime time = DateTime::from_count(integer_field(value, "seconds"), 1);
    time.nanos = integer_field(value, "nanos");
    if (time.nanos < 0 || time.nanos >= kNanosInSecond) refuse_date();
    return time;
  }
  const auto* count = value.get<std::int64_t>();
  if (count && type == date) return midnight_of(*count);
  if (!count || type < timestamp_ms || type > local_timestamp_ns) return std::nullopt;
  const std::int64_t units = type == timestamp_ms || type == local_timestamp_ms   ? 1000
                             : type == timestamp_us || type == local_timestamp_us ? 1'000'000
                                                                                  : kNanosInSecond;
  return DateTime::from_count(*count, units, type >= local_timestamp_ms);
}

std::optional<std::int64_t> parse_time_of_day(std::string_view text) {
  const auto nanos = take_time_of_day(text);
  return text.empty() ? nanos : std::nullopt;
}

std::optional<std::int64_t> typed_time_of_day(const Json& value) {
  using enum LogicalType;
  std::optional<std::int64_t> nanos;
  if (const auto* count = value.get<std::int64_t>(); value.logical_type() == time_message) {
    nanos = nanos_of(integer_field(value, "hours"), integer_field(value, "minutes"), integer_field(value, "seconds"),
                     integer_field(value, "nanos"));
  } else if (count && (value.logical_type() == time_ms || value.logical_type() == time_us)) {
    const std::int64_t unit = value.logical_type() == time_ms ? 1'000'000 : 1000;
    if (*count >= 0 && *count < kSecondsInDay * kNanosInSecond / unit) nanos = *count * unit;
  } else {
    return std::nullopt;
  }
  if (!nanos) throw Refused("a time of day is out of range");
  return nanos;
}

std::string time_of_day_text(std::int64_t nanos, int places) {
  const std::int64_t seconds = nanos / kNanosInSecond;
  std::string result, fraction;
  append_padded(result, seconds / 3600, 2);
  append_padded(result += ':', seconds / 60 % 60, 2);
  append_padded(result += ':', seconds % 60, 2);
  append_padded(fraction, nanos % kNanosInSecond, 9);
  fraction.resize(static_cast<std::size_t>(places));
  fraction.erase(fraction.find_last_not_of('0') + 1);
  return fraction.empty() ? result : result + '.' + fraction;
}

Json with_times_as_text(const Json& value) {
  if (const auto time = typed_date_time(value))
    return is_typed_date(value) ? time->date_text() : time->text('T', 9) + (time->is_local ? "" : "Z");
  if (const auto nanos = typed_time_of_day(value)) return time_of_day_text(*nanos, 9);
  if (const auto* items = value.get<Json::Array>()) {
    Json::Array converted;
    for (const Json& each : *items) converted.push_back(with_times_as_text(each));
    return converted;
  }
  if (!value.get<Json::Object>() || value.logical_type() != LogicalType::none) return value;
  Json::Object converted;
  for (const auto& [name, each] : *value.get<Json::Object>()) converted.emplace_back(name, with_times_as_text(each));
  return converted;
}

}  // namespace braid::connect::values
