// Braid, Apache-2.0.
//
// What has settings in Kafka beside topics and brokers: a group, and a subscription to the metrics of clients
// (KIP-714). Either is a name and some texts, and need not be anything else: a group is set up before its first member
// comes, and its settings outlive it.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "config/topic_settings.hpp"

namespace braid {

/// Kafka's numbers; stored and replicated.
enum class ResourceKind : std::uint8_t { client_metrics = 16, group = 32 };

/// Kafka's name to text, for what was set.
using ResourceConfig = std::map<std::string, std::string, std::less<>>;

struct ResourceConfigInfo {
  struct Range {
    std::int64_t lowest = 0, highest = 0;
  };
  std::string_view name;
  ConfigType type;
  std::string_view built_in;
  std::string_view text;
  Range possible = {};  ///< of a number
  Range usual = {};     ///< what Kafka allows by default
  /// Braid's setting that holds where the resource says nothing; null when `built_in` does.
  std::int64_t (*of_broker)(const KafkaSettings&) = nullptr;
  std::string_view takes = {};  ///< of what is no number

  std::string default_text(const KafkaSettings& broker) const;
  /// What a client may ask for now. It always has the broker's own value in it.
  Range allowed(const KafkaSettings& broker) const;
};
/// By name; empty for a kind that is none.
std::span<const ResourceConfigInfo> resource_config_table(ResourceKind);
const ResourceConfigInfo* find_resource_config(ResourceKind, std::string_view name);

/// The text that is stored for a value; the error is a sentence for the user. The same on every node.
Result<std::string, std::string> normalize_resource_config(ResourceKind, std::string_view name, std::string_view text);
/// For who is about to change a group: what is wrong with `config` beside the broker's settings, or nothing. Ranges are
/// held against what is `changed` only, since they may have been wider once.
std::string group_config_conflict(const ResourceConfig& config, const ResourceConfig& changed,
                                  const KafkaSettings& broker);

/// "P1DT2H3M4.5S" of ISO 8601, as far as Java's Duration reads it; nothing for what is negative or does not fit.
std::optional<std::int64_t> parse_iso_duration_ms(std::string_view text);

/// Where a share group begins in a partition that it has never read.
struct ShareOffsetReset {
  enum class To : std::uint8_t { latest, earliest, by_duration };
  To to = To::latest;
  std::int64_t back_ms = 0;  ///< with `by_duration`: at the first record that is no older
  friend bool operator==(const ShareOffsetReset&, const ShareOffsetReset&) = default;
};

/// What a group has set for itself. Where it has not, `KafkaSettings` says, or what is noted here.
struct GroupSettings {
  std::optional<std::int64_t> consumer_session_timeout_ms, consumer_heartbeat_interval_ms;
  std::optional<std::int64_t> share_session_timeout_ms, share_heartbeat_interval_ms, share_record_lock_duration_ms;
  std::optional<std::int32_t> share_delivery_count_limit, share_max_record_locks;
  std::optional<bool> share_renew_acknowledge_enable;                                     ///< else true
  std::optional<ShareOffsetReset> share_auto_offset_reset;                                ///< else the latest
  std::optional<bool> share_read_committed;                                               ///< else false
  std::optional<std::int64_t> streams_session_timeout_ms, streams_heartbeat_interval_ms;  ///< else as for consumers
  std::optional<std::int32_t> streams_standby_replicas;                                   ///< else none
};
/// Of texts that were normalized.
GroupSettings parse_group_settings(const ResourceConfig&);

}  // namespace braid
