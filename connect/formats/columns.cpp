// Braid, Apache-2.0.
#include "connect/formats/columns.hpp"

#include <algorithm>
#include <cmath>

#include "config/units.hpp"

namespace braid::connect::formats {
namespace {

using Type = Column::Type;

constexpr std::string_view kTypeNames[] = {"string",       "boolean",      "long", "double", "timestamp", "json",
                                           "timestamp_us", "timestamp_ns", "date", "time",   "bytes",     "decimal"};
/// Most readers of Parquet hold no more.
constexpr std::int32_t kMostDecimalDigits = 38;

/// Splits at the commas that are not in parentheses.
std::vector<std::string_view> split_columns(std::string_view text) {
  std::vector<std::string_view> parts;
  bool is_inside = false;
  for (std::size_t begin = 0, at = 0; at <= text.size(); ++at) {
    if (at < text.size() && text[at] == '(') is_inside = text.substr(0, at).ends_with(" decimal");
    if (at < text.size() && text[at] == ')') is_inside = false;
    if (at < text.size() && (text[at] != ',' || is_inside)) continue;
    if (at > begin) parts.push_back(text.substr(begin, at - begin));
    begin = at + 1;
  }
  return parts;
}

Column parse_column(std::string_view text) {
  const auto words = parts_of(text, " \n");
  if (words.size() >= 2 && words[1].starts_with("decimal")) {
    const auto sizes = parts_of(text.substr(static_cast<std::size_t>(words[1].data() - text.data())), " \n(,)");
    const std::int64_t precision = sizes.size() == 3 && sizes[0] == "decimal" ? parse_integer(sizes[1]).value_or(0) : 0;
    const std::int64_t scale = sizes.size() == 3 ? parse_integer(sizes[2]).value_or(-1) : -1;
    if (precision < 1 || precision > kMostDecimalDigits || scale < 0 || scale > precision)
      throw std::invalid_argument("'" + std::string(words[0]) +
                                  "' needs a type such as decimal(12,2), with up to 38 digits");
    return {std::string(words[0]), Type::decimal, static_cast<std::int32_t>(precision),
            static_cast<std::int32_t>(scale)};
  }
  const auto* type = std::find(std::begin(kTypeNames), std::end(kTypeNames), words.size() == 2 ? words[1] : "string");
  if (words.empty() || words.size() > 2 || type == std::end(kTypeNames))
    throw std::invalid_argument("'" + std::string(text) +
                                "' is not a name with string, boolean, long, double, decimal(P,S), date, time, "
                                "timestamp, timestamp_us, timestamp_ns, bytes or json");
  return {std::string(words[0]), static_cast<Type>(type - kTypeNames)};
}

std::optional<Json> number_cell(const Json& value, const Column& column, const values::Conversion& conversion) {
  if (column.type == Type::int64 && value.get<std::int64_t>()) return value;
  if (const auto special = values::not_finite_of(value); special && column.type == Type::real)
    return Json::Value(*special);
  const auto number = column.type == Type::decimal ? values::number_or_numeral_of(value) : values::number_of(value);
  if (!number) return std::nullopt;
  if (column.type == Type::int64) return number->to_integer();
  if (column.type == Type::real) {
    conversion.check_double(*number, column.name);
    const bool is_negative_zero = *number == Decimal() && to_json(value).starts_with('-');
    return Json::Value(is_negative_zero ? -0.0 : number->to_double());
  }
  conversion.check_scale(*number, column.scale, column.name);
  const Decimal rounded = number->rounded(column.scale);
  if (rounded.whole_digits() > column.precision - column.scale)
    throw Refused("'" + column.name + "' has more digits than its column");
  return Json::Value(Json::Number{rounded.text(column.scale)});
}

std::optional<Json> time_cell(const Json& value, const Column& column, const values::Conversion& conversion) {
  if (column.type == Type::time) {
    const auto* text = value.get<std::string>();
    const auto nanos = text ? values::parse_time_of_day(*text) : values::typed_time_of_day(value);
    return nanos ? std::optional<Json>(*nanos / 1000) : std::nullopt;
  }
  const auto time = conversion.date_time_of(value, column.name);
  if (!time) return std::nullopt;
  if (column.type == Type::date) return conversion.as_date(*time, column.name).days();
  return conversion.as_utc(*time).count(column.type == Type::timestamp      ? 1000
                                        : column.type == Type::timestamp_us ? 1'000'000
                                                                            : values::kNanosInSecond);
}

std::optional<Json> typed_cell(const Json& value, const Column& column, const values::Conversion& conversion) {
  switch (column.type) {
    case Type::string:
      return plain_text_of(value);
    case Type::boolean:
      return value.get<bool>() ? std::optional(value) : std::nullopt;
    case Type::bytes:
      if (!value.get<std::string>()) return std::nullopt;
      return values::from_bytes(values::bytes_of(value).value_or(*value.get<std::string>()));
    case Type::int64:
    case Type::real:
    case Type::decimal:
      return number_cell(value, column, conversion);
    default:
      return time_cell(value, column, conversion);
  }
}

/// The narrowest column that holds the value exactly. It has no name.
Column column_for(const Json& value, const values::Conversion& conversion) {
  using enum LogicalType;
  const LogicalType logical = value.logical_type();
  if (values::is_wrapped(value)) return column_for(values::unwrapped(value), conversion);
  if (values::bytes_of(value)) return {{}, Type::bytes};
  if (values::not_finite_of(value)) return {{}, Type::real};
  if (values::typed_time_of_day(value)) return {{}, Type::time};
  if (values::typed_date_time(value)) {
    if (values::is_typed_date(value)) return {{}, Type::date};
    if (logical == timestamp_ms || logical == local_timestamp_ms) return {{}, Type::timestamp};
    return {{}, logical == timestamp_ns || logical == local_timestamp_ns ? Type::timestamp_ns : Type::timestamp_us};
  }
  if (value.get<bool>()) return {{}, Type::boolean};
  if (value.get<std::int64_t>() && logical != decimal) return {{}, Type::int64};
  const auto number = values::number_of(value);
  if (!number) return {{}, value.get<std::string>() ? Type::string : Type::json};
  if (logical != decimal) return {{}, conversion.fits_double(*number) ? Type::real : Type::string};
  const std::string digits = plain_text_of(value);
  const std::size_t point = digits.find('.');
  const std::int64_t scale =
      std::max(number->fraction_digits(), point == digits.npos ? 0 : std::ssize(digits.substr(point + 1)));
  if (number->whole_digits() + scale > kMostDecimalDigits) return {{}, Type::string};
  return {{}, Type::decimal, kMostDecimalDigits, static_cast<std::int32_t>(scale)};
}

bool is_long_or_double(Type type) {
  return type == Type::int64 || type == Type::real;
}

}  // namespace

std::vector<Column> parse_columns(std::string_view text) {
  std::vector<Column> columns;
  for (const std::string_view each : split_columns(text)) {
    Column column = parse_column(each);
    for (const Column& other : columns)
      if (other.name == column.name) throw std::invalid_argument("'" + other.name + "' appears twice");
    columns.push_back(std::move(column));
  }
  return columns;
}

Json cell_of(const Json& value, const Column& column, const values::Conversion& conversion) {
  if (value.get<std::nullptr_t>()) return {};
  if (column.type == Type::json) return to_json(value);
  if (values::is_wrapped(value)) return cell_of(values::unwrapped(value), column, conversion);
  if (auto cell = typed_cell(value, column, conversion)) return std::move(*cell);
  throw Refused("'" + column.name + "' is " + std::string(value.type_name()) + " that is no " +
                std::string(kTypeNames[static_cast<std::size_t>(column.type)]));
}

std::string text_of_cell(const Json& cell, const Column& column) {
  if (const auto* count = cell.get<std::int64_t>()) {
    if (column.type == Type::date) return values::DateTime{*count * values::kSecondsInDay}.date_text();
    if (column.type == Type::time) return values::time_of_day_text(*count * 1000, 6);
  }
  if (const auto* real = cell.get<double>(); real && !std::isfinite(*real))
    return std::isnan(*real) ? "NaN" : *real > 0 ? "Infinity" : "-Infinity";
  return plain_text_of(cell);
}

RowConverter::RowConverter(std::vector<Column> columns, values::Conversion conversion,
                           values::FieldMatcher::Report report_ignored)
    : columns_(std::move(columns)),
      matcher_(columns_),
      conversion_(conversion),
      report_ignored_(std::move(report_ignored)) {}

std::vector<Json> RowConverter::cells_of(const Json::Object& row) const {
  const std::vector<const Json*> by_column = matcher_.match(row, report_ignored_);
  std::vector<Json> cells(columns_.size());
  for (std::size_t i = 0; i < cells.size(); ++i)
    if (by_column[i]) cells[i] = cell_of(*by_column[i], columns_[i], conversion_);
  return cells;
}

void InferredColumns::add(const Json::Object& row) {
  std::vector<std::pair<Column, bool>> found;
  std::size_t unknown = 0;
  for (const auto& [name, given] : row) {
    if (given.get<std::nullptr_t>()) continue;
    Column column = column_for(given, conversion_);
    column.name = name;
    // Whatever column the value gets in the end, converting it must not fail then.
    if (column.type > Type::json || column.type == Type::timestamp) cell_of(given, column, conversion_);
    const bool fits_double =
        column.type != Type::int64 || values::number_of(values::is_wrapped(given) ? values::unwrapped(given) : given)
                                          .value_or(Decimal())
                                          .fits_double();
    unknown += !places_.contains(name);
    found.emplace_back(std::move(column), fits_double);
  }
  if (found.empty()) throw Refused("it has no value for any column");
  if (columns_.size() + unknown > kMost)
    throw Refused("its file would have over " + std::to_string(kMost) + " columns");
  for (const auto& [column, fits_double] : found) {
    const std::size_t place = places_.try_emplace(column.name, columns_.size()).first->second;
    if (place == columns_.size()) {
      columns_.push_back(column);
      fits_double_.push_back(true);
    }
    Column& known = columns_[place];
    fits_double_[place] = fits_double_[place] && fits_double;
    if (known.type == column.type && known.scale == column.scale) continue;
    const bool are_doubles = is_long_or_double(known.type) && is_long_or_double(column.type) && fits_double_[place];
    known = {known.name, are_doubles ? Type::real : Type::string};
  }
}

}  // namespace braid::connect::formats
