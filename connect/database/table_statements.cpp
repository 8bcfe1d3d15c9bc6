// Braid, Apache-2.0.
#include "connect/database/table_statements.hpp"

#include <algorithm>
#include <utility>

#include "connect/database/values.hpp"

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

class StatementWriter {
 public:
  explicit StatementWriter(const SqlTable& table)
      : whole_(table), dialect_(table.dialect), table_(table.name), columns_(table.columns), keys_(table.keys) {}

  void add(std::span<const Change> changes, std::vector<Statement>& statements) const {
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
  bool is_key(std::size_t column) const { return whole_.is_key(column); }
  std::string name_of(std::size_t column) const { return quoted_name(dialect_, columns_[column].name); }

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
      const std::string is_new = (name + "=EXCLUDED.").append(name);
      if (columns_[column].is_identity)
        add_part(unchanged, " AND ", "1/(" + table_ + "." + is_new + ")::int=1");
      else
        add_part(updates, ",", is_new);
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

  const SqlTable& whole_;
  const Dialect dialect_;
  const std::string& table_;
  const std::vector<Column>& columns_;
  const std::vector<std::size_t>& keys_;
  /// In one statement. A required column that a row lacks binds the key once more.
  const std::size_t most_rows_ =
      keys_.empty() ? SIZE_MAX : std::max<std::size_t>(kMostValues / (columns_.size() * keys_.size()), 1);
};

}  // namespace

bool SqlTable::is_key(std::size_t column) const {
  return std::ranges::find(keys, column) != keys.end();
}

void add_table_statements(const SqlTable& table, std::span<const Change> changes, std::vector<Statement>& statements) {
  StatementWriter(table).add(changes, statements);
}

}  // namespace braid::connect::database
