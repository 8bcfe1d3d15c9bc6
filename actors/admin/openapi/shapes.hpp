// Braid, Apache-2.0.
//
// What requests and answers look like, in a notation that fits a line, and as JSON Schema:
//
//   text  int  int(1..1000)  number  bool  null  object  any      'this'|'that'      text|null
//   [text]  map(int)  {name:text limit?:int}  {..Topic more:int}   Topic, which the table of named shapes has
//
// Requests are checked against the very schemas that the OpenAPI document shows, so that cannot say anything else.
#pragma once

#include <span>
#include <string>
#include <string_view>

#include "config/json.hpp"

namespace braid {

struct NamedShape {
  std::string_view name, shape, meaning;
};
/// calls.cpp has them.
std::span<const NamedShape> named_shapes();

/// Of a text of ours; one that makes no sense is a bug. Named shapes are referred to.
Json schema_of(std::string_view shape);

/// What is wrong with the value, a sentence about `where`; empty when nothing is. `lenient`, as RabbitMQ is and as
/// parameters have to be: texts may stand for numbers and truths. `open`: unknown fields are passed over.
std::string shape_problem(const Json& schema, const Json& value, const std::string& where, bool lenient, bool open);

}  // namespace braid
