// Braid, Apache-2.0.
//
// A table again: each row has the name, how a text changes TopicSettings, and how the value is written. Settings of
// Kafka that change nothing here have a table of their own, in topic_config_plain.cpp.
#include "config/topic_settings.hpp"

#include <algorithm>
#include <array>
#include <charconv>
#include <limits>
#include <optional>

#include "config/config_list.hpp"
#include "config/suggest.hpp"
#include "config/topic_config_plain.hpp"
#include "config/units.hpp"

namespace braid {
namespace {

using Type = TopicConfigInfo::Type;

constexpr std::array<std::string_view, 3> durabilities{"memory", "os", "sync"};
constexpr std::array<std::string_view, 2> storages{"disk", "object"};
constexpr std::array<std::string_view, 2> timestamp_types{"CreateTime", "LogAppendTime"};
/// In the order of Kafka's codec numbers; `producer` stands for none of them.
constexpr std::array<std::string_view, 5> compressions{"uncompressed", "gzip", "snappy", "lz4", "zstd"};

constexpr std::array<std::string_view, 3> payload_formats{"confluent", "bare", "any"};
constexpr std::array<std::string_view, 3> schema_actions{"refuse", "drop", "dead-letter"};
constexpr std::array<std::string_view, 3> strategies{"TopicNameStrategy", "RecordNameStrategy",
                                                     "TopicRecordNameStrategy"};
constexpr std::string_view strategy_package = "io.confluent.kafka.serializers.subject.";

struct Row {
  TopicConfigInfo info;
  bool (*apply)(TopicSettings&, std::string_view);  ///< false: not a value for this name
  std::string (*format)(const TopicSettings&);
};

/// Whole numbers in base units, as Kafka has them: no "7d" here, because Kafka's own tools read these values too.
std::optional<std::int64_t> number(std::string_view text, std::int64_t minimum, std::int64_t maximum) {
  const auto value = parse_integer(text);
  return value && *value >= minimum && *value <= maximum ? value : std::nullopt;
}

template <class Target>
bool set_number(Target& target, std::string_view text, std::int64_t minimum, std::int64_t maximum) {
  const auto value = number(text, minimum, maximum);
  if (value) target = static_cast<Target>(*value);
  return value.has_value();
}

bool set_compression(std::optional<Compression>& target, std::string_view text) {
  const auto at = std::find(compressions.begin(), compressions.end(), text);
  if (at == compressions.end() && text != "producer") return false;
  target.reset();
  if (at != compressions.end()) target = static_cast<Compression>(at - compressions.begin());
  return true;
}

template <class Enum, std::size_t N>
bool set_enum(Enum& target, std::string_view text, const std::array<std::string_view, N>& names) {
  const auto at = std::find(names.begin(), names.end(), text);
  if (at != names.end()) target = static_cast<Enum>(at - names.begin());
  return at != names.end();
}

/// By CleanupPolicy. An empty list is a policy too: nothing is ever deleted (KIP-1161).
constexpr std::array<std::string_view, 5> cleanup_policies{"", "delete", "compact", "compact,delete", "delete,compact"};

bool set_cleanup_policy(TopicSettings& settings, std::string_view text) {
  std::vector<std::string> policies;
  for (std::string& policy : split_config_list(text))
    if (std::find(policies.begin(), policies.end(), policy) == policies.end()) policies.push_back(std::move(policy));
  return set_enum(settings.cleanup_policy, join_config_list(policies), cleanup_policies);
}

bool set_flag(bool& target, std::string_view text) {
  const auto is = [text](std::string_view word) {
    return std::ranges::equal(text, word, [](char given, char letter) { return (given | ' ') == letter; });
  };
  if (is("true") || is("false")) target = is("true");
  return is("true") || is("false");
}
std::string flag_text(bool value) {
  return value ? "true" : "false";
}

bool set_strategy(SchemaChecks::Strategy& target, std::string_view text) {
  return set_enum(target, text.substr(text.starts_with(strategy_package) ? strategy_package.size() : 0), strategies);
}
std::string strategy_text(SchemaChecks::Strategy value) {
  return std::string(strategy_package).append(strategies.at(static_cast<std::size_t>(value)));
}
constexpr std::string_view strategy_takes =
    "`TopicNameStrategy`, `RecordNameStrategy`, `TopicRecordNameStrategy`, with or without Confluent's package";

bool set_ratio(double& target, std::string_view text) {
  double value = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), value);
  if (error != std::errc{} || end != text.data() + text.size() || !(value >= 0 && value <= 1)) return false;
  target = value;
  return true;
}
std::string ratio_text(double value) {
  std::array<char, 400> digits;  // the longest double below 1, written out, has 326
  const auto written = std::to_chars(digits.begin(), digits.end(), value, std::chars_format::fixed);
  std::string result(digits.begin(), written.ptr);
  return result.find('.') == std::string::npos ? result + ".0" : result;
}

