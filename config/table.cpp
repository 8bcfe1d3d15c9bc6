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
      names[0], [field](auto& s) -> auto& { return field(s).enabled; }, "Whether this listener is started."));
  table.push_back(row<std::string>(
      names[1], SettingKind::ip_address, [field](auto& s) -> auto& { return field(s).bind; },
      "The address of this machine to listen on; `0.0.0.0` or `::` for all of them. With an address that other "
      "machines reach, clients have to log in (`security.authentication`)."));
  table.push_back(with_special(integer(
                                   names[2], [field](auto& s) -> auto& { return field(s).port; }, 0, 65535, port_text),
                               "off", kPortOff));
  table.push_back(with_special(integer(
                                   names[3], [field](auto& s) -> auto& { return field(s).tls_port; }, 0, 65535,
                                   "The same over TLS; open when `tls.certificate` or `tls.psk_file` is set."),
                               "off", kPortOff));
  table.push_back(boolean(
      names[4], [field](auto& s) -> auto& { return field(s).proxy_protocol; },
      "Each connection to these ports begins with a PROXY header, version 1 or 2, from one of `listeners.proxies`."));
}

void add_node(std::vector<Setting>& t) {
  t.push_back(integer("node.id", BRAID_FIELD(node_id), 0, std::numeric_limits<std::int32_t>::max(),
                      "This node's number, another on each node of a cluster. Kafka clients see it as the broker id."));
  t.push_back(with_default_text(row<std::string>("node.cluster_id", SettingKind::text, BRAID_FIELD(cluster_id),
                                                 "The name that Kafka clients see as the cluster id."),
                                "made at the first start and kept"));
  t.push_back(with_special(integer("node.loops", BRAID_FIELD(loops), 1, max_loops,
                                   "Event loops: threads that carry connections and partitions."),
                           "auto", 0));
  t.back().default_text = "`auto`: one per core that it may run on";
  t.push_back(with_default_text(
      row<std::string>("node.rack", SettingKind::text, BRAID_FIELD(rack),
                       "Its rack or zone. The shards' replicas and the catalog's voters are spread over them."),
      "none"));
  t.push_back(row<std::string>("node.roles", SettingKind::text, BRAID_FIELD(roles),
                               "What it does in a cluster: `broker` has ports for MQTT and AMQP, `journal` keeps the "
                               "shards and may lead them, `meta` votes on the catalog."));
}

void add_listeners(std::vector<Setting>& t) {
  add_listener(t,
               {"listeners.mqtt.enabled", "listeners.mqtt.bind", "listeners.mqtt.port", "listeners.mqtt.tls_port",
                "listeners.mqtt.proxy_protocol"},
               BRAID_FIELD(mqtt), "The port for MQTT clients; 0 takes any free one and logs it.");
  add_listener(
      t,
      {"listeners.mqtt_websocket.enabled", "listeners.mqtt_websocket.bind", "listeners.mqtt_websocket.port",
       "listeners.mqtt_websocket.tls_port", "listeners.mqtt_websocket.proxy_protocol"},
      BRAID_FIELD(mqtt_websocket),
      "A port of its own for MQTT over WebSocket, path `/mqtt` or `/`; 0 takes any free one and logs it. The HTTP "
      "port has it at `/mqtt` anyway, as long as `listeners.mqtt` is enabled.");
  add_listener(t,
               {"listeners.kafka.enabled", "listeners.kafka.bind", "listeners.kafka.port", "listeners.kafka.tls_port",
                "listeners.kafka.proxy_protocol"},
               BRAID_FIELD(kafka), "The port for Kafka clients; 0 takes any free one and logs it.");
  add_listener(t,
               {"listeners.amqp.enabled", "listeners.amqp.bind", "listeners.amqp.port", "listeners.amqp.tls_port",
                "listeners.amqp.proxy_protocol"},
               BRAID_FIELD(amqp), "The port for clients of AMQP 0-9-1 and 1.0; 0 takes any free one and logs it.");
  add_listener(t,
               {"listeners.http.enabled", "listeners.http.bind", "listeners.http.port", "listeners.http.tls_port",
                "listeners.http.proxy_protocol"},
               BRAID_FIELD(http),
               "The port of the admin API, which `braid topic` uses; 0 takes any free one and logs it.");
  t.push_back(
      with_default_text(row<std::string>("listeners.cluster.bind", SettingKind::ip_address, BRAID_FIELD(cluster.bind),
                                         "The address of this machine to listen on for other nodes."),
                        "the one that they know it by, else all"));
  t.push_back(integer("listeners.cluster.port", BRAID_FIELD(cluster.port), 1, 65535,
                      "The port for other nodes; open only with seeds, or after `braid cluster join-token`."));
  t.push_back(more_listeners_row());
  t.push_back(row<std::string>("listeners.proxies", SettingKind::text, BRAID_FIELD(proxies),
                               "Addresses and ranges, with commas between them, whose PROXY headers are believed."));
}

