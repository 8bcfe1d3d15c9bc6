// Braid, Apache-2.0.
//
// The rows of the table of settings below `kafka`.
#include "config/table_rows.hpp"

namespace braid::rows {

void add_kafka(std::vector<Setting>& t) {
  t.push_back(with_default_text(
      row<std::string>("kafka.advertised", SettingKind::host_port, BRAID_FIELD(kafka_protocol.advertised),
                       "The `host:port` that metadata gives to Kafka clients, for those behind a proxy or NAT."),
      "the address that the client dialled; in a cluster the listener's, or the node's host there"));
  t.push_back(with_default_text(
      row<std::string>("kafka.advertised_tls", SettingKind::host_port, BRAID_FIELD(kafka_protocol.advertised_tls),
                       "The same for clients of `listeners.kafka.tls_port`; the certificate has to have this host."),
      "the name (SNI) or else the address that the client dialled; in a cluster the node's host there"));
  t.push_back(boolean("kafka.auto_create_topics", BRAID_FIELD(kafka_protocol.auto_create_topics),
                      "Whether a topic that a Kafka client asks for is created when the client allows it."));
  t.push_back(integer("kafka.default_partitions", BRAID_FIELD(kafka_protocol.default_partitions), 1, 100000,
                      "Partitions of a topic that is created without a number."));
  t.push_back(size("kafka.max_request_bytes", BRAID_FIELD(kafka_protocol.max_request_bytes), 64 * kib, gib,
                   "The largest request; a larger one closes the connection before it is read."));
  t.push_back(size("kafka.max_fetch_bytes", BRAID_FIELD(kafka_protocol.max_fetch_bytes), 64 * kib, gib,
                   "The most that one fetch answers with, whatever the client asks; the first batch is always whole."));
  t.push_back(integer("kafka.max_described_partitions", BRAID_FIELD(kafka_protocol.max_described_partitions), 1,
                      1000000, "Partitions in one page of the answer to DescribeTopicPartitions."));
  t.push_back(integer("kafka.offsets_partitions", BRAID_FIELD(kafka_protocol.offsets_partitions), 1, 1000,
                      "Partitions of the internal topics that keep groups and offsets, and transactions. Fixed when "
                      "each is made."));
  t.push_back(duration("kafka.group_initial_rebalance_delay",
                       BRAID_FIELD(kafka_protocol.group_initial_rebalance_delay_ms), 0, 5 * minute,
                       "How long a new group waits for more members before its first rebalance."));
  t.push_back(duration("kafka.group_min_session_timeout", BRAID_FIELD(kafka_protocol.group_min_session_timeout_ms), 1,
                       day, "The shortest session timeout that a group's member may ask for."));
  t.push_back(duration("kafka.group_max_session_timeout", BRAID_FIELD(kafka_protocol.group_max_session_timeout_ms), 1,
                       day, "The longest session timeout that a group's member may ask for."));
  t.push_back(
      integer("kafka.group_max_size", BRAID_FIELD(kafka_protocol.group_max_size), 1, 1000000, "Members of one group."));
  t.push_back(duration("kafka.group_consumer_session_timeout",
                       BRAID_FIELD(kafka_protocol.group_consumer_session_timeout_ms), 100, day,
                       "A member with `group.protocol=consumer` that says nothing for so long is out of its group."));
  t.push_back(duration("kafka.group_consumer_heartbeat_interval",
                       BRAID_FIELD(kafka_protocol.group_consumer_heartbeat_interval_ms), 10, hour,
                       "How often such a member is told to ask for its partitions; three times in a session at "
                       "least."));
  t.push_back(duration("kafka.group_share_session_timeout", BRAID_FIELD(kafka_protocol.group_share_session_timeout_ms),
                       100, day, "A member of a share group that says nothing for so long is out of it."));
  t.push_back(duration("kafka.group_share_heartbeat_interval",
                       BRAID_FIELD(kafka_protocol.group_share_heartbeat_interval_ms), 10, hour,
                       "How often such a member is told to ask for its partitions."));
  t.push_back(duration("kafka.share_record_lock_duration", BRAID_FIELD(kafka_protocol.share_record_lock_duration_ms),
                       10, day,
                       "How long a member of a share group has a record to itself before another may get it."));
  t.push_back(integer("kafka.share_delivery_count_limit", BRAID_FIELD(kafka_protocol.share_delivery_count_limit), 1,
                      1000, "How often a share group is given a record that nobody accepts."));
  t.push_back(integer("kafka.share_max_record_locks", BRAID_FIELD(kafka_protocol.share_max_record_locks), 1, 10000,
                      "Records of one partition that a share group may have in flight."));
  t.push_back(boolean("kafka.group_settings_bounded", BRAID_FIELD(kafka_protocol.group_settings_bounded),
                      "Whether the times and counts that a group sets for itself have to be in the range that Kafka "
                      "allows by default; else they may be whatever the settings here may be."));
  t.push_back(duration("kafka.transaction_max_timeout", BRAID_FIELD(kafka_protocol.transaction_max_timeout_ms), 1,
                       24 * day, "The longest `transaction.timeout.ms` that a producer may ask for."));
  t.push_back(duration("kafka.transactional_id_expiration", BRAID_FIELD(kafka_protocol.transactional_id_expiration_ms),
                       1000, 3650 * day, "How long a transactional id without a transaction is remembered."));
  t.push_back(enumeration(
      "kafka.transaction_durability", BRAID_FIELD(kafka_protocol.transaction_durability), {"os", "sync"},
      "What holds of each step of a transaction before the next: `os` it is written, and survives the broker; `sync` "
      "it is synced, and survives the power, after which with `os` a transaction may hang or be half committed."));
  t.push_back(size("kafka.offset_metadata_max_bytes", BRAID_FIELD(kafka_protocol.offset_metadata_max_bytes), 0, mib,
                   "What a client may attach to one committed offset."));
  t.push_back(duration("kafka.offsets_retention", BRAID_FIELD(kafka_protocol.offsets_retention_ms), minute, 3650 * day,
                       "How long the offsets of a group without members are kept."));
  t.push_back(duration("kafka.quota_window", BRAID_FIELD(kafka_protocol.quota_window_ms), 0, hour,
                       "A client that was quiet for so long may use up so much of its rate at once."));
  t.push_back(duration("kafka.producer_id_expiration", BRAID_FIELD(kafka_protocol.producer_id_expiration_ms), minute,
                       3650 * day,
                       "How long an idle idempotent producer is remembered (Kafka's "
                       "`producer.id.expiration.ms`)."));
  t.push_back(integer("kafka.max_producers_per_partition", BRAID_FIELD(kafka_protocol.max_producers_per_partition), 5,
                      100000000,
                      "Idempotent producers that a partition remembers; beyond it the ones idle longest are "
                      "forgotten."));
  t.push_back(boolean("kafka.check_compressed_batches", BRAID_FIELD(kafka_protocol.check_compressed_batches),
                      "Whether a compressed batch is inflated when it is produced, and refused when its records are "
                      "damaged. Costs more than all other work on a produce; without it consumers find the damage."));
  t.push_back(integer("kafka.fetch_session_slots", BRAID_FIELD(kafka_protocol.fetch_session_slots), 0, 10000000,
                      "Fetch sessions that are kept (Kafka's `max.incremental.fetch.session.cache.slots`); consumers "
                      "without one send all their partitions with every fetch."));
  t.push_back(integer("kafka.fetch_session_partitions", BRAID_FIELD(kafka_protocol.fetch_session_partitions), 0,
                      100000000, "Partitions of all fetch sessions together, at about 150 bytes each."));
  t.push_back(duration("kafka.fetch_session_idle_timeout", BRAID_FIELD(kafka_protocol.fetch_session_idle_ms), 0, day,
                       "How long a fetch session keeps its slot without a fetch when others want it (Kafka's "
                       "`min.incremental.fetch.session.eviction.ms`)."));
  t.push_back(with_default_text(
      row<std::string>("kafka.delayed_topics", SettingKind::text, BRAID_FIELD(kafka_protocol.delayed_topics),
                       "Topics, with commas between them or `*` for all, in which a record waits as many milliseconds "
                       "as its header `braid.delay` says ([mqtt.md](mqtt.md#delayed-messages))."),
      "none"));
}

}  // namespace braid::rows
