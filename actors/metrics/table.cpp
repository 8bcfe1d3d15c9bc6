// Braid, Apache-2.0.
#include "actors/metrics/table.hpp"

#include <algorithm>
#include <map>

#include "actors/metrics/prometheus_text.hpp"
#include "config/version.hpp"

namespace braid {
namespace {

constexpr auto kCounter = MetricKind::counter;
constexpr auto kGauge = MetricKind::gauge;
constexpr auto kHistogram = MetricKind::histogram;
constexpr auto kNone = MetricUnit::none;
constexpr auto kBytes = MetricUnit::bytes;
constexpr auto kSeconds = MetricUnit::seconds;
constexpr std::string_view kMqtt = "protocol=\"mqtt\"", kKafka = "protocol=\"kafka\"", kAmqp = "protocol=\"amqp\"";
constexpr std::string_view kRocketMq = "protocol=\"rocketmq\"", kStreams = "protocol=\"streams\"";
constexpr std::string_view kTieredLabel = "topic=\"orders\"", kStoreLabel = "store=\"cold\"";
constexpr std::string_view kFilterLabel = "filter=\"plant/#\"";
constexpr std::string_view kPushedLabels =
    "client_id=\"billing\",client_instance_id=\"...\",name=\"org.apache.kafka...\",user=\"ann\"";

/// Of all loops together: which one it was is in the log.
std::map<std::string, LoopTimes::Handler> longest_handlers(const NodeFigures& node) {
  std::map<std::string, LoopTimes::Handler> all;
  for (const LoopFigures& loop : node.loops)
    for (const auto& [name, times] : loop.times.handlers) {
      LoopTimes::Handler& handler = all[name];
      handler.longest.wall_ns = std::max(handler.longest.wall_ns, times.longest.wall_ns);
      handler.longest.cpu_ns = std::max(handler.longest.cpu_ns, times.longest.cpu_ns);
      handler.long_by_wall += times.long_by_wall;
      handler.long_by_cpu += times.long_by_cpu;
    }
  return all;
}

void write_build(PrometheusText& text, const NodeFigures&) {
  text.sample(1, metric_label("version", version));
}
void write_busy(PrometheusText& text, const NodeFigures& node) {
  for (std::size_t i = 0; i < node.loops.size(); ++i)
    text.sample_seconds(node.loops[i].times.turns_wall.sum_ns(), metric_label("loop", std::to_string(i)));
}
template <auto samples>
void write_pushed(PrometheusText& text, const NodeFigures& node) {
  for (const auto& client : node.pushed.clients)
    for (const std::string& sample : *client.*samples) text.written_sample(sample);
}
template <std::uint64_t cluster::LaneFigures::*figure>
void write_of_shards(PrometheusText& text, const NodeFigures& node) {
  std::uint64_t all = 0;
  for (const LoopFigures& loop : node.loops) all += loop.shards.*figure;
  text.sample(all);
}
template <std::uint64_t PoolLevel::*amount>
void write_pools(PrometheusText& text, const NodeFigures& node) {
  for (const PoolLevel& each : node.pools) text.sample(each.*amount, metric_label("pool", each.name));
}

void write_behind(PrometheusText& text, const NodeFigures& node) {
  for (const auto& [id, is_behind] : node.is_behind)
    text.sample(is_behind, metric_label("node", std::to_string(id.value)));
}
/// Loops have the same filters, but for the moment of a change.
template <std::uint64_t FilterCounts::*count>
void write_of_filters(PrometheusText& text, const NodeFigures& node) {
  std::map<std::string_view, std::uint64_t> all;
  for (const LoopFigures& loop : node.loops)
    for (const FilterCounts& its : loop.filters) all[its.filter] += its.*count;
  for (const auto& [filter, sum] : all) text.sample(sum, metric_label("filter", filter));
}
template <std::uint64_t TierFigures::Topic::*figure>
void write_of_tiered(PrometheusText& text, const NodeFigures& node) {
  for (const TierFigures::Topic& topic : node.tier.topics)
    text.sample(topic.*figure, metric_label("topic", topic.name));
}
template <std::uint64_t TierFigures::Store::*figure>
void write_of_stores(PrometheusText& text, const NodeFigures& node) {
  for (const TierFigures::Store& store : node.tier.stores)
    text.sample(store.*figure, metric_label("store", store.name));
}
template <std::uint64_t TierFigures::*figure>
void write_of_tier(PrometheusText& text, const NodeFigures& node) {
  text.sample(node.tier.*figure);
}
void write_not_kept(PrometheusText& text, const NodeFigures& node) {
  text.sample(node.pushed.dropped);
}
void write_longest(PrometheusText& text, const NodeFigures& node) {
  for (const auto& [name, handler] : longest_handlers(node)) {
    text.sample_seconds(handler.longest.wall_ns, "clock=\"wall\"," + metric_label("handler", name));
    text.sample_seconds(handler.longest.cpu_ns, "clock=\"cpu\"," + metric_label("handler", name));
  }
}
void write_long(PrometheusText& text, const NodeFigures& node) {
  for (const auto& [name, handler] : longest_handlers(node)) {
    text.sample(handler.long_by_wall, "clock=\"wall\"," + metric_label("handler", name));
    text.sample(handler.long_by_cpu, "clock=\"cpu\"," + metric_label("handler", name));
  }
}

const Metric kTable[] = {
    {"build_info", kNone, kGauge, "version=\"1.2.3\"", "Always 1; the version is the label", write_build},
    {"start_timestamp", kSeconds, kGauge, "", "When the counters started, in seconds since 1970",
     &NodeFigures::started_s},
    {"healthy", kNone, kGauge, "", "1 while /healthz reports no problem", &NodeFigures::healthy},
    {"cluster_nodes", kNone, kGauge, "", "Nodes in the cluster; 1 for a standalone node", &NodeFigures::nodes},
    {"cluster_nodes_unreachable", kNone, kGauge, "", "Nodes that are unreachable from this node",
     &NodeFigures::nodes_unreachable},
    {"cluster_has_leader", kNone, kGauge, "", "1 while this node knows the catalog's leader", &NodeFigures::has_leader},
    {"cluster_term", kNone, kGauge, "", "The catalog's Raft term, which rises with each election",
     &NodeFigures::catalog_term},
    {"cluster_data_epoch", kNone, kGauge, "", "Rises, by any amount, whenever the cluster's services start on a node",
     &NodeFigures::data_epoch},

    {"open_connections", kNone, kGauge, "",
     "Open connections of all protocols, including those still in their handshake", &LoopMetrics::connections,
     "connections/count"},
    {"connections", kNone, kGauge, kMqtt, "Connected clients", &LoopMetrics::mqtt_connections, "clients/connected"},
    {"connections", kNone, kGauge, kKafka, "", &LoopMetrics::kafka_connections},
    {"connections", kNone, kGauge, kAmqp, "", &LoopMetrics::amqp_connections, "amqp/connections"},
    {"connections", kNone, kGauge, kRocketMq, "", &LoopMetrics::rocketmq_connections},
    {"connections_accepted", kNone, kCounter, "", "Accepted connections", &LoopMetrics::connections_accepted,
     "connections/accepted"},
    {"connections_refused", kNone, kCounter, "",
     "Connections that were rejected because of the node's or the address's connection limit",
     &LoopMetrics::connections_refused},
    {"proxy_headers", kNone, kCounter, "outcome=\"taken\"",
     "Connections to a listener with `proxy_protocol`. refused: no valid header in time, or the sender is not in "
     "`listeners.proxies`",
     &LoopMetrics::proxy_headers},
    {"proxy_headers", kNone, kCounter, "outcome=\"refused\"", "", &LoopMetrics::proxy_headers_refused},
    {"connections_kicked", kNone, kCounter, "", "Connections that an operator closed",
     &LoopMetrics::connections_kicked},
    {"quota_pauses", kNone, kCounter, "", "Times that a client was throttled by its quota", &LoopMetrics::quota_pauses},
    {"http_answers", kNone, kCounter, "status=\"2xx\"", "Responses of the admin API", &LoopMetrics::http_done},
    {"http_answers", kNone, kCounter, "status=\"4xx\"", "", &LoopMetrics::http_refused},
    {"http_answers", kNone, kCounter, "status=\"5xx\"", "", &LoopMetrics::http_failed},
    {"http_streams", kNone, kGauge, "", "Streaming responses in progress: live tails and very long lists",
     &LoopMetrics::http_streams},
    {"protocol_errors", kNone, kCounter, "", "Connections that were closed because of a protocol error",
     &LoopMetrics::protocol_errors, "connections/protocol errors"},

    {"logins", kNone, kCounter, "outcome=\"accepted\"",
     "Authentication attempts. unavailable: an authentication source did not answer, or too many attempts had failed",
     &LoopMetrics::logins_accepted},
    {"logins", kNone, kCounter, "outcome=\"refused\"", "", &LoopMetrics::logins_refused},
    {"logins", kNone, kCounter, "outcome=\"unavailable\"", "", &LoopMetrics::logins_unavailable},
    {"access_denials", kNone, kCounter, "", "Operations that the ACLs denied, including dropped MQTT 3 publishes",
     &LoopMetrics::access_denied},
    {"audit_events_left_out", kNone, kCounter, "",
     "Events that were not written to `__audit`, because there were too many or the disk was full",
     &LoopMetrics::audit_left_out},
    {"spans", kNone, kCounter, "outcome=\"exported\"",
     "Spans for `traces.endpoint`. dropped: the endpoint rejected them or was too slow", &LoopMetrics::spans_exported},
    {"spans", kNone, kCounter, "outcome=\"dropped\"", "", &LoopMetrics::spans_dropped},
    {"tls_connections", kNone, kGauge, "", "TLS connections, including those of the admin port",
     &LoopMetrics::tls_connections},
    {"tls_open_handshakes", kNone, kGauge, "", "TLS handshakes in progress", &LoopMetrics::tls_handshaking},
    {"tls_handshakes", kNone, kCounter, "outcome=\"done\"",
     "Finished TLS handshakes. failed: one side rejected the other or disconnected; timeout: after "
     "`limits.handshake_timeout`",
     &LoopMetrics::tls_handshakes_done},
    {"tls_handshakes", kNone, kCounter, "outcome=\"failed\"", "", &LoopMetrics::tls_handshakes_failed},
    {"tls_handshakes", kNone, kCounter, "outcome=\"timeout\"", "", &LoopMetrics::tls_handshakes_late},
    {"tls_reloads", kNone, kCounter, "outcome=\"done\"",
     "Reloads of changed TLS files. failed: the new files are invalid and the old ones stay in use; it rises until "
     "they are fixed",
     &LoopMetrics::tls_reloads_done},
    {"tls_reloads", kNone, kCounter, "outcome=\"failed\"", "", &LoopMetrics::tls_reloads_failed},
    {"tls_expiry_timestamp", kSeconds, kGauge, "",
     "When the first certificate in `tls` or `cluster.tls` expires, or a revocation list with less than a day left, in "
     "seconds since 1970; 0 if there is none",
     &LoopMetrics::tls_expiry_s},

    {"messages_received", kNone, kCounter, kMqtt, "Messages that clients published", &LoopMetrics::mqtt_published,
     "publish/messages/received", "publish/received"},
    {"messages_received", kNone, kCounter, kKafka, "", &LoopMetrics::kafka_produced, "kafka/messages/received"},
    {"messages_received", kNone, kCounter, kAmqp, "", &LoopMetrics::amqp_published, "amqp/messages/received"},
    {"messages_received", kNone, kCounter, kRocketMq, "", &LoopMetrics::rocketmq_produced},
    {"messages_received", kNone, kCounter, kStreams, "", &LoopMetrics::stream_appended},
    {"messages_sent", kNone, kCounter, kMqtt, "Messages that were sent to subscribers and consumers",
     &LoopMetrics::mqtt_delivered, "publish/messages/sent", "publish/sent"},
    {"messages_sent", kNone, kCounter, kKafka, "", &LoopMetrics::kafka_fetched, "kafka/messages/sent"},
    {"messages_sent", kNone, kCounter, kAmqp, "", &LoopMetrics::amqp_delivered, "amqp/messages/sent"},
    {"messages_sent", kNone, kCounter, kRocketMq, "", &LoopMetrics::rocketmq_pulled},
    {"messages_sent", kNone, kCounter, kStreams, "", &LoopMetrics::stream_delivered},
    {"messages_dropped", kNone, kCounter, "protocol=\"mqtt\",reason=\"queue_full\"",
     "Dropped messages. queue_full: the subscriber's queue was full, or the broker could not store the message because "
     "it was too large or the disk was full; expired; too_large: for the subscriber; unroutable: no queue was bound",
     &LoopMetrics::mqtt_dropped, "publish/messages/dropped", "publish/dropped"},
    {"messages_dropped", kNone, kCounter, "protocol=\"mqtt\",reason=\"expired\"", "", &LoopMetrics::mqtt_expired},
    {"messages_dropped", kNone, kCounter, "protocol=\"mqtt\",reason=\"too_large\"", "", &LoopMetrics::mqtt_too_large},
    {"messages_dropped", kNone, kCounter, "protocol=\"amqp\",reason=\"unroutable\"", "", &LoopMetrics::amqp_unroutable},
    {"messages_redelivered", kNone, kCounter, kMqtt,
     "Messages that were redelivered because they were not acknowledged", &LoopMetrics::mqtt_redelivered},
    {"messages_redelivered", kNone, kCounter, kAmqp, "", &LoopMetrics::amqp_redelivered},
    {"messages_acknowledged", kNone, kCounter, kAmqp, "Messages that consumers of queues have acknowledged",
     &LoopMetrics::amqp_acknowledged},
    {"messages_redriven", kNone, kCounter, "", "Dead letters that an operator has sent back to a queue",
     &LoopMetrics::amqp_redriven},
    {"messages_dead_lettered", kNone, kCounter, "reason=\"rejected\"", "Messages that queues dead-lettered, by reason",
     &LoopMetrics::amqp_dead_rejected},
    {"messages_dead_lettered", kNone, kCounter, "reason=\"expired\"", "", &LoopMetrics::amqp_dead_expired},
    {"messages_dead_lettered", kNone, kCounter, "reason=\"maxlen\"", "", &LoopMetrics::amqp_dead_maxlen},
    {"messages_dead_lettered", kNone, kCounter, "reason=\"delivery_limit\"", "",
     &LoopMetrics::amqp_dead_delivery_limit},
    {"received", kBytes, kCounter, kMqtt, "Bytes received from clients, without transport overhead",
     &LoopMetrics::mqtt_bytes_received, "bytes/received", "bytes/received"},
    {"received", kBytes, kCounter, kKafka, "", &LoopMetrics::kafka_bytes_received},
    {"received", kBytes, kCounter, kAmqp, "", &LoopMetrics::amqp_bytes_received},
    {"received", kBytes, kCounter, kRocketMq, "", &LoopMetrics::rocketmq_bytes_received},
    {"sent", kBytes, kCounter, kMqtt, "Bytes sent to clients, without transport overhead",
     &LoopMetrics::mqtt_bytes_sent, "bytes/sent", "bytes/sent"},
    {"sent", kBytes, kCounter, kKafka, "", &LoopMetrics::kafka_bytes_sent},
    {"sent", kBytes, kCounter, kAmqp, "", &LoopMetrics::amqp_bytes_sent},
    {"sent", kBytes, kCounter, kRocketMq, "", &LoopMetrics::rocketmq_bytes_sent},

    {"mqtt_packets_received", kNone, kCounter, "", "MQTT control packets", &LoopMetrics::mqtt_packets_received,
     "messages/received", "messages/received"},
    {"mqtt_packets_sent", kNone, kCounter, "", "MQTT control packets", &LoopMetrics::mqtt_packets_sent, "messages/sent",
     "messages/sent"},
    {"mqtt_sessions_away", kNone, kGauge, "", "Persistent MQTT sessions whose client is offline",
     &LoopMetrics::mqtt_away, "clients/disconnected"},
    {"mqtt_sessions", kNone, kGauge, "", "Persistent MQTT sessions, connected or offline", &LoopMetrics::mqtt_sessions},
    {"mqtt_sessions_dropped", kNone, kCounter, "",
     "MQTT sessions that ended before their expiry because of a capacity limit", &LoopMetrics::mqtt_sessions_ended},
    {"mqtt_sessions_expired", kNone, kCounter, "", "MQTT sessions that expired", &LoopMetrics::mqtt_sessions_expired},
    {"mqtt_takeovers", kNone, kCounter, "",
     "Connections that were taken over by another with the same client identifier; it keeps rising while two devices "
     "share one",
     &LoopMetrics::mqtt_takeovers},
    {"mqtt_wills", kNone, kCounter, "", "Wills that were published", &LoopMetrics::mqtt_wills},
    {"mqtt_turned_away", kNone, kCounter, "reason=\"banned\"",
     "Clients that were rejected or disconnected because of `mqtt.bans`, `flapping`, `rates`, `redirect`, `max_qos` or "
     "`retain_available`",
     &LoopMetrics::mqtt_banned},
    {"mqtt_turned_away", kNone, kCounter, "reason=\"flapping\"", "", &LoopMetrics::mqtt_flapping},
    {"mqtt_turned_away", kNone, kCounter, "reason=\"rate\"", "", &LoopMetrics::mqtt_too_often},
    {"mqtt_turned_away", kNone, kCounter, "reason=\"redirected\"", "", &LoopMetrics::mqtt_redirected},
    {"mqtt_turned_away", kNone, kCounter, "reason=\"unsupported\"", "", &LoopMetrics::mqtt_unsupported},
    {"mqtt_rate_pauses", kNone, kCounter, "", "Times that a publisher was throttled by `mqtt.rates`",
     &LoopMetrics::mqtt_rate_pauses},
    {"mqtt_slow_findings", kNone, kCounter, "", "Times that a subscriber was found slower than `mqtt.slow_after`",
     &LoopMetrics::mqtt_slow},
    {"mqtt_rewrites", kNone, kCounter, "", "MQTT topics and filters that `mqtt.rewrites` changed",
     &LoopMetrics::mqtt_rewritten},
    {"mqtt_auto_subscriptions", kNone, kCounter, "",
     "Subscriptions that were added automatically when clients connected", &LoopMetrics::mqtt_auto_subscribed},
    {"mqtt_exclusive_refusals", kNone, kCounter, "",
     "Exclusive subscriptions that were rejected because another session had them",
     &LoopMetrics::mqtt_exclusive_refused},
    {"mqtt_shared_messages", kNone, kCounter, "",
     "Messages delivered to a member of a shared subscription, including `$queue/` and `$exclusive/`",
     &LoopMetrics::mqtt_shared_messages},
    {"mqtt_not_retained", kNone, kCounter, "reason=\"limit\"", "Retained messages that were not stored or were removed",
     &LoopMetrics::mqtt_retained_refused},
    {"mqtt_not_retained", kNone, kCounter, "reason=\"expired\"", "", &LoopMetrics::mqtt_retained_expired},
    {"mqtt_events", kNone, kCounter, "outcome=\"published\"",
     "Events under `$events/`. left_out: dropped because there were too many or the disk was full",
     &LoopMetrics::mqtt_events},
    {"mqtt_events", kNone, kCounter, "outcome=\"left_out\"", "", &LoopMetrics::mqtt_events_dropped},
    {"mqtt_filter_received", kNone, kCounter, kFilterLabel,
     "Messages that MQTT clients published under a filter of `mqtt.topic_metrics`",
     &write_of_filters<&FilterCounts::received>},
    {"mqtt_filter_received", kBytes, kCounter, kFilterLabel, "Payload bytes of these messages",
     &write_of_filters<&FilterCounts::received_bytes>},
    {"mqtt_filter_sent", kNone, kCounter, kFilterLabel,
     "Messages sent to MQTT clients under a filter of `mqtt.topic_metrics`", &write_of_filters<&FilterCounts::sent>},
    {"mqtt_filter_sent", kBytes, kCounter, kFilterLabel, "Payload bytes of these messages",
     &write_of_filters<&FilterCounts::sent_bytes>},
    {"mqtt_filter_dropped", kNone, kCounter, kFilterLabel,
     "Messages under a filter of `mqtt.topic_metrics` that were dropped for a connected client",
     &write_of_filters<&FilterCounts::dropped>},
    {"mqtt_bridges_connected", kNone, kGauge, "", "Bridges in `mqtt.bridges` that are connected",
     &LoopMetrics::bridges_connected},
    {"mqtt_bridge_failures", kNone, kCounter, "", "Times that a bridge lost its connection or failed to connect",
     &LoopMetrics::bridge_failures},
    {"mqtt_bridge_messages", kNone, kCounter, "outcome=\"out\"",
     "Messages that bridges forwarded. dropped: the receiving broker cannot accept the message, or rejected it",
     &LoopMetrics::bridge_out},
    {"mqtt_bridge_messages", kNone, kCounter, "outcome=\"in\"", "", &LoopMetrics::bridge_in},
    {"mqtt_bridge_messages", kNone, kCounter, "outcome=\"dropped\"", "", &LoopMetrics::bridge_dropped},
    {"delayed_messages", kNone, kCounter, "outcome=\"taken\"",
     "Delayed MQTT and Kafka messages. released: published after their delay", &LoopMetrics::delayed_taken},
    {"delayed_messages", kNone, kCounter, "outcome=\"refused\"", "", &LoopMetrics::delayed_refused},
    {"delayed_messages", kNone, kCounter, "outcome=\"released\"", "", &LoopMetrics::delayed_released},
    {"schema_checks", kNone, kCounter, "outcome=\"passed\"",
     "Messages for topics with schema validation. dead_letter: written as dead letters", &LoopMetrics::schema_passed},
    {"schema_checks", kNone, kCounter, "outcome=\"refused\"", "", &LoopMetrics::schema_refused},
    {"schema_checks", kNone, kCounter, "outcome=\"dropped\"", "", &LoopMetrics::schema_dropped},
    {"schema_checks", kNone, kCounter, "outcome=\"dead_letter\"", "", &LoopMetrics::schema_dead_letters},
    {"mqtt_subscriptions", kNone, kGauge, "", "Filters that MQTT clients are subscribed to",
     &LoopMetrics::mqtt_subscriptions, "subscriptions/count"},
    {"mqtt_retained_messages", kNone, kGauge, "", "Retained messages", &LoopMetrics::mqtt_retained,
     "retained messages/count"},
    {"mqtt_retained", kBytes, kGauge, "", "Retained messages", &LoopMetrics::mqtt_retained_bytes,
     "store/messages/bytes"},
    {"kafka_requests", kNone, kCounter, "", "Requests from Kafka clients", &LoopMetrics::kafka_requests,
     "kafka/requests"},
    {"kafka_open_transactions", kNone, kGauge, "",
     "Open transactions, including those whose markers are not all written", &LoopMetrics::kafka_open_transactions},
    {"kafka_transactions", kNone, kCounter, "outcome=\"committed\"", "Completed transactions",
     &LoopMetrics::kafka_commits},
    {"kafka_transactions", kNone, kCounter, "outcome=\"aborted\"", "", &LoopMetrics::kafka_aborts},
    {"kafka_transaction_timeouts", kNone, kCounter, "", "Transactions that the broker aborted because they timed out",
     &LoopMetrics::kafka_transactions_timed_out},
    {"kafka_client_value", kNone, kGauge, kPushedLabels,
     "Gauges that Kafka clients pushed for a client metrics subscription", write_pushed<&ClientSamples::gauges>},
    {"kafka_client_count", kNone, kCounter, kPushedLabels,
     "Counters that Kafka clients pushed, counted from the client's start", write_pushed<&ClientSamples::counters>},
    {"kafka_client_samples_dropped", kNone, kCounter, "",
     "Samples from Kafka clients that were dropped because of a capacity limit", write_not_kept},
    {"amqp_channels", kNone, kGauge, "", "Open AMQP channels", &LoopMetrics::amqp_channels, "amqp/channels"},
    {"amqp_consumers", kNone, kGauge, "", "Consumers of queues and streams", &LoopMetrics::amqp_consumers},
    {"rocketmq_retries", kNone, kCounter, "", "Messages that RocketMQ consumers have sent back for a retry",
     &LoopMetrics::rocketmq_retried},
    {"rocketmq_dead_letters", kNone, kCounter, "", "Messages that went to the dead-letter topic of a RocketMQ group",
     &LoopMetrics::rocketmq_dead_letters},
    {"rocketmq_unsupported_requests", kNone, kCounter, "", "RocketMQ requests whose code is not supported",
     &LoopMetrics::rocketmq_unsupported},
    {"streams", kNone, kGauge, "", "Streams in the indexes that this node has loaded", &LoopMetrics::streams_indexed},
    {"stream_index", kBytes, kGauge, "", "Memory of those indexes", &LoopMetrics::stream_index_bytes},
    {"reader_gap_records", kNone, kCounter, "",
     "Offsets that a reader inside the broker has skipped, because they were deleted or cannot be read",
     &LoopMetrics::reader_gap_records},
    {"refused_records", kNone, kCounter, "outcome=\"dead_letter\"",
     "Refused records whose senders could not be told, by whether they were stored as dead letters",
     &LoopMetrics::dead_letters},
    {"refused_records", kNone, kCounter, "outcome=\"lost\"", "", &LoopMetrics::dead_letters_lost},
    {"pool_used", kNone, kGauge, "pool=\"connections\"", "What is used of each pool that all tenants share",
     &write_pools<&PoolLevel::used>},
    {"pool_size", kNone, kGauge, "pool=\"connections\"", "The size of each such pool, or 0 if it has no limit",
     &write_pools<&PoolLevel::size>},
    {"extension_shards", kNone, kGauge, "", "Shards of extensions that keep their state on this node",
     &LoopMetrics::state_shards},
    {"extension_state", kBytes, kGauge, "", "Memory of that state", &LoopMetrics::shard_state_bytes},
    {"mqtt_replays", kNone, kGauge, "", "MQTT subscriptions to `$stream/`", &LoopMetrics::mqtt_replays},
    {"mcp_tool_calls", kNone, kCounter, "", "Calls of MCP tools", &LoopMetrics::mcp_tool_calls},

    {"request", kSeconds, kHistogram, "protocol=\"mqtt\",operation=\"publish\"",
     "Request latency. A fetch that waited for records counts from their arrival. MQTT and AMQP publishes that arrived "
     "and were stored together count once",
     &LoopMetrics::mqtt_publish},
    {"request", kSeconds, kHistogram, "protocol=\"kafka\",operation=\"produce\"", "", &LoopMetrics::kafka_produce},
    {"request", kSeconds, kHistogram, "protocol=\"kafka\",operation=\"fetch\"", "", &LoopMetrics::kafka_fetch},
    {"request", kSeconds, kHistogram, "protocol=\"kafka\",operation=\"other\"", "", &LoopMetrics::kafka_other},
    {"request", kSeconds, kHistogram, "protocol=\"amqp\",operation=\"publish\"", "", &LoopMetrics::amqp_publish},
    {"request", kSeconds, kHistogram, "protocol=\"amqp\",operation=\"other\"", "", &LoopMetrics::amqp_other},
    {"request", kSeconds, kHistogram, "protocol=\"rocketmq\",operation=\"send\"", "", &LoopMetrics::rocketmq_send},
    {"append", kSeconds, kHistogram, "",
     "Time from a batch's arrival at its partition until it has the topic's durability", &LoopMetrics::append},
    {"delivery", kSeconds, kHistogram, kMqtt,
     "Delivery latency. For MQTT subscribers, it counts from the topic's partition. For AMQP consumers, it includes "
     "the time in the queue. Messages that are sent together count once",
     &LoopMetrics::delivery},
    {"delivery", kSeconds, kHistogram, kAmqp, "", &LoopMetrics::amqp_delivery},

    {"mqtt_sys_messages", kNone, kGauge, "", "Retained messages that the broker itself keeps under $SYS",
     &LoopMetrics::mqtt_retained_own},
    {"topics", kNone, kGauge, "", "Topics that are visible to clients", &NodeFigures::topics},
    {"queues", kNone, kGauge, "", "AMQP queues in all virtual hosts", &NodeFigures::queues},
    {"exchanges", kNone, kGauge, "", "Exchanges, excluding the predeclared ones", &NodeFigures::exchanges},
    {"records_appended", kNone, kCounter, "", "Records appended to topics, over all protocols",
     &LoopMetrics::records_appended},
    {"appended", kBytes, kCounter, "", "Size of the batches appended to topics, as stored",
     &LoopMetrics::bytes_appended},
    {"records_superseded", kNone, kCounter, "", "Records that compaction has removed",
     &LoopMetrics::records_superseded},
    {"compacted", kBytes, kCounter, "", "Size of the batches that compaction has processed",
     &LoopMetrics::compacted_bytes},
    {"tier_objects", kNone, kGauge, kTieredLabel,
     "A topic's objects in object stores, including sections of shared objects",
     write_of_tiered<&TierFigures::Topic::objects>},
    {"tier_stored", kBytes, kGauge, kTieredLabel, "Size of a topic's objects in object stores",
     write_of_tiered<&TierFigures::Topic::stored_bytes>},
    {"tier_waiting", kBytes, kGauge, kTieredLabel,
     "Size of the records that are not uploaded yet, or are only in write-ahead objects",
     write_of_tiered<&TierFigures::Topic::waiting_bytes>},
    {"tier_puts", kNone, kCounter, kTieredLabel, "Object write requests; those without a topic serve several topics",
     write_of_tiered<&TierFigures::Topic::puts>},
    {"tier_gets", kNone, kCounter, kTieredLabel, "Object read requests", write_of_tiered<&TierFigures::Topic::gets>},
    {"tier_deletes", kNone, kCounter, kTieredLabel, "Object delete requests",
     write_of_tiered<&TierFigures::Topic::deletes>},
    {"tier_lists", kNone, kCounter, kTieredLabel, "Object list requests", write_of_tiered<&TierFigures::Topic::lists>},
    {"tier_put", kBytes, kCounter, kTieredLabel, "Bytes written to object stores",
     write_of_tiered<&TierFigures::Topic::put_bytes>},
    {"tier_got", kBytes, kCounter, kTieredLabel, "Bytes read from object stores",
     write_of_tiered<&TierFigures::Topic::got_bytes>},
    {"tier_monthly_writes", kNone, kGauge, kTieredLabel,
     "Projected write and list requests in 30 days, at the rate since this node started",
     write_of_tiered<&TierFigures::Topic::monthly_writes>},
    {"tier_monthly_reads", kNone, kGauge, kTieredLabel, "Projected read requests in 30 days",
     write_of_tiered<&TierFigures::Topic::monthly_reads>},
    {"tier_monthly_put", kBytes, kGauge, kTieredLabel, "Projected bytes written in 30 days",
     write_of_tiered<&TierFigures::Topic::monthly_put_bytes>},
    {"tier_monthly_got", kBytes, kGauge, kTieredLabel, "Projected bytes read in 30 days",
     write_of_tiered<&TierFigures::Topic::monthly_got_bytes>},
    {"tier_failures", kNone, kCounter, kStoreLabel, "Failed object store requests",
     write_of_stores<&TierFigures::Store::failures>},
    {"tier_failing", kSeconds, kGauge, kStoreLabel, "How long the object store has been failing; 0 while it works",
     write_of_stores<&TierFigures::Store::failing_s>},
    {"tier_loose_objects", kNone, kGauge, "", "Objects that are being uploaded or are waiting to be deleted",
     write_of_tier<&TierFigures::loose_objects>},
    {"tier_cache", kBytes, kGauge, "", "Size of the disk cache of object blocks",
     write_of_tier<&TierFigures::cache_bytes>},
    {"tier_cache_hits", kNone, kCounter, "", "Blocks that were not in memory and were read from the disk cache",
     write_of_tier<&TierFigures::cache_hits>},
    {"tier_cache_misses", kNone, kCounter, "", "Blocks that had to be fetched from an object store",
     write_of_tier<&TierFigures::cache_misses>},
    {"journal_writes", kNone, kCounter, "", "Journal writes; each holds the data of one event loop iteration",
     &Journal::Statistics::writes},
    {"journal_syncs", kNone, kCounter, "", "Journal syncs", &Journal::Statistics::syncs},
    {"journal_failures", kNone, kCounter, "operation=\"write\"", "Failed disk operations",
     &Journal::Statistics::failed_writes},
    {"journal_failures", kNone, kCounter, "operation=\"sync\"", "", &Journal::Statistics::failed_syncs},
    {"journal_failures", kNone, kCounter, "operation=\"read\"", "", &Journal::Statistics::failed_reads},
    {"journal_moved", kBytes, kCounter, "", "Bytes rewritten to reclaim files that held mostly deleted data",
     &Journal::Statistics::moved_bytes},
    {"journal_reads", kNone, kCounter, "from=\"memory\"", "Journal reads, by where the records were found",
     &Journal::Statistics::tail_hits},
    {"journal_reads", kNone, kCounter, "from=\"disk\"", "", &Journal::Statistics::disk_reads},
    {"journal_files", kNone, kGauge, "", "Journal files", &Journal::Statistics::files},
    {"journal", kBytes, kGauge, "", "Size of the journals on disk", &Journal::Statistics::disk_bytes},
    {"journal_memory", kBytes, kGauge, "", "Size of the recent records that journals cache in memory",
     &Journal::Statistics::memory_bytes},
    {"relayed_connections", kNone, kGauge, "", "Admin requests that this node is forwarding to the leader of shard 0",
     &LoopMetrics::relayed_connections},
    {"shards_led", kNone, kGauge, "", "Shards that this node leads", &write_of_shards<&cluster::LaneFigures::led>},
    {"shards_followed", kNone, kGauge, "", "Shards of which this node has a complete replica as a follower",
     &write_of_shards<&cluster::LaneFigures::followed>},
    {"shards_without_copy", kNone, kGauge, "",
     "Shards that this node is receiving by snapshot transfer, or does not store",
     &write_of_shards<&cluster::LaneFigures::without_copy>},
    {"shards_leaderless", kNone, kGauge, "", "Shards without a leader that is reachable from this node",
     &NodeFigures::leaderless_shards},
    {"shards_node_behind", kNone, kGauge, "node=\"2\"",
     "1 while that node should hold shard replicas, as a voter or learner, and is not in sync", &write_behind},
    {"shards_under_replicated", kNone, kGauge, "",
     "Shards led by this node that have fewer in-sync replicas than configured",
     &write_of_shards<&cluster::LaneFigures::under_replicated>},
    {"shard_terms_won", kNone, kCounter, "", "Shard elections that this node has won",
     &write_of_shards<&cluster::LaneFigures::terms_won>},
    {"shard_tails", kBytes, kGauge, "", "Entries on this node that are not known to be committed",
     &write_of_shards<&cluster::LaneFigures::tail_bytes>},
    {"shard_copied", kBytes, kCounter, "", "Size of the batches that this node fetched from a leader to catch up",
     &write_of_shards<&cluster::LaneFigures::copied_bytes>},
    {"disk_operation", kSeconds, kHistogram, "operation=\"write\"", "Duration of disk operations", &LoopTimes::writes},
    {"disk_operation", kSeconds, kHistogram, "operation=\"sync\"", "", &LoopTimes::syncs},
    {"disk_free", kBytes, kGauge, "",
     "Free space on the data directory's volume; 0 while limits.disk_free_bytes is off", &NodeFigures::disk_free_bytes},
    {"disk_size", kBytes, kGauge, "", "Size of the data directory's volume; 0 while limits.disk_free_bytes is off",
     &NodeFigures::disk_size_bytes},
    {"memory_used", kBytes, kGauge, "",
     "Memory that counts against the memory budget: client state and messages in flight",
     &NodeFigures::memory_used_bytes},
    {"memory_budget", kBytes, kGauge, "", "The memory budget", &NodeFigures::memory_budget_bytes},

    {"loop_busy", kSeconds, kCounter, "loop=\"0\"", "Busy time of each event loop", write_busy},
    {"loop_turn", kSeconds, kHistogram, "clock=\"wall\"", "Duration of event loop iterations", &LoopTimes::turns_wall},
    {"loop_turn", kSeconds, kHistogram, "clock=\"cpu\"", "", &LoopTimes::turns_cpu},
    {"loop_handler_longest", kSeconds, kGauge, "clock=\"cpu\",handler=\"Partition\"",
     "The longest time since the start that one handler blocked an event loop; only handlers that took at least a "
     "millisecond",
     write_longest},
    {"loop_long_handlers", kNone, kCounter, "clock=\"cpu\",handler=\"Partition\"",
     "How often a handler took more than 10 ms", write_long},
};

}  // namespace

std::span<const Metric> metrics_table() {
  return kTable;
}

LoopMetrics& LoopMetrics::operator+=(const LoopMetrics& other) {
  for (const Metric& metric : kTable) {
    const auto add = [&]<class Value>(Value LoopMetrics::*field) { this->*field += other.*field; };
    if (const auto* count = std::get_if<std::uint64_t LoopMetrics::*>(&metric.source)) add(*count);
    if (const auto* durations = std::get_if<DurationHistogram LoopMetrics::*>(&metric.source)) add(*durations);
  }
  return *this;
}

std::string_view name_of(MetricKind kind) {
  return kind == kCounter ? "counter" : kind == kGauge ? "gauge" : "histogram";
}

std::string full_name(const Metric& metric) {
  std::string name = "braid_" + std::string(metric.name);
  if (metric.unit == kBytes) name += "_bytes";
  if (metric.unit == kSeconds) name += "_seconds";
  if (metric.kind == kCounter) name += "_total";
  return name;
}

}  // namespace braid
