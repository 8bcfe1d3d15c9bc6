// Braid, Apache-2.0.
//
// A connection to a server that speaks SQL, with what its dialect has of its own. Nothing of a message ever gets into
// the text of a statement: values are bound, and names are those that the server itself has listed. The one
// exception is the name of a new column (new_columns.hpp).
#pragma once

#include "connect/driver/driver.hpp"

namespace braid::connect::database {

/// A value in the form that the server reads, or NULL.
using Cell = std::optional<std::string>;
using Cells = std::vector<Cell>;

struct Column {
  enum class Type : std::uint8_t {
    other,
    boolean,
    integer,
    decimal,
    float32,
    float64,
    date,
    time_of_day,
    local_timestamp,
    timestamp,
    bytes,
    json,
  };
  static constexpr std::int32_t kAnyScale = INT32_MAX;

  std::string name;
  Type type = Type::other;         ///< For an array, the type of its elements.
  std::int32_t scale = kAnyScale;  ///< The number of fraction digits, if the column limits them.
  bool is_array = false;
  bool is_bits = false;          ///< a number of MySQL that would take a text for its bytes
  bool may_be_copied = false;    ///< COPY is wanted, and would do with it what INSERT does
  bool is_required = false;      ///< NOT NULL without a default.
  bool is_identity = false;      ///< GENERATED ALWAYS AS IDENTITY.
  bool is_flag = false;          ///< MySQL's BOOLEAN or BIT(1).
  bool is_labels = false;        ///< MySQL's ENUM or SET, which would take a number for a position.
  bool is_plain_bigint = false;  ///< BIGINT without NOT NULL or a default, as `auto_create` made it.
  bool is_auto = false;          ///< `auto_create` may have inferred its type, so it converts less.

  bool is_number() const { return type >= Type::integer && type <= Type::float64; }
};

struct Statement {
  std::string text;
  Cells values = {};
  bool is_copy = false;  ///< PostgreSQL's COPY FROM STDIN, with all its lines as the one value
};

enum class Dialect : std::uint8_t { postgresql, mysql };

/// Its calls throw Refused where the server has blamed a value, else Unavailable.
class SqlSession {
 public:
  explicit SqlSession(Dialect spoken) : dialect(spoken) {}
  virtual ~SqlSession() = default;

  /// In their order, up to the first that fails.
  virtual void run(std::span<const Statement> statements) = 0;
  virtual std::vector<Cells> ask(const Statement& query) = 0;
  /// Of a table, by its quoted name. None if it is not there.
  virtual std::vector<Column> columns_of(const std::string& table) = 0;
  /// What a statement's placeholders take, as far as the server says. It is not run.
  virtual std::vector<Column> parameters_of(const std::string& statement) = 0;
  /// Around each batch. A server does not notice for hours that a node has lost its power or stands still, and keeps
  /// the locks of its transaction. Here each dialect sees to it that they go after `timeout`.
  virtual void enter_batch() = 0;
  virtual void leave_batch() {}

  const Dialect dialect;
};

std::string quoted_name(Dialect dialect, std::string_view name);
/// "table" or "schema.table".
std::string quoted_table(Dialect dialect, std::string_view name);
/// They count from 1.
std::string placeholder(Dialect dialect, std::size_t number);

}  // namespace braid::connect::database
