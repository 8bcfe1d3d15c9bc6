// Braid, Apache-2.0.
#include <catch2/catch.hpp>

#include "unit/schemas/support.hpp"

using namespace braid;
using namespace braid::schemas;
using namespace braid::schemas::testing;
using Catch::Contains;

namespace {
std::string object(const std::string& properties, const std::string& more = "") {
  return "{'type':'object','properties':{" + properties + "}" + more + "}";
}
}  // namespace

TEST_CASE("json schema: a reader accepts all that the writer accepts") {
  const std::string a = "'a':{'type':'string'}", closed = ",'additionalProperties':false";
  const auto tree = [](const std::string& type) {
    return "{'$ref':'#/$defs/n','$defs':{'n':" +
           object("'kids':{'items':{'$ref':'#/$defs/n'}},'v':{'type':'" + type + "'}") + "}}";
  };
  const Change changes[] = {
      {"{'type':'integer'}", "{'type':'number'}", ""},
      {"{'type':'number'}", "{'type':'integer'}", "TYPE_NARROWED #/"},
      {"{'type':'string'}", "{'type':'object'}", "TYPE_CHANGED #/"},
      {"{'type':'string'}", "true", ""},
      {"false", "{'type':'string'}", ""},
      {"{'type':['null','string']}", "{'oneOf':[{'type':'string'},{'type':'null'}]}", ""},
      {"{'type':['null','string','array']}", "{'type':['null','string']}", "SUM_TYPE_NARROWED #/"},
      {"{'anyOf':[{'minLength':1},{'maxLength':9}]}", "{'oneOf':[{'minLength':1},{'maxLength':9}]}",
       "COMBINED_TYPE_CHANGED #/"},
      {"{'allOf':[{'type':'string'},{'minLength':1}]}", "{'allOf':[{'minLength':1}]}", ""},
      {"{'allOf':[{'type':'string'}]}", "{'allOf':[{'type':'string'},{'minLength':1}]}", "MIN_LENGTH_ADDED #/"},
      {"{'not':{'type':'number'}}", "{'not':{'type':'integer'}}", ""},
      {"{'not':{'type':'integer'}}", "{'not':{'type':'number'}}", "NOT_TYPE_EXTENDED #/"},
      {"{'maxLength':5}", "{'maxLength':6}", ""},
      {"{'maxLength':5}", "{'maxLength':4}", "MAX_LENGTH_DECREASED #/"},
      {"{'minimum':1}", "{'minimum':1.5}", "MINIMUM_INCREASED #/"},
      {"{'exclusiveMaximum':5}", "{'maximum':5}", ""},
      {"{'maximum':5}", "{'maximum':5,'exclusiveMaximum':true}", "EXCLUSIVE_MAXIMUM_ADDED #/"},
      {"{'multipleOf':4}", "{'multipleOf':2}", ""},
      {"{'multipleOf':2}", "{'multipleOf':4}", "MULTIPLE_OF_CHANGED #/"},
      {"{'type':'string'}", "{'pattern':'a'}", "PATTERN_ADDED #/"},
      {"{'const':'a'}", "{'type':'string','enum':['a','b']}", ""},
      {"{'enum':['a','b']}", "{'enum':['a']}", "ENUM_ARRAY_NARROWED #/"},
      {"{'type':'array'}", "{'uniqueItems':true}", "UNIQUE_ITEMS_ADDED #/"},
      {"{'items':[{}],'additionalItems':false}", "{'prefixItems':[{},{'type':'null'}],'items':false}", ""},
      {"{'items':[{}]}", "{'items':[{},{'type':'null'}]}", "ITEM_ADDED_TO_OPEN_CONTENT_MODEL #/items/1"},
      {object(""), object(a), "PROPERTY_ADDED_TO_OPEN_CONTENT_MODEL #/properties/a"},
      {object(a), object(""), ""},
      {object("", closed), object(a, closed), ""},
      {object(a, closed), object("", closed), "PROPERTY_REMOVED_FROM_CLOSED_CONTENT_MODEL #/properties/a"},
      {object(a), object(a, closed), "ADDITIONAL_PROPERTIES_REMOVED #/additionalProperties"},
      {object("", ",'patternProperties':{'^a':{'type':'string'}}"), object(a), ""},
      {object(a), object("", ",'additionalProperties':{'type':'null'}"),
       "PROPERTY_REMOVED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL #/properties/a, TYPE_NARROWED "
       "#/additionalProperties"},
      {object(a), object(a, ",'required':['a']"), "REQUIRED_ATTRIBUTE_ADDED #/"},
      {object(a), object("'a':{'type':'string','default':''}", ",'required':['a']"), ""},
      {object(a), object(a, ",'dependentRequired':{'a':['b']}"), "DEPENDENCY_ARRAY_EXTENDED #/"},
      {tree("integer"), tree("number"), ""},
      {tree("number"), tree("string"), "TYPE_CHANGED #/properties/v"},
      {"{'$ref':'#'}", "{'$ref':'#'}", ""},
  };
  for (const Change& change : changes) {
    CAPTURE(change.writer, change.reader);
    CHECK(breaks(Language::json, change.writer, change.reader) == change.breaks);
  }
}

TEST_CASE("json schema: a $ref leads into the schema or to a reference, and nowhere else") {
  const std::string other =
      text("{'$id':'https://x.example/s/other','$defs':{'a/b':{'$anchor':'here','type':'null'}}}");
  const Import imports[] = {{"other.json", other}};
  for (const std::string to : {"other.json#/$defs/a~1b", "other#here", "../s/other#/%24defs/a~1b", "/s/other#here"}) {
    Work work;
    const auto schema = parsed(Language::json, "{'$id':'https://x.example/s/own','$ref':'" + to + "'}", imports);
    CHECK(schema->breaks_reading(*parsed(Language::json, "{'type':'null'}"), work).empty());
    CHECK(schema->breaks_reading(*parsed(Language::json, "{'type':'string'}"), work).size() == 1);
  }
  CHECK_THAT(refusal_of(Language::json, "{'$ref':'https://x.example/s'}"), Contains("leads neither"));
  CHECK_THAT(refusal_of(Language::json, "{'type':'text'}"), Contains("'type' cannot be"));
  CHECK_THAT(refusal_of(Language::json, "{'properties':{'a':7}}"), Contains("is not a schema"));
}

TEST_CASE("json schema: a small schema that would take for ever is given up") {
  std::string levels;
  for (int i = 0; i < 40; ++i) {
    const std::string next = "{'$ref':'#/$defs/d" + std::to_string(i + 1) + "'}";
    levels += "'d" + std::to_string(i) + "':{'anyOf':[" + next + "," + next + "]},";
  }
  CHECK_THAT(breaks(Language::json, "{'type':'null'}", "{'$ref':'#/$defs/d0','$defs':{" + levels + "'d40':false}}"),
             Contains("too much work"));
}
