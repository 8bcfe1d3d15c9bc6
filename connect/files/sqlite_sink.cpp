// Braid, Apache-2.0.
//
// Rows in an SQLite file, a transaction for each batch. Where a message was read is its row's key, so it is there once.
// The settings have no SQL of their own, which could attach any file.
#include <fcntl.h>
#include <sqlite3.h>
#include <cmath>

#include "connect/driver/refusal_run.hpp"
#include "connect/files/folder.hpp"
#include "connect/formats/columns.hpp"
#include "model/utf8.hpp"

namespace braid::connect::files {
namespace {

using formats::Column;
using Database = std::unique_ptr<sqlite3, int (*)(sqlite3*)>;
using Statement = std::unique_ptr<sqlite3_stmt, int (*)(sqlite3_stmt*)>;

/// By Column::Type.
constexpr const char* kSqlTypes[] = {"TEXT",    "INTEGER", "INTEGER", "REAL", "INTEGER", "TEXT",
                                     "INTEGER", "INTEGER", "TEXT",    "TEXT", "BLOB",    "TEXT"};
constexpr const char* kOrigin = "_topic, _partition, _offset, _time";

std::string sql_name(std::string_view name) {
  std::string text = "\"";
  for (const char c : name) text.append(c == '"' ? 2 : 1, c);
  return text + '"';
}

void bind_cell(sqlite3_stmt* statement, int place, const Json& cell) {
  if (const auto bytes = values::bytes_of(cell))
    sqlite3_bind_blob64(statement, place, bytes->data(), bytes->size(), SQLITE_TRANSIENT);
  else if (const auto* text = cell.get<std::string>(); text && !is_utf8(*text))
    sqlite3_bind_blob64(statement, place, text->data(), text->size(), SQLITE_TRANSIENT);
  else if (text)
    sqlite3_bind_text64(statement, place, text->data(), text->size(), SQLITE_TRANSIENT, SQLITE_UTF8);
  else if (const auto* real = cell.get<double>())
    sqlite3_bind_double(statement, place, *real);
  else if (const auto* whole = cell.get<std::int64_t>())
    sqlite3_bind_int64(statement, place, *whole);
  else if (const auto* flag = cell.get<bool>())
    sqlite3_bind_int(statement, place, *flag);
  else
    sqlite3_bind_null(statement, place);
}

/// SQLite has no dates, times or decimals, and would store NaN as NULL.
bool is_stored_as_text(const Json& cell, const Column& column) {
  if (const auto* real = cell.get<double>()) return std::isnan(*real);
  return !cell.get<std::nullptr_t>() && (column.type == Column::Type::date || column.type == Column::Type::time ||
                                         column.type == Column::Type::decimal);
}

class SqliteSink final : public Sink {
 public:
  explicit SqliteSink(const Task& task)
      : task_(task),
        record_(task.options),
        rows_(formats::parse_columns(task.options.text("columns")), values::Conversion(task.options),
              task.report_ignored_field) {
    open_directory(task);
  }

  std::vector<Rejection> write(std::span<const Item> items) override {
    open_database();
    run("BEGIN IMMEDIATE");
    const Statement insert = prepare_insert();
    converts_text_ = find_numeric_columns();
    std::vector<Rejection> rejected;
    for (std::size_t i = 0; i < items.size(); ++i) try {
        insert_row(insert.get(), items[i]);
      } catch (const Refused& why) {
        rejected.push_back({i, why.what()});
      }
    try {
      stop_at_long_run(task_, items, rejected, Tombstones::skipped);
    } catch (const CutShort&) {
      run("ROLLBACK");
      throw;
    }
    run("COMMIT");
    return rejected;
  }

  void probe() override {
    if (open_directory(task_).facts_of(task_.options.text("file")).st_ino == 0) return;
    open_database();
    const char* const table = task_.options.text("table").c_str();
    if (sqlite3_table_column_metadata(database_.get(), nullptr, table, nullptr, nullptr, nullptr, nullptr, nullptr,
                                      nullptr) == SQLITE_OK)
      prepare_insert();
  }

 private:
  /// Returns for each column whether the table would make a number of a text that looks like one.
  std::vector<bool> find_numeric_columns() const {
    std::vector<bool> found;
    for (const Column& column : rows_.columns().empty() ? std::vector<Column>{{"value"}} : rows_.columns()) {
      const char* type = nullptr;
      sqlite3_table_column_metadata(database_.get(), nullptr, task_.options.text("table").c_str(), column.name.c_str(),
                                    &type, nullptr, nullptr, nullptr, nullptr);
      const auto has = [type](const char* pattern) { return sqlite3_strlike(pattern, type, 0) == 0; };
      found.push_back(type && *type != '\0' && (has("%INT%") || !(has("%CHAR%") || has("%TEXT%") || has("%LOB%"))));
    }
    return found;
  }

  [[noreturn]] void fail() const {
    throw Unavailable(task_.options.text("file") + ": " + sqlite3_errmsg(database_.get()));
  }
  void run(const std::string& sql) const {
    if (sqlite3_exec(database_.get(), sql.c_str(), nullptr, nullptr, nullptr) != SQLITE_OK) fail();
  }

