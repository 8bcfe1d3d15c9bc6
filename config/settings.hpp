// Braid, Apache-2.0.
//
// The node's settings as the rest of the broker sees them: plain values, checked, in base units (ms, bytes). The table
// in `table.cpp` is the one place that knows names, units, defaults, limits and texts; it fills this struct.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "config/mistake.hpp"
#include "model/types.hpp"

namespace braid {

inline constexpr std::int32_t kPortOff = -1;

struct ListenerSettings {
  std::string bind = "127.0.0.1";
  std::int32_t port = 0;      ///< 0: any free port; or kPortOff
  std::int32_t tls_port = 0;  ///< likewise; open only with a certificate
  bool enabled = true;
  bool proxy_protocol = false;
};

enum class ListenerProtocol : std::uint8_t { mqtt, mqtt_websocket, kafka, amqp, http, extension, rocketmq };
/// Who may open a Unix socket.
enum class SocketUsers : std::uint8_t { owner, group, all };

/// One port or Unix socket beside those that each protocol has.
struct NamedListener {
  std::string name;
  ListenerProtocol protocol = ListenerProtocol::mqtt;
  std::string bind = "127.0.0.1";
  std::int32_t port = kPortOff;
  std::string path = {};  ///< of a Unix socket, in place of address and port
  SocketUsers path_users = SocketUsers::owner;
  bool tls = false;
  bool proxy_protocol = false;
  std::uint32_t max_connections = 0;  ///< 0: no limit of its own
  std::uint8_t max_qos = 2;           ///< these three of MQTT
  bool retain_available = true;
  std::string redirect = {};
  /// Of Kafka, "host:port": its clients stay with the listeners of this name. Empty: they are told the usual ports.
  std::string advertised = {};
};

/// Durability for what has to outlive the process in any case.
enum class DiskDurability : std::uint8_t { os, sync };

struct KafkaSettings {
  std::string advertised;      ///< "host:port"; empty: the address that the client dialled
  std::string advertised_tls;  ///< the same for who came over TLS
  bool auto_create_topics = true;
  std::int32_t default_partitions = 1;
  std::uint64_t max_request_bytes = 100ull << 20;  ///< Kafka's socket.request.max.bytes
  std::uint64_t max_fetch_bytes = 55ull << 20;
  std::int32_t max_described_partitions = 2000;  ///< Kafka's max.request.partition.size.limit
  std::int32_t offsets_partitions = 8;           ///< partitions of __consumer_offsets
  std::int64_t group_initial_rebalance_delay_ms = 3000;
  std::int64_t group_min_session_timeout_ms = 6000;
  std::int64_t group_max_session_timeout_ms = 1800000;
  std::int32_t group_max_size = 10000;
  std::int64_t group_consumer_session_timeout_ms = 45000;  ///< these two of groups of KIP-848
  std::int64_t group_consumer_heartbeat_interval_ms = 5000;
  std::int64_t group_share_session_timeout_ms = 45000;  ///< these five of share groups (KIP-932)
  std::int64_t group_share_heartbeat_interval_ms = 5000;
  std::int64_t share_record_lock_duration_ms = 30000;
  std::int32_t share_delivery_count_limit = 5;
  std::int32_t share_max_record_locks = 2000;  ///< of one group in one partition
  bool group_settings_bounded = true;          ///< what a group sets for itself stays in Kafka's usual range
  std::int64_t transaction_max_timeout_ms = 900000;
  std::int64_t transactional_id_expiration_ms = 7ll * 24 * 3600 * 1000;
  DiskDurability transaction_durability = DiskDurability::sync;
  std::uint32_t offset_metadata_max_bytes = 4096;  ///< beside one committed offset
  std::int64_t offsets_retention_ms = 7ll * 24 * 3600 * 1000;
  std::int64_t quota_window_ms = 10000;
  std::int64_t producer_id_expiration_ms = 24ll * 3600 * 1000;
  std::uint32_t max_producers_per_partition = 100000;  ///< remembered for idempotence
  bool check_compressed_batches = false;               ///< inflate what is produced and check its records
  std::uint32_t fetch_session_slots = 1000;            ///< Kafka's max.incremental.fetch.session.cache.slots
  std::uint32_t fetch_session_partitions = 1000000;    ///< of all fetch sessions together
  std::int64_t fetch_session_idle_ms = 120000;         ///< after which a session may lose its slot to another

