// Braid, Apache-2.0.
#include <catch2/catch.hpp>

#include "unit/schemas/support.hpp"

using namespace braid;
using namespace braid::schemas;
using namespace braid::schemas::testing;
using Catch::Contains;

namespace {
std::string record(const std::string& fields, const std::string& head = "'name':'R'") {
  return "{'type':'record'," + head + ",'fields':[" + fields + "]}";
}
}  // namespace

TEST_CASE("avro: a reader reads what schema resolution says") {
  const std::string a = "{'name':'a','type':'int'}", next = ",{'name':'next','type':['null','R']}";
  const Change changes[] = {
      {"'int'", "'double'", ""},
      {"'long'", "'float'", ""},
      {"'long'", "'int'", "TYPE_MISMATCH #/"},
      {"'boolean'", "'int'", "TYPE_MISMATCH #/"},
      {"'double'", "'bytes'", "TYPE_MISMATCH #/"},
      {"'bytes'", "'string'", ""},
      {"'int'", "['null','long']", ""},
      {"['int','long']", "'long'", ""},
      {"['null','int']", "'int'", "TYPE_MISMATCH #/"},
      {"['null','int','string']", "['int','null']", "MISSING_UNION_BRANCH #/"},
      {"{'type':'array','items':'int'}", "{'type':'array','items':'long'}", ""},
      {"{'type':'map','values':'long'}", "{'type':'map','values':'int'}", "TYPE_MISMATCH #/values"},
      {"{'type':'fixed','name':'F','size':2}", "{'type':'fixed','name':'F','size':3}", "FIXED_SIZE_MISMATCH #/"},
      {"{'type':'enum','name':'E','symbols':['A','B']}", "{'type':'enum','name':'E','symbols':['A']}",
       "MISSING_ENUM_SYMBOLS #/"},
      {"{'type':'enum','name':'E','symbols':['A','B']}", "{'type':'enum','name':'E','symbols':['A'],'default':'A'}",
       ""},
      {record(a), record(""), ""},
      {record(""), record(a), "READER_FIELD_MISSING_DEFAULT_VALUE #/a"},
      {record(""), record("{'name':'a','type':['null','int'],'default':null}"), ""},
      {record(a), record("{'name':'b','type':'long','aliases':['a']}"), ""},
      {record(a), record(a, "'name':'S'"), "NAME_MISMATCH #/"},
      {record(a, "'name':'n.R'"), record(a, "'name':'S','namespace':'n','aliases':['R']"), ""},
      {record(a, "'name':'n.R'"), record(a, "'name':'m.R'"), ""},
      {record(a + next), record("{'name':'a','type':'long'}" + next), ""},
      {record(a + next), record("{'name':'a','type':'string'}" + next), "TYPE_MISMATCH #/a"},
      {"['null'," + record("") + "]", "['null'," + record(a) + "]",
       "MISSING_UNION_BRANCH #/, READER_FIELD_MISSING_DEFAULT_VALUE #/a"},
  };
  for (const Change& change : changes) {
    CAPTURE(change.writer, change.reader);
    CHECK(breaks(Language::avro, change.writer, change.reader) == change.breaks);
  }
}

TEST_CASE("avro: what is no schema is refused, with the reason") {
  const std::pair<std::string, const char*> wrong[] = {
      {"{", "not JSON"},
      {"7", "is not a type"},
      {"'Other'", "'Other' is not defined"},
      {"['int','int']", "twice"},
      {"[['int']]", "branch of a union"},
      {"{'type':'array'}", "has no 'items'"},
      {"{'type':'fixed','name':'F','size':-1}", "negative"},
      {"{'type':'enum','name':'E','symbols':['A'],'default':'B'}", "none of its symbols"},
      {record("{'name':'a-b','type':'int'}"), "is not a valid name"},
      {record("{'name':'a','type':'int'},{'name':'a','type':'int'}"), "twice"},
      {record("{'name':'a','type':" + record("") + "}"), "defined twice"},
      {repeated(100'000, "["), "nested too deeply"},
  };
  for (const auto& [schema, reason] : wrong) CHECK_THAT(refusal_of(Language::avro, schema), Contains(reason));
}

TEST_CASE("avro: a schema has one spelling") {
  CHECK(parsed(Language::avro, "{ 'type': 'string' }")->text() == text("'string'"));
  CHECK(
      parsed(Language::avro, "{'fields':[{'z':1,'type':['null','n.R'],'name':'a'}],'x':2,'name':'n.R','type':'record'}")
          ->text() ==
      text("{'type':'record','name':'R','namespace':'n','fields':[{'name':'a','type':['null','R'],'z':1}],'x':2}"));
}

TEST_CASE("avro: a chain of types deeper than a stack is refused") {
  std::string fields = "{'name':'f0','type':" + record("", "'name':'T0'") + ",'default':{}}";
  for (int i = 1; i < 600; ++i)
    fields += ",{'name':'f" + std::to_string(i) + "','default':{},'type':" +
              record("{'name':'x','type':'T" + std::to_string(i - 1) + "'}", "'name':'T" + std::to_string(i) + "'") +
              "}";
  const auto schema = [&](const std::string& name) {
    return record("{'name':'" + name + "','default':{},'type':" + record(fields, "'name':'All'") +
                  "},{'name':'last','type':'T599'}");
  };
  CHECK_THAT(breaks(Language::avro, schema("a"), schema("b")), Contains("too deep"));
}
