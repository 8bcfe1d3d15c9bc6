// Braid, Apache-2.0.
#include "connect/mysql/presets.hpp"

#include "connect/database/sql_sink.hpp"
#include "connect/mysql/connection.hpp"

namespace braid::connect {

std::vector<Preset> mysql_presets() {
  static const std::vector<Option> options = database::with_sql_options(database::sql_server_options("3306", {}));
  const auto open_sink = [](const Task& task) {
    return database::open_sql_sink(mysql::open_session(task.options), task);
  };
  static const Driver driver{.family = "MySQL",
                             .about = "rows of a table, or a statement for each message",
                             .options = options,
                             .open_sink = open_sink,
                             .check = database::check_sql_options,
                             .check_node = mysql::require_library,
                             .url_schemes = "mysql mariadb"};
  using Tried = Preset::Tried;
  return {
      {"mysql", "Rows in MySQL", &driver, {}, {}, Tried::itself, "MySQL 9 (long suite), MariaDB 10.11"},
      {"mariadb", "Rows in MariaDB", &driver, {}, {}, Tried::itself, "MariaDB 10.11"},
      {"tidb", "Rows in TiDB", &driver, {{"port", "4000"}}, {}, Tried::stand_in, "MariaDB 10.11"},
  };
}

}  // namespace braid::connect
