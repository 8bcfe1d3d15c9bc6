// Braid, Apache-2.0.
#include <catch2/catch.hpp>

#include "unit/schemas/support.hpp"

using namespace braid;
using namespace braid::schemas;
using namespace braid::schemas::testing;
using Catch::Contains;

namespace {
std::string proto3(const std::string& fields, const std::string& more = "") {
  return "syntax = 'proto3'; package p; message M {" + fields + "}" + more;
}
std::string proto2(const std::string& fields) {
  return "syntax = 'proto2'; message M {" + fields + "}";
}
}  // namespace

TEST_CASE("protobuf: fields go by their numbers, and keep their form on the wire") {
  const std::string a = "int32 a = 1;", b = "string b = 2;";
  const Change changes[] = {
      {proto3(a), proto3(b), ""},
      {proto3(a), proto3("bool renamed = 1;"), ""},
      {proto3(a), proto3("enum E { Z = 0; } E a = 1;"), ""},
      {proto3(b), proto3("repeated bytes b = 2;"), ""},
      {proto3(a), proto3("sint32 a = 1;"), "FIELD_SCALAR_KIND_CHANGED #/M/a"},
      {proto3("float a = 1;"), proto3("double a = 1;"), "FIELD_SCALAR_KIND_CHANGED #/M/a"},
      {proto3(a), proto3("M a = 1;"), "FIELD_KIND_CHANGED #/M/a"},
      {proto3("repeated " + a), proto3(a), "FIELD_NUMERIC_LABEL_CHANGED #/M/a"},
      {proto3("M a = 1;", "message N {}"), proto3("N a = 1;", "message N {}"), "FIELD_NAMED_TYPE_CHANGED #/M/a"},
      {proto3("map<string, int32> a = 1;"), proto3("map<string, int64> b = 1;"), ""},
      {proto3("map<string, int32> a = 1;"), proto3("map<string, string> a = 1;"),
       "FIELD_SCALAR_KIND_CHANGED #/M.AEntry/value"},
      {proto3("map<string, int32> a = 1;"), proto3(""), ""},
      {proto3(""), proto3("", "message N {}"), ""},
      {proto3("message I {}"), proto3(""), "MESSAGE_REMOVED #/M.I"},
      {proto3(""), "syntax = 'proto3'; package q; message M {}", "PACKAGE_CHANGED #/"},
      {proto3(a), proto3("oneof o {" + a + b + "}"), ""},
      {proto3(a + b), proto3("optional " + a + "optional " + b), ""},
      {proto3(a + b), proto3("oneof o {" + a + b + "}"), "MULTIPLE_FIELDS_MOVED_TO_ONEOF #/M/o"},
      {proto3(a + "oneof o {" + b + "}"), proto3("oneof o {" + a + b + "}"), "FIELD_MOVED_TO_EXISTING_ONEOF #/M/o"},
      {proto3("oneof o {" + a + b + "}"), proto3("oneof o {" + a + "}"), "ONEOF_FIELD_REMOVED #/M/b"},
      {proto2(""), proto2("required " + a), "REQUIRED_FIELD_ADDED #/M/a"},
      {proto2("required " + a), proto2(""), "REQUIRED_FIELD_REMOVED #/M/a"},
  };
  for (const Change& change : changes) {
    CAPTURE(change.writer, change.reader);
    CHECK(breaks(Language::protobuf, change.writer, change.reader) == change.breaks);
  }
}

TEST_CASE("protobuf: a descriptor becomes a text with every message in its place") {
  const auto first = parsed(Language::protobuf,
                            "syntax = 'proto3'; import 'confluent/meta.proto'; import 'google/type/date.proto';"
                            "import 'google/protobuf/timestamp.proto';"
                            "message M { map<string, M> before = 1; message I {} map<int32, I> behind = 2;"
                            "  optional google.type.Date day = 3 [(confluent.field_meta) = { tags: ['PII'] }];"
                            "  oneof o { google.protobuf.Timestamp at = 4 [json_name = 'when']; } reserved 9; }");
  const auto second = parsed(Language::protobuf, first->serialized());
  CHECK_THAT(second->text(), Contains("message BeforeEntry") && Contains("map<int32, .M.I> behind") && Contains("PII"));
  CHECK(second->identity() == first->identity());
}

