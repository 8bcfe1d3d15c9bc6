// Braid, Apache-2.0.
#include "connect/postgresql/debezium_values.hpp"

#include <algorithm>
#include <array>
#include <bit>
#include <charconv>
#include <chrono>
#include <cmath>
#include <optional>
#include <string_view>
#include <utility>

#include "config/json.hpp"
#include "connect/http/client.hpp"
#include "connect/postgresql/types.hpp"
#include "model/decimal.hpp"

namespace braid::connect::postgresql {
namespace {

using Encoded = std::optional<std::string>;

constexpr std::int64_t kSecondUs = 1'000'000, kDayUs = 86'400 * kSecondUs;
constexpr std::uint32_t kIntervalType = 1186, kZonedTimeType = 1266, kMoneyType = 790, kPointType = 600;
constexpr std::uint32_t kBitType = 1560, kVaryingBitType = 1562, kUuidType = 2950;

/// Reads numbers and separators from the front of a text, and remembers whether one was missing.
class TimeReader {
 public:
  explicit TimeReader(std::string_view text) : rest_(text) {}

  bool skip(std::string_view word) {
    const bool is_there = rest_.starts_with(word);
    if (is_there) rest_.remove_prefix(word.size());
    return is_there;
  }
  bool is_at_end() const { return rest_.empty(); }
  bool has_failed() const { return has_failed_; }
  bool is_complete() const { return is_at_end() && !has_failed_; }

  std::int64_t number(std::string_view separator = "") {
    std::uint32_t value = 0;
    const auto [end, error] = std::from_chars(rest_.data(), rest_.data() + rest_.size(), value);
    rest_.remove_prefix(static_cast<std::size_t>(end - rest_.data()));
    has_failed_ = has_failed_ || error != std::errc() || !skip(separator);
    return value;
  }

  std::int64_t fraction_us() {
    std::int64_t value = 0;
    if (!skip(".")) return 0;
    for (std::int64_t unit = kSecondUs / 10; !rest_.empty() && rest_[0] >= '0' && rest_[0] <= '9'; unit /= 10) {
      value += (rest_[0] - '0') * unit;
      rest_.remove_prefix(1);
    }
    return value;
  }

  std::int64_t days() {
    using namespace std::chrono;
    const bool is_bc = rest_.ends_with(" BC");
    if (is_bc) rest_.remove_suffix(3);
    const std::int64_t written = number("-");
    const std::int64_t months = number("-");
    const std::int64_t day_of_month = number();
    has_failed_ = has_failed_ || written > 32'000 || months > 12 || day_of_month > 31;
    if (has_failed_) return 0;
    return sys_days(year(static_cast<int>(is_bc ? 1 - written : written)) / static_cast<int>(months) /
                    static_cast<int>(day_of_month))
        .time_since_epoch()
        .count();
  }

  std::int64_t time_of_day_us() {
    const std::int64_t hours = number(":");
    const std::int64_t minutes = number(":");
    const std::int64_t seconds = number();
    has_failed_ = has_failed_ || hours > 24 || minutes > 59 || seconds > 60;
    return has_failed_ ? 0 : ((hours * 60 + minutes) * 60 + seconds) * kSecondUs + fraction_us();
  }

  std::int64_t offset_us() {
    const std::int64_t sign = skip("+") || !skip("-") ? 1 : -1;
    std::int64_t seconds = number() % 100 * 3600;
    for (const std::int64_t unit : {60, 1})
      if (skip(":")) seconds += number() % 100 * unit;
    return sign * seconds * kSecondUs;
  }

