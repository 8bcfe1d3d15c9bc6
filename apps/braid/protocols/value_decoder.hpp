// Braid, Apache-2.0.
//
// Values of a topic as JSON, by the schemas that the admin port hands out, and as the broker itself would read them.
#pragma once

#include <set>

#include "apps/braid/protocols/record.hpp"
#include "schemas/reading.hpp"

namespace braid::cli {

class ValueDecoder {
 public:
  ValueDecoder(Call& call, std::string topic);

  /// A value without a schema stays as it is, and so does one that does not fit, with a line to the standard error.
  Record decoded(Record record);
  /// Records that are fetched from now on may be of newer versions.
  void forget_subjects();

 private:
  schemas::Found find_subject(const std::string& subject);
  schemas::Found find_reader(schemas::SchemaId id);
  /// Names and texts, each behind those that it uses.
  void add_imports(const Json& schema, std::vector<std::pair<std::string, std::string>>& to,
                   std::set<std::string>& names);

  Call& call_;
  const std::string topic_;
  SchemaChecks checks_;
  schemas::Known known_;
};

}  // namespace braid::cli
