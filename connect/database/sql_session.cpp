// Braid, Apache-2.0.
#include "connect/database/sql_session.hpp"

#include "connect/database/values.hpp"

namespace braid::connect::database {

std::string quoted_name(Dialect dialect, std::string_view name) {
  const char quote = dialect == Dialect::mysql ? '`' : '"';
  std::string quoted(1, quote);
  for (const char each : name) quoted.append(each == quote ? 2 : 1, each);
  return quoted += quote;
}

std::string quoted_table(Dialect dialect, std::string_view name) {
  std::string quoted;
  for (const std::string& part : parts_of(name, '.')) add_part(quoted, ".", quoted_name(dialect, part));
  return quoted;
}

std::string placeholder(Dialect dialect, std::size_t number) {
  return dialect == Dialect::mysql ? "?" : std::to_string(number).insert(0, 1, '$');
}

}  // namespace braid::connect::database