  std::string delayed_topics;  ///< where the header `braid.delay` counts, comma between them; "*": all
};

enum class SharedStrategy : std::uint8_t { round_robin, random, sticky, hash_client, hash_topic, local_first };

struct SharedGroupSetting {
  std::string group;
  SharedStrategy strategy = SharedStrategy::round_robin;
};

struct AutoSubscription {
  std::string filter;  ///< with ${clientid} and ${username}
  std::uint8_t qos = 0;
  bool no_local = false;
};

enum class Rewritten : std::uint8_t { both, publish, subscribe };

struct RewriteSetting {
  std::string filter;
  std::string pattern;
  std::string to;  ///< with $1 to $9, ${clientid} and ${username}
  Rewritten on = Rewritten::both;
};

/// Meets the clients of whom all is true that it says.
struct BanSetting {
  std::string client;
  std::string user;
  std::string address;
  std::string client_pattern;
  std::string user_pattern;
  std::string until;  ///< parse_moment_ms; empty: for ever
  std::string reason;
  friend bool operator==(const BanSetting&, const BanSetting&) = default;
};

enum class RatePer : std::uint8_t { client, user, listener };

/// In a second; 0: no limit.
struct RateSetting {
  RatePer per = RatePer::client;
  std::string name;  ///< empty: each that has no rate of its own
  std::uint32_t connections = 0;
  std::uint32_t messages = 0;
  std::uint64_t bytes = 0;
};

struct CountedFilter {
  std::string filter;
};

enum class BridgeVersion : std::uint8_t { v5, v3_1_1, v3_1 };

struct BridgeSetting {
  std::string name;
  std::string address;  ///< "host:port", comma between those that are tried in turn
  BridgeVersion version = BridgeVersion::v5;
  bool try_private = true;
  std::string client_id;  ///< empty: "braid." and its name
  std::string user;
  std::string password;
  std::uint16_t keep_alive_s = 60;
  std::string ca;  ///< these three are files; empty: no TLS
  std::string certificate;
  std::string key;
};

enum class BridgeDirection : std::uint8_t { out, in, both };

struct BridgeTopic {
  std::string bridge;
  std::string filter;  ///< behind the prefixes
  BridgeDirection direction = BridgeDirection::out;
  std::uint8_t qos = 1;
  std::string local_prefix;
  std::string remote_prefix;
};

enum class SessionOwnership : std::uint8_t { automatic, on, off };

struct MqttSettings {
  std::uint32_t max_packet_bytes = 4u << 20;
  std::uint16_t receive_maximum = 1024;      ///< QoS 1 publishes that a client may have unacknowledged
  std::uint16_t max_inflight = 1024;         ///< the same towards a client that names no Receive Maximum
  std::uint16_t max_keep_alive_s = 0;        ///< 0: whatever the client asks
  std::uint32_t max_subscriptions = 100000;  ///< per session
  std::uint32_t max_topic_levels = 128;
  std::uint16_t max_user_properties = 128;       ///< per packet
  std::uint64_t max_queued_bytes = 64ull << 20;  ///< towards one client, in memory and on the log
  std::uint64_t max_queued_messages = 100000;
  std::uint64_t queue_memory_bytes = 1ull << 20;  ///< of it in memory
  bool queue_qos0 = false;
  Durability session_durability = Durability::sync;
  std::uint32_t max_session_expiry_s = 0xFFFFFFFF;
  std::uint64_t max_offline_sessions = 1000000;
  SessionOwnership session_ownership = SessionOwnership::automatic;
  std::uint64_t max_retained_bytes = 1ull << 30;
  std::uint16_t topic_alias_maximum = 64;
  std::string response_information;      ///< what CONNACK answers to Request Response Information; empty: nothing
  std::string websocket_origins;         ///< of pages that may connect, comma between them; "*": all
  std::int64_t sys_interval_ms = 10000;  ///< between the values under $SYS; 0: none are published