constexpr auto int64_min = std::numeric_limits<std::int64_t>::min();
constexpr auto int64_max = std::numeric_limits<std::int64_t>::max();
constexpr auto int32_max = std::numeric_limits<std::int32_t>::max();

constexpr std::array<Row, 33> rows{{
    {{"cleanup.policy", Type::list, "`delete`, `compact`, both, or nothing (records are kept forever)", "`delete`",
      "How old records are removed: by age and size, or when a newer record has the same key."},
     set_cleanup_policy,
     [](const TopicSettings& s) {
       return std::string(cleanup_policies.at(static_cast<std::size_t>(s.cleanup_policy)));
     }},
    {{"compression.gzip.level", Type::int32, "-1 (zlib's default), 1 to 9", "`-1`",
      "The compression level if `compression.type` is `gzip`."},
     [](TopicSettings& s, std::string_view text) { return set_number(s.gzip_level, text, -1, 9) && s.gzip_level != 0; },
     [](const TopicSettings& s) { return std::to_string(s.gzip_level); }},
    {{"compression.lz4.level", Type::int32, "1 to 17", "`9`",
      "The compression level if `compression.type` is `lz4`. As in Kafka, 9 selects the fast compressor."},
     [](TopicSettings& s, std::string_view text) { return set_number(s.lz4_level, text, 1, 17); },
     [](const TopicSettings& s) { return std::to_string(s.lz4_level); }},
    {{"compression.type", Type::text, "`uncompressed`, `zstd`, `lz4`, `snappy`, `gzip`, `producer`", "`producer`",
      "The codec for batches from Kafka clients. `producer` keeps the client's codec. Other values recompress batches "
      "that use another codec."},
     [](TopicSettings& s, std::string_view text) { return set_compression(s.compression, text); },
     [](const TopicSettings& s) {
       return std::string(s.compression ? compressions.at(static_cast<std::size_t>(*s.compression)) : "producer");
     }},
    {{"compression.zstd.level", Type::int32, "-131072 to 22", "`3`",
      "The compression level if `compression.type` is `zstd`."},
     [](TopicSettings& s, std::string_view text) { return set_number(s.zstd_level, text, -131072, 22); },
     [](const TopicSettings& s) { return std::to_string(s.zstd_level); }},
    {{"confluent.key.schema.validation", Type::boolean, "`true`, `false`", "`false`",
      "Validates keys against their schemas in the registry."},
     [](TopicSettings& s, std::string_view text) { return set_flag(s.schemas.of_keys, text); },
     [](const TopicSettings& s) { return flag_text(s.schemas.of_keys); }},
    {{"confluent.key.subject.name.strategy", Type::text, strategy_takes, "`TopicNameStrategy`",
      "The subject under which a key's schema must be registered."},
     [](TopicSettings& s, std::string_view text) { return set_strategy(s.schemas.key_strategy, text); },
     [](const TopicSettings& s) { return strategy_text(s.schemas.key_strategy); }},
    {{"confluent.value.schema.validation", Type::boolean, "`true`, `false`", "`false`",
      "Validates values against their schemas in the registry, for all protocols."},
     [](TopicSettings& s, std::string_view text) { return set_flag(s.schemas.of_values, text); },
     [](const TopicSettings& s) { return flag_text(s.schemas.of_values); }},
    {{"confluent.value.subject.name.strategy", Type::text, strategy_takes, "`TopicNameStrategy`",
      "The subject under which a value's schema must be registered, for validation and decoding."},
     [](TopicSettings& s, std::string_view text) { return set_strategy(s.schemas.value_strategy, text); },
     [](const TopicSettings& s) { return strategy_text(s.schemas.value_strategy); }},
    {{"delete.retention.ms", Type::int64, "0 to 9223372036854775807", "`86400000`",
      "How long compaction keeps a tombstone after the records that it deletes are gone."},
     [](TopicSettings& s, std::string_view text) { return set_number(s.tombstones_stay_ms, text, 0, int64_max); },
     [](const TopicSettings& s) { return std::to_string(s.tombstones_stay_ms); }},
    {{"durability", Type::text, "`memory`, `os`, `sync`", "`topic_defaults.durability`",
      "When a write is acknowledged: in memory only, after it is written, or after it is synced."},
     [](TopicSettings& s, std::string_view text) { return set_enum(s.durability, text, durabilities); },
     [](const TopicSettings& s) { return std::string(durabilities.at(static_cast<std::size_t>(s.durability))); }},
    {{"local.retention.bytes", Type::int64, "-2 (the same as `retention.bytes`) to 9223372036854775807", "`-2`",
      "How much of the data that is already in the object store each partition also keeps on disk."},
     [](TopicSettings& s, std::string_view text) { return set_number(s.local_retention_bytes, text, -2, int64_max); },
     [](const TopicSettings& s) { return std::to_string(s.local_retention_bytes); }},
    {{"local.retention.ms", Type::int64, "-2 (the same as `retention.bytes`) to 9223372036854775807", "`-2`",
      "How long records that are already in the object store stay on disk."},
     [](TopicSettings& s, std::string_view text) { return set_number(s.local_retention_ms, text, -2, int64_max); },
     [](const TopicSettings& s) { return std::to_string(s.local_retention_ms); }},
    {{"max.compaction.lag.ms", Type::int64, "1 to 9223372036854775807", "`9223372036854775807`",
      "The maximum time that a record waits for compaction, however little there is to compact."},
     [](TopicSettings& s, std::string_view text) { return set_number(s.max_compaction_lag_ms, text, 1, int64_max); },
     [](const TopicSettings& s) { return std::to_string(s.max_compaction_lag_ms); }},
    {{"max.message.bytes", Type::int32, "0 to 2147483647", "`topic_defaults.max_message_bytes`",
      "The maximum size of a record batch, after compression."},
     [](TopicSettings& s, std::string_view text) { return set_number(s.max_message_bytes, text, 0, int32_max); },
     [](const TopicSettings& s) { return std::to_string(s.max_message_bytes); }},
    {{"message.timestamp.after.max.ms", Type::int64, "0 to 9223372036854775807", "`3600000`",
      "How far a producer's timestamp may be ahead of the broker's clock."},
     [](TopicSettings& s, std::string_view text) { return set_number(s.timestamp_after_max_ms, text, 0, int64_max); },
     [](const TopicSettings& s) { return std::to_string(s.timestamp_after_max_ms); }},
    {{"message.timestamp.before.max.ms", Type::int64, "0 to 9223372036854775807", "`9223372036854775807`",
      "How much earlier than the broker's clock a producer's timestamp may be."},
     [](TopicSettings& s, std::string_view text) { return set_number(s.timestamp_before_max_ms, text, 0, int64_max); },
     [](const TopicSettings& s) { return std::to_string(s.timestamp_before_max_ms); }},
    {{"message.timestamp.type", Type::text, "`CreateTime`, `LogAppendTime`", "`CreateTime`",
      "Whether a record's timestamp comes from the producer or from the broker."},
     [](TopicSettings& s, std::string_view text) { return set_enum(s.timestamp_type, text, timestamp_types); },
     [](const TopicSettings& s) {
       return std::string(timestamp_types.at(static_cast<std::size_t>(s.timestamp_type)));
     }},
    {{"min.cleanable.dirty.ratio", Type::real, "0 to 1", "`0.5`",
      "The fraction of a partition that must be new before it is compacted."},
     [](TopicSettings& s, std::string_view text) { return set_ratio(s.min_dirty_ratio, text); },
     [](const TopicSettings& s) { return ratio_text(s.min_dirty_ratio); }},
    {{"min.compaction.lag.ms", Type::int64, "0 to 9223372036854775807", "`0`",
      "The minimum age of a record before compaction may remove it."},
     [](TopicSettings& s, std::string_view text) { return set_number(s.min_compaction_lag_ms, text, 0, int64_max); },
     [](const TopicSettings& s) { return std::to_string(s.min_compaction_lag_ms); }},
    {{"min.insync.replicas", Type::int32, "1 to 2147483647", "`1`",
      "Kafka writes with acks=all are rejected when fewer replicas are in sync than both this number and the "
      "configured number of replicas. A node that is still catching up counts as missing. Writes always wait for a "
      "majority."},
     [](TopicSettings& s, std::string_view text) { return set_number(s.min_in_sync_replicas, text, 1, int32_max); },
     [](const TopicSettings& s) { return std::to_string(s.min_in_sync_replicas); }},
    {{"remote.log.copy.disable", Type::boolean, "`true`, `false`", "`false`",
      "Stops uploads. Data in the object store can still be read."},
     [](TopicSettings& s, std::string_view text) { return set_flag(s.remote_copy_disabled, text); },
     [](const TopicSettings& s) { return flag_text(s.remote_copy_disabled); }},
    {{"remote.log.delete.on.disable", Type::boolean, "`true`, `false`", "`false`",
      "Deletes the topic's objects when tiering is turned off. Without it, tiering cannot be turned off."},
     [](TopicSettings& s, std::string_view text) { return set_flag(s.remote_delete_on_disable, text); },
     [](const TopicSettings& s) { return flag_text(s.remote_delete_on_disable); }},
    {{"remote.storage.enable", Type::boolean, "`true`, `false`", "`false`",
      "Copies records to an object store, and reads them from there after they are removed from disk."},
     [](TopicSettings& s, std::string_view text) { return set_flag(s.remote_storage, text); },
     [](const TopicSettings& s) { return flag_text(s.remote_storage); }},
    {{"mirror.name", Type::text, "the name of a mirror, or nothing", "nothing",
      "The [mirror](mirrors.md) that writes this topic. Until it is promoted, the topic is read-only for clients. Only "
      "the mirror sets it."},
     [](TopicSettings& s, std::string_view text) { return s.mirror = text, text.size() <= 64; },
     [](const TopicSettings& s) { return s.mirror; }},
    {{"remote.storage.name", Type::text, "a name in `tier.stores`, or nothing (the first)", "the first",
      "The object store for new uploads."},
     [](TopicSettings& s, std::string_view text) { return s.store = text, text.size() <= 64; },
     [](const TopicSettings& s) { return s.store; }},
    {{"retention.bytes", Type::int64, "below 0 (no limit), 0 to 9223372036854775807",
      "`topic_defaults.retention_bytes`", "The maximum size of each partition."},
     [](TopicSettings& s, std::string_view text) { return set_number(s.retention_bytes, text, int64_min, int64_max); },
     [](const TopicSettings& s) { return std::to_string(s.retention_bytes); }},
    {{"retention.ms", Type::int64, "-1 (forever) to 9223372036854775807", "`topic_defaults.retention`",
      "How long records are kept, in milliseconds."},
     [](TopicSettings& s, std::string_view text) { return set_number(s.retention_ms, text, -1, int64_max); },
     [](const TopicSettings& s) { return std::to_string(s.retention_ms); }},
    {{"schema.payload.format", Type::text, "`confluent`, `bare`, `any`", "`confluent`",
      "Whether payloads start with a schema ID, have none and use the subject's latest version, or may do either."},
     [](TopicSettings& s, std::string_view text) { return set_enum(s.schemas.format, text, payload_formats); },
     [](const TopicSettings& s) {
       return std::string(payload_formats.at(static_cast<std::size_t>(s.schemas.format)));
     }},
    {{"schema.validation.action", Type::text, "`refuse`, `drop`, `dead-letter`", "`refuse`",
      "What happens to a message that fails validation. Dead letters go to the topic `NAME-dlq`."},
     [](TopicSettings& s, std::string_view text) { return set_enum(s.schemas.action, text, schema_actions); },
     [](const TopicSettings& s) { return std::string(schema_actions.at(static_cast<std::size_t>(s.schemas.action))); }},
    {{"segment.bytes", Type::int32, "1048576 to 2147483647", "`1073741824`",
      "Compaction begins when a partition has this much new data, and spares about the newest half of that."},
     [](TopicSettings& s, std::string_view text) { return set_number(s.segment_bytes, text, 1 << 20, int32_max); },
     [](const TopicSettings& s) { return std::to_string(s.segment_bytes); }},
    {{"segment.ms", Type::int64, "1 to 9223372036854775807", "`604800000`",
      "Compaction begins when a partition's oldest new record has this age, and spares those of under half that age."},
     [](TopicSettings& s, std::string_view text) { return set_number(s.segment_ms, text, 1, int64_max); },
     [](const TopicSettings& s) { return std::to_string(s.segment_ms); }},
    {{"storage", Type::text, "`disk`, `object`", "`disk`",
      "With `object`, a write is acknowledged when the object store has it, and the disks store only a reference."},
     [](TopicSettings& s, std::string_view text) { return set_enum(s.storage, text, storages); },
     [](const TopicSettings& s) { return std::string(storages.at(static_cast<std::size_t>(s.storage))); }},
}};

