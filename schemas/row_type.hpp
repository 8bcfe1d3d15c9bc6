// Braid, Apache-2.0.
//
// A schema as the columns of a table. The result has the JSON form of Iceberg's types, without field IDs:
//
//   {"type": "struct", "fields": [{"name": "tags", "type": {"type": "list", "element": "string"}}]}
//
// A union of several types, a type that contains itself, and what is nested too deeply become "string". A null stands
// for a type that the schema leaves open.
#pragma once

#include "config/json.hpp"

namespace google::protobuf {
class Descriptor;
}

namespace braid::schemas {

namespace avro {
struct Type;
}

Json row_type_of(const avro::Type& root);
Json row_type_of(const google::protobuf::Descriptor& message);
/// It follows references only within the document.
Json row_type_of_json_schema(const Json& document);

}  // namespace braid::schemas