 private:
  std::string_view rest_;
  bool has_failed_ = false;
};

/// Debezium counts milliseconds for a precision of up to 3, and otherwise microseconds.
Encoded counted(const TimeReader& reader, std::int64_t microseconds, std::int32_t precision) {
  if (!reader.is_complete()) return std::nullopt;
  return std::to_string(precision >= 0 && precision <= 3 ? microseconds / 1000 : microseconds);
}

Encoded local_timestamp(const std::string& text, std::int32_t precision) {
  if (text == "infinity") return "9223372036825200000";
  if (text == "-infinity") return "-9223372036832400000";
  TimeReader reader(text);
  const std::int64_t days = reader.days();
  reader.skip(" ");
  const std::int64_t time_us = reader.time_of_day_us();
  return counted(reader, days * kDayUs + time_us, precision);
}

Encoded zoned_timestamp(std::string text, std::int32_t precision) {
  constexpr std::size_t kEndOfSeconds = 19;
  if (!text.ends_with("+00") || text.size() < kEndOfSeconds + 3 || text[10] != ' ') return std::nullopt;
  text.resize(text.size() - 3);
  text[10] = 'T';
  const auto digits = static_cast<std::size_t>(precision < 0 || precision > 6 ? 6 : precision);
  if (digits > 0 && text.size() == kEndOfSeconds) text += '.';
  if (digits > 0) text.resize(kEndOfSeconds + 1 + digits, '0');
  return to_json(text + 'Z');
}

Encoded zoned_time(const std::string& text) {
  TimeReader reader(text);
  const std::int64_t local_us = reader.time_of_day_us();
  const std::int64_t us = (local_us - reader.offset_us() + 5 * kDayUs) % kDayUs;
  if (!reader.is_complete()) return std::nullopt;
  const auto two_digits = [](std::int64_t number) { return std::to_string(100 + number % 60).substr(1); };
  std::string fraction = std::to_string(kSecondUs + us % kSecondUs).replace(0, 1, ".");
  fraction.erase(fraction.find_last_not_of(".0") + 1);
  const std::int64_t seconds = us / kSecondUs;
  return to_json(two_digits(seconds / 3600) + ':' + two_digits(seconds / 60) + ':' + two_digits(seconds) + fraction +
                 'Z');
}

/// Debezium counts microseconds, with 365.25 / 12 days in a month.
Encoded interval(const std::string& text) {
  constexpr long double kMonthUs = 365.25L / 12 * kDayUs;
  TimeReader reader(text);
  if (!reader.skip("P")) return std::nullopt;
  long double sum = 0;
  for (bool is_time = false; !reader.is_at_end();) {
    is_time = reader.skip("T") || is_time;
    const long double sign = reader.skip("-") ? -1 : 1;
    const auto count = static_cast<long double>(reader.number());
    const auto fraction_us = static_cast<long double>(reader.fraction_us());
    const long double unit = reader.skip("Y")   ? 12 * kMonthUs
                             : reader.skip("M") ? (is_time ? 60 * kSecondUs : kMonthUs)
                             : reader.skip("D") ? kDayUs
                             : reader.skip("H") ? 3600 * kSecondUs
                             : reader.skip("S") ? kSecondUs
                                                : 0;
    if (unit == 0 || reader.has_failed()) return std::nullopt;
    sum += sign * (count * unit + fraction_us);
  }
  return std::abs(sum) < 9e18L ? Encoded(std::to_string(std::llround(sum))) : std::nullopt;
}

Encoded binary(const std::string& text) {
  if (!text.starts_with("\\x") || text.size() % 2 != 0) return std::nullopt;
  std::string bytes;
  for (std::size_t at = 2; at < text.size(); at += 2) {
    unsigned char byte = 0;
    if (std::from_chars(&text[at], &text[at] + 2, byte, 16).ptr != &text[at] + 2) return std::nullopt;
    bytes += static_cast<char>(byte);
  }
  return to_json(http::base64_of(bytes));
}

Encoded decimal(const std::string& text, std::int32_t modifier, ValueEncoding encoding) {
  const bool is_finite = is_json_number(text) && text.find_first_of("eE") == std::string::npos;
  if (encoding == ValueEncoding::debezium_double)
    return is_finite ? Encoded(text.find('.') == std::string::npos ? text + ".0" : text) : std::nullopt;
  if (encoding == ValueEncoding::debezium_string)
    return to_json(text == "NaN"         ? "NAN"
                   : text == "Infinity"  ? "POSITIVE_INFINITY"
                   : text == "-Infinity" ? "NEGATIVE_INFINITY"
                                         : text);
  const std::optional<Decimal> number = is_finite ? Decimal::parse(text) : std::nullopt;
  if (!number) return "null";
  // The server prints as many digits after the point as the column's scale asks for. Only a negative scale is hidden.
  const std::size_t point = text.find('.');
  const std::int64_t declared = modifier < 4 ? 0 : (((modifier - 4) & 0x7ff) ^ 1024) - 1024;
  const std::int64_t printed = point == std::string::npos ? 0 : static_cast<std::int64_t>(text.size() - point - 1);
  const bool is_rounded = declared < 0 && number->shifted(declared).fraction_digits() == 0;
  const std::string unscaled =
      to_json(http::base64_of(is_rounded ? number->shifted(declared).to_unscaled(0) : number->to_unscaled(printed)));
  return modifier >= 4 ? unscaled : R"({"scale":)" + std::to_string(printed) + R"(,"value":)" + unscaled + '}';
}

/// Debezium takes two of its digits for the fraction.
Encoded money(std::string text, ValueEncoding encoding) {
  const bool is_negative = text.find_first_of("-(") != std::string::npos;
  std::erase_if(text, [](char c) { return c < '0' || c > '9'; });
  const auto cents = Decimal::parse((is_negative ? "-" : "") + text);
  return cents ? decimal(cents->shifted(-2).text(2), (19 << 16 | 2) + 4, encoding) : std::nullopt;
}

/// One bit is a boolean, and more are a number in little-endian bytes.
Encoded bits(const std::string& text, std::int32_t length) {
  if (length == 1) return text == "1" ? "true" : "false";
  std::string bytes((text.size() + 7) / 8, '\0');
  for (std::size_t i = 0; i < text.size(); ++i)
    if (text[text.size() - 1 - i] == '1') bytes[i / 8] = static_cast<char>(bytes[i / 8] | 1 << i % 8);
  return to_json(http::base64_of(bytes));
}

/// Java prints a whole double with a point, by which readers tell its type.
Encoded real_number(const std::string& text) {
  if (!is_json_number(text)) return std::nullopt;
  return text.find_first_of(".eE") == std::string::npos ? text + ".0" : text;
}

Encoded point(const std::string& text) {
  const std::size_t comma = text.find(',');
  if (comma == std::string::npos || comma == 0 || text.size() < comma + 2) return std::nullopt;
  const Encoded x = real_number(text.substr(1, comma - 1)),
                y = real_number(text.substr(comma + 1, text.size() - comma - 2));
  if (!x || !y) return std::nullopt;
  std::string well_known("\1\1\0\0\0", 5);
  for (const std::string& each : {*x, *y}) {
    const auto bytes = std::bit_cast<std::array<char, 8>>(Decimal::parse(each).value_or(Decimal()).to_double());
    well_known.append(bytes.begin(), bytes.end());
  }
  return R"({"x":)" + *x + R"(,"y":)" + *y + R"(,"wkb":)" + to_json(http::base64_of(well_known)) + R"(,"srid":null})";
}

/// Removes an element of an array and the comma after it. Returns nothing for NULL.
std::optional<std::string> take_element(std::string_view& rest) {
  std::string element;
  const bool is_quoted = rest.starts_with('"');
  std::size_t at = is_quoted ? 1 : 0;
  for (; at < rest.size() && rest[at] != (is_quoted ? '"' : ','); ++at) {
    if (rest[at] == '\\' && at + 1 < rest.size()) ++at;
    element += rest[at];
  }
  rest.remove_prefix(std::min(rest.size(), at + (is_quoted ? 2 : 1)));
  return !is_quoted && element == "NULL" ? std::nullopt : std::optional(element);
}

/// Debezium has no arrays of several dimensions.
Encoded array(std::string_view text, std::uint32_t type, std::int32_t modifier, ValueEncoding encoding) {
  if (!text.starts_with('{') || !text.ends_with('}') || text.starts_with("{{")) return std::nullopt;
  std::string json = "[";
  for (std::string_view rest = text.substr(1, text.size() - 2); !rest.empty();) {
    const std::optional<std::string> element = take_element(rest);
    json.append(json.size() > 1 ? "," : "")
        .append(element ? debezium_json(*element, {type, modifier, false, encoding}) : "null");
  }
  return json + ']';
}

Encoded encoded(const std::string& text, std::uint32_t type, std::int32_t modifier, ValueEncoding encoding) {
  using Type = database::Column::Type;
  if (type == kMoneyType) return money(text, encoding);
  if (type == kBitType || type == kVaryingBitType) return bits(text, modifier);
  if (type == kPointType) return point(text);
  if (type == kIntervalType) return interval(text);
  if (type == kZonedTimeType) return zoned_time(text);
  TimeReader reader(text);
  switch (column_type(type)) {
    case Type::boolean:
      return text == "t" ? "true" : "false";
    case Type::integer:
      return is_json_number(text) ? Encoded(text) : std::nullopt;
    case Type::float32:
    case Type::float64:
      return real_number(text);
    case Type::bytes:
      return binary(text);
    case Type::decimal:
      return decimal(text, modifier, encoding);
    case Type::date:
      return counted(reader, reader.days(), -1);
    case Type::time_of_day:
      return counted(reader, reader.time_of_day_us(), modifier);
    case Type::local_timestamp:
      return local_timestamp(text, modifier);
    case Type::timestamp:
      return zoned_timestamp(text, modifier);
    default:
      return std::nullopt;
  }
}

}  // namespace

std::string debezium_json(const std::string& text, const DebeziumType& type) {
  Encoded json = type.is_array ? array(text, type.oid, type.modifier, type.encoding)
                               : encoded(text, type.oid, type.modifier, type.encoding);
  return json ? std::move(*json) : to_json(text);
}

std::string debezium_placeholder(const DebeziumType& type) {
  using Type = database::Column::Type;
  const std::string words = "__debezium_unavailable_value";
  const Json value = column_type(type.oid) == Type::bytes ? http::base64_of(words) : words;
  if (!type.is_array) return to_json(value);
  Json::Array items;
  for (const char each : words) items.emplace_back(std::int64_t{each});
  return to_json(column_type(type.oid) == Type::integer ? items : Json::Array(1, value));
}

std::string debezium_zero(const DebeziumType& type, bool is_default) {
  using Type = database::Column::Type;
  const Type kind = column_type(type.oid);
  if (type.is_array) return "[]";
  if (type.oid == kZonedTimeType) return R"("00:00:00Z")";
  if (kind == Type::timestamp)
    return is_default ? debezium_json("1970-01-01 00:00:00+00", type) : R"("1970-01-01T00:00:00Z")";
  if (is_default && type.oid == kUuidType) return R"("00000000-0000-0000-0000-000000000000")";
  if (is_default && kind == Type::json) return R"("{}")";
  if (kind == Type::date || kind == Type::time_of_day || kind == Type::local_timestamp || type.oid == kIntervalType)
    return "0";
  const bool is_number =
      (kind >= Type::boolean && kind <= Type::float64) || type.oid == kMoneyType || type.oid == kBitType;
  const bool has_scale = kind == Type::decimal && type.modifier > 4 && ((type.modifier - 4) & 0x7ff) < 1024;
  if (has_scale) return debezium_json(Decimal().text((type.modifier - 4) & 0x7ff), type);
  return is_number ? debezium_json("0", type) : R"("")";
}

}  // namespace braid::connect::postgresql
