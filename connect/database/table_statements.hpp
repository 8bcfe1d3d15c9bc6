// Braid, Apache-2.0.
//
// The statements that apply changes to a table. Changes that follow each other and have the same columns share one.
#pragma once

#include "connect/database/sql_target.hpp"

namespace braid::connect::database {

struct SqlTable {
  Dialect dialect;
  std::string name = {};  ///< It is quoted.
  std::vector<Column> columns = {};
  std::vector<std::size_t> keys = {};  ///< The indexes of columns.

  bool is_key(std::size_t column) const;
};

void add_table_statements(const SqlTable& table, std::span<const Change> changes, std::vector<Statement>& statements);

}  // namespace braid::connect::database
