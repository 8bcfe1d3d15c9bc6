// Braid, Apache-2.0.
//
// What belongs to no single topic: the cluster's defaults for topics, the quotas of clients, settings of groups.
#include "catalog_support.hpp"
#include "config/table.hpp"
#include "persistence/catalog/sqlite.hpp"

using namespace braid;
using namespace braid::catalog_test;

namespace {

QuotaChange quota(QuotaEntity entity, std::string key, std::optional<double> value) {
  return {std::move(entity), {{std::move(key), value}}};
}
Errc outcome(CatalogStore& store, QuotaChange change) {
  const auto result = run(store, AlterClientQuotas{{std::move(change)}, false});
  REQUIRE(result.error == Errc::none);
  REQUIRE(result.changes.size() == 1);
  return result.changes[0].error;
}
const QuotaEntity client = {{"client-id", "c"}}, everybody = {{"client-id", std::nullopt}};

}  // namespace

TEST_CASE("a default of the cluster changes the topics that say nothing, and is there after a restart") {
  TemporaryDirectory directory;
  auto store = initialized(directory.file());
  run(*store, create("silent", 1));
  run(*store, create("own", 2, 1, {{"retention.ms", "77"}}));
  const auto applied = apply_all(*store, {encode(SetClusterSettings{{{"topic.retention.ms", "5"}}})});
  CHECK(applied.results[0].error == Errc::none);
  REQUIRE(applied.change.settings);
  CHECK(applied.change.settings->topic_defaults == TopicConfig{{"retention.ms", "5"}});
  REQUIRE(applied.change.upserts.size() == 1);
  CHECK(applied.change.upserts[0]->name == "silent");
  CHECK(applied.change.upserts[0]->settings.retention_ms == 5);
  CHECK(applied.change.upserts[0]->config.empty());
  store.reset();
  store = open_store(directory.file());
  for (const auto& topic : load(*store)) CHECK(topic->settings.retention_ms == (topic->name == "silent" ? 5 : 77));
  CHECK(run_single(*store, create("later", 3)).topic->settings.retention_ms == 5);
  CHECK(run(*store, SetClusterSettings{{{"topic.retention.ms", "soon"}}}).error == Errc::invalid_setting);
  CHECK(run(*store, SetClusterSettings{{{"topic.no.such", "1"}}}).error == Errc::invalid_setting);
  CHECK(run(*store, SetClusterSettings{{{"topic.retention.ms", "9"}}, true}).error == Errc::none);
  CHECK(store->settings().topic_defaults.at("retention.ms") == "5");
  const auto back = apply_all(*store, {encode(SetClusterSettings{{{"topic.retention.ms", std::nullopt}}})});
  CHECK(back.change.upserts.size() == 2);
  CHECK(store->settings().topic_defaults.empty());
  load(*store);
}

// A command is committed before it is applied: one that fails does so on each replica, and behind each restart.
TEST_CASE("however a value of any setting is spelt, it is refused or can be read again") {
  const std::string text = GENERATE(as<std::string>(), "", " ", "0", "00", "-0", "+0", " 01 ", "-01", "0.0", "-0.0",
                                    "1e-320", "nan", "TRUE", ",", "*,*", "delete, delete", "0:0,", "[]", "2147483648",
                                    "9223372036854775807", "-9223372036854775808", "\xff", std::string("1\0", 2));
  CAPTURE(text);
  TemporaryDirectory directory;
  auto store = initialized(directory.file());
  std::vector commands{encode(create("silent", 1)), encode(create("own", 2))};
  for (const TopicConfigInfo& info : topic_config_table()) {
    commands.push_back(encode(AlterTopicConfig{{{"own", {{std::string(info.name), text}}}}}));
    commands.push_back(encode(SetClusterSettings{{{"topic." + std::string(info.name), text}}}));
  }
  for (const Setting& setting : settings_table())
    commands.push_back(encode(SetClusterSettings{{{std::string(setting.name), text}}}));
  for (const ResourceKind kind : {ResourceKind::group, ResourceKind::client_metrics})
    for (const ResourceConfigInfo& info : resource_config_table(kind))
      commands.push_back(encode(AlterResourceConfigs{{{kind, "it", {{std::string(info.name), text}}}}}));
  apply_all(*store, commands);
  store.reset();
  CHECK(load(*open_store(directory.file())).size() == 2);
}

TEST_CASE("quotas are set and removed, each entity on its own, and are there after a restart") {
  TemporaryDirectory directory;
  auto store = initialized(directory.file());
  const auto applied = apply_all(
      *store,
      {encode(AlterClientQuotas{{quota(client, "producer_byte_rate", 1000), quota(everybody, "consumer_byte_rate", 0.0),
                                 quota({{"user", "u"}}, "controller_mutation_rate", 0.1)},
                                false})});
  REQUIRE(applied.results[0].changes.size() == 3);
  CHECK(applied.results[0].changes[0].error == Errc::none);
  CHECK(applied.results[0].changes[1].error == Errc::invalid_setting);
  CHECK(applied.results[0].changes[2].error == Errc::none);
  REQUIRE(applied.change.quotas);
  CHECK(applied.change.quotas->size() == 2);
  store.reset();
  store = open_store(directory.file());
  load(*store);
  CHECK(store->quotas()->at(client).at("producer_byte_rate") == 1000);
  CHECK(store->quotas()->at({{"user", "u"}}).at("controller_mutation_rate") == 0.1);

  const auto state = store->state();
  CHECK(run(*store, AlterClientQuotas{{quota(client, "producer_byte_rate", 5)}, true}).changes[0].error == Errc::none);
  CHECK(store->state().digest == state.digest);
  CHECK(store->quotas()->at(client).at("producer_byte_rate") == 1000);
  CHECK(outcome(*store, quota(client, "producer_byte_rate", 2000)) == Errc::none);
  CHECK(outcome(*store, quota(client, "producer_byte_rate", std::nullopt)) == Errc::none);
  CHECK(outcome(*store, quota(client, "producer_byte_rate", std::nullopt)) == Errc::none);
  CHECK(store->quotas()->count(client) == 0);
  load(*store);
}

