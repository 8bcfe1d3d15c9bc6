// Braid, Apache-2.0.
//
// Definitions of protocols in the catalog: kept in the order in which they were made, all edits or none, and damage to
// them is noticed.
#include "catalog_support.hpp"
#include "persistence/catalog/sqlite.hpp"

using namespace braid;
using namespace braid::catalog_test;

namespace {

DefinitionEdit put(const std::string& key, const std::string& value,
                   DefinitionKind kind = DefinitionKind::amqp_binding) {
  return {kind, Bytes::copy(key), Bytes::copy(value)};
}
DefinitionEdit drop_definition(const std::string& key) {
  return {DefinitionKind::amqp_binding, Bytes::copy(key), std::nullopt};
}
std::string content(CatalogStore& store) {
  load(store);  // checks the digest
  const auto all = store.load_definitions();
  REQUIRE(all);
  std::string text;
  for (const auto& each : *all)
    text += std::to_string(static_cast<int>(each.kind)) + ":" + each.key.str() + "=" + each.value.str() + " ";
  return text;
}

}  // namespace

TEST_CASE("definitions keep their order, over changes and restarts") {
  TemporaryDirectory directory;
  {
    auto store = initialized(directory.file());
    REQUIRE(run(*store, AlterDefinitions{{put("b", "1"), put("a", "2"), put("c", ""),
                                          put("v", "", DefinitionKind::amqp_vhost)}})
                .error == Errc::none);
    REQUIRE(run(*store, AlterDefinitions{{put("b", "3"), drop_definition("a"), drop_definition("absent")}}).error ==
            Errc::none);
    REQUIRE(run(*store, AlterDefinitions{{put("a", "4")}}).error == Errc::none);
    CHECK(content(*store) == "0:v= 2:b=3 2:c= 2:a=4 ");
  }
  auto store = open_store(directory.file());
  CHECK(content(*store) == "0:v= 2:b=3 2:c= 2:a=4 ");
}

TEST_CASE("definitions change only from what was expected, and followers hear only what has changed") {
  auto store = initialized(":memory:");
  const auto account = [](const char* value) { return put("k", value, DefinitionKind::account); };
  const DefinitionEdit absent{DefinitionKind::account, Bytes::copy("k"), {}};
  std::vector<Bytes> commands;
  for (const AlterDefinitions& each : std::vector<AlterDefinitions>{{{account("1")}, {absent}},
                                                                    {{account("lost")}, {absent}},
                                                                    {{account("lost")}, {account("2")}},
                                                                    {{account("undone"), put("", "")}},
                                                                    {{account("2"), put("amqp", "")}, {account("1")}},
                                                                    {{absent}},
                                                                    {{account("lost")}, {account("")}}})
    commands.push_back(encode(each));
  const auto applied = store->apply(commands);
  std::string heard;
  for (const auto& each : applied->change.accounts) heard += (each.is_gone ? "-" : "+") + each.value.str();
  CHECK(heard == "+1+2-2");
  CHECK(applied->results[1].error == Errc::overloaded);
}

TEST_CASE("topics are deleted only while definitions are as that deletion expects") {
  auto store = initialized(":memory:");
  REQUIRE(run_single(*store, create("meters", 1)).error == Errc::none);
  REQUIRE(run(*store, AlterDefinitions{{put("mark", "2")}}).error == Errc::none);
  DeleteTopics deletion = drop("meters");
  for (const DefinitionEdit& past : {drop_definition("mark"), put("mark", "1"), put("other", "2")}) {
    deletion.expected = {past};
    CHECK(run(*store, deletion).error == Errc::overloaded);
    CHECK(load(*store).size() == 1);
  }
  deletion.expected = {put("mark", "2"), drop_definition("other")};
  CHECK(run_single(*store, deletion).event == TopicEvent::deleted);
}

TEST_CASE("a definition of no known kind or without a key takes the whole command with it") {
  auto store = initialized(":memory:");
  REQUIRE(run(*store, AlterDefinitions{{put("a", "1")}}).error == Errc::none);
  const auto digest = store->state().digest;
  CHECK(run(*store, AlterDefinitions{{put("b", "1"), put("c", "1", static_cast<DefinitionKind>(kDefinitionKinds))}})
            .error == Errc::invalid_setting);
  CHECK(run(*store, AlterDefinitions{{drop_definition("a"), put("", "1")}}).error == Errc::invalid_setting);
  CHECK(store->state().digest == digest);
  CHECK(content(*store) == "2:a=1 ");
}

TEST_CASE("a definition that was changed behind the catalog's back is noticed at the start") {
  TemporaryDirectory directory;
  { REQUIRE(run(*initialized(directory.file()), AlterDefinitions{{put("a", "1")}}).error == Errc::none); }
  {
    sqlite::Database database;
    REQUIRE(database.open(directory.file()));
    REQUIRE(database.execute("UPDATE definitions SET value = x'32'"));
  }
  auto store = open_store(directory.file());
  CHECK_FALSE(store->load_topics());
}