void add_cluster(std::vector<Setting>& t) {
  const auto text = [&t](std::string_view name, auto field, std::string_view what, std::string_view unset = "none") {
    t.push_back(with_default_text(row<std::string>(name, SettingKind::text, field, what), unset));
  };
  text("cluster.seeds", BRAID_FIELD(cluster.seeds),
       "`HOST:PORT,HOST:PORT,...`, the same on each node ([cluster.md](cluster.md)). They form a cluster when all have "
       "answered and all are new; any other node joins it.");
  text("cluster.service", BRAID_FIELD(cluster.service),
       "On Kubernetes, in place of seeds: the DNS name of the StatefulSet's headless service.");
  t.push_back(integer("cluster.service_seeds", BRAID_FIELD(cluster.service_seeds), 1, 16,
                      "So many of its pods, from number 0 on, are the seeds."));
  text("cluster.secret", BRAID_FIELD(cluster.secret),
       "Who knows it can be a node, and so do anything. The same on each; long and random, best given as "
       "`${file:PATH}`.");
  t.back().is_secret = true;
  text("cluster.join_token", BRAID_FIELD(cluster.join_token),
       "What `braid cluster join-token` has printed: for a new node, in place of seeds and secret.");
  t.back().is_secret = true;
  t.push_back(with_default_text(
      row<std::string>("cluster.advertised", SettingKind::host_port, BRAID_FIELD(cluster.advertised),
                       "Where the other nodes reach this one. It stays for the life of the data directory."),
      "the seed that is this node, else its address towards the seeds"));
  text("cluster.tls.certificate", BRAID_FIELD(cluster.certificate),
       "A PEM file with this node's certificate towards other nodes, fit for server and client; in place of a secret.",
       "made and renewed by the cluster");
  text("cluster.tls.key", BRAID_FIELD(cluster.key), "A PEM file with its key.");
  text("cluster.tls.ca", BRAID_FIELD(cluster.ca),
       "A PEM file with the authority of the nodes' certificates. Whoever has one of it can be a node.");
  t.push_back(integer("cluster.replicas", BRAID_FIELD(cluster.replicas), 3, 7,
                      "So many nodes keep each shard, or as many as there are. A majority of them has to be up."));
  t.back().since_version = 3;
  t.push_back(size("cluster.copy_bytes_per_second", BRAID_FIELD(cluster.copy_bytes_per_second), 1 << 20, 1ll << 40,
                   "What a node that is new, or was away, fetches at most. More than clients write, or it never "
                   "catches up."));
  t.back().since_version = 3;
  t.push_back(boolean("cluster.spread_leaders", BRAID_FIELD(cluster.spreads_leaders),
                      "Partitions that only Kafka's clients use are led by all nodes that have the role journal "
                      "([cluster.md](cluster.md#who-leads-a-partition)). Off, the data node leads all."));
  t.back().since_version = 8;
  t.push_back(duration("cluster.spread_after", BRAID_FIELD(cluster.spread_after_ms), second, day,
                       "The data node keeps a partition for so long after MQTT, AMQP, a transaction or a share group "
                       "has used it."));
  t.back().since_version = 8;
  t.push_back(boolean("cluster.spread_replicas", BRAID_FIELD(cluster.spreads_replicas),
                      "Partitions that only Kafka's clients use are also stored by all nodes, a share on each. Any "
                      "other use waits for a copy then: read [cluster.md](cluster.md#sharing-out-what-is-stored)."));
  t.back().since_version = 12;
  t.push_back(duration("cluster.spread_replicas_after", BRAID_FIELD(cluster.spread_replicas_after_ms), 0, 30 * day,
                       "Their replicas move when the data node has not needed them for so long."));
  t.back().since_version = 12;
}