  // Beyond the specification.
  std::uint8_t max_qos = 2;
  bool retain_available = true;
  std::uint64_t max_retained_messages = 0;  ///< these three: 0 is no limit
  std::uint32_t max_retained_payload_bytes = 0;
  std::int64_t retained_expiry_ms = 0;
  bool delayed_publishes = true;
  bool sparkplug_aware = true;
  bool queue_subscriptions = true;
  bool exclusive_subscriptions = true;
  SharedStrategy shared_strategy = SharedStrategy::round_robin;
  std::vector<SharedGroupSetting> shared_groups;
  std::vector<AutoSubscription> auto_subscriptions;
  std::vector<RewriteSetting> rewrites;
  bool client_events = false;
  bool session_events = false;
  bool message_events = false;
  std::vector<CountedFilter> topic_metrics;
  std::int64_t slow_after_ms = 0;  ///< 0: nobody is watched
  std::vector<BanSetting> bans;
  std::uint32_t flapping_connects = 0;  ///< 0: they are not counted
  std::int64_t flapping_window_ms = 60000;
  std::int64_t flapping_ban_ms = 300000;
  std::vector<RateSetting> rates;
  std::string redirect;  ///< a Server Reference; empty: clients are served here
  bool redirect_is_permanent = false;
  std::vector<BridgeSetting> bridges;
  std::vector<BridgeTopic> bridge_topics;
};

struct AmqpSettings {
  std::string product = "Braid";           ///< what connection.start calls the broker
  std::uint16_t max_channels = 2047;       ///< of one connection: what connection.tune says; 0: no limit
  std::uint32_t max_frame_bytes = 131072;  ///< frame-max
  std::uint16_t heartbeat_s = 60;          ///< suggested to clients; 0: none
  std::uint64_t max_message_bytes = 16ull << 20;
  std::uint32_t max_consumers = 10000;               ///< of one channel
  std::uint32_t max_unacknowledged = 1000000;        ///< deliveries of one channel
  std::uint64_t delivery_window_bytes = 1ull << 20;  ///< on their way to one consumer
  std::uint32_t max_exchanges = 100000;              ///< of one virtual host
  std::uint32_t max_queues = 1000000;                ///< likewise
  std::uint32_t max_bindings = 10000000;             ///< likewise
  std::int64_t consumer_timeout_ms = 0;              ///< a delivery that is not settled for so long; 0: none
  bool timeout_cancels_consumer = false;             ///< Otherwise the timeout closes the channel.
  bool bare_addresses = false;                       ///< of AMQP 1.0
};

struct RocketMqSettings {
  std::string advertised,
      advertised_tls;  ///< These are "host:port", or empty for the address that the client has used.
  bool auto_create_topics = true;
  std::string delay_levels = "1s,5s,10s,30s,1m,2m,3m,4m,5m,6m,7m,8m,9m,10m,20m,30m,1h,2h";
  std::int64_t transaction_timeout_ms = 6000, transaction_check_interval_ms = 30'000;
  std::int32_t transaction_max_checks = 15;
};

struct StreamSettings {
  std::string cors_origins;  ///< The origins are separated by commas. "*" allows all.
  bool auto_create_topics = true;
  std::int64_t long_poll_timeout_ms = 15'000;
  std::int64_t max_token_lifetime_ms = 3'600'000;
  std::uint64_t max_index_bytes = 0;  ///< With 0 it is a quarter of the memory budget.
};

struct McpSettings {
  bool allow_writes = false;
  std::uint32_t max_answer_bytes = 64 << 10;
};

struct HistorySettings {
  std::int64_t interval_ms = 10000;  ///< The time between two samples, or 0 to take none.
};

struct LimitSettings {
  std::uint32_t max_connections = 100000;
  std::uint32_t tenant_share_percent = 50;
  std::uint32_t max_connections_per_address = 0;      ///< 0: no limit
  std::int64_t handshake_timeout_ms = 10000;          ///< until the first valid request or CONNECT
  std::int64_t idle_timeout_ms = 600000;              ///< Kafka connections without a request
  std::uint64_t max_inflight_bytes = 64ull << 20;     ///< per connection; past it the socket is not read
  std::uint64_t max_send_buffer_bytes = 64ull << 20;  ///< per connection; past it the connection's answers wait
  std::int64_t send_timeout_ms = 300000;              ///< until a client that takes nothing is closed
  std::uint64_t memory_budget_bytes = 0;              ///< all clients together; 0: half of the machine's memory
  std::uint64_t disk_free_bytes = 50ull << 20;        ///< with less left publishers wait; 0: not looked at

