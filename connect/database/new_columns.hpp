// Braid, Apache-2.0.
//
// Finds the columns that a table lacks for a batch, for the option `auto_create`. A field's name goes into a statement
// only in quotes, and only if it has printable ASCII characters that cannot end those.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "connect/database/sql_session.hpp"

namespace braid::connect::database {

class NewColumns {
 public:
  /// Without `existing` columns there is no table yet. `keys` outlives this.
  NewColumns(std::span<const Column> existing, std::span<const std::string> keys, bool are_whole_numbers_doubles);

  /// A null says nothing about a type, so its column waits for a value.
  void note(const std::string& name, const Json& value);
  /// Notes that a field of the batch fits no column.
  void note_overflow();
  /// Notes the key columns that only the message's key has.
  void note_key(std::string_view key, std::string_view type_marks);

  /// Returns what creates or alters the table. There is none if nothing is new, or if a key's type is not known.
  std::optional<Statement> statement(Dialect dialect, const std::string& table) const;

 private:
  std::span<const std::string> keys_;
  bool are_whole_numbers_doubles_;
  std::set<std::string> existing_;  ///< These are in lower case, as are the keys of `places_`.
  std::map<std::string, std::size_t> places_;
  std::vector<std::pair<std::string, std::optional<Column::Type>>>
      columns_;  ///< A column for text has the type `other`.
};

}  // namespace braid::connect::database
