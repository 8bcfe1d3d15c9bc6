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
                       "Its rack or zone. The replicas of the shards are in as many of them as there are."),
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
}

void add_security(std::vector<Setting>& t) {
  const auto text = [&t](std::string_view name, auto field, std::string_view what, std::string_view unset = "none") {
    t.push_back(with_default_text(row<std::string>(name, SettingKind::text, field, what), unset));
  };
  t.push_back(
      enumeration("security.authentication", BRAID_FIELD(security.authentication), {"auto", "required", "off"},
                  "Whether clients have to log in ([security.md](security.md)). `auto`: on every port, as soon as one "
                  "is bound to an address that other machines reach. `off`: nobody has to, and no rule holds."));
  t.push_back(
      boolean("security.allow_anonymous", BRAID_FIELD(security.allow_anonymous),
              "Where log-in is needed, who does not log in is the user `ANONYMOUS`, and may what the rules allow it."));
  text("security.admin_password", BRAID_FIELD(security.admin_password),
       "Of the user `admin`, which a start makes when it finds no administrator. Best given as `${file:PATH}`.",
       "a random one, shown once");
  t.back().is_secret = true;
  t.push_back(
      integer("security.scram_iterations", BRAID_FIELD(security.scram_iterations), 4096, 16384,
              "Rounds of hashing for passwords that are set from now on. Kafka's clients take no more than 16384."));
  t.push_back(with_special(
      duration(
          "security.failed_login_delay", BRAID_FIELD(security.failed_login_delay_ms), 1, 4 * second,
          "The longest that a wrong password holds up the next try for that user; a twentieth of it for its address."),
      "off", 0));
  t.push_back(with_special(
      duration("security.reauthenticate_after", BRAID_FIELD(security.reauthenticate_after_ms), second, 30 * day,
               "Kafka's clients have to log in again so often on an open connection (`connections.max.reauth.ms`), and "
               "always before their token runs out."),
      "off", 0));
  t.push_back(boolean(
      "security.core_dumps", BRAID_FIELD(security.core_dumps),
      "A broker that has secrets may leave a core dump, and debuggers of its user may attach. Either shows them."));
  text("security.jwt.keys", BRAID_FIELD(security.jwt.keys),
       "The public keys of who issues tokens, as a JWKS: a file, or an `https://` address.");
  t.push_back(duration("security.jwt.refresh_interval", BRAID_FIELD(security.jwt.refresh_interval_ms), 100, day,
                       "How old the keys may be before they are read again. An unknown key has them read sooner."));
  text("security.jwt.issuer", BRAID_FIELD(security.jwt.issuer), "What a token's `iss` has to be.", "any");
  text("security.jwt.audience", BRAID_FIELD(security.jwt.audience),
       "What a token's `aud` has to have. Without it a token that names an audience is refused.");
  text("security.jwt.user_claim", BRAID_FIELD(security.jwt.user_claim), "The claim that names the user.", {});
  text("security.jwt.roles_claim", BRAID_FIELD(security.jwt.roles_claim),
       "The claim with the user's roles: a list, or words. Dots lead into objects (`realm_access.roles`).");
  text("security.jwt.tenant_claim", BRAID_FIELD(security.jwt.tenant_claim),
       "The claim with the user's tenant. A token without it is refused.");
  text("security.http.url", BRAID_FIELD(security.sources.http_url),
       "A service that is asked about users who have no password here.");
  t.back().is_secret = true;
  text("security.ldap.url", BRAID_FIELD(security.sources.ldap_url),
       "A directory that is asked about them, behind that service: `ldaps://HOST`, or `ldap://HOST`, which shows "
       "passwords to the network.");
  text("security.ldap.user_dn", BRAID_FIELD(security.sources.ldap_user_dn),
       "As whom to bind, such as `uid=%u,ou=people,dc=example,dc=org`.");
  text("security.ldap.groups_dn", BRAID_FIELD(security.sources.ldap_groups_dn),
       "The `cn` of each entry below it that has the user as `member` or `uniqueMember` is a role.");
  text("security.sources.ca", BRAID_FIELD(security.sources.ca),
       "A PEM file with who signed the certificates of service, directory and the address of the JWKS.",
       "the system's authorities");
  t.push_back(duration("security.sources.timeout", BRAID_FIELD(security.sources.timeout_ms), 10, minute,
                       "How long each of these may take."));
  t.push_back(with_special(duration("security.sources.cache", BRAID_FIELD(security.sources.cache_ms), 1, day,
                                    "For so long a password that service or directory took is taken without asking."),
                           "off", 0));
  t.push_back(with_special(duration("security.sources.grace", BRAID_FIELD(security.sources.grace_ms), 1, 30 * day,
                                    "And for so much longer while they are away. Anybody else is refused then."),
                           "off", 0));
}

