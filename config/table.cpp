// Braid, Apache-2.0.
#include "config/table.hpp"

#include <algorithm>
#include <limits>
#include <type_traits>
#include <utility>

#include "config/table_lists.hpp"
#include "config/table_rows.hpp"
#include "model/max_loops.hpp"

namespace braid::rows {
namespace {

template <class Field>
void add_listener(std::vector<Setting>& table, std::array<std::string_view, 5> names, Field field,
                  std::string_view port_text) {
  table.push_back(boolean(
      names[0], [field](auto& s) -> auto& { return field(s).enabled; }, "Whether this listener is enabled."));
  table.push_back(row<std::string>(
      names[1], SettingKind::ip_address, [field](auto& s) -> auto& { return field(s).bind; },
      "The local address to listen on, or `0.0.0.0` or `::` for all. If other machines can reach it, clients must "
      "authenticate (`security.authentication`)."));
  table.push_back(with_special(integer(
                                   names[2], [field](auto& s) -> auto& { return field(s).port; }, 0, 65535, port_text),
                               "off", kPortOff));
  table.push_back(
      with_special(integer(
                       names[3], [field](auto& s) -> auto& { return field(s).tls_port; }, 0, 65535,
                       "The port for TLS connections. It is open when `tls.certificate` or `tls.psk_file` is set."),
                   "off", kPortOff));
  table.push_back(boolean(
      names[4], [field](auto& s) -> auto& { return field(s).proxy_protocol; },
      "Requires a PROXY header, version 1 or 2, on each connection to these ports. The sender must be in "
      "`listeners.proxies`."));
}

void add_node(std::vector<Setting>& t) {
  t.push_back(integer("node.id", BRAID_FIELD(node_id), 0, std::numeric_limits<std::int32_t>::max(),
                      "This node's ID, which must be unique in a cluster. Kafka clients see it as the broker ID."));
  t.push_back(with_default_text(row<std::string>("node.cluster_id", SettingKind::text, BRAID_FIELD(cluster_id),
                                                 "The cluster ID that Kafka clients see."),
                                "generated at the first start"));
  t.push_back(with_special(integer("node.loops", BRAID_FIELD(loops), 1, max_loops,
                                   "The number of event loops, the threads that serve connections and partitions."),
                           "auto", 0));
  t.back().default_text = "`auto`: one per available core";
  t.push_back(with_default_text(
      row<std::string>("node.rack", SettingKind::text, BRAID_FIELD(rack),
                       "This node's rack or zone. Shard replicas and catalog voters are spread across racks."),
      "none"));
  t.push_back(
      row<std::string>("node.roles", SettingKind::text, BRAID_FIELD(roles),
                       "This node's roles in a cluster: `broker` opens the MQTT, AMQP and RocketMQ ports, `journal` "
                       "stores shards and may lead them, and `meta` votes on the catalog."));
}

void add_listeners(std::vector<Setting>& t) {
  add_listener(t,
               {"listeners.mqtt.enabled", "listeners.mqtt.bind", "listeners.mqtt.port", "listeners.mqtt.tls_port",
                "listeners.mqtt.proxy_protocol"},
               BRAID_FIELD(mqtt), "The port for MQTT clients. 0 picks a free port and logs it.");
  add_listener(t,
               {"listeners.mqtt_websocket.enabled", "listeners.mqtt_websocket.bind", "listeners.mqtt_websocket.port",
                "listeners.mqtt_websocket.tls_port", "listeners.mqtt_websocket.proxy_protocol"},
               BRAID_FIELD(mqtt_websocket),
               "A separate port for MQTT over WebSocket, at the path `/mqtt` or `/`. 0 picks a free port and logs it. "
               "The HTTP port also serves `/mqtt` while `listeners.mqtt` is enabled.");
  add_listener(t,
               {"listeners.kafka.enabled", "listeners.kafka.bind", "listeners.kafka.port", "listeners.kafka.tls_port",
                "listeners.kafka.proxy_protocol"},
               BRAID_FIELD(kafka), "The port for Kafka clients. 0 picks a free port and logs it.");
  add_listener(t,
               {"listeners.amqp.enabled", "listeners.amqp.bind", "listeners.amqp.port", "listeners.amqp.tls_port",
                "listeners.amqp.proxy_protocol"},
               BRAID_FIELD(amqp), "The port for AMQP 0-9-1 and AMQP 1.0 clients. 0 picks a free port and logs it.");
  add_listener(t,
               {"listeners.rocketmq.enabled", "listeners.rocketmq.bind", "listeners.rocketmq.port",
                "listeners.rocketmq.tls_port", "listeners.rocketmq.proxy_protocol"},
               BRAID_FIELD(rocketmq),
               "The port for RocketMQ clients, which is both their name server and their broker. RocketMQ uses 9876.");
  add_listener(
      t,
      {"listeners.http.enabled", "listeners.http.bind", "listeners.http.port", "listeners.http.tls_port",
       "listeners.http.proxy_protocol"},
      BRAID_FIELD(http),
      "The port of the admin API, which the console and the `braid` commands use. 0 picks a free port and logs it.");
  t.push_back(
      with_default_text(row<std::string>("listeners.cluster.bind", SettingKind::ip_address, BRAID_FIELD(cluster.bind),
                                         "The local address to listen on for other nodes."),
                        "the address that other nodes know it by, otherwise all"));
  t.push_back(
      integer("listeners.cluster.port", BRAID_FIELD(cluster.port), 1, 65535,
              "The port for other nodes. It is open only if seeds are set, or after `braid cluster join-token`."));
  t.push_back(more_listeners_row());
  t.push_back(row<std::string>("listeners.proxies", SettingKind::text, BRAID_FIELD(proxies),
                               "Comma-separated addresses and ranges whose PROXY headers are trusted."));
}

void add_cluster(std::vector<Setting>& t) {
  const auto text = [&t](std::string_view name, auto field, std::string_view what, std::string_view unset = "none") {
    t.push_back(with_default_text(row<std::string>(name, SettingKind::text, field, what), unset));
  };
  text("cluster.seeds", BRAID_FIELD(cluster.seeds),
       "`HOST:PORT,HOST:PORT,...`, the same on each node ([cluster.md](cluster.md)). The seeds form a cluster when all "
       "of them have answered and all are new. Any other node joins that cluster.");
  text("cluster.service", BRAID_FIELD(cluster.service),
       "On Kubernetes, instead of seeds: the DNS name of the StatefulSet's headless service.");
  t.push_back(integer("cluster.service_seeds", BRAID_FIELD(cluster.service_seeds), 1, 16,
                      "How many pods of `cluster.service` are seeds, counted from pod 0."));
  text("cluster.secret", BRAID_FIELD(cluster.secret),
       "The secret that authenticates nodes, the same on each. Anyone who knows it can join as a node and has full "
       "access. Use a long random value, preferably as `${file:PATH}`.");
  t.back().is_secret = true;
  text("cluster.join_token", BRAID_FIELD(cluster.join_token),
       "The token from `braid cluster join-token`. A new node uses it instead of seeds and a secret.");
  t.back().is_secret = true;
  t.push_back(with_default_text(
      row<std::string>(
          "cluster.advertised", SettingKind::host_port, BRAID_FIELD(cluster.advertised),
          "The address at which other nodes reach this node. It is fixed for the life of the data directory."),
      "this node's entry in the seeds, otherwise the local address that reaches the seeds"));
  text("cluster.tls.certificate", BRAID_FIELD(cluster.certificate),
       "A PEM file with this node's certificate for connections between nodes, valid for both server and client use. "
       "It replaces the secret.",
       "issued and renewed by the cluster");
  text("cluster.tls.key", BRAID_FIELD(cluster.key), "A PEM file with the private key of `cluster.tls.certificate`.");
  text("cluster.tls.ca", BRAID_FIELD(cluster.ca),
       "A PEM file with the CA of the nodes' certificates. Anyone with a certificate from this CA can join as a node.");
  t.push_back(
      integer("cluster.replicas", BRAID_FIELD(cluster.replicas), 3, 7,
              "The number of replicas of each shard, limited by the number of nodes. A majority of them must be up."));
  t.push_back(size("cluster.copy_bytes_per_second", BRAID_FIELD(cluster.copy_bytes_per_second), 1 << 20, 1ll << 40,
                   "The maximum rate at which a new or returning node fetches data. It must exceed the rate at which "
                   "clients write, or the node never catches up."));
  t.push_back(with_special(
      duration("cluster.close_connections_after", BRAID_FIELD(cluster.close_connections_after_ms), second, day,
               "How long a node that cannot reach a quorum keeps its clients' connections. Then it closes "
               "them, so that the clients try another node."),
      "never", 0));
  t.push_back(
      boolean("cluster.spread_leaders", BRAID_FIELD(cluster.spreads_leaders),
              "Spreads the leaders of partitions, queues, sessions and groups across all nodes with the role journal "
              "([cluster.md](cluster.md#who-leads-a-partition)). If off, one node leads them all."));
  t.push_back(duration("cluster.spread_after", BRAID_FIELD(cluster.spread_after_ms), second, day,
                       "Retired: it has no effect."));
  t.push_back(boolean("cluster.spread_replicas", BRAID_FIELD(cluster.spreads_replicas),
                      "Spreads the replicas of shards across all nodes with the role journal "
                      "([cluster.md](cluster.md#sharing-out-what-is-stored)). If off, the same `cluster.replicas` "
                      "nodes store everything."));
  t.push_back(duration("cluster.spread_replicas_after", BRAID_FIELD(cluster.spread_replicas_after_ms), 0, 30 * day,
                       "Retired: it has no effect."));
}

void add_storage(std::vector<Setting>& t) {
  t.push_back(with_default_text(row<std::string>("storage.path", SettingKind::text, BRAID_FIELD(storage.path),
                                                 "The data directory, which holds everything that Braid stores."),
                                "`$XDG_DATA_HOME/braid`, else `~/.local/share/braid`"));
  t.push_back(size("storage.file_bytes", BRAID_FIELD(storage.file_bytes), mib, gib,
                   "The size of a journal file. When most of a file is deleted data, the rest is moved and the file is "
                   "removed. Smaller files free space sooner."));
  t.push_back(size("storage.tail_cache_bytes", BRAID_FIELD(storage.tail_cache_bytes), 0, tib,
                   "The size of each event loop's cache of recent record batches, for readers at the tail. Unread "
                   "batches are evicted after one or two `storage.checkpoint_interval`."));
  t.push_back(size("storage.page_cache_bytes_per_second", BRAID_FIELD(storage.page_cache_bytes_per_second), 0, tib,
                   "How much synced data each event loop leaves in the system's page cache; more while readers lag. "
                   "The rest is evicted, which makes heavy writes cheaper, but a backlog from that time is read from "
                   "the disk. `1TiB` leaves eviction to the system."));
  t.push_back(duration("storage.sync_interval", BRAID_FIELD(storage.sync_interval_ms), 10, hour,
                       "How often topics with durability `os` are synced in the background."));
  t.push_back(
      duration("storage.checkpoint_interval", BRAID_FIELD(storage.checkpoint_interval_ms), second, day,
               "How often the journal writes a checkpoint. A restart reads only what was written after the last one."));
  t.push_back(duration("storage.scrub_interval", BRAID_FIELD(storage.scrub_interval_ms), 0, 365 * day,
                       "In a cluster: how often the node starts a scrub, a slow read of all its data that [finds "
                       "damage](cluster.md#scrubbing) while other replicas can repair it. 0 disables scrubbing."));
  t.push_back(duration("storage.retention_check_interval", BRAID_FIELD(storage.retention_check_interval_ms), 100, day,
                       "How often retention and compaction check for work."));
  t.push_back(size("storage.compaction_memory_bytes", BRAID_FIELD(storage.compaction_memory_bytes), mib, tib,
                   "The memory that each event loop may use for the keys of the log that it compacts, at 20 bytes per "
                   "key. All loops together use at most an eighth of limits.memory_budget_bytes. A log with more new "
                   "keys takes several runs."));
  t.push_back(duration("storage.idle_partition_timeout", BRAID_FIELD(storage.idle_partition_timeout_ms), second, day,
                       "A partition that is idle for this long releases its memory until it is used again."));
}

void add_tier(std::vector<Setting>& t) {
  t.push_back(stores_row());
  t.push_back(size(
      "tier.object_bytes", BRAID_FIELD(tier.object_bytes), 64 * kib, 128 * mib,
      "Records are uploaded when this many bytes are waiting, from one partition or many. Each event loop holds two "
      "objects in memory, so objects are smaller if they would exceed an eighth of limits.memory_budget_bytes."));
  t.push_back(
      duration("tier.upload_interval", BRAID_FIELD(tier.upload_interval_ms), 100, 30 * day,
               "Records are uploaded after waiting this long at most. It limits what is lost if all disks fail."));
  t.push_back(duration("tier.gather_interval", BRAID_FIELD(tier.gather_interval_ms), 1, 10 * second,
                       "How long writes to topics with `storage=object` wait to be batched into one request."));
  t.push_back(duration("tier.describe_interval", BRAID_FIELD(tier.describe_interval_ms), 100, day,
                       "How often changed group offsets are uploaded to the object store, for `braid restore`."));
  t.push_back(duration("tier.timeout", BRAID_FIELD(tier.timeout_ms), second, hour,
                       "A request to an object store fails when it makes no progress for this long."));
  t.push_back(size("tier.cache_bytes", BRAID_FIELD(tier.cache_bytes), 0, 64 * tib,
                   "The size of the disk cache for objects. It holds data that was read twice, and read-ahead that "
                   "does not fit in memory."));
  t.push_back(size("tier.read_ahead_bytes", BRAID_FIELD(tier.read_ahead_bytes), 0, 256 * mib,
                   "How much is prefetched for a reader of old records."));
}

void add_topic_defaults(std::vector<Setting>& t) {
  t.push_back(enumeration("topic_defaults.durability", BRAID_FIELD(topic_defaults.durability), {"memory", "os", "sync"},
                          "When a write is acknowledged: `memory` never writes to the disk, `os` after it is written, "
                          "and `sync` after it is synced to the disk. A topic's `durability` overrides it."));
  t.push_back(with_special(duration("topic_defaults.retention", BRAID_FIELD(topic_defaults.retention_ms), second,
                                    36500 * day, "How long records are kept. A topic's `retention.ms` overrides it."),
                           "forever", -1));
  t.push_back(
      with_special(size("topic_defaults.retention_bytes", BRAID_FIELD(topic_defaults.retention_bytes), 0, 1024 * tib,
                        "The maximum size of each partition. A topic's `retention.bytes` overrides it."),
                   "unlimited", -1));
  t.push_back(
      size("topic_defaults.max_message_bytes", BRAID_FIELD(topic_defaults.max_message_bytes), kib, gib,
           "The maximum size of a record batch, after compression. A topic's `max.message.bytes` overrides it."));
}

void add_limits(std::vector<Setting>& t) {
  t.push_back(integer("limits.max_connections", BRAID_FIELD(limits.max_connections), 1, 100000000,
                      "The maximum number of connections, over all protocols."));
  t.push_back(
      with_special(integer("limits.max_connections_per_address", BRAID_FIELD(limits.max_connections_per_address), 1,
                           100000000, "The maximum number of connections from one address."),
                   "unlimited", 0));
  t.push_back(duration("limits.handshake_timeout", BRAID_FIELD(limits.handshake_timeout_ms), 100, hour,
                       "How long a new connection may take to send its first valid request or CONNECT. A TLS handshake "
                       "has the same time in addition."));
  t.push_back(duration("limits.idle_timeout", BRAID_FIELD(limits.idle_timeout_ms), second, 7 * day,
                       "How long a Kafka connection may be idle before it is closed."));
  t.push_back(
      size("limits.max_inflight_bytes", BRAID_FIELD(limits.max_inflight_bytes), 64 * kib, tib,
           "The limit on one connection's unanswered requests. Above it, the broker stops reading from the socket."));
  t.push_back(size("limits.max_send_buffer_bytes", BRAID_FIELD(limits.max_send_buffer_bytes), 64 * kib, tib,
                   "The limit on responses that one connection has not read. Above it, further responses wait."));
  t.push_back(duration("limits.send_timeout", BRAID_FIELD(limits.send_timeout_ms), second, 7 * day,
                       "A connection is closed when its client reads none of its pending data for this long, even if "
                       "it keeps sending. Applies to all protocols."));
  t.push_back(with_special(
      size("limits.memory_budget_bytes", BRAID_FIELD(limits.memory_budget_bytes), 16 * mib, 1024 * tib,
           "The memory budget for all clients together. `auto` is half of the machine's memory, or of the control "
           "group's limit. Idle state may use at most half of the budget, definitions (topics, queues, retained "
           "messages, offsets) a quarter, a single request an eighth, and each message cache a sixteenth."),
      "auto", 0));
  t.back().default_text = "`auto`: half of the machine's memory";
  t.push_back(with_special(size("limits.disk_free_bytes", BRAID_FIELD(limits.disk_free_bytes), mib, 1024 * tib,
                                "Publishers are blocked while the volume of `storage.path` has less free space than "
                                "this. Half as much again is reserved for deletes and restarts."),
                           "off", 0));
  t.push_back(integer("limits.tenant_share_percent", BRAID_FIELD(limits.tenant_share_percent), 1, 100,
                      "How much of each shared pool a tenant may use unless a quota says otherwise "
                      "([limits.md](limits.md#tenants-and-users)). With 100, only quotas limit tenants."));
  t.push_back(duration("limits.max_delay", BRAID_FIELD(limits.max_delay_ms), second, 3650 * day,
                       "The maximum delay that an MQTT or Kafka message may request."));
  t.push_back(size("limits.max_delayed_bytes", BRAID_FIELD(limits.max_delayed_bytes), kib, 1024 * tib,
                   "The maximum size of the delayed messages on disk that have the same delay, per tenant or Kafka "
                   "topic. Further messages are rejected."));
}

void add_rest(std::vector<Setting>& t) {
  t.push_back(routes_row());
  t.push_back(choice("log.level", BRAID_FIELD(log_level), {"trace", "debug", "info", "warn", "error", "off"},
                     "The minimum level that is logged. `braid log set` changes it until the next restart."));
  const auto text = [&t](std::string_view name, auto field, std::string_view about) {
    t.push_back(row<std::string>(name, SettingKind::text, field, about));
  };
  text("log.components", BRAID_FIELD(log_components),
       "Log levels for individual components, such as `kafka=debug,mqtt=warn`.");
  t.push_back(choice("log.format", BRAID_FIELD(log_format), {"text", "json"},
                     "The log format: plain text, or one JSON object per line."));
  t.push_back(
      with_special(duration("history.interval", BRAID_FIELD(history.interval_ms), 1000, 120'000,
                            "How often the node samples the figures for the console's charts and `/api/v1/history`."),
                   "off", 0));
  text("traces.endpoint", BRAID_FIELD(traces.endpoint),
       "The OTLP/HTTP endpoint for the spans of messages with a sampled `traceparent`, such as "
       "`http://localhost:4318/v1/traces`. Without it, tracing is off.");
  text("traces.authorization", BRAID_FIELD(traces.authorization),
       "The `Authorization` header for `traces.endpoint`. Prefer `${file:PATH}`.");
  t.back().is_secret = true;
  text("traces.ca", BRAID_FIELD(traces.collector_ca), "A PEM file with the CA certificates for `traces.endpoint`.");
  t.back().default_text = "the system's CAs";
  text("traces.service_name", BRAID_FIELD(traces.service_name), "The broker's service name in spans.");
}

/// Whoever reads one of these reads it anew each time, on its loop.
bool must_not_differ(std::string_view name) {
  constexpr std::string_view beginnings[] = {"routes",
                                             "topic_defaults.",
                                             "security.",
                                             "cluster.replicas",
                                             "cluster.copy_bytes_per_second",
                                             "cluster.spread_",
                                             "kafka.auto_create_topics",
                                             "kafka.default_partitions",
                                             "kafka.delayed_topics",
                                             "kafka.group_",
                                             "kafka.max_producers_per_partition",
                                             "kafka.offset_metadata_max_bytes",
                                             "kafka.offsets_retention",
                                             "kafka.producer_id_expiration",
                                             "kafka.share_",
                                             "kafka.transaction",
                                             "limits.tenant_share_percent",
                                             "mqtt.session_ownership",
                                             "mqtt.max_subscriptions",
                                             "mqtt.max_queued_",
                                             "mqtt.max_session_expiry_s",
                                             "mqtt.max_offline_sessions",
                                             "mqtt.auto_subscriptions",
                                             "mqtt.bans",
                                             "mqtt.events.",
                                             "mqtt.flapping.",
                                             "mqtt.rates",
                                             "mqtt.redirect",
                                             "mqtt.retained_expiry",
                                             "mqtt.rewrites",
                                             "mqtt.shared_",
                                             "mqtt.slow_after",
                                             "mqtt.topic_metrics",
                                             "tls.user_as_client_id"};
  return name != "security.admin_password" && name != "security.core_dumps" &&
         name != "security.allow_unauthenticated" &&
         std::any_of(std::begin(beginnings), std::end(beginnings), [&](auto each) { return name.starts_with(each); });
}

std::vector<Setting> make_table() {
  std::vector<Setting> table;
  for (auto add :
       {add_node, add_listeners, add_cluster, add_security, add_tls, add_storage, add_tier, add_topic_defaults,
        add_kafka, add_mqtt, add_mqtt_extensions, add_amqp, add_rocketmq, add_streams, add_mcp, add_limits, add_rest})
    add(table);
  for (Setting& setting : table) setting.is_shared = must_not_differ(setting.name);
  return table;
}

}  // namespace
}  // namespace braid::rows

namespace braid {

std::span<const Setting> settings_table() {
  static const std::vector<Setting> table = rows::make_table();
  return table;
}

const Setting* find_setting(std::string_view name) {
  const auto table = settings_table();
  const auto at =
      std::find_if(table.begin(), table.end(), [&](const Setting& setting) { return setting.name == name; });
  return at == table.end() ? nullptr : &*at;
}

bool is_setting_group(std::string_view name) {
  const auto table = settings_table();
  return std::any_of(table.begin(), table.end(), [&](const Setting& setting) {
    return setting.name.size() > name.size() && setting.name.starts_with(name) && setting.name[name.size()] == '.';
  });
}

}  // namespace braid
