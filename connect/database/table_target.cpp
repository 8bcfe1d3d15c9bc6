// Braid, Apache-2.0.
//
// A row for each message. Messages that follow each other and have the same columns become one statement; a column
// that a message lacks gets its default, or keeps what it has.
#include <algorithm>
#include <utility>

#include "connect/database/new_columns.hpp"
#include "connect/database/sql_cells.hpp"
#include "connect/database/sql_target.hpp"
#include "connect/database/values.hpp"
#include "connect/values/field_matcher.hpp"
#include "rules/json_text.hpp"

namespace braid::connect::database {
namespace {

// Of one statement. Redshift binds 32,767 values at most, and a long list of conditions is slow to plan.
constexpr std::size_t kMostValues = 30'000, kMostBytes = 1 << 20, kMostDeletes = 100;
constexpr std::size_t kLeastRowsToCopy = 16;  ///< COPY costs round trips of its own

void add_copy_cell(std::string& lines, const Cell& cell) {
  if (!cell) return void(lines += "\\N");
  for (const char each : *cell) {
    const char letter = each == '\n' ? 'n' : each == '\r' ? 'r' : each == '\t' ? 't' : each == '\\' ? each : 0;
    if (letter) lines += '\\';
    lines += letter ? letter : each;
  }
}

/// How many at the front go into one statement.
std::size_t count_alike(std::span<const Change> changes) {
  const Change& first = changes.front();
  if (first.is_truncate) return 1;
  const std::size_t most = std::min(changes.size(), first.is_delete ? kMostDeletes : kMostValues / first.cells.size());
  std::size_t count = 0;
  for (std::size_t bytes = 0; count < most && bytes < kMostBytes; ++count) {
    if (changes[count].is_delete != first.is_delete || changes[count].columns != first.columns) break;
    for (const Cell& cell : changes[count].cells) bytes += cell ? cell->size() : 0;
  }
  return count;
}

/// The text of a JSON column as the change stream has it in the payload, if a header points to it.
std::optional<std::string> original_json(const Item& item, const std::string& column, const Json& value) {
  for (const auto& [name, header] : item.headers) {
    if (name != kJsonColumnsHeader) continue;
    const Json places = parse_json(header).value_or({});
    const std::span<const Json> place = places.items(column);
    if (place.size() != 2 || !place[0].get<std::int64_t>() || !place[1].get<std::int64_t>()) continue;
    const auto offset = static_cast<std::size_t>(*place[0].get<std::int64_t>());
    if (offset > item.value->size()) continue;
    std::string text = item.value->substr(offset, static_cast<std::size_t>(*place[1].get<std::int64_t>()));
    // A transform may have changed the payload.
    if (const auto read = rules::parse_document(text); read && *read == value)
      return std::string(without_json_padding(text));
  }
  return std::nullopt;
}

class TableTarget final : public SqlTarget {
 public:
  TableTarget(SqlSession& session, const Task& task)
      : task_(task),
        session_(session),
        dialect_(session.dialect),
        conversion_(task.options),
        table_name_(task.options.text("table")),
        patterns_(patterns_below(task.options, "columns")),
        row_(pattern_if_given(task.options, "row")),
        key_names_(parts_of(task.options.text("keys"))),
        creates_(task.options.flag("auto_create")) {
    if (!task.options.text("truncate").empty()) truncate_.emplace(task.options.text("truncate"));
    if (table_name_.literals().size() > 1) return;
    table_ = quoted_table(dialect_, table_name_.literals().front());
    read_columns();
  }

  /// A column may have been added for a new field.
  void begin_batch(std::span<const Item> items) override {
    if (table_name_.literals().size() > 1) {
      const Item of_topic{.topic = items.front().topic};
      table_ = quoted_table(dialect_, table_name_.text(ItemView(of_topic)));
    }
    read_columns();
    if (creates_ && add_columns_for(items)) read_columns();
  }