constexpr auto infos = [] {
  std::array<TopicConfigInfo, rows.size()> result{};
  for (std::size_t i = 0; i < rows.size(); ++i) result[i] = rows[i].info;
  return result;
}();

/// What the table says to a reader of Markdown, without its quotes.
std::string plain(std::string_view text) {
  std::string result(text);
  std::erase(result, '`');
  return result;
}

std::string shortened(std::string_view text) {
  constexpr std::size_t longest_shown = 80;
  return std::string(text.substr(0, longest_shown)) + (text.size() > longest_shown ? "..." : "");
}

TopicSettings settings_of(const TopicDefaults& defaults) {
  TopicSettings settings;
  settings.durability = defaults.durability;
  settings.retention_ms = defaults.retention_ms;
  settings.retention_bytes = defaults.retention_bytes;
  settings.max_message_bytes = defaults.max_message_bytes;
  return settings;
}

std::string unknown_name(std::string_view name) {
  std::vector<std::string_view> known;
  for (const auto& info : topic_config_table()) known.push_back(info.name);
  const auto near = nearest_name(name, known);
  return "unknown topic setting '" + shortened(name) + "'" +
         (near.empty() ? std::string{} : ", did you mean '" + std::string(near) + "'?");
}

}  // namespace

std::span<const TopicConfigInfo> topic_config_table() {
  static const std::vector<TopicConfigInfo> all = [] {
    std::vector<TopicConfigInfo> table(infos.begin(), infos.end());
    for (const auto& row : plain_topic_config_table()) table.push_back(row.info);
    std::sort(table.begin(), table.end(), [](const auto& a, const auto& b) { return a.name < b.name; });
    return table;
  }();
  return all;
}

