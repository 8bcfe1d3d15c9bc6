// Braid, Apache-2.0.
#include "connect/database/sql_cells.hpp"

#include <charconv>
#include <cmath>
#include <ctime>

#include "connect/database/values.hpp"

namespace braid::connect::database {
namespace {

std::string time_text(std::int64_t ms, Dialect dialect) {
  constexpr std::int64_t kYear10000 = 253'402'300'800'000;
  if (ms < 0 || ms >= kYear10000) throw Refused(std::to_string(ms) + " is not a time in milliseconds since 1970");
  const std::time_t seconds = ms / 1000;
  std::tm parts{};
  ::gmtime_r(&seconds, &parts);
  char text[32];
  std::string time(text, std::strftime(text, sizeof text, "%F %T.", &parts));
  time.append(std::to_string(1000 + ms % 1000), 1);
  return dialect == Dialect::postgresql ? time + "+00" : time;
}

/// MySQL's sessions are in UTC, and MariaDB reads no zone, not even that one.
std::string without_utc(std::string time) {
  for (const std::string_view zone : {"Z", "+00:00", "+00"})
    if (time.ends_with(zone)) time.resize(time.size() - zone.size());
  return time;
}

std::string bytea_text(std::string_view bytes) {
  std::string text = "\\x";
  for (const unsigned char each : bytes) (text += "0123456789abcdef"[each >> 4]) += "0123456789abcdef"[each & 15];
  return text;
}

std::string array_text(const Json& value) {
  if (value.get<std::nullptr_t>()) return "NULL";
  std::string text;
  if (const auto* items = value.get<Json::Array>()) {
    for (const Json& item : *items) add_part(text, ",", array_text(item));
    return '{' + text + '}';
  }
  for (const char each : text_of(value)) text.append(each == '"' || each == '\\', '\\') += each;
  return '"' + text + '"';
}

/// MySQL compares a text that is no number as 0, and would delete that row. For bits it stops at a point.
void require_number(const std::string& text, const Column& column) {
  double number;
  const char* const end = text.data() + text.size();
  const auto read = std::from_chars(text.data(), end, number);
  if (read.ec != std::errc() || read.ptr != end || !std::isfinite(number) ||
      (column.is_bits && text.find_first_not_of("0123456789") != text.npos))
    throw Refused("'" + column.name + "' takes a number");
}

std::string plain_cell(const Json& value, Origin origin, const Column& column, Dialect dialect) {
  using Type = Column::Type;
  const auto* text = value.get<std::string>();
  const bool is_mysql = dialect == Dialect::mysql;
  if (column.type == Type::json) return text && origin == Origin::pattern && parse_json(*text) ? *text : to_json(value);
  if (column.type == Type::bytes && !is_mysql && origin == Origin::pattern) return bytea_text(text_of(value));
  if (column.type == Type::array && value.get<Json::Array>()) return array_text(value);
  if (column.type == Type::time && value.get<std::int64_t>()) return time_text(*value.get<std::int64_t>(), dialect);
  if (column.type == Type::time && text && is_mysql) return without_utc(*text);
  if (const auto* flag = value.get<bool>(); flag && (column.type == Type::number || column.type == Type::boolean))
    return *flag ? "1" : "0";
  if (column.type == Type::number && is_mysql && !value.get<std::int64_t>()) require_number(text_of(value), column);
  return text_of(value);
}

}  // namespace

Cell cell_of(const Json& value, Origin origin, const Column& column, Dialect dialect) {
  if (value.get<std::nullptr_t>()) return std::nullopt;
  std::string cell = plain_cell(value, origin, column, dialect);
  if (dialect == Dialect::postgresql && cell.find('\0') != cell.npos)
    throw Refused("'" + column.name + "' contains a zero byte, which PostgreSQL text cannot hold");
  return cell;
}

}  // namespace braid::connect::database
