// Braid, Apache-2.0.
#include "connect/http/clickhouse.hpp"

#include <algorithm>

#include "config/units.hpp"
#include "objects/names.hpp"

namespace braid::connect::http {
namespace {

[[noreturn]] void refuse_range(const std::string& column, const std::string& type) {
  throw Refused("'" + column + "' is out of range for " + type);
}

/// ClickHouse's strings hold any bytes, and its JSON reader takes them unescaped.
std::string raw_string(std::string_view bytes) {
  std::string text = "\"";
  for (const char c : bytes) {
    if (static_cast<unsigned char>(c) < ' ')
      text.append("\\u00").append(objects::hex_of({&c, 1}));
    else
      text.append(c == '"' || c == '\\' ? 1 : 0, '\\') += c;
  }
  return text + '"';
}

/// Whether a whole number fits a type such as Int8 or UInt256.
bool fits_integer_type(const Decimal& number, std::string_view type) {
  const bool is_unsigned = type.starts_with('U');
  const auto bytes = static_cast<std::size_t>(parse_integer(type.substr(is_unsigned ? 4 : 3)).value_or(0) / 8);
  if (number.whole_digits() > 80 || (is_unsigned && number < Decimal())) return false;
  const std::string binary = number.to_unscaled(0);
  return binary.size() - (is_unsigned && binary.front() == '\0' ? 1 : 0) <= bytes;
}

bool is_integer_type(std::string_view type) {
  return (type.starts_with("Int") || type.starts_with("UInt")) && !type.starts_with("Interval");
}

}  // namespace

bool ClickHouseTable::applies_to(const Options& options) {
  return options.text("answers") == "clickhouse" && options.has("round") &&
         options.text("path").find("INSERT INTO " + options.text("table") + " FORMAT JSONEachRow") != std::string::npos;
}

ClickHouseTable::ClickHouseTable(const Task& task) : task_(task), conversion_(task.options) {}

ClickHouseTable::Column ClickHouseTable::column_of(const Json& description) {
  Column column{description.text("name"), {}};
  column.takes_null = !description.text("default_type").empty();
  const std::string type = description.text("type");
  std::vector<std::string_view> words = formats::parts_of(type, "(), ");
  for (; !words.empty() && (words[0] == "Nullable" || words[0] == "LowCardinality"); words.erase(words.begin()))
    column.takes_null |= words[0] == "Nullable";
  if (!words.empty()) column.type = words[0];
  const auto parameter = [&](std::size_t i) { return i < words.size() ? parse_integer(words[i]).value_or(0) : 0; };
  if (column.type == "DateTime64") column.places = std::clamp<std::int64_t>(parameter(1), 0, 9);
  if (column.type == "Decimal") {
    column.precision = std::clamp<std::int64_t>(parameter(1), 1, 76);
    column.places = std::clamp<std::int64_t>(parameter(2), 0, column.precision);
  }
  return column;
}

void ClickHouseTable::describe(Endpoint& endpoint) {
  // The same parameters as the insert has, since they may name the database.
  const std::string& path = task_.options.text("path");
  const std::string insert = "INSERT INTO " + task_.options.text("table");
  std::string query = path;
  query.replace(path.find(insert), insert.size(), "DESCRIBE TABLE " + task_.options.text("table"));
  const HttpAnswer answer = endpoint.ask({"GET", query});
  const bool is_denied = answer.body.view().starts_with("Code: 497");
  if (is_denied) task_.warn("its user may not describe the table, so values are not checked against the columns");
  columns_.clear();
  for (const std::string_view line : formats::parts_of(is_denied ? "" : expect_done(answer).body.view(), "\n"))
    if (const Json column = parse_json(line).value_or({}); column.find("type")) columns_.push_back(column_of(column));
  matcher_ = values::FieldMatcher(columns_);
}

std::string_view ClickHouseTable::settings() const {
  return std::ranges::count(columns_, "DateTime64", &Column::type) != 0 ? "&date_time_input_format=best_effort" : "";
}

std::string ClickHouseTable::row_of(const Json::Object& fields) const {
  std::string row;
  const auto add = [&](std::string_view name, const std::string& cell) {
    row.append(row.empty() ? "" : ",").append(to_json(name)).append(":").append(cell);
  };
  // The server may still have a use for such a field, as for a Nested column.
  const auto pass_on = [&](std::string_view name) {
    const std::string nested = std::string(name) + '.';
    if (std::ranges::none_of(columns_, [&](const Column& each) { return each.name.starts_with(nested); }))
      task_.report_ignored_field(name);
    add(name, to_json(std::ranges::find(fields, name, &Json::Member::first)->second));
  };
  const std::vector<const Json*> by_column = matcher_.match(fields, pass_on);
  for (std::size_t i = 0; i < columns_.size(); ++i)
    if (by_column[i]) add(columns_[i].name, cell_of(*by_column[i], columns_[i]));
  return '{' + row + '}';
}

std::string ClickHouseTable::cell_of(const Json& value, const Column& column) const {
  if (values::is_wrapped(value)) return cell_of(values::unwrapped(value), column);
  const bool is_number = is_integer_type(column.type) || column.type.starts_with("Float") || column.type == "Decimal";
  const bool is_string = column.type == "String" || column.type == "FixedString";
  if (value.get<std::nullptr_t>()) {
    if (!column.takes_null && (is_number || is_string || column.type.starts_with("Date") || column.type == "Bool"))
      throw Refused("'" + column.name + "' is null, and its column is not Nullable and has no default");
    return "null";
  }
  if (column.type.starts_with("DateTime")) return timestamp_cell(value, column);
  if (column.type.starts_with("Date")) return date_cell(value, column);
  if (const auto bytes = values::bytes_of(value); bytes && is_string) return raw_string(*bytes);
  if (is_string && !value.get<std::string>()) return to_json(to_json(value));
  if (const auto number = is_number ? values::number_or_numeral_of(value) : std::nullopt)
    return number_cell(value, *number, column);
  return to_json(value);
}

std::string ClickHouseTable::number_cell(const Json& value, const Decimal& number, const Column& column) const {
  if (column.type.starts_with("Float")) {
    column.type == "Float32" ? values::Conversion::check_float(number, column.name)
                             : conversion_.check_double(number, column.name);
    return to_json(value);
  }
  conversion_.check_scale(number, column.places, column.name);
  const Decimal rounded = number.rounded(column.places);
  if (column.type == "Decimal" ? rounded.whole_digits() > column.precision - column.places
                               : !fits_integer_type(rounded, column.type))
    refuse_range(column.name, column.type);
  return rounded.text();
}

/// A plain number counts days.
std::string ClickHouseTable::date_cell(const Json& value, const Column& column) const {
  const bool is_plain_number = values::is_number(value) && value.logical_type() == LogicalType::none;
  const auto time = is_plain_number ? std::nullopt : conversion_.date_time_of(value, column.name);
  if (!time) return to_json(value);
  const values::DateTime date = conversion_.as_date(*time, column.name);
  // Date ends in 2149. Date32 goes from 1900 to 2299.
  if (column.type == "Date" ? date.days() < 0 || date.days() > UINT16_MAX
                            : date.days() < -25'567 || date.days() > 120'529)
    refuse_range(column.name, column.type);
  return to_json(date.date_text());
}

std::string ClickHouseTable::timestamp_cell(const Json& value, const Column& column) const {
  std::optional<values::DateTime> time;
  const auto number = value.logical_type() == LogicalType::none ? values::number_of(value) : std::nullopt;
  if (number && task_.options.text("time_unit") == "column")
    time = values::Conversion::plausible_time(
        *number, number->fraction_digits() > 0 ? 0 : static_cast<int>(column.places), column.name);
  else
    time = conversion_.date_time_of(value, column.name);
  if (!time) return to_json(value);
  if (time->is_local && conversion_.leaves_zone_to_target())
    return to_json(time->text(' ', static_cast<int>(column.places)));
  const values::DateTime utc = conversion_.as_utc(*time);
  if (column.type != "DateTime64") {
    if (utc.seconds < 0 || utc.seconds > UINT32_MAX) refuse_range(column.name, column.type);
    return std::to_string(utc.seconds);
  }
  // From 1900 to 2299, or to 2262 with nanoseconds.
  if (utc.days() < -25'567 || utc.days() > (column.places == 9 ? 106'750 : 120'529))
    refuse_range(column.name, column.type);
  return to_json(utc.text('T', static_cast<int>(column.places)) + 'Z');
}

std::string ClickHouseDeduplication::with_setting(const Task& task, std::string path, std::span<const Item> items,
                                                  Pieces pieces) const {
  if (way_ == Way::unchanged || path.find("insert_deduplicat") != path.npos) return path;
  path += path.find('?') == path.npos ? '?' : '&';
  if (way_ == Way::turned_off) return path + "insert_deduplicate=0";
  // The time tells a topic that was created again, whose offsets repeat.
  std::string identity = task.options.text("name") + ' ' + items[0].topic + ' ' + std::to_string(items[0].partition);
  for (const Piece* piece : pieces) {
    const Item& item = items[piece->index];
    identity.append(" ")
        .append(std::to_string(item.offset))
        .append(" ")
        .append(std::to_string(item.time_ms))
        .append(piece->text);
  }
  return path + "insert_deduplication_token=" + objects::hex_of(sha256_of(identity));
}

bool ClickHouseDeduplication::falls_back(const Task& task, const HttpAnswer& answer) {
  // The setting is unknown (before version 22.2), or the user may not change it.
  const std::string_view body = answer.body.view();
  const bool is_refused =
      body.starts_with("Code: 115") || body.starts_with("Code: 164") || body.starts_with("Code: 452");
  if (way_ == Way::unchanged || !is_refused || body.find("insert_deduplicat") == body.npos) return false;
  way_ = way_ == Way::token ? Way::turned_off : Way::unchanged;
  if (way_ == Way::unchanged)
    task.warn("its user may not set insert_deduplication_token, so a table that deduplicates drops equal batches");
  return true;
}

}  // namespace braid::connect::http