namespace {

const Row* find_row(std::string_view name) {
  const auto row = std::find_if(rows.begin(), rows.end(), [&](const Row& r) { return r.info.name == name; });
  return row == rows.end() ? nullptr : &*row;
}

/// Sets one value in `settings`, as far as it has a place there; the value in Kafka's own form, or what is wrong.
Result<std::string, std::string> set_value(TopicSettings& settings, std::string_view name, std::string_view given) {
  const std::string_view text = without_blanks_around(given);
  const Row* row = find_row(name);
  const PlainTopicConfig* plain_row = row ? nullptr : find_plain_topic_config(name);
  if (!row && !plain_row) return Unexpected{unknown_name(name)};
  if (row && row->apply(settings, text)) return row->format(settings);
  if (plain_row)
    if (auto value = plain_row->normalize(text)) return *std::move(value);
  const TopicConfigInfo& info = row ? row->info : plain_row->info;
  return Unexpected{std::string(name) + ": expected " + plain(info.takes) + ", not '" + shortened(given) + "'"};
}

/// Applies each of the texts; what is wrong with the first bad one, or nothing.
std::string apply_all(TopicSettings& settings, const TopicConfig& config) {
  for (const auto& [name, text] : config)
    if (auto value = set_value(settings, name, text); !value) return value.error();
  return {};
}

/// A setting's value in each of the places that may say something about it.
struct Values {
  std::optional<std::string> topic, cluster, node;
  std::string built_in;
};
TopicConfigEntry entry_of(const TopicConfigInfo& info, Values values) {
  TopicConfigEntry entry;
  entry.info = &info;
  const std::string_view broker_name = broker_name_of(info.name);
  const auto add = [&](std::string_view name, std::optional<std::string> value, ConfigSource source) {
    if (value) entry.origins.push_back({name, *std::move(value), source});
  };
  add(info.name, std::move(values.topic), ConfigSource::topic);
  add(broker_name, std::move(values.cluster), ConfigSource::cluster);
  add(broker_name, std::move(values.node), ConfigSource::node);
  add(broker_name, std::move(values.built_in), ConfigSource::built_in);
  entry.value = entry.origins.front().value;
  return entry;
}

}  // namespace

