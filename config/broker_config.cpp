// Braid, Apache-2.0.
#include "config/broker_config.hpp"

#include <algorithm>
#include <array>
#include <limits>

#include "config/address.hpp"
#include "config/ports.hpp"
#include "config/table.hpp"

namespace braid {
namespace {

constexpr std::int64_t minute_ms = 60'000;

template <class Number>
std::string number(Number value) {
  return std::to_string(value);
}
/// Kafka has int32 where we have more.
std::string clamped(std::uint64_t value) {
  return std::to_string(std::min<std::uint64_t>(value, std::numeric_limits<std::int32_t>::max()));
}
void append_listener(std::string& list, std::string_view name, const std::string& address) {
  if (!address.empty()) list.append(list.empty() ? "" : ",").append(name).append("://").append(address);
}
std::string bound_listeners(const Settings& settings) {
  std::string list;
  for (const ListenerPort port : ports_of(settings.kafka, settings.tls))
    append_listener(list, port.encrypted ? "SSL" : "PLAINTEXT", HostPort{settings.kafka.bind, port.number}.text());
  for (const NamedListener& it : settings.more_listeners)
    if (it.protocol == ListenerProtocol::kafka)
      append_listener(list, it.name, HostPort{it.bind, static_cast<std::uint16_t>(it.port)}.text());
  return list;
}
std::string advertised_listeners(const Settings& settings) {
  std::string list;
  append_listener(list, "PLAINTEXT", settings.kafka_protocol.advertised);
  append_listener(list, "SSL", settings.kafka_protocol.advertised_tls);
  for (const NamedListener& it : settings.more_listeners) append_listener(list, it.name, it.advertised);
  return list;
}

std::string replication_factor(const Settings& settings) {
  return number(settings.cluster.seeks_cluster() ? settings.cluster.replicas : 1);
}

// By name.
constexpr std::array broker_configs{
    BrokerConfigInfo{"advertised.listeners", ConfigType::text, "kafka.advertised", {}, advertised_listeners},
    BrokerConfigInfo{
        "auto.create.topics.enable",
        ConfigType::boolean,
        "kafka.auto_create_topics",
        {},
        [](const Settings& s) { return std::string(s.kafka_protocol.auto_create_topics ? "true" : "false"); }},
    BrokerConfigInfo{
        "broker.id", ConfigType::int32, "node.id", {}, [](const Settings& s) { return number(s.node_id); }},
    BrokerConfigInfo{"connections.max.idle.ms",
                     ConfigType::int64,
                     "limits.idle_timeout",
                     {},
                     [](const Settings& s) { return number(s.limits.idle_timeout_ms); }},
    BrokerConfigInfo{"default.replication.factor",
                     ConfigType::int32,
                     {},
                     "Replication is set for the whole cluster. The Metadata response shows the actual replicas.",
                     replication_factor},
    BrokerConfigInfo{"delete.topic.enable",
                     ConfigType::boolean,
                     {},
                     "Topics can be deleted.",
                     [](const Settings&) { return std::string("true"); }},
    BrokerConfigInfo{"fetch.max.bytes",
                     ConfigType::int32,
                     "kafka.max_fetch_bytes",
                     {},
                     [](const Settings& s) { return clamped(s.kafka_protocol.max_fetch_bytes); }},
    BrokerConfigInfo{"group.consumer.heartbeat.interval.ms",
                     ConfigType::int32,
                     "kafka.group_consumer_heartbeat_interval",
                     {},
                     [](const Settings& s) {
                       return clamped(
                           static_cast<std::uint64_t>(s.kafka_protocol.group_consumer_heartbeat_interval_ms));
                     }},
    BrokerConfigInfo{"group.consumer.session.timeout.ms",
                     ConfigType::int32,
                     "kafka.group_consumer_session_timeout",
                     {},
                     [](const Settings& s) {
                       return clamped(static_cast<std::uint64_t>(s.kafka_protocol.group_consumer_session_timeout_ms));
                     }},
    BrokerConfigInfo{"group.initial.rebalance.delay.ms",
                     ConfigType::int32,
                     "kafka.group_initial_rebalance_delay",
                     {},
                     [](const Settings& s) { return number(s.kafka_protocol.group_initial_rebalance_delay_ms); }},
    BrokerConfigInfo{"group.max.session.timeout.ms",
                     ConfigType::int32,
                     "kafka.group_max_session_timeout",
                     {},
                     [](const Settings& s) { return number(s.kafka_protocol.group_max_session_timeout_ms); }},
    BrokerConfigInfo{"group.max.size",
                     ConfigType::int32,
                     "kafka.group_max_size",
                     {},
                     [](const Settings& s) { return number(s.kafka_protocol.group_max_size); }},
    BrokerConfigInfo{"group.min.session.timeout.ms",
                     ConfigType::int32,
                     "kafka.group_min_session_timeout",
                     {},
                     [](const Settings& s) { return number(s.kafka_protocol.group_min_session_timeout_ms); }},
    BrokerConfigInfo{"group.share.delivery.count.limit",
                     ConfigType::int32,
                     "kafka.share_delivery_count_limit",
                     {},
                     [](const Settings& s) { return number(s.kafka_protocol.share_delivery_count_limit); }},
    BrokerConfigInfo{"group.share.heartbeat.interval.ms",
                     ConfigType::int32,
                     "kafka.group_share_heartbeat_interval",
                     {},
                     [](const Settings& s) { return number(s.kafka_protocol.group_share_heartbeat_interval_ms); }},
    BrokerConfigInfo{"group.share.partition.max.record.locks",
                     ConfigType::int32,
                     "kafka.share_max_record_locks",
                     {},
                     [](const Settings& s) { return number(s.kafka_protocol.share_max_record_locks); }},
    BrokerConfigInfo{"group.share.record.lock.duration.ms",
                     ConfigType::int32,
                     "kafka.share_record_lock_duration",
                     {},
                     [](const Settings& s) { return number(s.kafka_protocol.share_record_lock_duration_ms); }},
    BrokerConfigInfo{"group.share.session.timeout.ms",
                     ConfigType::int32,
                     "kafka.group_share_session_timeout",
                     {},
                     [](const Settings& s) { return number(s.kafka_protocol.group_share_session_timeout_ms); }},
    BrokerConfigInfo{"listeners", ConfigType::list, "listeners.kafka.port", {}, bound_listeners},
    BrokerConfigInfo{
        "log.dirs", ConfigType::text, "storage.path", {}, [](const Settings& s) { return s.storage.path; }},
    BrokerConfigInfo{"log.retention.check.interval.ms",
                     ConfigType::int64,
                     "storage.retention_check_interval",
                     {},
                     [](const Settings& s) { return number(s.storage.retention_check_interval_ms); }},
    BrokerConfigInfo{"max.connections",
                     ConfigType::int32,
                     "limits.max_connections",
                     {},
                     [](const Settings& s) { return clamped(s.limits.max_connections); }},
    BrokerConfigInfo{"max.connections.per.ip",
                     ConfigType::int32,
                     "limits.max_connections_per_address",
                     {},
                     [](const Settings& s) {
                       const auto limit = s.limits.max_connections_per_address;
                       return clamped(limit == 0 ? std::numeric_limits<std::int32_t>::max() : limit);
                     }},
    BrokerConfigInfo{"max.request.partition.size.limit",
                     ConfigType::int32,
                     "kafka.max_described_partitions",
                     {},
                     [](const Settings& s) { return number(s.kafka_protocol.max_described_partitions); }},
    BrokerConfigInfo{"node.id", ConfigType::int32, "node.id", {}, [](const Settings& s) { return number(s.node_id); }},
    BrokerConfigInfo{"num.partitions",
                     ConfigType::int32,
                     "kafka.default_partitions",
                     {},
                     [](const Settings& s) { return number(s.kafka_protocol.default_partitions); }},
    BrokerConfigInfo{"offset.metadata.max.bytes",
                     ConfigType::int32,
                     "kafka.offset_metadata_max_bytes",
                     {},
                     [](const Settings& s) { return clamped(s.kafka_protocol.offset_metadata_max_bytes); }},
    BrokerConfigInfo{"offsets.retention.minutes",
                     ConfigType::int32,
                     "kafka.offsets_retention",
                     {},
                     [](const Settings& s) { return number(s.kafka_protocol.offsets_retention_ms / minute_ms); }},
    BrokerConfigInfo{"offsets.topic.num.partitions",
                     ConfigType::int32,
                     "kafka.offsets_partitions",
                     {},
                     [](const Settings& s) { return number(s.kafka_protocol.offsets_partitions); }},
    BrokerConfigInfo{"offsets.topic.replication.factor",
                     ConfigType::int16,
                     {},
                     "Replication is set for the whole cluster. The Metadata response shows the actual replicas.",
                     replication_factor},
    BrokerConfigInfo{"producer.id.expiration.ms",
                     ConfigType::int32,
                     "kafka.producer_id_expiration",
                     {},
                     [](const Settings& s) {
                       return clamped(static_cast<std::uint64_t>(s.kafka_protocol.producer_id_expiration_ms));
                     }},
    BrokerConfigInfo{"socket.request.max.bytes",
                     ConfigType::int32,
                     "kafka.max_request_bytes",
                     {},
                     [](const Settings& s) { return clamped(s.kafka_protocol.max_request_bytes); }},
    BrokerConfigInfo{"transaction.max.timeout.ms",
                     ConfigType::int32,
                     "kafka.transaction_max_timeout",
                     {},
                     [](const Settings& s) {
                       return clamped(static_cast<std::uint64_t>(s.kafka_protocol.transaction_max_timeout_ms));
                     }},
    BrokerConfigInfo{"transactional.id.expiration.ms",
                     ConfigType::int32,
                     "kafka.transactional_id_expiration",
                     {},
                     [](const Settings& s) {
                       return clamped(static_cast<std::uint64_t>(s.kafka_protocol.transactional_id_expiration_ms));
                     }},
};

}  // namespace

std::span<const BrokerConfigInfo> broker_config_table() {
  return broker_configs;
}

std::string broker_config_text(const BrokerConfigInfo& info) {
  const Setting* setting = info.setting.empty() ? nullptr : find_setting(info.setting);
  if (!setting) return std::string(info.text);
  return std::string(setting->text) + " Corresponds to the node setting " + std::string(setting->name) + ".";
}

}  // namespace braid
