// Braid, Apache-2.0.
#include "connect/formats/columns.hpp"

#include <algorithm>
#include <cmath>

#include "config/units.hpp"

namespace braid::connect::formats {
namespace {

using Type = Column::Type;
constexpr std::string_view kTypeNames[] = {"string", "boolean", "long", "double", "timestamp", "json"};

Type type_of(const Json& value) {
  if (value.get<bool>()) return Type::boolean;
  if (value.get<std::int64_t>()) return Type::int64;
  if (value.get<double>()) return Type::real;
  return value.get<std::string>() ? Type::string : Type::json;
}

bool is_number(Type type) {
  return type == Type::int64 || type == Type::real;
}

}  // namespace

std::vector<Column> parse_columns(std::string_view text) {
  std::vector<Column> columns;
  for (const std::string_view each : parts_of(text, ",")) {
    const auto words = parts_of(each, " \n");
    const auto* type = std::find(std::begin(kTypeNames), std::end(kTypeNames), words.size() == 2 ? words[1] : "string");
    if (words.empty() || words.size() > 2 || type == std::end(kTypeNames))
      throw std::invalid_argument("'" + std::string(each) +
                                  "' is not a name with string, boolean, long, double, timestamp or json");
    for (const Column& other : columns)
      if (other.name == words[0]) throw std::invalid_argument("'" + other.name + "' appears twice");
    columns.push_back({std::string(words[0]), static_cast<Type>(type - kTypeNames)});
  }
  return columns;
}

std::optional<std::int64_t> parse_time_ms(std::string_view text) {
  constexpr std::size_t kSeconds = sizeof "2031-05-01T12:00:00" - 1;
  auto ms = text.size() > kSeconds ? parse_moment_ms(std::string(text.substr(0, kSeconds)) + 'Z') : std::nullopt;
  if (!ms) return std::nullopt;
  std::size_t at = kSeconds;
  if (text[at] == '.')
    for (int worth = 100; ++at < text.size() && text[at] >= '0' && text[at] <= '9'; worth /= 10)
      *ms += (text[at] - '0') * worth;
  const std::string_view zone = text.substr(at);
  if (zone == "Z") return ms;
  if (zone.size() != 6 || (zone[0] != '+' && zone[0] != '-') || zone[3] != ':') return std::nullopt;
  const auto hours = parse_integer(zone.substr(1, 2)), minutes = parse_integer(zone.substr(4));
  if (!hours || !minutes) return std::nullopt;
  return *ms + (*hours * 60 + *minutes) * (zone[0] == '+' ? -60'000 : 60'000);
}

Json cell_of(const Json& value, const Column& column) {
  if (value.get<std::nullptr_t>()) return {};
  if (column.type == Type::string) return plain_text_of(value);
  if (column.type == Type::json) return to_json(value);
  const Type has = type_of(value), wanted = column.type == Type::timestamp ? Type::int64 : column.type;
  if (has == wanted) return value;
  if (has == Type::int64 && wanted == Type::real) return Json::Value(static_cast<double>(*value.get<std::int64_t>()));
  if (const double* real = value.get<double>();
      real && wanted == Type::int64 && *real == std::trunc(*real) && std::abs(*real) < 0x1p63)
    return static_cast<std::int64_t>(*real);
  if (has == Type::string && column.type == Type::timestamp)
    if (const auto ms = parse_time_ms(*value.get<std::string>())) return *ms;
  throw Refused("'" + column.name + "' is " + std::string(value.type_name()) + " that is no " +
                std::string(kTypeNames[static_cast<std::size_t>(column.type)]));
}

std::vector<Json> cells_of(const Json& row, std::span<const Column> columns) {
  std::vector<Json> cells;
  cells.reserve(columns.size());
  for (const Column& column : columns) {
    const Json* value = row.find(column.name);
    cells.push_back(value ? cell_of(*value, column) : Json());
  }
  return cells;
}

void InferredColumns::add(const Json::Object& row) {
  std::size_t values = 0, unknown = 0;
  for (const auto& [name, value] : row) {
    if (value.get<std::nullptr_t>()) continue;
    ++values;
    unknown += !places_.contains(name);
  }
  if (values == 0) throw Refused("it has no value for any column");
  if (columns_.size() + unknown > kMost)
    throw Refused("its file would have over " + std::to_string(kMost) + " columns");
  for (const auto& [name, value] : row) {
    if (value.get<std::nullptr_t>()) continue;
    const Type type = type_of(value);
    const std::size_t place = places_.try_emplace(name, columns_.size()).first->second;
    if (place == columns_.size()) columns_.push_back({name, type});
    Type& known = columns_[place].type;
    if (known != type) known = is_number(known) && is_number(type) ? Type::real : Type::string;
  }
}

}  // namespace braid::connect::formats
