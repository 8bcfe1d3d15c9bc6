// Braid, Apache-2.0.
#include <catch2/catch.hpp>

#include "schemas/registry/requests.hpp"
#include "schemas/registry/tables.hpp"
#include "unit/schemas/support.hpp"

using namespace braid;
using namespace braid::schemas;
using namespace braid::schemas::testing;
using Catch::Contains;

namespace {

/// Tables, and the log that they follow.
struct Registry {
  /// The answer's text, or its error's number.
  std::string ask(Handler handler, std::vector<std::string> names, Json body = {},
                  std::map<std::string, std::string> query = {}) {
    Reply reply =
        answer(tables, {handler, std::move(names), std::move(query), std::make_shared<const Json>(std::move(body))});
    for (Record& record : reply.records) {
      REQUIRE(tables.apply(record.key, record.value));
      log.push_back(std::move(record));
    }
    return reply.status == 200 ? reply.text : to_json(*parse_json(reply.text)->find("error_code"));
  }
  /// Its id, or the error's number.
  std::string add(const std::string& subject, const std::string& schema) {
    const Json said = *parse_json(ask(register_schema, {subject}, Json::Object{{"schema", text(schema)}}));
    return to_json(said.find("id") ? *said.find("id") : said);
  }
  /// What is read from the log when compaction has done all that it may.
  Registry compacted() const {
    Registry other;
    for (auto at = log.begin(); at != log.end(); ++at)
      if (at->value && std::none_of(at + 1, log.end(), [&](const Record& later) { return later.key == at->key; }))
        other.tables.apply(at->key, at->value);
    return other;
  }

  Tables tables;
  std::vector<Record> log;
};

std::string with_field(const std::string& type, bool has_default) {
  return "{'type':'record','name':'R','fields':[" +
         (type.empty() ? "" : "{'name':'a','type':'" + type + "'" + (has_default ? ",'default':0}" : "}")) + "]}";
}

}  // namespace

TEST_CASE("registry: each level asks its direction, of the latest version or of all") {
  // Two versions, a third, and a letter for each level: y is taken, n is refused.
  const char* const levels[] = {"NONE", "BACKWARD",       "BACKWARD_TRANSITIVE", "FORWARD", "FORWARD_TRANSITIVE",
                                "FULL", "FULL_TRANSITIVE"};
  const std::array<std::string, 4> histories[] = {
      {"'int'", "'long'", "'double'", "yyynnnn"},
      {"'double'", "'long'", "'int'", "ynnyynn"},
      {with_field("", false), with_field("int", true), with_field("int", false), "yynyyyn"},
      {with_field("int", false), with_field("int", true), with_field("", false), "yyyynyn"},
  };
  for (const auto& [first, second, third, expected] : histories) {
    std::string taken;
    for (const char* level : levels) {
      Registry registry;
      registry.ask(set_config, {}, Json::Object{{"compatibility", "NONE"}});
      registry.add("s", first);
      registry.add("s", second);
      registry.ask(set_config, {"s"}, Json::Object{{"compatibility", level}});
      const std::string said = registry.add("s", third);
      taken += said == "3" ? 'y' : said == "409" ? 'n' : '?';
    }
    CHECK(taken == expected);
  }
}

TEST_CASE("registry: a compacted log says the same, and no id comes twice") {
  Registry registry;
  const std::map<std::string, std::string> for_good{{"permanent", "true"}}, all{{"deleted", "true"}};
  registry.add("s", "'int'");
  registry.add("s", "'long'");
  CHECK(registry.ask(delete_subject, {"s"}) == "[1,2]");
  CHECK(registry.add("s", "'int'") == "1");
  CHECK(registry.add("t", "'string'") == "3");
  CHECK(registry.ask(delete_subject, {"t"}, {}, for_good) == "40405");
  CHECK(registry.ask(delete_version, {"t", "latest"}) == "1");
  CHECK(registry.ask(delete_subject, {"t"}, {}, for_good) == "[1]");
  CHECK(registry.ask(delete_version, {"s", "1"}, {}, for_good) == "1");

  Registry again = registry.compacted();
  CHECK(again.ask(list_schemas, {}, {}, all) == registry.ask(list_schemas, {}, {}, all));
  CHECK(again.ask(list_versions, {"s"}) == "[3]");
  CHECK(again.ask(list_versions, {"s"}, {}, all) == "[2,3]");
  CHECK(again.tables.bytes() == registry.tables.bytes());
  CHECK(again.add("t", "'bytes'") == "4");
}

TEST_CASE("registry: records are Confluent's") {
  Registry registry;
  registry.add("s", "'int'");
  registry.ask(set_config, {}, Json::Object{{"compatibility", "full"}});
  registry.ask(delete_subject, {"s"});
  registry.ask(set_mode, {"s"}, Json::Object{{"mode", "READONLY"}});
  std::string all;
  for (const Record& record : registry.log) all += record.key + ' ' + record.value.value_or("") + '\n';
  CHECK(all == text("{'keytype':'SCHEMA','subject':'s','version':1,'magic':1} "
                    "{'subject':'s','version':1,'id':1,'schema':'\\'int\\'','deleted':false}\n"
                    "{'keytype':'CONFIG','subject':null,'magic':0} {'compatibilityLevel':'FULL'}\n"
                    "{'keytype':'DELETE_SUBJECT','subject':'s','magic':0} {'subject':'s','version':1}\n"
                    "{'keytype':'MODE','subject':'s','magic':0} {'subject':'s','mode':'READONLY'}\n"));
  CHECK_FALSE(registry.tables.apply("not JSON", "{}"));
  CHECK_FALSE(registry.tables.apply(text("{'keytype':'SCHEMA','subject':':.other:s','version':1}"),
                                    text("{'id':1,'schema':'x'}")));
}

TEST_CASE("registry: without room nothing is added, and what is there is still found and deleted") {
  Registry registry;
  registry.add("s", "'int'");
  const auto status = [&](Handler handler, const char* schema) {
    return answer(registry.tables, {.handler = handler,
                                    .names = {"s"},
                                    .body = std::make_shared<const Json>(Json::Object{{"schema", text(schema)}}),
                                    .has_room = false})
        .status;
  };
  CHECK(status(register_schema, "'long'") == 500);
  CHECK(status(register_schema, "'int'") == 200);
  CHECK(status(delete_subject, "") == 200);
}