void add_tls(std::vector<Setting>& t) {
  const auto file = [&t](std::string_view name, auto field, std::string_view text) {
    t.push_back(with_default_text(row<std::string>(name, SettingKind::text, field, text), "none"));
  };
  file("tls.certificate", BRAID_FIELD(tls.certificate),
       "A PEM file with the broker's certificate and, behind it, those of intermediate authorities; it opens the TLS "
       "ports ([security.md](security.md)). Of several files, with commas between them, a client gets the first that "
       "has the name it dialled (SNI), else the first.");
  file("tls.key", BRAID_FIELD(tls.key),
       "A PEM file with the certificate's private key, without a password; as many as `tls.certificate` has, in their "
       "order.");
  file("tls.client_ca", BRAID_FIELD(tls.client_ca),
       "A PEM file with the authorities that sign the certificates of clients. Without it no client is asked for one.");
  t.push_back(
      enumeration("tls.client_certificates", BRAID_FIELD(tls.client_certificates), {"auto", "wanted", "required"},
                  "`required`: no client gets through a TLS port without a good certificate. `wanted`: one that shows "
                  "none does, one that shows a bad one does not. `auto`: required when `tls.client_ca` is set."));
  t.push_back(enumeration("tls.user_from", BRAID_FIELD(tls.user_from),
                          {"cn", "san_dns", "san_email", "san_uri", "none"},
                          "What in a client's certificate names its user: the common name, or the first alternative "
                          "name of a kind. `none`: a certificate logs nobody in."));
  t.push_back(boolean("tls.user_as_client_id", BRAID_FIELD(tls.user_as_client_id),
                      "An MQTT client with a certificate or a pre-shared key has that name as its client identifier, "
                      "whatever it says."));
  file("tls.psk_file", BRAID_FIELD(tls.psk_file),
       "A file of pre-shared keys, `USER:HEX` in each line; it opens the TLS ports, as a certificate does.");
  file("tls.crl", BRAID_FIELD(tls.crl),
       "A PEM file with revocation lists: one of each authority above a client's certificate.");
  t.push_back(duration(
      "tls.reload_interval", BRAID_FIELD(tls.reload_interval_ms), 10, day,
      "How often these files are looked at. What has changed in them holds for new connections, without a restart."));
  t.push_back(duration("tls.expiry_warning", BRAID_FIELD(tls.expiry_warning_ms), 0, 365 * day,
                       "How long before a certificate runs out the log begins to say so, once a day."));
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
  t.push_back(duration("storage.sync_interval", BRAID_FIELD(storage.sync_interval_ms), 10, hour,
                       "How often topics of durability `os` are synced in the background."));
  t.push_back(duration("storage.checkpoint_interval", BRAID_FIELD(storage.checkpoint_interval_ms), second, day,
                       "How often the journal's state is saved; a restart reads what came after it."));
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

void add_kafka(std::vector<Setting>& t) {
  t.push_back(with_default_text(
      row<std::string>("kafka.advertised", SettingKind::host_port, BRAID_FIELD(kafka_protocol.advertised),
                       "The `host:port` that metadata gives to Kafka clients, for those behind a proxy or NAT."),
      "the address that the client dialled"));
  t.push_back(with_default_text(
      row<std::string>("kafka.advertised_tls", SettingKind::host_port, BRAID_FIELD(kafka_protocol.advertised_tls),
                       "The same for clients of `listeners.kafka.tls_port`; the certificate has to have this host."),
      "the name (SNI) or else the address that the client dialled"));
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

void add_amqp(std::vector<Setting>& t) {
  t.push_back(row<std::string>("amqp.product", SettingKind::text, BRAID_FIELD(amqp_protocol.product),
                               "What the broker calls itself to clients (server property `product`). Some look for "
                               "`RabbitMQ` and do more with it: then `version` is that of the RabbitMQ whose behaviour "
                               "this is."));
  t.push_back(with_special(integer("amqp.max_channels", BRAID_FIELD(amqp_protocol.max_channels), 1, 65535,
                                   "Channels or sessions of a connection (channel-max). A client may agree on fewer."),
                           "unlimited", 0));
  t.push_back(size("amqp.max_frame_bytes", BRAID_FIELD(amqp_protocol.max_frame_bytes), 8 * kib, 64 * mib,
                   "The largest frame (frame-max). A client may agree on smaller ones, of 8 KiB at least."));
  t.push_back(with_special(integer("amqp.heartbeat_s", BRAID_FIELD(amqp_protocol.heartbeat_s), 1, 65535,
                                   "The heartbeat in seconds that clients are told; what they answer is kept to. A "
                                   "client that is silent for twice as long is gone."),
                           "off", 0));
  t.push_back(size("amqp.max_message_bytes", BRAID_FIELD(amqp_protocol.max_message_bytes), kib, 128 * mib,
                   "The largest body of a message; a larger one closes its channel."));
  t.push_back(integer("amqp.max_consumers", BRAID_FIELD(amqp_protocol.max_consumers), 1, 1000000,
                      "Consumers of one channel; links of one session."));
  t.push_back(integer("amqp.max_unacknowledged", BRAID_FIELD(amqp_protocol.max_unacknowledged), 1, 100000000,
                      "Deliveries of one channel that are not settled, whatever its prefetch; further ones wait in "
                      "their queues."));
  t.push_back(integer("amqp.max_exchanges", BRAID_FIELD(amqp_protocol.max_exchanges), 0, 10000000,
                      "Exchanges that clients have declared in one virtual host."));
  t.push_back(
      integer("amqp.max_queues", BRAID_FIELD(amqp_protocol.max_queues), 0, 100000000, "Queues of one virtual host."));
  t.push_back(integer("amqp.max_bindings", BRAID_FIELD(amqp_protocol.max_bindings), 0, 100000000,
                      "Bindings of one virtual host, beside those to the default exchange."));
  t.push_back(boolean("amqp.bare_addresses", BRAID_FIELD(amqp_protocol.bare_addresses),
                      "An address of AMQP 1.0 may be a bare name, as JMS and Azure's clients have them: a queue, which "
                      "is declared when it is missing, or with the capability `topic` a key of `amq.topic`."));
  t.push_back(size("amqp.delivery_window_bytes", BRAID_FIELD(amqp_protocol.delivery_window_bytes), 16 * kib, gib,
                   "What is on its way to one consumer and not yet taken by its socket."));
  t.push_back(
      with_special(duration("amqp.consumer_timeout", BRAID_FIELD(amqp_protocol.consumer_timeout_ms), second, 365 * day,
                            "How long a client may keep a delivery without settling it before its channel is "
                            "closed."),
                   "off", 0));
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

std::vector<Setting> make_table() {
  std::vector<Setting> table;
  for (auto add : {add_node, add_listeners, add_cluster, add_security, add_tls, add_storage, add_tier,
                   add_topic_defaults, add_kafka, add_mqtt, add_mqtt_extensions, add_amqp, add_limits, add_rest})
    add(table);
  for (Setting& setting : table) {
    if (must_not_differ_since_4(setting.name)) setting.since_version = 4;
    setting.is_shared = must_not_differ(setting.name) || must_not_differ_since_4(setting.name);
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