void add_storage(std::vector<Setting>& t) {
  t.push_back(with_default_text(row<std::string>("storage.path", SettingKind::text, BRAID_FIELD(storage.path),
                                                 "The data directory: everything that Braid keeps is in it."),
                                "`$XDG_DATA_HOME/braid`, else `~/.local/share/braid`"));
  t.push_back(size("storage.file_bytes", BRAID_FIELD(storage.file_bytes), mib, gib,
                   "Size of a journal file. What lives in one that is mostly dead moves on, so that it can go: smaller "
                   "files give space back sooner."));
  t.push_back(size("storage.tail_cache_bytes", BRAID_FIELD(storage.tail_cache_bytes), 0, tib,
                   "Recent record batches that each event loop keeps in memory for readers at the tail. Those that "
                   "nobody reads go after one or two `storage.checkpoint_interval`."));
  t.push_back(size("storage.page_cache_bytes_per_second", BRAID_FIELD(storage.page_cache_bytes_per_second), 0, tib,
                   "So much of what each event loop syncs stays in the system's page cache, and more while readers are "
                   "behind the tail. The rest is given back, which makes heavy writes cheaper; a backlog that grew "
                   "meanwhile is read from the disk. `1TiB` leaves all to the system."));
  t.push_back(duration("storage.sync_interval", BRAID_FIELD(storage.sync_interval_ms), 10, hour,
                       "How often topics of durability `os` are synced in the background."));
  t.push_back(duration("storage.checkpoint_interval", BRAID_FIELD(storage.checkpoint_interval_ms), second, day,
                       "How often the journal's state is saved; a restart reads what came after it."));
  t.push_back(duration("storage.scrub_interval", BRAID_FIELD(storage.scrub_interval_ms), 0, 365 * day,
                       "In a cluster: how often the node begins a slow reading of all that it stores, to "
                       "[find damage](cluster.md#scrubbing) while others can repair it. 0: none."));
  t.push_back(duration("storage.retention_check_interval", BRAID_FIELD(storage.retention_check_interval_ms), 100, day,
                       "How often retention looks for records to drop, and compaction for logs that are worth it."));
  t.push_back(size("storage.compaction_memory_bytes", BRAID_FIELD(storage.compaction_memory_bytes), mib, tib,
                   "What each event loop may take for the keys of the one log that it compacts, 20 bytes each; all "
                   "loops together take an eighth of limits.memory_budget_bytes at most. A log with more new keys "
                   "takes several runs."));
  t.push_back(duration("storage.idle_partition_timeout", BRAID_FIELD(storage.idle_partition_timeout_ms), second, day,
                       "A partition without work for so long gives its memory back until it is used again."));
}

void add_tier(std::vector<Setting>& t) {
  t.push_back(stores_row());
  t.push_back(size(
      "tier.object_bytes", BRAID_FIELD(tier.object_bytes), 64 * kib, 128 * mib,
      "Records are uploaded when so many wait, of one partition or many. Each event loop holds two objects in memory, "
      "so they are smaller where that would be more than an eighth of limits.memory_budget_bytes."));
  t.push_back(duration("tier.upload_interval", BRAID_FIELD(tier.upload_interval_ms), 100, 30 * day,
                       "Or when they have waited so long: the most that is lost with all disks."));
  t.push_back(duration("tier.gather_interval", BRAID_FIELD(tier.gather_interval_ms), 1, 10 * second,
                       "How long writes to topics with `storage=object` wait for others, to share a request."));
  t.push_back(duration("tier.describe_interval", BRAID_FIELD(tier.describe_interval_ms), 100, day,
                       "How often groups' offsets go to the store, if they have changed, for `braid restore`."));
  t.push_back(duration("tier.timeout", BRAID_FIELD(tier.timeout_ms), second, hour,
                       "A request to a store that makes no progress for so long has failed."));
  t.push_back(size(
      "tier.cache_bytes", BRAID_FIELD(tier.cache_bytes), 0, 64 * tib,
      "What is kept on the disk of objects: what was read twice, or ahead of more readers than memory has room for."));
  t.push_back(size("tier.read_ahead_bytes", BRAID_FIELD(tier.read_ahead_bytes), 0, 256 * mib,
                   "How much is fetched ahead of a reader of old records."));
}

