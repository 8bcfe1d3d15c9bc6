// Braid, Apache-2.0.
#include "connect/mysql/connection.hpp"

#include <dlfcn.h>
#include <mysql.h>
#include <unistd.h>

#include <algorithm>
#include <cstdlib>

#include "config/units.hpp"
#include "connect/database/server_options.hpp"
#include "model/shared_library.hpp"
#include "model/utf8.hpp"

namespace braid::connect::mysql {
namespace {

using database::Cell;
using database::Cells;
using database::Column;
using database::Statement;

struct Library : SharedLibrary {
  Library() : SharedLibrary({"libmariadb.so.3"}) {
    if (is_whole()) mysql_server_init(0, nullptr, nullptr);  // here, where one thread does it
  }
  BRAID_SYMBOL(mysql_close);
  BRAID_SYMBOL(mysql_errno);
  BRAID_SYMBOL(mysql_error);
  BRAID_SYMBOL(mysql_fetch_lengths);
  BRAID_SYMBOL(mysql_fetch_row);
  BRAID_SYMBOL(mysql_free_result);
  BRAID_SYMBOL(mysql_get_ssl_cipher);
  BRAID_SYMBOL(mysql_init);
  BRAID_SYMBOL(mysql_more_results);
  BRAID_SYMBOL(mysql_num_fields);
  BRAID_SYMBOL(mysql_options);
  BRAID_SYMBOL(mysql_real_connect);
  BRAID_SYMBOL(mysql_real_query);
  BRAID_SYMBOL(mysql_server_init);
  BRAID_SYMBOL(mysql_sqlstate);
  BRAID_SYMBOL(mysql_stmt_bind_param);
  BRAID_SYMBOL(mysql_stmt_close);
  BRAID_SYMBOL(mysql_stmt_errno);
  BRAID_SYMBOL(mysql_stmt_error);
  BRAID_SYMBOL(mysql_stmt_execute);
  BRAID_SYMBOL(mysql_stmt_field_count);
  BRAID_SYMBOL(mysql_stmt_init);
  BRAID_SYMBOL(mysql_stmt_next_result);
  BRAID_SYMBOL(mysql_stmt_param_count);
  BRAID_SYMBOL(mysql_stmt_prepare);
  BRAID_SYMBOL(mysql_stmt_sqlstate);
  BRAID_SYMBOL(mysql_stmt_store_result);
  BRAID_SYMBOL(mysql_store_result);
};

const Library& client() {
  static const Library library;
  if (!library.is_whole())
    throw Unavailable("MariaDB's client library is not installed (Debian's package: libmariadb3)");
  return library;
}

constexpr unsigned kNoSuchTable = 1146, kMixedCollations = 1267, kOutOfRange = 1690;

/// A row is to blame for a value (22), a constraint (23) and a trigger's SIGNAL (45); and, though their state is a
/// general one, for a value that was cut, is missing or of the wrong kind, has no partition, is for a generated column,
/// fails a check, is no geometry, makes the row too wide, or is a key that its column's alphabet cannot spell.
[[noreturn]] void throw_failure(unsigned number, std::string_view state, const char* message) {
  const std::string reason = std::string(message) + " (error " + std::to_string(number) + ")";
  if (number == kOutOfRange && reason.find("'cot(") != reason.npos && reason.find("<=>") != reason.npos)
    throw Refused(
        "a row with another key has the same value in a unique index");  // mysql_update of table_statements.cpp
  bool blames_row = state.starts_with("22") || state.starts_with("23") || state.starts_with("45");
  for (const unsigned each : {1265, 1364, 1366, 1411, 1906, 3105, 3819, 3854, 3988, 1416, 1118, 1300})
    blames_row |= number == each;
  // Only a value is coercible. Two columns, or one and a procedure's parameter, clash for every row.
  blames_row |= number == kMixedCollations && reason.find(",COERCIBLE)") != reason.npos;
  if (blames_row) throw Refused(reason);
  throw Unavailable(reason);
}

Column::Type column_type(std::string_view type) {
  using Type = Column::Type;
  if (type.ends_with("int") && !type.ends_with("point")) return Type::integer;
  if (type.ends_with("blob") || type.ends_with("binary")) return Type::bytes;
  constexpr std::pair<std::string_view, Type> kTypes[] = {
      {"bit", Type::integer},         {"year", Type::integer},
      {"decimal", Type::decimal},     {"float", Type::float32},
      {"double", Type::float64},      {"date", Type::date},
      {"time", Type::time_of_day},    {"datetime", Type::local_timestamp},
      {"timestamp", Type::timestamp}, {"json", Type::json}};
  for (const auto& [name, known] : kTypes)
    if (type == name) return known;
  return Type::other;
}

/// From a row of SHOW COLUMNS: the name, the type, whether it may be NULL, its key, its default, and extras.
Column column_of(const Cells& row) {
  const std::string& type = row.at(1).value();
  Column column{row.at(0).value(), column_type(std::string_view(type).substr(0, type.find_first_of("( ")))};
  column.is_bits = type.starts_with("bit(");
  column.is_flag = type == "bit(1)" || type.starts_with("tinyint(1)");
  column.is_labels = type.starts_with("enum") || type.starts_with("set");
  column.is_plain_bigint = (type == "bigint" || type == "bigint(20)") && row.at(2) == "YES" && !row.at(4);
  column.is_required = row.at(2) == "NO" && !row.at(4) && row.at(5).value_or("").empty() && !type.starts_with("enum");
  if (column.type == Column::Type::integer) column.scale = 0;
  if (const std::size_t comma = type.find(','); column.is_number() && comma != type.npos)
    column.scale =
        static_cast<std::int32_t>(parse_integer(type.substr(comma + 1, type.find(')') - comma - 1)).value_or(0));
  return column;
}

class Connection final : public database::SqlSession {
 public:
  explicit Connection(const Options& options)
      : SqlSession(database::Dialect::mysql),
        handle_(client().mysql_init(nullptr), client().mysql_close),
        prepared_(nullptr, client().mysql_stmt_close),
        timeout_s_(static_cast<unsigned>(std::max<std::int64_t>(options.number("timeout") / 1000, 1))) {
    if (!handle_) throw std::bad_alloc();
    log_in(options);
    // Without strictness the server would cut a value that does not fit, and call it written.
    query("SET time_zone = '+00:00', sql_mode = CONCAT_WS(',', NULLIF(@@sql_mode, ''), 'STRICT_ALL_TABLES')");
    most_packet_bytes_ = std::stoull(query("SELECT @@max_allowed_packet").at(0).at(0).value());
  }

