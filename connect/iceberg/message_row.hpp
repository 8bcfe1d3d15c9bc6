// Braid, Apache-2.0.
//
// A message as the row of a table: the fields of its value, and the columns that every table has for the rest.
#pragma once

#include "connect/formats/record.hpp"
#include "connect/iceberg/schema.hpp"
#include "connect/values/message_rows.hpp"

namespace braid::connect::iceberg {

inline constexpr const char* kTimeColumn = "_time";

/// The columns for a message's time, topic, partition, offset, key and headers, and for the overflow.
const Field& message_columns();

struct Row {
  Json value;            ///< An object with the fields of the message's value.
  Json::Object message;  ///< The values of `message_columns`.
};

class RowMaker {
 public:
  /// A field that has the name of a message column or of `partition_field` gets an underscore at its end.
  RowMaker(const Options& options, std::string partition_field);

  /// Throws Refused only if one of the option `fields` fails.
  std::vector<Row> rows_of(const Item& item, values::ValueColumn value_column) const;
  /// The columns for values of a registered type. It has no children if the type says nothing.
  Field columns_of(const Json& row_type) const;
  bool is_reserved(std::string_view name) const;

 private:
  const std::vector<std::pair<std::string, Pattern>> fields_;
  const std::string partition_field_;
};

}  // namespace braid::connect::iceberg
