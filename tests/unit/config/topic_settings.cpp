// Braid, Apache-2.0.
#include "config/topic_settings.hpp"

#include <algorithm>
#include <catch2/catch.hpp>

#include "config/topic_config_plain.hpp"

using namespace braid;

namespace {

std::string error_of(const TopicConfig& config) {
  const auto settings = parse_topic_config(config, TopicDefaults{});
  return settings ? "none" : settings.error();
}

}  // namespace

TEST_CASE("a topic without settings has the node's defaults") {
  TopicDefaults defaults;
  defaults.durability = Durability::memory;
  defaults.retention_ms = 5;
  defaults.retention_bytes = 6;
  defaults.max_message_bytes = 7;
  const auto settings = parse_topic_config({}, defaults);
  REQUIRE(settings);
  CHECK(settings->durability == Durability::memory);
  CHECK(settings->retention_ms == 5);
  CHECK(settings->retention_bytes == 6);
  CHECK(settings->max_message_bytes == 7);
  CHECK(settings->timestamp_type == TimestampType::create_time);
}

TEST_CASE("a topic's own settings go before the defaults") {
  const auto settings = parse_topic_config({{"durability", "os"},
                                            {"retention.ms", "-1"},
                                            {"retention.bytes", "1000000"},
                                            {"max.message.bytes", "2147483647"},
                                            {"message.timestamp.type", "LogAppendTime"},
                                            {"cleanup.policy", "delete"},
                                            {"compression.type", "producer"},
                                            {"min.insync.replicas", "1"}},
                                           TopicDefaults{});
  REQUIRE(settings);
  CHECK(settings->durability == Durability::os);
  CHECK(settings->retention_ms == -1);
  CHECK(settings->retention_bytes == 1000000);
  CHECK(settings->max_message_bytes == 2147483647);
  CHECK(settings->timestamp_type == TimestampType::log_append_time);
}

TEST_CASE("an unknown name is refused, with what was meant") {
  CHECK(error_of({{"retention.sm", "1"}}) == "unknown topic setting 'retention.sm', did you mean 'retention.ms'?");
  CHECK(error_of({{"message.downconversion.enable", "true"}}) ==
        "unknown topic setting 'message.downconversion.enable'");
  CHECK(error_of({{"", "1"}}) == "unknown topic setting ''");
  CHECK(error_of({{std::string(10000, 'x'), "1"}}).size() < 200);
}

TEST_CASE("an impossible value is refused, with what was expected") {
  CHECK(error_of({{"retention.ms", "7d"}}) == "retention.ms: expected -1 (forever) to 9223372036854775807, not '7d'");
  CHECK(error_of({{"retention.ms", "-2"}}) == "retention.ms: expected -1 (forever) to 9223372036854775807, not '-2'");
  CHECK(error_of({{"retention.bytes", "9223372036854775808"}}) ==
        "retention.bytes: expected below 0 (no limit), 0 to 9223372036854775807, not '9223372036854775808'");
  CHECK(error_of({{"max.message.bytes", "2147483648"}}) ==
        "max.message.bytes: expected 0 to 2147483647, not '2147483648'");
  CHECK(error_of({{"durability", "Sync"}}) == "durability: expected memory, os, sync, not 'Sync'");
  CHECK(error_of({{"message.timestamp.type", ""}}) ==
        "message.timestamp.type: expected CreateTime, LogAppendTime, not ''");
  CHECK(error_of({{"cleanup.policy", "compress"}}) ==
        "cleanup.policy: expected delete, compact, both, or nothing (records are kept forever), not 'compress'");
  CHECK(error_of({{"compression.type", "none"}}) ==
        "compression.type: expected uncompressed, zstd, lz4, snappy, gzip, producer, not 'none'");
  CHECK(error_of({{"compression.gzip.level", "0"}}) ==
        "compression.gzip.level: expected -1 (zlib's default), 1 to 9, not '0'");
  CHECK(error_of({{"compression.lz4.level", "18"}}) == "compression.lz4.level: expected 1 to 17, not '18'");
  CHECK(error_of({{"compression.zstd.level", "23"}}) == "compression.zstd.level: expected -131072 to 22, not '23'");
  CHECK(error_of({{"message.timestamp.after.max.ms", "-1"}}) ==
        "message.timestamp.after.max.ms: expected 0 to 9223372036854775807, not '-1'");
}

