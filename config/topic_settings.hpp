// Braid, Apache-2.0.
//
// A topic's settings under Kafka's names, plus `durability`. Stored as text in the catalog, parsed once when the topic
// is loaded. Every setting that Kafka's topics have is taken with the values that Kafka takes, kept, and told as it was
// set, whether or not there is anything here that it changes; an unknown name or impossible value is refused.
#pragma once

#include <cstdint>
#include <limits>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "config/settings.hpp"
#include "model/result.hpp"
#include "model/types.hpp"

namespace braid {

/// How a value is written, in Kafka's numbers.
enum class ConfigType : std::int8_t {
  unknown = 0,
  boolean = 1,
  text = 2,
  int32 = 3,
  int16 = 4,
  int64 = 5,
  real = 6,
  list = 7
};
/// Where a value comes from, in Kafka's numbers.
enum class ConfigSource : std::int8_t {
  topic = 1,
  broker = 2,
  cluster = 3,  ///< set for all brokers, in the catalog
  node = 4,     ///< the node's own settings
  built_in = 5,
  logger = 6,
  client_metrics = 7,
  group = 8
};

/// What becomes of old records. Two words have an order: tools compare what they are told with what they set.
enum class CleanupPolicy : std::uint8_t { keep = 0, remove = 1, compact = 2, compact_remove = 3, remove_compact = 4 };

/// What a write to a topic waits for: the disks, or an object store too.
enum class TopicStorage : std::uint8_t { disk, object };

/// What a topic asks of the keys and values that it is given (docs/schema-checks.md).
struct SchemaChecks {
  /// Under which subject a schema has to be: TOPIC-key or TOPIC-value, its record's name, or TOPIC-NAME.
  enum class Strategy : std::uint8_t { topic_name, record_name, topic_record_name };
  /// Whether a payload begins with the id of its schema.
  enum class Format : std::uint8_t { confluent, bare, any };
  enum class Action : std::uint8_t { refuse, drop, dead_letter };

  bool of_keys = false, of_values = false;
  Strategy key_strategy = Strategy::topic_name, value_strategy = Strategy::topic_name;
  Format format = Format::confluent;
  Action action = Action::refuse;

  bool any() const { return of_keys || of_values; }
  friend bool operator==(const SchemaChecks&, const SchemaChecks&) = default;
};

struct TopicSettings {
  Durability durability = Durability::sync;
  std::int64_t retention_ms = -1;
  std::int64_t retention_bytes = -1;
  CleanupPolicy cleanup_policy = CleanupPolicy::remove;
  std::int64_t tombstones_stay_ms = 24 * 3600 * 1000;  ///< after what they delete has gone
  std::int64_t min_compaction_lag_ms = 0;
  std::int64_t max_compaction_lag_ms = std::numeric_limits<std::int64_t>::max();
  std::int64_t segment_ms = 7 * 24 * 3600 * 1000;  ///< These two decide which new records compaction spares.
  std::int32_t segment_bytes = 1 << 30;
  double min_dirty_ratio = 0.5;  ///< of a log that has not been compacted yet, before it is worth while
  std::int32_t max_message_bytes = 5 << 20;
  std::int32_t min_in_sync_replicas = 1;
  TimestampType timestamp_type = TimestampType::create_time;
  /// How far a producer's timestamps may lie behind and before the broker's clock.
  std::int64_t timestamp_before_max_ms = std::numeric_limits<std::int64_t>::max();
  std::int64_t timestamp_after_max_ms = 3600 * 1000;
  std::optional<Compression> compression;  ///< nothing: whatever the producer chose
  std::int32_t gzip_level = -1, lz4_level = 9, zstd_level = 3;
  TopicStorage storage = TopicStorage::disk;
  bool remote_storage = false, remote_copy_disabled = false, remote_delete_on_disable = false;
  std::int64_t local_retention_ms = -2, local_retention_bytes = -2;  ///< -2: as much as all
  std::string store = {};                                            ///< empty: the first of `tier.stores`
  SchemaChecks schemas = {};
  std::string mirror = {};  ///< While this names a mirror, only that mirror may append.

  /// Its records are to be in an object store.
  bool is_tiered() const { return remote_storage || storage == TopicStorage::object; }
  /// Old records go as retention says.
  bool deletes_old() const { return cleanup_policy != CleanupPolicy::keep && cleanup_policy != CleanupPolicy::compact; }
  /// Of each key the newest record stays.
  bool compacts() const { return cleanup_policy >= CleanupPolicy::compact; }
  /// For `compression`; nothing is the codec's own default.
  std::optional<int> compression_level() const {
    if (compression == Compression::gzip && gzip_level != -1) return gzip_level;
    if (compression == Compression::lz4) return lz4_level;
    if (compression == Compression::zstd) return zstd_level;
    return std::nullopt;
  }
  friend bool operator==(const TopicSettings&, const TopicSettings&) = default;
};

/// Kafka name -> text, for what was set by whoever created or altered the topic.
using TopicConfig = std::map<std::string, std::string>;

/// The text that is stored for a value, which is how Kafka writes it; the error is a sentence for the user.
Result<std::string, std::string> normalize_topic_config(std::string_view name, std::string_view text);
/// What is wrong between settings that are right each by itself, for who changes them; nothing, or a sentence. (Not a
/// matter of parse_topic_config: a topic must not become unreadable because the cluster's defaults changed.)
std::string topic_config_conflict(const TopicConfig& config, const TopicConfig& cluster_defaults = {});

/// Values of `config` over the cluster's defaults (named as a topic's settings are) over the node's; the error is a
/// sentence for the user that names the key.
Result<TopicSettings, std::string> parse_topic_config(const TopicConfig& config, const TopicDefaults& defaults,
                                                      const TopicConfig& cluster_defaults = {});

/// One name that a topic's configuration may hold.
struct TopicConfigInfo {
  using Type = ConfigType;
  std::string_view name;
  Type type;
  std::string_view takes;         ///< for the reference page and for messages
  std::string_view default_text;  ///< for the reference page
  std::string_view text;
};
std::span<const TopicConfigInfo> topic_config_table();
/// What Kafka calls the broker's default for this setting of a topic ("log.retention.ms"); the reverse.
std::string_view broker_name_of(std::string_view topic_config);
std::optional<std::string_view> topic_name_of(std::string_view broker_config);

/// Every name with the value that holds, for CreateTopics' and DescribeConfigs' answers. Texts are as they are stored.
struct TopicConfigEntry {
  /// A place that says something about the value, under the name that the setting has there.
  struct Origin {
    std::string_view name;
    std::string value;
    ConfigSource source;
  };
  const TopicConfigInfo* info = nullptr;
  std::string value;
  std::vector<Origin> origins;  ///< the first one is in force, the next one would be without it, ...
  ConfigSource source() const { return origins.front().source; }
};
std::vector<TopicConfigEntry> describe_topic_config(const TopicConfig& config, const TopicDefaults& defaults,
                                                    const TopicConfig& cluster_defaults = {});

}  // namespace braid
