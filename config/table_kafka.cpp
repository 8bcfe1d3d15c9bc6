// Braid, Apache-2.0.
//
// The rows of the table of settings below `kafka`.
#include "config/table_rows.hpp"

namespace braid::rows {

void add_kafka(std::vector<Setting>& t) {
  t.push_back(with_default_text(
      row<std::string>(
          "kafka.advertised", SettingKind::host_port, BRAID_FIELD(kafka_protocol.advertised),
          "The `host:port` that is advertised to Kafka clients. Set it if the broker is behind a proxy or NAT."),
      "the address that the client connected to; in a cluster, the listener's address or the node's cluster host"));
  t.push_back(with_default_text(
      row<std::string>("kafka.advertised_tls", SettingKind::host_port, BRAID_FIELD(kafka_protocol.advertised_tls),
                       "The `host:port` that is advertised to clients of `listeners.kafka.tls_port`. The certificate "
                       "must cover this host."),
      "the server name (SNI), otherwise the address that the client connected to; in a cluster, the node's cluster "
      "host"));
  t.push_back(boolean("kafka.auto_create_topics", BRAID_FIELD(kafka_protocol.auto_create_topics),
                      "Whether a missing topic is created when a Kafka client requests it and allows auto-creation."));
  t.push_back(integer("kafka.default_partitions", BRAID_FIELD(kafka_protocol.default_partitions), 1, 100000,
                      "The default number of partitions of a new topic."));
  t.push_back(size("kafka.max_request_bytes", BRAID_FIELD(kafka_protocol.max_request_bytes), 64 * kib, gib,
                   "The maximum size of a request. A larger request closes the connection before it is read."));
  t.push_back(size("kafka.max_fetch_bytes", BRAID_FIELD(kafka_protocol.max_fetch_bytes), 64 * kib, gib,
                   "The maximum size of a fetch response, regardless of what the client requests. The first batch is "
                   "always returned whole."));
  t.push_back(integer("kafka.max_described_partitions", BRAID_FIELD(kafka_protocol.max_described_partitions), 1,
                      1000000, "The maximum number of partitions in one page of a DescribeTopicPartitions response."));
  t.push_back(integer("kafka.offsets_partitions", BRAID_FIELD(kafka_protocol.offsets_partitions), 1, 1000,
                      "The number of partitions of the internal topics for groups, offsets and transactions. It is "
                      "fixed when each topic is created."));
  t.push_back(duration("kafka.group_initial_rebalance_delay",
                       BRAID_FIELD(kafka_protocol.group_initial_rebalance_delay_ms), 0, 5 * minute,
                       "How long a new group waits for more members before its first rebalance."));
  t.push_back(duration("kafka.group_min_session_timeout", BRAID_FIELD(kafka_protocol.group_min_session_timeout_ms), 1,
                       day, "The minimum session timeout that a group member may request."));
  t.push_back(duration("kafka.group_max_session_timeout", BRAID_FIELD(kafka_protocol.group_max_session_timeout_ms), 1,
                       day, "The maximum session timeout that a group member may request."));
  t.push_back(integer("kafka.group_max_size", BRAID_FIELD(kafka_protocol.group_max_size), 1, 1000000,
                      "The maximum number of members per group."));
  t.push_back(duration("kafka.group_consumer_session_timeout",
                       BRAID_FIELD(kafka_protocol.group_consumer_session_timeout_ms), 100, day,
                       "The session timeout of members with `group.protocol=consumer`. A member that is silent for "
                       "this long is removed."));
  t.push_back(duration("kafka.group_consumer_heartbeat_interval",
                       BRAID_FIELD(kafka_protocol.group_consumer_heartbeat_interval_ms), 10, hour,
                       "The heartbeat interval of members with `group.protocol=consumer`. It is at most a third of the "
                       "session timeout."));
  t.push_back(
      duration("kafka.group_share_session_timeout", BRAID_FIELD(kafka_protocol.group_share_session_timeout_ms), 100,
               day, "The session timeout of share group members. A member that is silent for this long is removed."));
  t.push_back(duration("kafka.group_share_heartbeat_interval",
                       BRAID_FIELD(kafka_protocol.group_share_heartbeat_interval_ms), 10, hour,
                       "The heartbeat interval of share group members."));
  t.push_back(duration("kafka.share_record_lock_duration", BRAID_FIELD(kafka_protocol.share_record_lock_duration_ms),
                       10, day,
                       "How long a record stays locked for one share group member before another may receive it."));
  t.push_back(integer("kafka.share_delivery_count_limit", BRAID_FIELD(kafka_protocol.share_delivery_count_limit), 1,
                      1000, "The maximum number of times that a record is delivered to a share group."));
  t.push_back(integer("kafka.share_max_record_locks", BRAID_FIELD(kafka_protocol.share_max_record_locks), 1, 10000,
                      "The maximum number of records that a share group may have in flight per partition."));
  t.push_back(boolean("kafka.group_settings_bounded", BRAID_FIELD(kafka_protocol.group_settings_bounded),
                      "Whether a group's own timeouts and limits must be within Kafka's default ranges. If off, the "
                      "ranges of Braid's settings apply."));
  t.push_back(duration("kafka.transaction_max_timeout", BRAID_FIELD(kafka_protocol.transaction_max_timeout_ms), 1,
                       INT32_MAX, "The maximum `transaction.timeout.ms` that a producer may request."));
  t.push_back(duration("kafka.transactional_id_expiration", BRAID_FIELD(kafka_protocol.transactional_id_expiration_ms),
                       1000, 3650 * day, "How long an idle transactional ID is remembered."));
  t.push_back(enumeration("kafka.transaction_durability", BRAID_FIELD(kafka_protocol.transaction_durability),
                          {"os", "sync"},
                          "The durability of each step of a transaction. With `os`, the step is written and survives a "
                          "broker crash, but a power failure may leave a transaction hanging or partly committed. With "
                          "`sync`, it is synced and survives a power failure."));
  t.push_back(size("kafka.offset_metadata_max_bytes", BRAID_FIELD(kafka_protocol.offset_metadata_max_bytes), 0, mib,
                   "The maximum size of the metadata of one committed offset."));
  t.push_back(duration("kafka.offsets_retention", BRAID_FIELD(kafka_protocol.offsets_retention_ms), minute, 3650 * day,
                       "How long the offsets of a group without members are kept."));
  t.push_back(duration(
      "kafka.quota_window", BRAID_FIELD(kafka_protocol.quota_window_ms), 0, hour,
      "The burst window of quotas: a client that was idle for this long may use this much of its quota at once."));
  t.push_back(duration("kafka.producer_id_expiration", BRAID_FIELD(kafka_protocol.producer_id_expiration_ms), minute,
                       3650 * day,
                       "How long an idle idempotent producer is remembered (Kafka's "
                       "`producer.id.expiration.ms`)."));
  t.push_back(integer("kafka.max_producers_per_partition", BRAID_FIELD(kafka_protocol.max_producers_per_partition), 5,
                      100000000,
                      "The maximum number of idempotent producers that a partition remembers. Above it, the longest "
                      "idle ones are forgotten."));
  t.push_back(boolean(
      "kafka.check_compressed_batches", BRAID_FIELD(kafka_protocol.check_compressed_batches),
      "Whether a compressed batch is decompressed when it is produced, and rejected if its records are corrupt. This "
      "costs more than all other work on a produce request. If off, consumers find the corruption."));
  t.push_back(
      integer("kafka.fetch_session_slots", BRAID_FIELD(kafka_protocol.fetch_session_slots), 0, 10000000,
              "The maximum number of cached fetch sessions (Kafka's `max.incremental.fetch.session.cache.slots`). A "
              "consumer without a session sends all its partitions with every fetch."));
  t.push_back(integer("kafka.fetch_session_partitions", BRAID_FIELD(kafka_protocol.fetch_session_partitions), 0,
                      100000000,
                      "The maximum number of partitions in all fetch sessions together. Each takes about 150 bytes."));
  t.push_back(duration("kafka.fetch_session_idle_timeout", BRAID_FIELD(kafka_protocol.fetch_session_idle_ms), 0, day,
                       "How long a fetch session must be idle before it can be evicted for another (Kafka's "
                       "`min.incremental.fetch.session.eviction.ms`)."));
  t.push_back(with_default_text(
      row<std::string>("kafka.delayed_topics", SettingKind::text, BRAID_FIELD(kafka_protocol.delayed_topics),
                       "Comma-separated topics, or `*` for all, in which a record is delayed by the milliseconds in "
                       "its header `braid.delay` ([mqtt.md](mqtt.md#delayed-messages))."),
      "none"));
}

}  // namespace braid::rows
