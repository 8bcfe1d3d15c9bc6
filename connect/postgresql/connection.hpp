// Braid, Apache-2.0.
//
// libpq without its waiting, which knows no limit: here a server that says nothing for `timeout` is Unavailable.
#pragma once

#include <tuple>

#include "connect/database/sql_session.hpp"

struct pg_conn;
struct pg_result;

namespace braid::connect::postgresql {

using database::Cell;
using database::Cells;
using database::Column;
using database::Statement;

/// For Driver::check_node.
void require_library(const Options& options);

class Connection final : public database::SqlSession {
 public:
  /// One for replication takes no bound values.
  enum class For : std::uint8_t { statements, replication };
  Connection(const Task& task, For purpose);

  void run(std::span<const Statement> statements) override;
  std::vector<Cells> ask(const Statement& query) override;
  std::vector<Column> columns_of(const std::string& table) override;
  std::vector<Column> parameters_of(const std::string& statement) override;
  void enter_batch() override;

  /// An answer of any length, row by row until there is none.
  void begin_query(const Statement& query);
  std::optional<Cells> next_row();
  /// The names, type numbers and type modifiers of the last row's columns.
  std::vector<std::tuple<std::string, std::uint32_t, std::int32_t>> row_columns() const;

  /// A command that turns the connection into a stream of messages in both directions.
  void begin_stream(const std::string& command);
  /// False if none has come within that time.
  bool receive(std::string& message, int wait_ms);
  void send(std::string_view message);

  /// A text as a constant of SQL.
  std::string literal(std::string_view text);

 private:
  using Result = std::unique_ptr<pg_result, void (*)(pg_result*)>;

  void require(bool holds) const;
  /// Until the socket is ready for one of these, and takes in what has come.
  bool poll_for(short events, int wait_ms);
  void wait_for(short events);
  void flush();
  /// Null behind the last of a statement.
  Result next_result();
  /// Takes a statement's results, and throws if it has failed.
  void finish_statement();
  /// The last result of those sent in pipeline mode.
  Result finish_pipeline();
  void run_pipelined(std::span<const Statement> statements);
  void copy_in(const Statement& statement);

  const Task& task_;
  std::unique_ptr<pg_conn, void (*)(pg_conn*)> handle_;
  Result row_;
  bool has_had_batch_ = false;
};

}  // namespace braid::connect::postgresql