  void run(std::span<const Statement> statements) override {
    for (const Statement& each : statements) each.values.empty() ? void(query(each.text)) : execute(each);
  }

  /// Rows come as texts only from a query that is all text. Its values stand in it as hexadecimal constants.
  std::vector<Cells> ask(const Statement& statement) override {
    std::string text = statement.text;
    for (auto value = statement.values.rbegin(); value != statement.values.rend(); ++value) {
      std::string constant = "CONCAT(X'";
      for (const unsigned char each : value->value())
        (constant += "0123456789abcdef"[each >> 4]) += "0123456789abcdef"[each & 15];
      text.replace(text.rfind('?'), 1, constant + "')");
    }
    return query(text);
  }

  std::vector<Column> columns_of(const std::string& table) override {
    std::vector<Column> columns;
    try {
      for (const Cells& row : query("SHOW COLUMNS FROM " + table)) columns.push_back(column_of(row));
    } catch (const Unavailable&) {
      if (client().mysql_errno(handle_.get()) != kNoSuchTable) throw;
    }
    return columns;
  }

  std::vector<Column> parameters_of(const std::string& statement) override {
    prepare(statement);
    return std::vector<Column>(client().mysql_stmt_param_count(prepared_.get()));
  }

  /// MySQL has no limit for transactions alone, and between two batches the session may rest as long as it likes.
  void enter_batch() override { query("SET wait_timeout = " + std::to_string(timeout_s_)); }
  void leave_batch() override { query("SET wait_timeout = DEFAULT"); }

 private:
  void log_in(const Options& options) {
    const auto set = [&](mysql_option option, const void* value) {
      require(client().mysql_options(handle_.get(), option, value) == 0);
    };
    const auto set_file = [&](mysql_option option, const char* name) {
      if (!options.text(name).empty()) set(option, options.text(name).c_str());
    };
    // The library looks for its log-in plugins only where Debian has them. The tar has them beside the library.
    if (Dl_info library{}; !std::getenv("MARIADB_PLUGIN_DIR") &&
                           ::dladdr(reinterpret_cast<void*>(client().mysql_options), &library) != 0) {
      const std::string path = library.dli_fname, folder = path.substr(0, path.rfind('/')) + "/libmariadb3/plugin";
      if (::access(folder.c_str(), X_OK) == 0) set(MYSQL_PLUGIN_DIR, folder.c_str());
    }
    for (const auto each : {MYSQL_OPT_CONNECT_TIMEOUT, MYSQL_OPT_READ_TIMEOUT, MYSQL_OPT_WRITE_TIMEOUT})
      set(each, &timeout_s_);
    const unsigned never = 0, tcp = MYSQL_PROTOCOL_TCP;
    set(MYSQL_OPT_LOCAL_INFILE, &never);  // or the server could ask for any file of the broker's
    set(MYSQL_OPT_PROTOCOL, &tcp);
    set(MYSQL_SET_CHARSET_NAME, "utf8mb4");
    const my_bool encrypts = options.flag("tls.enabled"), verifies = encrypts && options.flag("tls.verify");
    set(MYSQL_OPT_SSL_ENFORCE, &encrypts);
    set(MYSQL_OPT_SSL_VERIFY_SERVER_CERT, &verifies);
    if (verifies) set(MYSQL_OPT_SSL_CA, database::authorities_file(options).c_str());
    if (encrypts) set_file(MYSQL_OPT_SSL_CERT, "tls.certificate");
    if (encrypts) set_file(MYSQL_OPT_SSL_KEY, "tls.key");
    require(client().mysql_real_connect(handle_.get(), options.text("host").c_str(), options.text("user").c_str(),
                                        options.text("password").c_str(), options.text("database").c_str(),
                                        static_cast<unsigned>(options.number("port")), nullptr, CLIENT_MULTI_RESULTS));
    if (encrypts && !client().mysql_get_ssl_cipher(handle_.get())) throw Unavailable("the server has no TLS");
  }