TEST_CASE("settings that change nothing here take what Kafka takes, and no more") {
  // Each of them, at both ends of what the reference says.
  for (const PlainTopicConfig& setting : plain_topic_config_table()) {
    const std::string name(setting.info.name);
    INFO(name);
    CHECK(normalize_topic_config(name, setting.value).value_or("refused") == setting.value);
    CHECK_FALSE(normalize_topic_config(name, "soon"));
    if (setting.info.type != ConfigType::int32 && setting.info.type != ConfigType::int64) continue;
    const std::string takes(setting.info.takes);
    const std::string lowest = takes.substr(0, takes.find(' ')), highest = takes.substr(takes.rfind(' ') + 1);
    CHECK(error_of({{name, lowest}}) == "none");
    CHECK(error_of({{name, highest}}) == "none");
    CHECK(error_of({{name, std::to_string(std::stoll(lowest) - 1)}}).starts_with(name + ": expected " + lowest));
    CHECK(highest == (setting.info.type == ConfigType::int32 ? "2147483647" : "9223372036854775807"));
  }
  // What a topic of Kafka Streams has, of MirrorMaker, of an operator's script.
  CHECK(error_of({{"segment.bytes", "52428800"}, {"segment.ms", "600000"}, {"flush.messages", "1"}}) == "none");
  CHECK(error_of({{"min.insync.replicas", "2"}, {"unclean.leader.election.enable", "true"}}) == "none");
  CHECK(error_of({{"leader.replication.throttled.replicas", "0"}}).starts_with("leader.replication"));
  CHECK(error_of({{"min.cleanable.dirty.ratio", "1.1"}}) == "min.cleanable.dirty.ratio: expected 0 to 1, not '1.1'");
  CHECK(error_of({{"remote.storage.enable", "TRUE"}}) == "none");
  CHECK(error_of({{"remote.storage.enable", "yes"}}) == "remote.storage.enable: expected true, false, not 'yes'");
}

TEST_CASE("a value is kept as Kafka writes it, without the blanks around it") {
  const auto kept = [](std::string_view name, std::string_view text) {
    return normalize_topic_config(name, text).value_or("refused");
  };
  CHECK(kept("retention.ms", " 60000\t") == "60000");
  CHECK(kept("retention.bytes", " -5 ") == "-5");
  CHECK(kept("durability", " os ") == "os");
  CHECK(kept("compression.type", " gzip ") == "gzip");
  CHECK(kept("cleanup.policy", " delete , delete ") == "delete");
  CHECK(kept("cleanup.policy", " delete , compact ") == "delete,compact");
  CHECK(kept("cleanup.policy", "compact,delete,compact") == "compact,delete");
  CHECK(kept("segment.bytes", " 052428800 ") == "52428800");
  CHECK(kept("preallocate", " TRUE ") == "true");
  CHECK(kept("min.cleanable.dirty.ratio", " 0.50 ") == "0.5");
  CHECK(kept("min.cleanable.dirty.ratio", "1") == "1.0");
  CHECK(kept("min.cleanable.dirty.ratio", "nan") == "refused");
  CHECK(kept("follower.replication.throttled.replicas", " 0:1 , 1:2 ") == "0:1,1:2");
  CHECK(kept("follower.replication.throttled.replicas", " * ") == "*");
  CHECK(kept("follower.replication.throttled.replicas", "*,0:1") == "refused");
  CHECK(kept("retention.ms", "6 0") == "refused");
}

TEST_CASE("old records go by age, by key, by both, or not at all") {
  const auto policy = [](const char* text) {
    const auto settings = parse_topic_config({{"cleanup.policy", text}, {"retention.ms", "1"}}, TopicDefaults{});
    REQUIRE(settings);
    return std::pair(settings->deletes_old(), settings->compacts());
  };
  CHECK(policy("") == std::pair(false, false));
  CHECK(policy("delete") == std::pair(true, false));
  CHECK(policy("compact") == std::pair(false, true));
  CHECK(policy("compact,delete") == std::pair(true, true));
  CHECK(policy("delete, compact") == std::pair(true, true));
  CHECK(error_of({{"cleanup.policy", "Delete"}}).starts_with("cleanup.policy: expected delete"));
  CHECK(parse_topic_config({{"cleanup.policy", "delete"}}, TopicDefaults{}, {{"cleanup.policy", ""}})->deletes_old());
}

TEST_CASE("what compaction goes by is read from the topic") {
  const auto settings = parse_topic_config({{"delete.retention.ms", "5"},
                                            {"min.compaction.lag.ms", "6"},
                                            {"max.compaction.lag.ms", "7"},
                                            {"min.cleanable.dirty.ratio", "0.25"}},
                                           TopicDefaults{});
  REQUIRE(settings);
  CHECK(settings->tombstones_stay_ms == 5);
  CHECK(settings->min_compaction_lag_ms == 6);
  CHECK(settings->max_compaction_lag_ms == 7);
  CHECK(settings->min_dirty_ratio == 0.25);
}

