// Braid, Apache-2.0.
#include "connect/database/new_columns.hpp"

#include <algorithm>
#include <cctype>
#include <cstring>

#include "connect/database/values.hpp"
#include "connect/values/message_rows.hpp"
#include "rules/json_text.hpp"

namespace braid::connect::database {
namespace {

using Type = Column::Type;

/// Publishers choose the fields, so they must not fill a table up to the server's limit.
constexpr std::size_t kMaxColumns = 250, kMaxNameBytes = 63;

std::string folded(std::string name) {
  for (char& each : name) each = static_cast<char>(std::tolower(static_cast<unsigned char>(each)));
  return name;
}

/// PostgreSQL has hidden columns whose names no other may have.
bool can_name_column(const std::string& name) {
  for (const char* hidden :
       {"tableoid", "xmin", "cmin", "xmax", "cmax", "ctid", "db_row_id", "db_trx_id", "db_roll_ptr", "fts_doc_id"})
    if (name == hidden) return false;
  const auto is_safe = [](char c) { return c >= ' ' && c <= '~' && !std::strchr("\"'`\\", c); };
  return !name.empty() && name.size() <= kMaxNameBytes && name.back() != ' ' && std::ranges::all_of(name, is_safe) &&
         name != values::kOverflowColumn;
}

Type type_of(const Json& value) {
  switch (value.logical_type()) {
    case LogicalType::bytes:
      return Type::bytes;
    case LogicalType::decimal:
    case LogicalType::decimal_message:
      return Type::decimal;
    case LogicalType::not_finite:
      return Type::float64;
    case LogicalType::date:
    case LogicalType::date_message:
      return Type::date;
    case LogicalType::time_ms:
    case LogicalType::time_us:
    case LogicalType::time_message:
      return Type::time_of_day;
    case LogicalType::timestamp_ms:
    case LogicalType::timestamp_us:
    case LogicalType::timestamp_ns:
    case LogicalType::timestamp_message:
      return Type::timestamp;
    case LogicalType::local_timestamp_ms:
    case LogicalType::local_timestamp_us:
    case LogicalType::local_timestamp_ns:
      return Type::local_timestamp;
    case LogicalType::wrapper_message:
      return value.find("value") ? type_of(*value.find("value")) : Type::other;
    default:
      break;
  }
  if (value.get<Json::Object>() || value.get<Json::Array>()) return Type::json;
  if (value.get<std::string>()) return Type::other;
  return value.get<bool>() ? Type::boolean : value.get<std::int64_t>() ? Type::integer : Type::float64;
}

/// Whole numbers widen to the other kinds of numbers. Otherwise the first value decides.
Type widened(Type known, Type found) {
  return known == Type::integer && (found == Type::float64 || found == Type::decimal) ? found : known;
}

const char* name_of(Type type, Dialect dialect, bool is_key) {
  const bool is_mysql = dialect == Dialect::mysql;
  switch (type) {
    case Type::boolean:
      return "BOOLEAN";
    case Type::integer:
      return "BIGINT";
    case Type::decimal:
      return is_mysql ? "DECIMAL(65,30)" : "NUMERIC";
    case Type::float32:
    case Type::float64:
      return "DOUBLE PRECISION";
    case Type::date:
      return "DATE";
    case Type::time_of_day:
      return "TIME(6)";
    case Type::local_timestamp:
      return is_mysql ? "DATETIME(6)" : "TIMESTAMP";
    case Type::timestamp:
      return is_mysql ? "DATETIME(6)" : "TIMESTAMPTZ";
    case Type::bytes:
      return !is_mysql ? "BYTEA" : is_key ? "VARBINARY(255)" : "LONGBLOB";
    case Type::json:
      return is_mysql ? "JSON" : "JSONB";
    case Type::other:
      break;
  }
  // MySQL's usual collation would take two keys that differ in case for one.
  return !is_mysql ? "TEXT"
         : is_key  ? "VARCHAR(255) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin"
                   : "LONGTEXT CHARACTER SET utf8mb4";
}

}  // namespace

NewColumns::NewColumns(std::span<const Column> existing, std::span<const std::string> keys,
                       bool are_whole_numbers_doubles)
    : keys_(keys), are_whole_numbers_doubles_(are_whole_numbers_doubles) {
  for (const Column& column : existing) existing_.insert(folded(column.name));
  if (!existing.empty()) return;
  for (const std::string& key : keys)
    if (places_.emplace(folded(key), columns_.size()).second) columns_.emplace_back(key, std::nullopt);
}

void NewColumns::note(const std::string& name, const Json& value) {
  const std::string key = folded(name);
  if (value.get<std::nullptr_t>() || existing_.contains(key)) return;
  if (const auto known = places_.find(key); known != places_.end()) {
    std::optional<Type>& type = columns_[known->second].second;
    type = type ? widened(*type, type_of(value)) : type_of(value);
  } else if (can_name_column(key) && existing_.size() + columns_.size() < kMaxColumns) {
    places_.emplace(key, columns_.size());
    columns_.emplace_back(name, type_of(value));
  }
}

void NewColumns::note_overflow() {
  if (!existing_.contains(values::kOverflowColumn) && places_.emplace(values::kOverflowColumn, columns_.size()).second)
    columns_.emplace_back(values::kOverflowColumn, Type::other);
}

void NewColumns::note_key(std::string_view key, std::string_view type_marks) {
  const auto parsed = rules::parse_document(key, type_marks);
  const auto* fields = parsed ? parsed->get<Json::Object>() : nullptr;
  if (fields) {
    for (const auto& [name, value] : *fields)
      if (std::ranges::count(keys_, folded(name), folded) != 0) note(name, value);
  }
  // A plain key is a text, even if the first one looks like a number.
  if (keys_.size() == 1 && !columns_.front().second)
    note(keys_.front(), parsed && !fields && parsed->logical_type() != LogicalType::none ? *parsed : Json(key));
}

std::optional<Statement> NewColumns::statement(Dialect dialect, const std::string& table) const {
  const bool creates = existing_.empty();
  std::string list, primary_key;
  for (const auto& [name, type] : columns_) {
    if (!type) return std::nullopt;
    const bool is_key = std::ranges::count(keys_, name) != 0;
    const bool is_double = type == Type::integer && !is_key && are_whole_numbers_doubles_;
    // Unlike JSONB and MySQL's JSON, PostgreSQL's JSON keeps any text as it is.
    const bool is_json_text = name == values::kOverflowColumn && dialect == Dialect::postgresql;
    add_part(list, ", ",
             (creates ? "" : "ADD COLUMN ") + quoted_name(dialect, name) + ' ' +
                 (is_json_text ? "JSON" : name_of(is_double ? Type::float64 : *type, dialect, is_key)));
    if (is_key) add_part(primary_key, ", ", quoted_name(dialect, name));
  }
  if (list.empty()) return std::nullopt;
  if (!creates) return Statement{"ALTER TABLE " + table + ' ' + list};
  if (!primary_key.empty()) list += ", PRIMARY KEY (" + primary_key + ")";
  return Statement{"CREATE TABLE IF NOT EXISTS " + table + " (" + list + ")"};
}

}  // namespace braid::connect::database