  void require(bool holds) const {
    MYSQL* const handle = handle_.get();
    if (!holds)
      throw_failure(client().mysql_errno(handle), client().mysql_sqlstate(handle), client().mysql_error(handle));
  }
  void require_of_prepared(bool holds) const {
    MYSQL_STMT* const it = prepared_.get();
    if (!holds)
      throw_failure(client().mysql_stmt_errno(it), client().mysql_stmt_sqlstate(it), client().mysql_stmt_error(it));
  }

  std::vector<Cells> query(const std::string& text) {
    require(client().mysql_real_query(handle_.get(), text.data(), text.size()) == 0);
    const std::unique_ptr<MYSQL_RES, void (*)(MYSQL_RES*)> result(client().mysql_store_result(handle_.get()),
                                                                  client().mysql_free_result);
    require(result || client().mysql_errno(handle_.get()) == 0);
    std::vector<Cells> rows;
    while (const MYSQL_ROW row = result ? client().mysql_fetch_row(result.get()) : nullptr) {
      const unsigned long* const lengths = client().mysql_fetch_lengths(result.get());
      Cells& cells = rows.emplace_back(client().mysql_num_fields(result.get()));
      for (std::size_t i = 0; i < cells.size(); ++i)
        if (row[i]) cells[i].emplace(row[i], lengths[i]);
    }
    return rows;
  }

  void prepare(const std::string& text) {
    if (text == prepared_text_) return;
    prepared_text_.clear();
    prepared_.reset(client().mysql_stmt_init(handle_.get()));
    require(prepared_ != nullptr);
    require_of_prepared(client().mysql_stmt_prepare(prepared_.get(), text.data(), text.size()) == 0);
    prepared_text_ = text;
  }

  void execute(const Statement& statement) {
    std::vector<MYSQL_BIND> bound(statement.values.size());
    std::size_t bytes = 0;
    for (std::size_t i = 0; i < bound.size(); ++i) {
      const Cell& value = statement.values[i];
      bound[i].buffer_type = !value ? MYSQL_TYPE_NULL : is_utf8(*value) ? MYSQL_TYPE_STRING : MYSQL_TYPE_BLOB;
      bound[i].buffer = value ? const_cast<char*>(value->data()) : nullptr;
      bound[i].buffer_length = value ? value->size() : 0;
      bytes += bound[i].buffer_length + 16;
    }
    // The server would only hang up, at each try.
    if (bytes >= most_packet_bytes_) throw Refused("it is larger than the server's max_allowed_packet");
    prepare(statement.text);
    MYSQL_STMT* const it = prepared_.get();
    require_of_prepared(client().mysql_stmt_bind_param(it, bound.data()) == 0 && client().mysql_stmt_execute(it) == 0);
    for (;;) {  // a procedure may answer with rows, several times
      if (client().mysql_stmt_field_count(it) > 0) require_of_prepared(client().mysql_stmt_store_result(it) == 0);
      if (!client().mysql_more_results(handle_.get())) return;
      require_of_prepared(client().mysql_stmt_next_result(it) == 0);
    }
  }

  std::unique_ptr<MYSQL, void (*)(MYSQL*)> handle_;
  std::unique_ptr<MYSQL_STMT, my_bool (*)(MYSQL_STMT*)> prepared_;
  const unsigned timeout_s_;
  std::string prepared_text_;
  std::size_t most_packet_bytes_ = 0;
};

/// A batch that is refused has to leave nothing behind.
void require_transactions(Connection& connection, const std::string& table) {
  if (connection.columns_of(table).empty()) return;
  const std::string definition = connection.ask({"SHOW CREATE TABLE " + table}).at(0).at(1).value();
  for (const std::string engine : {"MyISAM", "Aria", "MEMORY", "CSV", "ARCHIVE"})
    if (definition.find("\n) ENGINE=" + engine) != definition.npos)
      throw Unavailable(table + " is of the engine " + engine + ", which has no transactions");
}

}  // namespace

void require_library(const Options&) {
  client();
}

std::unique_ptr<database::SqlSession> open_session(const Options& options) {
  auto connection = std::make_unique<Connection>(options);
  if (const std::string& table = options.text("table"); !table.empty())
    require_transactions(*connection, database::quoted_table(connection->dialect, table));
  return connection;
}

}  // namespace braid::connect::mysql