TEST_CASE("settings that contradict each other are found, but do not make a topic unreadable") {
  const TopicConfig own{{"min.compaction.lag.ms", "6"}}, common{{"max.compaction.lag.ms", "5"}};
  CHECK(topic_config_conflict(own, common) == "min.compaction.lag.ms (6) is more than max.compaction.lag.ms (5)");
  CHECK(topic_config_conflict(own).empty());
  CHECK(topic_config_conflict({{"min.compaction.lag.ms", "5"}}, common).empty());
  CHECK(parse_topic_config(own, TopicDefaults{}, common));
  CHECK(topic_config_conflict({{"cleanup.policy", "compact"}, {"durability", "memory"}}) ==
        "cleanup.policy (compact) applies only to topics on disk, but durability is memory");
  CHECK(topic_config_conflict({{"cleanup.policy", "compact"}, {"durability", "os"}}).empty());
}

TEST_CASE("defaults of the cluster lie between the topic's settings and the node's") {
  TopicDefaults node;
  node.retention_bytes = 100;
  const TopicConfig cluster{{"retention.ms", "5"}, {"retention.bytes", "50"}, {"segment.bytes", "1073741824"}};
  const auto settings = parse_topic_config({{"retention.ms", "7"}}, node, cluster);
  REQUIRE(settings);
  CHECK(settings->retention_ms == 7);
  CHECK(settings->retention_bytes == 50);
  const auto entries = describe_topic_config({{"retention.ms", "7"}}, node, cluster);
  const auto origins = [&](std::string_view name) {
    std::string text;
    for (const auto& entry : entries)
      if (entry.info->name == name)
        for (const auto& origin : entry.origins)
          text += std::string(origin.name) + "=" + origin.value + "/" +
                  std::to_string(static_cast<int>(origin.source)) + " ";
    return text;
  };
  CHECK(origins("retention.ms") == "retention.ms=7/1 log.retention.ms=5/3 log.retention.ms=604800000/5 ");
  CHECK(origins("retention.bytes") == "log.retention.bytes=50/3 log.retention.bytes=100/4 log.retention.bytes=-1/5 ");
  CHECK(origins("segment.bytes") == "log.segment.bytes=1073741824/3 log.segment.bytes=1073741824/5 ");
  CHECK(parse_topic_config({}, node, {{"no.such", "1"}}).error() == "unknown topic setting 'no.such'");
}

TEST_CASE("a topic's codec and its level") {
  const auto settings_of = [](const TopicConfig& config) {
    const auto settings = parse_topic_config(config, TopicDefaults{});
    REQUIRE(settings);
    return *settings;
  };
  CHECK_FALSE(settings_of({}).compression);
  CHECK_FALSE(settings_of({{"compression.type", "producer"}}).compression);
  CHECK(settings_of({{"compression.type", "uncompressed"}}).compression == Compression::none);
  CHECK(settings_of({{"compression.type", "snappy"}}).compression == Compression::snappy);
  CHECK_FALSE(settings_of({{"compression.type", "gzip"}}).compression_level());
  CHECK(settings_of({{"compression.type", "gzip"}, {"compression.gzip.level", "9"}}).compression_level() == 9);
  CHECK(settings_of({{"compression.type", "lz4"}, {"compression.gzip.level", "8"}}).compression_level() == 9);
  CHECK(settings_of({{"compression.type", "zstd"}, {"compression.zstd.level", "-7"}}).compression_level() == -7);
}

TEST_CASE("the description holds every name with the value in force, and whether it is a default") {
  const TopicConfig config{{"retention.ms", "60000"}, {"durability", "os"}};
  const auto entries = describe_topic_config(config, TopicDefaults{});
  CHECK(entries.size() == topic_config_table().size());
  auto find = [&](std::string_view name) {
    const auto at = std::find_if(entries.begin(), entries.end(), [&](const auto& e) { return e.info->name == name; });
    REQUIRE(at != entries.end());
    return at->value + (at->source() == ConfigSource::topic ? " set" : " default");
  };
  CHECK(find("retention.ms") == "60000 set");
  CHECK(find("durability") == "os set");
  CHECK(find("retention.bytes") == "-1 default");
  CHECK(find("max.message.bytes") == "5242880 default");
  CHECK(find("cleanup.policy") == "delete default");
  // Each value is one that the table itself takes.
  TopicConfig all;
  for (const auto& entry : entries) all[std::string(entry.info->name)] = entry.value;
  CHECK(error_of(all) == "none");
}

TEST_CASE("a tiered topic is not compacted by the cluster's default, and deletes only if that says so") {
  for (const std::string policy : {"compact", "compact,delete"}) {
    const auto settings = parse_topic_config({{"remote.storage.enable", "true"}}, {}, {{"cleanup.policy", policy}});
    CHECK_FALSE(settings->compacts());
    CHECK(settings->deletes_old() == (policy != "compact"));
  }
}