  std::int64_t max_delay_ms = 3650ll * 24 * 3600 * 1000;  ///< these two of MQTT's and Kafka's delayed messages
  std::uint64_t max_delayed_bytes = 1ull << 30;           ///< that wait with one delay
};

enum class Authentication : std::uint8_t { automatic, required, off };

struct JwtSettings {
  std::string keys;    ///< This is the file or URL of a JWKS, of PEM keys, or of an OpenID configuration.
  std::string secret;  ///< This is the key for HS256, HS384 and HS512.
  std::int64_t refresh_interval_ms = 300000;
  std::string issuer;
  std::string audience;
  std::string user_claim = "sub";
  std::string roles_claim;
  std::string tenant_claim;
  std::string user_prefix;

  /// An issuer alone is enough, because its keys can be discovered.
  bool is_set() const { return !keys.empty() || !secret.empty() || !issuer.empty(); }
  friend bool operator==(const JwtSettings&, const JwtSettings&) = default;
};

/// Who is asked about passwords of users that have none here.
struct SourceSettings {
  std::string http_url;
  std::string ldap_url;
  std::string ldap_user_dn;
  std::string ldap_groups_dn;
  std::string ldap_users_dn;
  std::string ldap_user_filter = "(|(uid=%u)(sAMAccountName=%u))";
  std::string ldap_bind_dn;
  std::string ldap_bind_password;
  bool ldap_start_tls = false;
  bool ldap_nested_groups = false;
  bool ldap_posix_groups = false;
  std::string ca;
  std::int64_t timeout_ms = 3000;
  std::int64_t cache_ms = 60000;
  std::int64_t grace_ms = 0;
  friend bool operator==(const SourceSettings&, const SourceSettings&) = default;
};

struct SecuritySettings {
  Authentication authentication = Authentication::automatic;
  bool allow_unauthenticated = false;
  bool allow_anonymous = false;
  std::string admin_password;
  std::uint32_t scram_iterations = 4096;
  std::int64_t failed_login_delay_ms = 2000;
  std::int64_t reauthenticate_after_ms = 0;
  bool core_dumps = false;
  JwtSettings jwt;
  std::vector<JwtSettings> more_issuers;
  SourceSettings sources;

  bool takes_tokens() const { return jwt.is_set() || !more_issuers.empty(); }
  friend bool operator==(const SecuritySettings&, const SecuritySettings&) = default;
};

enum class CertificateUser : std::uint8_t { common_name, dns, email, uri, none };

enum class ClientCertificates : std::uint8_t { automatic, wanted, required };

/// Names of files, not what is in them.
struct TlsSettings {
  std::string certificate;  ///< comma between several; empty: no TLS
  std::string key;          ///< one for each certificate
  std::string chain;        ///< Authorities from which each certificate's chain is completed.
  std::string ciphers;      ///< For TLS 1.2, in OpenSSL's format. Empty: the default.
  std::string client_ca;    ///< empty: no client is asked for a certificate
  ClientCertificates client_certificates = ClientCertificates::automatic;
  std::string crl;
  CertificateUser user_from = CertificateUser::common_name;
  bool user_as_client_id = false;
  std::string psk_file;
  std::int64_t reload_interval_ms = 10000;
  std::int64_t expiry_warning_ms = 21ll * 24 * 3600 * 1000;
  bool is_between_nodes = false;  ///< the names of the files come from `cluster.tls`