  Change change_of(const Item& item) override {
    const ItemView view(item);
    if (truncate_ && truncate_->is_true(view)) return {.is_truncate = true};
    Json row = row_in(view);
    Change change{.is_delete = row.get<std::nullptr_t>() != nullptr};
    if (change.is_delete && keys_.empty()) throw Refused("it has no row, and without `keys` none can be deleted");
    given_.assign(columns_.size(), std::nullopt);
    for (const auto& [name, pattern] : patterns_) {
      const std::size_t column = find_column(name);
      if (change.is_delete && !is_key(column)) continue;
      const Json value = pattern.value(view);
      if (values::is_missing(value) || (is_key(column) && value.get<std::nullptr_t>())) continue;
      if (is_key(column)) expect_own_key(pattern, view);
      give(column, value, Origin::pattern);
    }
    if (!change.is_delete) give_fields(fields_of(std::move(row)), item);
    for (const std::size_t column : keys_) complete_key(column, item);
    for (std::size_t column = 0; column < given_.size(); ++column) {
      if (!given_[column]) continue;
      change.columns.push_back(static_cast<std::uint16_t>(column));
      change.cells.push_back(std::move(*given_[column]));
    }
    if (change.cells.empty()) throw Refused("none of its fields is a column of " + table_);
    return change;
  }

  void add_statements(std::span<const Change> changes, std::vector<Statement>& statements) const override {
    while (!changes.empty()) {
      const auto alike = changes.first(std::min(count_alike(changes), most_rows_));
      changes = changes.subspan(alike.size());
      if (alike[0].is_truncate) {
        statements.push_back({"DELETE FROM " + table_});  // MySQL's TRUNCATE would end the transaction.
        continue;
      }
      const bool copies =
          keys_.empty() && alike.size() >= kLeastRowsToCopy &&
          std::ranges::all_of(alike[0].columns, [&](std::size_t each) { return columns_[each].may_be_copied; });
      statements.push_back(alike[0].is_delete ? deletion(alike) : copies ? copy(alike) : insertion(alike));
    }
  }

 private:
  /// It is null if the message deletes a row.
  Json row_in(const ItemView& view) const {
    return !view.item().value  ? Json()
           : row_              ? row_of(*row_, view)
           : patterns_.empty() ? fields_of(view.document())
                               : Json::Object();
  }

  /// Returns true if it has changed the table.
  bool add_columns_for(std::span<const Item> items) {
    NewColumns wanted(columns_, key_names_);
    for (const Item& item : items) try {
        const ItemView view(item);
        if (truncate_ && truncate_->is_true(view)) continue;
        Json row = row_in(view);
        if (!row.get<std::nullptr_t>()) {
          for (const auto& [name, pattern] : patterns_) wanted.note(name, pattern.value(view));
          for (const auto& [name, value] : fields_of(std::move(row))) wanted.note(name, value);
        }
        if (item.key && columns_.empty()) wanted.note_key(*item.key, item.key_types);
      } catch (const Refused&) {
        // `change_of` reports the same.
      }
    const std::optional<Statement> statement = wanted.statement(dialect_, table_);
    try {
      if (statement) session_.run({&*statement, 1});
    } catch (const Refused& error) {  // No message is to blame, as when two tasks add a column at once.
      throw Unavailable(error.what());
    }
    return statement.has_value();
  }

  void read_columns() {
    columns_ = session_.columns_of(table_);
    if (columns_.empty() && !creates_) throw Unavailable("there is no table " + table_);
    matcher_ = values::FieldMatcher(columns_);
    keys_.clear();
    if (columns_.empty()) return;
    const auto required = [&](const std::string& name) {
      if (find_column(name) == values::FieldMatcher::kNone) throw Unavailable(table_ + " has no column '" + name + "'");
      return find_column(name);
    };
    for (const auto& each : patterns_)
      if (!creates_) required(each.first);
    for (const std::string& name : key_names_) keys_.push_back(required(name));
    // A required column that a row lacks binds the key once more.
    most_rows_ = keys_.empty() ? SIZE_MAX : std::max<std::size_t>(kMostValues / (columns_.size() * keys_.size()), 1);
  }

  std::size_t find_column(const std::string& name) const { return matcher_.find(name); }
  bool is_key(std::size_t column) const { return std::find(keys_.begin(), keys_.end(), column) != keys_.end(); }
  std::string name_of(std::size_t column) const { return quoted_name(dialect_, columns_[column].name); }

  /// The first value for a column counts.
  void give(std::size_t column, const Json& value, Origin origin) {
    if (column >= columns_.size() || given_[column]) return;
    if (is_key(column)) expect_exact_key(value);
    given_[column].emplace(cell_of(value, origin, columns_[column], dialect_, conversion_));
  }