void add_topic_defaults(std::vector<Setting>& t) {
  t.push_back(enumeration("topic_defaults.durability", BRAID_FIELD(topic_defaults.durability), {"memory", "os", "sync"},
                          "When a write is acknowledged: `memory` never touches the disk, `os` once it is written, "
                          "`sync` once it is synced to the disk. A topic's own `durability` goes before."));
  t.push_back(
      with_special(duration("topic_defaults.retention", BRAID_FIELD(topic_defaults.retention_ms), second, 36500 * day,
                            "How long records are kept. A topic's own `retention.ms` goes before."),
                   "forever", -1));
  t.push_back(
      with_special(size("topic_defaults.retention_bytes", BRAID_FIELD(topic_defaults.retention_bytes), 0, 1024 * tib,
                        "How much each partition keeps. A topic's own `retention.bytes` goes before."),
                   "unlimited", -1));
  t.push_back(size("topic_defaults.max_message_bytes", BRAID_FIELD(topic_defaults.max_message_bytes), kib, gib,
                   "The largest record batch, compressed, that a topic takes. A topic's own `max.message.bytes` goes "
                   "before."));
}

void add_limits(std::vector<Setting>& t) {
  t.push_back(integer("limits.max_connections", BRAID_FIELD(limits.max_connections), 1, 100000000,
                      "Connections of all protocols together."));
  t.push_back(
      with_special(integer("limits.max_connections_per_address", BRAID_FIELD(limits.max_connections_per_address), 1,
                           100000000, "Connections from one address."),
                   "unlimited", 0));
  t.push_back(duration("limits.handshake_timeout", BRAID_FIELD(limits.handshake_timeout_ms), 100, hour,
                       "How long a new connection may take until its first valid request or CONNECT. A TLS handshake "
                       "before that has as long again."));
  t.push_back(duration("limits.idle_timeout", BRAID_FIELD(limits.idle_timeout_ms), second, 7 * day,
                       "How long a Kafka connection may be without a request."));
  t.push_back(size("limits.max_inflight_bytes", BRAID_FIELD(limits.max_inflight_bytes), 64 * kib, tib,
                   "Unanswered requests of one connection; beyond it the socket is not read."));
  t.push_back(size("limits.max_send_buffer_bytes", BRAID_FIELD(limits.max_send_buffer_bytes), 64 * kib, tib,
                   "Answers that one connection has not taken; beyond it further ones wait."));
  t.push_back(duration("limits.send_timeout", BRAID_FIELD(limits.send_timeout_ms), second, 7 * day,
                       "How long a client may take nothing of what waits for it, whatever it sends meanwhile; then its "
                       "connection is closed. All protocols."));
  t.push_back(with_special(
      size("limits.memory_budget_bytes", BRAID_FIELD(limits.memory_budget_bytes), 16 * mib, 1024 * tib,
           "What all clients together may hold in memory; auto is half of the machine's, or of its control group's "
           "limit. What they keep without something being "
           "on its way may be half of it at most, what they define (topics, queues, retained messages, offsets) "
           "a quarter, a single request an eighth; caches of messages take a sixteenth each."),
      "auto", 0));
  t.back().default_text = "`auto`: half of the machine's memory";
  t.push_back(with_special(size("limits.disk_free_bytes", BRAID_FIELD(limits.disk_free_bytes), mib, 1024 * tib,
                                "When the volume of `storage.path` has less left, publishers wait until it has more. "
                                "Half as much again is set aside for deletes and restarts."),
                           "off", 0));
  t.push_back(duration("limits.max_delay", BRAID_FIELD(limits.max_delay_ms), second, 3650 * day,
                       "The longest that a message of MQTT or Kafka may ask to be delayed for."));
  t.push_back(size("limits.max_delayed_bytes", BRAID_FIELD(limits.max_delayed_bytes), kib, 1024 * tib,
                   "Of such messages, what waits on the disk with one and the same delay, for one tenant or Kafka "
                   "topic; further ones are refused."));
}