  bool is_set() const { return !certificate.empty() || !psk_file.empty(); }
};

/// How a node finds the others, and they it.
struct MemberSettings {
  std::string seeds;    ///< "host:port", comma between them
  std::string service;  ///< in their place: the headless service of a StatefulSet
  std::uint32_t service_seeds = 3;
  std::string secret;
  std::string join_token;
  std::string advertised;  ///< "host:port"; empty: it is found out
  std::string bind;        ///< likewise
  std::uint16_t port = 7400;
  std::string certificate;  ///< these three are files; empty: the cluster makes its own
  std::string key;
  std::string ca;
  std::uint32_t replicas = 3;
  std::uint64_t copy_bytes_per_second = 100ull << 20;
  bool spreads_leaders = true;
  std::int64_t spread_after_ms = 300'000;  ///< It is retired.
  bool spreads_replicas = true;
  std::int64_t spread_replicas_after_ms = 3'600'000;  ///< It is retired.
  std::int64_t close_connections_after_ms = 10'000;   ///< 0: never

  bool seeks_cluster() const { return !seeds.empty() || !service.empty() || !join_token.empty(); }
};

struct StorageSettings {
  std::string path;                         ///< one directory holds everything; load_settings() never leaves it empty
  std::uint64_t file_bytes = 256ull << 20;  ///< size of a journal file
  std::uint64_t tail_cache_bytes = 64ull << 20;            ///< per loop: recent batches kept in memory
  std::uint64_t page_cache_bytes_per_second = 4ull << 20;  ///< per loop
  std::int64_t sync_interval_ms = 1000;                    ///< background sync of `os` topics
  std::int64_t checkpoint_interval_ms = 60000;
  std::int64_t scrub_interval_ms = 7 * 86'400'000;  ///< 0: never
  std::int64_t retention_check_interval_ms = 5000;
  std::uint64_t compaction_memory_bytes = 256ull << 20;  ///< per loop: for the keys of the log that is compacted
  std::int64_t idle_partition_timeout_ms = 60000;        ///< a partition actor without work is put to rest
};

enum class StoreKind : std::uint8_t { s3, azure, webhdfs, directory };

/// Where a cloud's credentials come from. All but `keys` fetch temporary ones (objects/credentials.hpp).
enum class CredentialSource : std::uint8_t {
  keys,
  aws_web_identity,
  aws_container,
  aws_instance,
  google_workload,
  azure_managed,
  azure_workload,
};
inline constexpr std::string_view kCredentialSources[] = {
    "keys", "aws_web_identity", "aws_container", "aws_instance", "google_workload", "azure_managed", "azure_workload"};

/// An object store, for old records.
struct StoreSetting {
  std::string name;
  StoreKind kind = StoreKind::s3;
  std::string url;  ///< of the bucket or container, or a path
  std::string prefix;
  std::string region = "us-east-1";
  std::string user;    ///< S3's access key, or WebHDFS's user
  std::string secret;  ///< S3's secret key, Azure's shared access signature, or a delegation token
  std::string ca;
  std::string session_token;
  CredentialSource credentials = CredentialSource::keys;
  std::string credentials_url;  ///< If it is empty, the cloud's usual endpoint is used.
  std::string identity;         ///< This is an AWS role's ARN, a Google service account, or an Azure client ID.
  std::string tenant;           ///< This is Azure's tenant ID.
  std::string token_file;
  std::string kms_key;
  std::string storage_class;
};

struct TierSettings {
  std::vector<StoreSetting> stores;
  std::uint64_t object_bytes = 32ull << 20;
  std::int64_t upload_interval_ms = 3600000;  ///< the longest that records wait for an object to fill
  std::int64_t gather_interval_ms = 200;      ///< of topics with storage=object
  std::int64_t describe_interval_ms = 60000;  ///< between the copies of topics' settings and groups' offsets
  std::int64_t timeout_ms = 30000;            ///< of a request that makes no progress
  std::uint64_t cache_bytes = 512ull << 20;   ///< on the disk
  std::uint64_t read_ahead_bytes = 16ull << 20;
};

/// Defaults for topics; a topic may set its own (see topic_settings.hpp).
struct TopicDefaults {
  Durability durability = Durability::sync;
  std::int64_t retention_ms = 7ll * 24 * 3600 * 1000;  ///< -1: forever
  std::int64_t retention_bytes = -1;                   ///< per partition; -1: no limit
  std::int32_t max_message_bytes = 5 << 20;            ///< MQTT's largest packet fits, by default
  friend bool operator==(const TopicDefaults&, const TopicDefaults&) = default;
};

/// An MQTT filter and the topic that stores what matches it: beside the rule that a topic's name is the first level.
struct RouteSetting {
  std::string filter;
  std::string topic;
  friend bool operator==(const RouteSetting&, const RouteSetting&) = default;
};

/// Where the broker's spans go.
struct TraceSettings {
  std::string endpoint;       ///< of OTLP over HTTP, with its path; empty: no span is made
  std::string authorization;  ///< the value of that header; empty: none
  std::string collector_ca;   ///< a file; empty: the system's authorities
  std::string service_name = "braid";
};

/// What is set below `extensions`, as it was written: only an extension knows what its settings take.
struct ExtensionValue {
  std::string extension, key, text;
  SettingOrigin origin = {};
};

struct ExtensionSettings {
  std::vector<std::string> load;  ///< files, and names of those that are compiled in
  std::vector<ExtensionValue> values;
  bool loads_built_ins = true;  ///< If false, they run only when they are named. The simulator sets that.
};

/// The extensions that run by default.
inline constexpr std::string_view kBuiltInExtensions[] = {"connect", "rules"};
constexpr bool is_built_in_extension(std::string_view name) {
  return name == kBuiltInExtensions[0] || name == kBuiltInExtensions[1];
}

struct Settings {
  /// This is no setting: the node learns it from its data directory. It makes `auto` require a log-in on loopback too.
  bool has_required_login = false;
  std::string cluster_id;  ///< empty: made at the first start and kept
  std::int32_t node_id = 1;
  std::uint16_t loops = 0;  ///< 0: one per core
  std::string rack;
  std::string roles = "broker,journal,meta";
  ListenerSettings mqtt{.port = 1883, .tls_port = 8883};
  ListenerSettings mqtt_websocket{.port = 8083, .tls_port = 8084, .enabled = false};
  ListenerSettings kafka{.port = 9092, .tls_port = 9093};
  ListenerSettings amqp{.port = 5672, .tls_port = 5671};
  ListenerSettings rocketmq{.port = kPortOff, .tls_port = kPortOff};
  ListenerSettings http{.port = 8080, .tls_port = 8443};
  std::vector<NamedListener> more_listeners;
  std::string proxies = "127.0.0.0/8,::1";  ///< whose PROXY headers are believed
  MemberSettings cluster;
  KafkaSettings kafka_protocol;
  MqttSettings mqtt_protocol;
  AmqpSettings amqp_protocol;
  RocketMqSettings rocketmq_protocol;
  StreamSettings streams;
  McpSettings mcp;
  HistorySettings history;
  LimitSettings limits;
  SecuritySettings security;
  TlsSettings tls;
  StorageSettings storage;
  TierSettings tier;
  TopicDefaults topic_defaults;
  std::vector<RouteSetting> routes;
  std::string log_level = "info";
  std::string log_components;       ///< "kafka=debug,mqtt=warn"
  std::string log_format = "text";  ///< text or json
  TraceSettings traces;
  ExtensionSettings extensions;
};

}  // namespace braid
