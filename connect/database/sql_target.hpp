// Braid, Apache-2.0.
//
// What messages become in SQL: rows of a table, or the values of a statement that the user has written.
#pragma once

#include "connect/database/sql_session.hpp"

namespace braid::connect::database {

/// What one message does.
struct Change {
  std::size_t index = 0;  ///< in its batch
  bool is_delete = false;
  bool is_truncate = false;
  std::vector<std::uint16_t> columns = {};  ///< of the table, ascending: those that `cells` are for
  Cells cells = {};
};

class SqlTarget {
 public:
  virtual ~SqlTarget() = default;
  /// Called before the changes of each batch are made, outside of any transaction.
  virtual void begin_batch(std::span<const Item>) {}
  /// One at least, and several only for a Sparkplug message. Throws Refused.
  virtual std::vector<Change> changes_of(const Item& item) = 0;
  /// Adds statements that do what these would do one after the other.
  virtual void add_statements(std::span<const Change> changes, std::vector<Statement>& statements) const = 0;
};

/// Both ask the server whether it has what the options name.
std::unique_ptr<SqlTarget> table_target(SqlSession& session, const Task& task);
std::unique_ptr<SqlTarget> statement_target(SqlSession& session, const Task& task);

}  // namespace braid::connect::database