Result<std::string, std::string> normalize_topic_config(std::string_view name, std::string_view text) {
  TopicSettings unused;
  return set_value(unused, name, text);
}

std::string topic_config_conflict(const TopicConfig& config, const TopicConfig& cluster_defaults) {
  TopicSettings settings;
  apply_all(settings, cluster_defaults);
  apply_all(settings, config);
  if (settings.compacts() && settings.durability == Durability::memory)
    return "cleanup.policy (" + std::string(cleanup_policies.at(static_cast<std::size_t>(settings.cleanup_policy))) +
           ") applies only to topics on disk, but durability is memory";
  if (settings.is_tiered() && settings.compacts()) return "a compacted topic cannot use an object store";
  if (settings.is_tiered() && settings.durability == Durability::memory)
    return "a topic with durability memory cannot use an object store";
  if (settings.storage == TopicStorage::object && settings.remote_copy_disabled)
    return "storage is object, but remote.log.copy.disable prevents uploads";
  if (settings.min_compaction_lag_ms <= settings.max_compaction_lag_ms) return {};
  return "min.compaction.lag.ms (" + std::to_string(settings.min_compaction_lag_ms) +
         ") is more than max.compaction.lag.ms (" + std::to_string(settings.max_compaction_lag_ms) + ")";
}

