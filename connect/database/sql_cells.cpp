// Braid, Apache-2.0.
#include "connect/database/sql_cells.hpp"

#include "connect/database/values.hpp"
#include "rules/json_text.hpp"

namespace braid::connect::database {
namespace {

using Type = Column::Type;

/// Both servers keep microseconds at most.
constexpr int kTimePlaces = 6;
constexpr std::int64_t kMostIntegerDigits = 40;

std::string bytea_text(std::string_view bytes) {
  std::string text = "\\x";
  for (const unsigned char each : bytes) (text += "0123456789abcdef"[each >> 4]) += "0123456789abcdef"[each & 15];
  return text;
}

bool is_bytea_text(std::string_view text) {
  return text.starts_with("\\x") && text.size() % 2 == 0 &&
         text.find_first_not_of("0123456789abcdefABCDEF", 2) == std::string_view::npos;
}

/// Writes the values of one column in the form that the server reads.
struct CellWriter {
  Origin origin;
  const Column& column;
  Dialect dialect;
  const values::Conversion& conversion;

  bool is_mysql() const { return dialect == Dialect::mysql; }

  [[noreturn]] void refuse(const char* wanted) const { throw Refused("'" + column.name + "' takes " + wanted); }

  /// The server would also read `yes`, `on` and 1 as true.
  std::string boolean(const Json& value) const {
    if (std::string text = text_of(value); text == "true" || text == "false") return text;
    refuse("true or false");
  }

  /// For a date or a time that is not in ISO 8601. The server would also read `now`, `tomorrow` and `01/02/03`.
  std::string left_to_server(const Json& value, const char* wanted) const {
    std::string text = text_of(value);
    const std::size_t digits = text.find_first_not_of("0123456789");
    const bool begins_with_date = digits != std::string::npos && digits >= 4 && text[digits] == '-';
    if (column.is_auto || !(begins_with_date || text == "infinity" || text == "-infinity")) refuse(wanted);
    return text;
  }

  std::string array(const Json& value) const {
    if (value.get<std::nullptr_t>()) return "NULL";
    std::string text;
    if (const auto* items = value.get<Json::Array>()) {
      for (const Json& item : *items) add_part(text, ",", array(item));
      return '{' + text + '}';
    }
    for (const char each : column.type == Type::json ? text_of(value) : scalar(value))
      text.append(each == '"' || each == '\\', '\\') += each;
    return '"' + text + '"';
  }

  std::string scalar(const Json& value) const {
    if (column.type == Type::json) return json(value);
    if (values::is_wrapped(value)) return scalar(values::unwrapped(value));
    if (const auto* flag = value.get<bool>(); flag && (column.is_flag || column.type == Type::boolean))
      return *flag ? "1" : "0";
    if (column.type == Type::boolean) return boolean(value);
    if (column.is_labels && !value.get<std::string>()) refuse("one of its labels");
    if (column.is_number()) return number(value);
    if (column.type == Type::bytes) return bytes(value);
    if (column.type == Type::date) return date(value);
    if (column.type == Type::time_of_day) return time_of_day(value);
    if (column.type == Type::timestamp || column.type == Type::local_timestamp) return timestamp(value);
    return text_of(value);
  }

  std::string json(const Json& value) const {
    const auto* text = value.get<std::string>();
    if (column.is_auto && !is_mysql() && to_json(value).find("\\u0000") != std::string::npos) refuse("no zero byte");
    if (!text || origin != Origin::pattern || !rules::check_document(*text).empty()) return to_json(value);
    return std::string(without_json_padding(*text));
  }

  /// The version "1.10" is not the number 1.1.
  bool fits_inferred_column(const Json& value, const Decimal& exact) const {
    if (column.type == Type::integer && !exact.to_integer() && !(conversion.rounds() && exact.whole_digits() < 18))
      return false;
    if (column.type == Type::decimal || origin == Origin::pattern || !value.get<std::string>()) return true;
    const Json read_back =
        column.type == Type::integer ? Json(exact.to_integer().value_or(0)) : Json(Json::Value(exact.to_double()));
    return text_of(read_back) == *value.get<std::string>();
  }