  void give_fields(const Json::Object& fields, const Item& item) {
    const std::vector<const Json*> by_column = matcher_.match(fields, task_.report_ignored_field);
    for (std::size_t column = 0; column < by_column.size(); ++column) {
      if (!by_column[column] || given_[column]) continue;
      if (columns_[column].type == Column::Type::json && !columns_[column].is_array)
        if (auto text = original_json(item, columns_[column].name, *by_column[column]))
          given_[column].emplace(std::move(text));
      give(column, *by_column[column], Origin::field);
    }
  }

  /// What the row does not say of its key is in the message's: a field of it, or all of it.
  void complete_key(std::size_t column, const Item& item) {
    const std::string& name = columns_[column].name;
    if (!given_[column] && item.key) {
      const auto parsed = rules::parse_document(*item.key, item.key_types);
      const auto* fields = parsed ? parsed->get<Json::Object>() : nullptr;
      if (const Json* field = fields ? matcher_.match(*fields, {})[column] : nullptr)
        give(column, *field, Origin::field);
      else if (keys_.size() == 1 && parsed && parsed->logical_type() != LogicalType::none)
        give(column, *parsed, Origin::field);
      else if (keys_.size() == 1)
        give(column, *item.key, Origin::pattern);
    }
    if (!given_[column] || !*given_[column]) throw Refused("it has no value for the key '" + name + "'");
  }

  std::string table_with_columns(const Change& change, std::span<const std::size_t> more = {}) const {
    std::string names;
    for (const std::size_t column : change.columns) add_part(names, ",", name_of(column));
    for (const std::size_t column : more) add_part(names, ",", name_of(column));
    return table_ + " (" + names + ")";
  }

  Statement copy(std::span<const Change> alike) const {
    Statement statement{"COPY " + table_with_columns(alike[0]) + " FROM STDIN", {std::string()}, true};
    std::string& lines = *statement.values[0];
    for (const Change& change : alike) {
      for (const Cell& cell : change.cells) {
        add_copy_cell(lines, cell);
        lines += '\t';
      }
      lines.back() = '\n';
    }
    return statement;
  }

  /// Returns what stands for that cell in the text.
  std::string bind(Statement& statement, const Change& change, std::size_t cell) const {
    statement.values.push_back(change.cells[cell]);
    const std::string value = placeholder(dialect_, statement.values.size());
    return columns_[change.columns[cell]].is_bits ? "CAST(" + value + " AS UNSIGNED)" : value;
  }

  /// An upsert begins as an insert, which fails without these columns even if the row exists.
  std::vector<std::size_t> absent_required_columns(const Change& change) const {
    std::vector<std::size_t> absent;
    for (std::size_t column = 0; column < columns_.size() && !keys_.empty(); ++column)
      if (columns_[column].is_required && !std::ranges::binary_search(change.columns, column)) absent.push_back(column);
    return absent;
  }

  /// A subquery for what the row has in that column now. MySQL reads the target table only through a derived one.
  std::string stored_value(Statement& statement, const Change& change, std::size_t column) const {
    std::string condition;
    for (std::size_t i = 0; i < change.cells.size(); ++i)
      if (is_key(change.columns[i]))
        add_part(condition, " AND ", name_of(change.columns[i]) + "=" + bind(statement, change, i));
    const std::string query = "(SELECT " + name_of(column) + " FROM " + table_ + " WHERE " + condition + " LIMIT 1)";
    return dialect_ == Dialect::mysql ? "(SELECT * FROM " + query + " AS stored_row)" : query;
  }