  /// Anew if its name leads to another file now, or to none.
  void open_database() {
    const File directory = open_directory(task_);
    const std::string& name = task_.options.text("file");
    if (database_ && directory.facts_of(name).st_ino == inode_) return;
    sqlite3* opened = nullptr;
    database_.reset();
    const int result = sqlite3_open_v2((directory.path() + '/' + name).c_str(), &opened,
                                       SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE | SQLITE_OPEN_NOFOLLOW, nullptr);
    database_.reset(opened);
    if (result != SQLITE_OK) fail();
    sqlite3_busy_timeout(opened, static_cast<int>(std::min<std::int64_t>(task_.options.number("timeout"), INT32_MAX)));
    run("PRAGMA journal_mode = WAL; PRAGMA synchronous = FULL; PRAGMA trusted_schema = OFF");
    inode_ = directory.facts_of(name).st_ino;
    directory.sync();
  }

  Statement prepare_insert() const {
    const std::string table = sql_name(task_.options.text("table"));
    std::string declared, names, marks;
    for (const Column& column : rows_.columns().empty() ? std::vector<Column>{{"value"}} : rows_.columns()) {
      declared += sql_name(column.name) + ' ' + kSqlTypes[static_cast<std::size_t>(column.type)] + ", ";
      names += sql_name(column.name) + ", ";
      marks += "?, ";
    }
    run("CREATE TABLE IF NOT EXISTS " + table + " (" + declared +
        "_topic TEXT, _partition INTEGER, _offset INTEGER, _time INTEGER, UNIQUE (" + kOrigin + "))");
    const std::string sql = "INSERT INTO " + table + " (" + names + kOrigin + ") VALUES (" + marks +
                            "?, ?, ?, ?) ON CONFLICT (" + kOrigin + ") DO NOTHING";
    sqlite3_stmt* statement = nullptr;
    if (sqlite3_prepare_v2(database_.get(), sql.c_str(), -1, &statement, nullptr) != SQLITE_OK) fail();
    return {statement, sqlite3_finalize};
  }

  void insert_row(sqlite3_stmt* insert, const Item& item) const {
    const ItemView view(item);
    const std::vector<Column>& columns = rows_.columns();
    std::vector<Json> cells =
        columns.empty() ? std::vector<Json>(1, record_.text(view)) : rows_.cells_of(record_.object(view));
    if (columns.empty() && !item.value && cells[0] == Json("")) cells[0] = Json();
    for (std::size_t i = 0; i < columns.size(); ++i)
      if (is_stored_as_text(cells[i], columns[i])) cells[i] = formats::text_of_cell(cells[i], columns[i]);
    for (std::size_t i = 0; i < cells.size(); ++i)
      if (const auto* text = cells[i].get<std::string>(); text && converts_text_[i])
        if (const auto number = Decimal::parse(*text);
            number && !(is_json_number(*text) && (number->fits_double() || number->to_integer())))
          throw Refused("the table would store '" + (columns.empty() ? "value" : columns[i].name) +
                        "' as another number");
    cells.emplace_back(item.topic);
    for (const std::int64_t number : {std::int64_t{item.own_partition()}, item.own_offset(), item.time_ms})
      cells.emplace_back(number);
    sqlite3_reset(insert);
    for (std::size_t i = 0; i < cells.size(); ++i) bind_cell(insert, static_cast<int>(i + 1), cells[i]);
    const int result = sqlite3_step(insert);
    // A constraint of somebody's own table may have rolled all back.
    if (result == SQLITE_CONSTRAINT && !sqlite3_get_autocommit(database_.get()))
      throw Refused(sqlite3_errmsg(database_.get()));
    if (result != SQLITE_DONE) fail();
  }

  const Task& task_;
  const formats::Record record_;
  const formats::RowConverter rows_;
  Database database_{nullptr, sqlite3_close_v2};
  ino_t inode_ = 0;
  std::vector<bool> converts_text_;
};

Complaint check_sqlite(const Options& options) try {
  const std::string& file = options.text("file");
  if (file.empty() || file.starts_with('.') || file.find('/') != file.npos || file.starts_with("catalog."))
    return {{"file", "must be a plain file name that differs from those of the broker's catalog"}};
  formats::parse_columns(options.text("columns"));
  return check_directory(options);
} catch (const std::invalid_argument& wrong) {
  return {{"columns", wrong.what()}};
}

}  // namespace

const Driver& sqlite_driver() {
  using enum Option::Kind;
  static constexpr Option kOptions[] = {
      kDirectoryOption,
      {"file", text, nullptr, "The database file in that directory. It is created if missing."},
      {"table", text, "messages",
       "The table. It is created if missing, with `_topic`, `_partition`, `_offset` and `_time` as its key."},
      {"columns", text, "",
       "The columns, such as `id, n long, t double, ok boolean, at timestamp, more json`. Empty: one column, `value`."},
      formats::kValueOption,
      formats::kFieldsOption,
      values::kTimeUnitOption,
      values::kTimeZoneOption,
      values::kRoundOption};
  static constexpr Driver kDriver{
      .family = "Files",
      .about = "Rows in an SQLite file",
      .options = kOptions,
      .open_sink = [](const Task& task) -> std::unique_ptr<Sink> { return std::make_unique<SqliteSink>(task); },
      .check = check_sqlite,
      .skips_tombstones = true,
      .check_node = require_directory};
  return kDriver;
}

}  // namespace braid::connect::files