TEST_CASE("protobuf: the order of fields counts unless it is normalized") {
  Work work;
  const auto one = parsed(Language::protobuf, proto3("M c = 3; oneof o { int32 d = 4; int32 a = 1; } /* why */"));
  const auto other = parsed(Language::protobuf, proto3("oneof o { int32 a = 1; int32 d = 4; } .p.M c = 3;"));
  CHECK(one->identity() != other->identity());
  CHECK(one->normalized(work) == other->normalized(work));
  CHECK(parsed(Language::protobuf, one->normalized(work))->normalized(work) == other->normalized(work));
}

TEST_CASE("protobuf: what is no schema, or would cost the library too much, is refused") {
  const std::string option = "import 'confluent/meta.proto'; option (confluent.file_meta)";
  const std::pair<std::string, const char*> wrong[] = {
      {"message {", "line 1, column 9"},
      {"AAAA", "neither"},
      {proto3("N a = 1;"), "not defined"},
      {proto3("int32 a = 1; int32 b = 1;"), "already been used"},
      {"import 'other.proto';", "other.proto"},
      {repeated(50'000, "message M {"), "too deeply"},
      {option + " = {" + repeated(50'000, "a <") + "};", "too deeply"},
      {option + repeated(50'000, ".a") + " = 1;", "too deeply"},
      {"message " + repeated(600, "M") + " {}", "too long"},
      {proto3(repeated(20'000, "optional M a = 1;")), "too many times"},
      {proto3(repeated(20'000, "optional;")), "line 1"},
      {repeated(300'000, ";"), "200000 tokens"},
      {proto3("reserved 1" + repeated(5000, ",1") + ";"), "too much work"},
  };
  for (const auto& [schema, reason] : wrong) CHECK_THAT(refusal_of(Language::protobuf, schema), Contains(reason));
}

TEST_CASE("protobuf: lists within lists in the value of an option count as nesting") {
  // The library skips the value of a reserved name, and calls itself for each bracket.
  const std::string schema =
      "syntax = 'proto2'; import 'google/protobuf/descriptor.proto'; message O { reserved 'r'; }"
      "extend google.protobuf.FileOptions { optional O o = 50000; } option (o) = { r: ";
  CHECK(refusal_of(Language::protobuf, schema + "[[1], [2]] };") == "taken");
  CHECK_THAT(refusal_of(Language::protobuf, schema + repeated(1000, "[") + "1" + repeated(1000, "]") + " };"),
             Contains("too deeply"));
}

TEST_CASE("protobuf: an Any in an option is printed only as deep as the work allows") {
  const auto outcome = [](const std::string& schema) -> std::string {
    try {
      Work work;
      parsed(Language::protobuf, schema)->normalized(work);
      return "printed";
    } catch (const Refusal& refusal) {
      return refusal.message;
    }
  };
  const std::string url = "type.googleapis.com/google.protobuf.Any";
  const std::string option =
      "import 'google/protobuf/descriptor.proto';"
      "extend google.protobuf.FileOptions { optional google.protobuf.Any o = 50000; } option (o) = ";
  const auto nested = [&](int levels) {
    const auto octal = [](std::size_t byte) {
      return "\\" + std::to_string(byte >> 6) + std::to_string(byte >> 3 & 7) + std::to_string(byte & 7);
    };
    std::string value;
    // Two tags, the length of the address in one byte, and that of the value in two.
    for (std::size_t bytes = 0; levels-- > 0; bytes += 5 + url.size())
      value = octal(10) + octal(url.size()) + url + octal(18) + octal((bytes & 127) | 128) + octal(bytes >> 7) + value;
    return "syntax = 'proto2'; import 'google/protobuf/any.proto';" + option + "{ type_url: '" + url + "' value: '" +
           value + "' };";
  };
  CHECK(outcome(nested(2)) == "printed");
  CHECK_THAT(outcome(nested(300)), Contains("too much work"));

  // To print this one would never end.
  const std::string own = "syntax = 'proto2'; package google.protobuf; message Any { optional string type_url = 1 " +
                          ("[default = '" + url + "']; optional bytes value = 2; }") + option + "{};";
  CHECK_THAT(refusal_of(Language::protobuf, own), Contains("has a default"));
}