  Statement insertion(std::span<const Change> alike) const {
    const std::vector<std::size_t> absent = absent_required_columns(alike[0]);
    const bool sets_identity = !keys_.empty() && std::ranges::any_of(alike[0].columns, [&](std::size_t each) {
      return columns_[each].is_identity;
    });
    Statement statement{"INSERT INTO " + table_with_columns(alike[0], absent) +
                        (sets_identity ? " OVERRIDING SYSTEM VALUE VALUES " : " VALUES ")};
    const std::vector<bool> is_overtaken = overtaken(alike);
    for (std::size_t row = 0; row < alike.size(); ++row) {
      if (is_overtaken[row]) continue;
      statement.text += statement.values.empty() ? "(" : ",(";
      for (std::size_t i = 0; i < alike[row].cells.size(); ++i) {
        const std::string value = bind(statement, alike[row], i);
        (statement.text += value) += ',';
      }
      for (const std::size_t column : absent) {
        const std::string value = stored_value(statement, alike[row], column);
        (statement.text += value) += ',';
      }
      statement.text.back() = ')';
    }
    if (!keys_.empty()) statement.text += on_conflict(alike[0]);
    return statement;
  }

  /// The rows whose key comes again: PostgreSQL lets a statement change a row but once.
  std::vector<bool> overtaken(std::span<const Change> alike) const {
    std::vector<bool> is_overtaken(alike.size());
    std::map<std::string, std::size_t> last_rows;
    for (std::size_t row = 0; row < alike.size() && !keys_.empty(); ++row) {
      std::string key;
      for (std::size_t i = 0; i < alike[row].cells.size(); ++i)
        if (const Cell& cell = alike[row].cells[i]; is_key(alike[row].columns[i]))
          ((key += std::to_string(cell->size())) += ':') += *cell;
      const auto [last, is_first] = last_rows.try_emplace(std::move(key), row);
      if (!is_first) is_overtaken[std::exchange(last->second, row)] = true;
    }
    return is_overtaken;
  }

  std::string on_conflict(const Change& change) const {
    const bool is_mysql = dialect_ == Dialect::mysql;
    std::string keys, updates, unchanged;
    for (const std::size_t column : change.columns) {
      const std::string name = name_of(column);
      if (is_key(column)) add_part(keys, ",", name);
      if (is_mysql) add_part(updates, ",", name + "=" + mysql_update(column));
      if (is_mysql || is_key(column)) continue;
      // PostgreSQL cannot update an identity column. If it differs, the division by zero refuses the row.
      if (columns_[column].is_identity)
        add_part(unchanged, " AND ", "1/(" + table_ + "." + name + "=EXCLUDED." + name + ")::int=1");
      else
        add_part(updates, ",", name + "=EXCLUDED." + name);
    }
    if (is_mysql) return " ON DUPLICATE KEY UPDATE " + updates;
    if (updates.empty()) return " ON CONFLICT (" + keys + ") DO NOTHING";
    return " ON CONFLICT (" + keys + ") DO UPDATE SET " + updates + (unchanged.empty() ? "" : " WHERE " + unchanged);
  }

  /// MySQL updates the row that any unique index finds, be it of another key. An expression cannot raise an error of
  /// its own, but the cotangent of false is one.
  std::string mysql_update(std::size_t column) const {
    const std::string value = "VALUES(" + name_of(column) + ")";
    return is_key(column) ? "IF(COT(" + name_of(column) + "<=>" + value + ")," + value + ",NULL)" : value;
  }

  Statement deletion(std::span<const Change> alike) const {
    Statement statement;
    for (const Change& change : alike) {
      std::string condition;
      for (std::size_t i = 0; i < change.cells.size(); ++i)
        add_part(condition, " AND ", name_of(change.columns[i]) + "=" + bind(statement, change, i));
      add_part(statement.text, " OR ", condition);
    }
    statement.text = "DELETE FROM " + table_ + " WHERE " + statement.text;
    return statement;
  }

  const Task& task_;
  SqlSession& session_;
  Dialect dialect_;
  values::Conversion conversion_;
  Pattern table_name_;
  std::string table_;  ///< This is the quoted table of the current batch, whose messages have one topic.
  NamedPatterns patterns_;
  std::optional<Pattern> row_;
  std::vector<std::string> key_names_;
  bool creates_;
  std::optional<Condition> truncate_;
  std::vector<Column> columns_;
  values::FieldMatcher matcher_;
  std::size_t most_rows_ = SIZE_MAX;  ///< In one statement.
  std::vector<std::size_t> keys_;
  std::vector<std::optional<Cell>> given_;  ///< by column, of the message at hand
};

}  // namespace

std::unique_ptr<SqlTarget> table_target(SqlSession& session, const Task& task) {
  return std::make_unique<TableTarget>(session, task);
}

}  // namespace braid::connect::database