  std::string number(const Json& value) const {
    if (const auto* whole = value.get<std::int64_t>(); whole && column.type == Type::integer && !column.is_bits)
      return std::to_string(*whole);
    const auto exact = values::number_or_numeral_of(value);
    if (!exact) {
      std::string text = text_of(value);
      if (is_mysql() || column.type == Type::integer || (text != "NaN" && text != "Infinity" && text != "-Infinity"))
        refuse("a number");
      return text;
    }
    // For bits MySQL stops at a point.
    if (column.is_bits && (exact->fraction_digits() > 0 || *exact < Decimal())) refuse("a number");
    if (column.is_auto && !fits_inferred_column(value, *exact)) refuse("another kind of number");
    if (column.scale != Column::kAnyScale) conversion.check_scale(*exact, column.scale, column.name);
    if (column.type == Type::float64) conversion.check_double(*exact, column.name);
    if (column.type == Type::float32) values::Conversion::check_float(*exact, column.name);
    if (column.type != Type::integer || exact->fraction_digits() > 0) return text_of(value);
    if (exact->whole_digits() > kMostIntegerDigits) throw Refused("'" + column.name + "' is too large for an integer");
    return exact->text();
  }

  /// The change stream has a bytea as "\x0102", and a field in that form keeps that meaning.
  std::string bytes(const Json& value) const {
    const auto decoded = values::bytes_of(value);
    if (column.is_auto && !value.get<std::string>()) refuse("bytes");
    std::string text = decoded ? *decoded : text_of(value);
    return is_mysql() || (!decoded && origin == Origin::field && is_bytea_text(text)) ? text : bytea_text(text);
  }

  /// The servers read a plain number as YYYYMMDD.
  std::string date(const Json& value) const {
    if (values::is_number(value) && value.logical_type() == LogicalType::none) {
      if (column.is_auto || text_of(value).size() != 8) refuse("a date");
      return text_of(value);
    }
    const auto time = conversion.date_time_of(value, column.name);
    if (!time) return left_to_server(value, "a date");
    if (value.get<std::string>() && conversion.rounds() && !is_mysql()) return text_of(value);
    return conversion.as_date(*time, column.name).date_text();
  }

  std::string time_of_day(const Json& value) const {
    if (values::typed_date_time(value)) throw Refused("'" + column.name + "' has a date, and its column holds none");
    const auto nanos = values::typed_time_of_day(value);
    if (nanos) return values::time_of_day_text(*nanos, kTimePlaces);
    // MySQL's TIME also holds durations, such as -100:00:00.
    std::string text = text_of(value);
    const std::size_t digits = text.find_first_not_of("0123456789", text.starts_with('-') ? 1 : 0);
    if (digits == std::string::npos || text[digits] != ':' || (column.is_auto && !values::parse_time_of_day(text)))
      refuse("a time of day");
    return text;
  }

  /// MySQL's sessions are in UTC, and MariaDB reads no zone.
  std::string timestamp(const Json& value) const {
    const auto time = conversion.date_time_of(value, column.name);
    if (!time) return left_to_server(value, "a time in ISO 8601");
    if (column.type == Type::local_timestamp || (time->is_local && conversion.leaves_zone_to_target()))
      return conversion.as_local(*time).text(' ', kTimePlaces);
    return conversion.as_utc(*time).text(' ', kTimePlaces) + (is_mysql() ? "" : "+00");
  }
};

}  // namespace

Cell cell_of(const Json& value, Origin origin, const Column& column, Dialect dialect,
             const values::Conversion& conversion) {
  if (value.get<std::nullptr_t>()) return std::nullopt;
  const CellWriter writer{origin, column, dialect, conversion};
  std::string cell = !column.is_array           ? writer.scalar(value)
                     : value.get<Json::Array>() ? writer.array(value)
                                                : text_of(value);
  if (dialect == Dialect::postgresql && cell.find('\0') != cell.npos)
    throw Refused("'" + column.name + "' contains a zero byte, which PostgreSQL text cannot hold");
  return cell;
}

}  // namespace braid::connect::database