Result<TopicSettings, std::string> parse_topic_config(const TopicConfig& config, const TopicDefaults& defaults,
                                                      const TopicConfig& cluster_defaults) {
  auto settings = settings_of(defaults);
  if (auto problem = apply_all(settings, cluster_defaults); !problem.empty()) return Unexpected{std::move(problem)};
  if (auto problem = apply_all(settings, config); !problem.empty()) return Unexpected{std::move(problem)};
  // By a default that came later. A tombstone would go, and leave its key's older values in an object.
  if (settings.is_tiered() && settings.compacts())
    settings.cleanup_policy = settings.deletes_old() ? CleanupPolicy::remove : CleanupPolicy::keep;
  return settings;
}

std::vector<TopicConfigEntry> describe_topic_config(const TopicConfig& config, const TopicDefaults& defaults,
                                                    const TopicConfig& cluster_defaults) {
  const TopicSettings built_in = settings_of(TopicDefaults{});
  const TopicSettings of_node = settings_of(defaults);
  const auto set_in = [](const TopicConfig& place, std::string_view name) {
    const auto found = place.find(std::string(name));
    return found == place.end() ? std::nullopt : std::optional(found->second);
  };
  std::vector<TopicConfigEntry> entries;
  for (const TopicConfigInfo& info : topic_config_table()) {
    Values values;
    values.topic = set_in(config, info.name);
    values.cluster = set_in(cluster_defaults, info.name);
    if (const Row* row = find_row(info.name)) {
      values.built_in = row->format(built_in);
      if (auto text = row->format(of_node); text != values.built_in) values.node = std::move(text);
    } else {
      values.built_in = find_plain_topic_config(info.name)->value;
    }
    entries.push_back(entry_of(info, std::move(values)));
  }
  return entries;
}

}  // namespace braid