void add_rest(std::vector<Setting>& t) {
  t.push_back(routes_row());
  t.push_back(choice("log.level", BRAID_FIELD(log_level), {"trace", "debug", "info", "warn", "error", "off"},
                     "The least important lines that are logged. `braid log set` changes it until the next start."));
  const auto text = [&t](std::string_view name, auto field, std::string_view about) {
    t.push_back(row<std::string>(name, SettingKind::text, field, about));
  };
  text("log.components", BRAID_FIELD(log_components), "Other levels for some components: `kafka=debug,mqtt=warn`.");
  t.push_back(choice("log.format", BRAID_FIELD(log_format), {"text", "json"},
                     "Lines for people, or one JSON object per line."));
  text("traces.endpoint", BRAID_FIELD(traces.endpoint),
       "Where spans go for messages with a sampled `traceparent`, by OTLP over HTTP: "
       "`http://localhost:4318/v1/traces`. Without it none is made.");
  text("traces.authorization", BRAID_FIELD(traces.authorization),
       "The `Authorization` header that goes with them. Best given as `${file:PATH}`.");
  t.back().is_secret = true;
  text("traces.ca", BRAID_FIELD(traces.collector_ca), "A PEM file with who signed the certificate of that endpoint.");
  t.back().default_text = "the system's authorities";
  text("traces.service_name", BRAID_FIELD(traces.service_name), "What the broker is called in them.");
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
                                             "kafka.group_",
                                             "kafka.offset_metadata_max_bytes",
                                             "kafka.offsets_retention",
                                             "kafka.share_",
                                             "kafka.transaction",
                                             "mqtt.max_subscriptions",
                                             "mqtt.max_queued_",
                                             "mqtt.max_session_expiry_s",
                                             "mqtt.max_offline_sessions"};
  return name != "security.admin_password" && name != "security.core_dumps" &&
         name != "security.allow_unauthenticated" &&
         std::any_of(std::begin(beginnings), std::end(beginnings), [&](auto each) { return name.starts_with(each); });
}

/// The same, of those that came with version 4 of the protocol between nodes.
bool must_not_differ_since_4(std::string_view name) {
  constexpr std::string_view beginnings[] = {"kafka.delayed_topics", "mqtt.auto_subscriptions", "mqtt.bans",
                                             "mqtt.events.",         "mqtt.flapping.",          "mqtt.rates",
                                             "mqtt.redirect",        "mqtt.rewrites",           "mqtt.shared_",
                                             "mqtt.slow_after",      "mqtt.topic_metrics"};
  return std::any_of(std::begin(beginnings), std::end(beginnings), [&](auto each) { return name.starts_with(each); });
}

bool must_not_differ_since_13(std::string_view name) {
  return name == "mqtt.retained_expiry" || name == "kafka.producer_id_expiration" ||
         name == "kafka.max_producers_per_partition";
}

std::vector<Setting> make_table() {
  std::vector<Setting> table;
  for (auto add : {add_node, add_listeners, add_cluster, add_security, add_tls, add_storage, add_tier,
                   add_topic_defaults, add_kafka, add_mqtt, add_mqtt_extensions, add_amqp, add_limits, add_rest})
    add(table);
  for (Setting& setting : table) {
    if (must_not_differ_since_4(setting.name)) setting.since_version = 4;
    if (must_not_differ_since_13(setting.name)) setting.since_version = 13;
    if (setting.name == "tls.user_as_client_id") setting.since_version = 16;
    setting.is_shared = must_not_differ(setting.name) || setting.since_version != 0;
  }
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