TEST_CASE("quotas that nobody would enforce are refused, and there is a limit to their number") {
  auto store = initialized(":memory:");
  CHECK(outcome(*store, quota({}, "producer_byte_rate", 1)) == Errc::invalid_setting);
  CHECK(outcome(*store, quota({{"ip", "0::1"}}, "connection_creation_rate", 1)) == Errc::invalid_setting);
  CHECK(outcome(*store, quota({{"user", ""}}, "producer_byte_rate", 1)) == Errc::invalid_setting);
  CHECK(outcome(*store, quota({{"user", std::string(5000, 'u')}}, "producer_byte_rate", 1)) == Errc::invalid_setting);
  CHECK(outcome(*store, quota(client, "connection_creation_rate", 1)) == Errc::invalid_setting);
  CHECK(outcome(*store, quota(client, "producer_byte_rate", 1.5)) == Errc::invalid_setting);
  CHECK(store->quotas()->empty());
  REQUIRE(run(*store, SetClusterSettings{{{"catalog.max_client_quotas", "1"}}}).error == Errc::none);
  CHECK(outcome(*store, quota(client, "producer_byte_rate", 1)) == Errc::none);
  CHECK(outcome(*store, quota(everybody, "producer_byte_rate", 1)) == Errc::invalid_setting);
  CHECK(outcome(*store, quota(client, "consumer_byte_rate", 1)) == Errc::none);
}

TEST_CASE("a quota that was changed behind the catalog's back is noticed") {
  TemporaryDirectory directory;
  auto store = initialized(directory.file());
  CHECK(outcome(*store, quota(client, "producer_byte_rate", 1000)) == Errc::none);
  store.reset();
  {
    sqlite::Database database;
    REQUIRE(database.open(directory.file()));
    REQUIRE(database.execute("UPDATE client_quotas SET value = '1001'"));
  }
  store = open_store(directory.file());
  CHECK_FALSE(store->load_topics());
}

TEST_CASE("a group's settings change together, are limited in number, and are there after a restart") {
  TemporaryDirectory directory;
  auto store = initialized(directory.file());
  const std::string limit = "share.delivery.count.limit", odd("g\0\xff", 3);
  const auto alter = [&](const std::string& group, std::vector<ConfigEdit> edits, bool only_tried = false) {
    return run(*store, AlterResourceConfigs{{{ResourceKind::group, group, std::move(edits)}}, only_tried})
        .changes.at(0)
        .error;
  };
  REQUIRE(run(*store, SetClusterSettings{{{"catalog.max_configured_groups", "1"}}}).error == Errc::none);
  CHECK(alter("tried", {{limit, "3"}}, true) == Errc::none);
  CHECK(alter("", {{limit, "3"}}) == Errc::invalid_setting);
  CHECK(alter(odd, {{limit, " 7"}, {"share.auto.offset.reset", "by_duration:P1DT2H3M4.5S"}}) == Errc::none);
  CHECK(alter(odd, {{limit, "8"}, {"share.isolation.level", "none"}}) == Errc::invalid_setting);
  CHECK(alter("another", {{limit, "3"}}) == Errc::invalid_setting);
  store.reset();
  store = open_store(directory.file());
  const GroupSettings kept = parse_group_settings(store->load_whole()->resources->find(ResourceKind::group, odd));
  CHECK(kept.share_delivery_count_limit == 7);
  CHECK(kept.share_auto_offset_reset == ShareOffsetReset{ShareOffsetReset::To::by_duration, 93'784'500});
  CHECK_FALSE(kept.share_read_committed);
  CHECK(alter(odd, {{limit, std::nullopt}, {"share.auto.offset.reset", std::nullopt}}) == Errc::none);
  CHECK(alter("another", {{limit, "3"}}) == Errc::none);
  load(*store);
  store.reset();
  {
    sqlite::Database database;
    REQUIRE(database.open(directory.file()));
    REQUIRE(database.execute("UPDATE resource_configs SET value = '4'"));
  }
  CHECK_FALSE(open_store(directory.file())->load_topics());
}

TEST_CASE("beside a node of version 4 clients get the names that it lets them have, and no others") {
  auto store = initialized(":memory:");
  const std::vector commands{encode(create("__tier", 1)), encode(create("__extension.a", 2)),
                             encode(create("__queues", 3)), encode(create("__extension.b", 4))};
  const auto applied = store->apply(commands, {true, true, true, false});
  for (std::size_t i = 0; i < commands.size(); ++i)
    CHECK(applied->results[i].topics[0].error == (i < 2 ? Errc::none : Errc::invalid_topic_name));
}

TEST_CASE("the settings of the broker's own topics cannot be altered") {
  auto store = initialized(":memory:");
  auto internal = create("__internal", 1);
  internal.topics[0].internal = true;
  run(*store, internal);
  const AlterTopicConfig alter{{{"__internal", {{"retention.ms", "1"}}}}, false};
  CHECK(run_single(*store, alter).error == Errc::invalid_setting);
}
