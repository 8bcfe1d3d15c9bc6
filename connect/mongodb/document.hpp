// Braid, Apache-2.0.
//
// BSON from JSON. A name such as "$date" is a name like any other: a publisher chooses no types, and no operators.
#pragma once

#include "config/json.hpp"
#include "connect/mongodb/library.hpp"

namespace braid::connect::mongodb {

class Document {
 public:
  Document() : bson_(mongoc().bson_new(), mongoc().bson_destroy) {}
  Document(std::string_view name, const Json& value) : Document() { add(name, value); }

  /// A text that is not UTF-8 becomes binary data, and a missing value is left out. Throws Refused.
  void add(std::string_view name, const Json& value);
  void add_date(std::string_view name, std::int64_t time_ms);
  bson_t* get() const { return bson_.get(); }

 private:
  Owned<_bson_t> bson_;
};

}  // namespace braid::connect::mongodb
