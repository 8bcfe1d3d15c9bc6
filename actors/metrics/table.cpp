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
    {"start_timestamp", kSeconds, kGauge, "", "When the counters began, since 1970", &NodeFigures::started_s},
    {"healthy", kNone, kGauge, "", "1 while /healthz finds nothing that needs a person", &NodeFigures::healthy},
    {"cluster_nodes", kNone, kGauge, "", "Nodes of the cluster; 1 for a node alone", &NodeFigures::nodes},
    {"cluster_nodes_unreachable", kNone, kGauge, "", "Those of them that this node has no connection to",
     &NodeFigures::nodes_unreachable},
    {"cluster_has_leader", kNone, kGauge, "", "1 while this node knows who leads the catalog",
     &NodeFigures::has_leader},
    {"cluster_term", kNone, kGauge, "", "Of the catalog: it grows with each election", &NodeFigures::catalog_term},
    {"cluster_data_epoch", kNone, kGauge, "",
     "It grows, by any amount, whenever a node begins to serve as the data node", &NodeFigures::data_epoch},

    {"open_connections", kNone, kGauge, "", "Connections of all protocols, those that have just begun included",
     &LoopMetrics::connections, "connections/count"},
    {"connections", kNone, kGauge, kMqtt, "Clients that are connected", &LoopMetrics::mqtt_connections,
     "clients/connected"},
    {"connections", kNone, kGauge, kKafka, "", &LoopMetrics::kafka_connections},
    {"connections", kNone, kGauge, kAmqp, "", &LoopMetrics::amqp_connections, "amqp/connections"},
    {"connections_accepted", kNone, kCounter, "", "Connections that were accepted", &LoopMetrics::connections_accepted,
     "connections/accepted"},
    {"connections_refused", kNone, kCounter, "",
     "Connections that were closed at once, because the node or their address had as many as it may",
     &LoopMetrics::connections_refused},
    {"proxy_headers", kNone, kCounter, "outcome=\"taken\"",
     "Connections to a listener with `proxy_protocol`. refused: without a good header in time, or from nobody in "
     "`listeners.proxies`",
     &LoopMetrics::proxy_headers},
    {"proxy_headers", kNone, kCounter, "outcome=\"refused\"", "", &LoopMetrics::proxy_headers_refused},
    {"connections_kicked", kNone, kCounter, "", "Connections that an operator has ended",
     &LoopMetrics::connections_kicked},
    {"quota_pauses", kNone, kCounter, "", "Times that a client had to wait because its quota was used up",
     &LoopMetrics::quota_pauses},
    {"http_answers", kNone, kCounter, "status=\"2xx\"", "Answers of the admin port", &LoopMetrics::http_done},
    {"http_answers", kNone, kCounter, "status=\"4xx\"", "", &LoopMetrics::http_refused},
    {"http_answers", kNone, kCounter, "status=\"5xx\"", "", &LoopMetrics::http_failed},
    {"http_streams", kNone, kGauge, "", "Answers that are being sent piece by piece: live tails, and very long lists",
     &LoopMetrics::http_streams},
    {"protocol_errors", kNone, kCounter, "", "Connections that were ended because a client broke its protocol",
     &LoopMetrics::protocol_errors, "connections/protocol errors"},

    {"logins", kNone, kCounter, "outcome=\"accepted\"",
     "Clients that said who they are, or should have. unavailable: a source did not answer, or too many had failed "
     "before",
     &LoopMetrics::logins_accepted},
    {"logins", kNone, kCounter, "outcome=\"refused\"", "", &LoopMetrics::logins_refused},
    {"logins", kNone, kCounter, "outcome=\"unavailable\"", "", &LoopMetrics::logins_unavailable},
    {"access_denials", kNone, kCounter, "",
     "What clients asked for and the rules forbid, dropped publishes of MQTT 3 included", &LoopMetrics::access_denied},
    {"audit_events_left_out", kNone, kCounter, "",
     "Events that `__audit` does not name: there were too many, or the disk had no room", &LoopMetrics::audit_left_out},
    {"spans", kNone, kCounter, "outcome=\"exported\"",
     "Spans for `traces.endpoint`. dropped: it did not take them, or not as quickly as they came",
     &LoopMetrics::spans_exported},
    {"spans", kNone, kCounter, "outcome=\"dropped\"", "", &LoopMetrics::spans_dropped},
    {"tls_connections", kNone, kGauge, "", "Encrypted connections, those of the admin port included",
     &LoopMetrics::tls_connections},
    {"tls_open_handshakes", kNone, kGauge, "", "Connections to a TLS port whose handshake is not over",
     &LoopMetrics::tls_handshaking},
    {"tls_handshakes", kNone, kCounter, "outcome=\"done\"",
     "Handshakes that are over. failed: one side refused the other, or went away; timeout: after "
     "`limits.handshake_timeout`",
     &LoopMetrics::tls_handshakes_done},
    {"tls_handshakes", kNone, kCounter, "outcome=\"failed\"", "", &LoopMetrics::tls_handshakes_failed},
    {"tls_handshakes", kNone, kCounter, "outcome=\"timeout\"", "", &LoopMetrics::tls_handshakes_late},
    {"tls_reloads", kNone, kCounter, "outcome=\"done\"",
     "Looks that found other TLS files than those in use. failed: they are unfit, and the old ones stay; it grows "
     "until they are mended",
     &LoopMetrics::tls_reloads_done},
    {"tls_reloads", kNone, kCounter, "outcome=\"failed\"", "", &LoopMetrics::tls_reloads_failed},
    {"tls_expiry_timestamp", kSeconds, kGauge, "",
     "When the first certificate in use runs out, or a revocation list that has less than a day left, since 1970: of "
     "the files of `tls` and `cluster.tls`; 0 without any",
     &LoopMetrics::tls_expiry_s},

    {"messages_received", kNone, kCounter, kMqtt, "Messages that clients published", &LoopMetrics::mqtt_published,
     "publish/messages/received", "publish/received"},
    {"messages_received", kNone, kCounter, kKafka, "", &LoopMetrics::kafka_produced, "kafka/messages/received"},
    {"messages_received", kNone, kCounter, kAmqp, "", &LoopMetrics::amqp_published, "amqp/messages/received"},
    {"messages_sent", kNone, kCounter, kMqtt, "Messages that were sent to subscribers and consumers",
     &LoopMetrics::mqtt_delivered, "publish/messages/sent", "publish/sent"},
    {"messages_sent", kNone, kCounter, kKafka, "", &LoopMetrics::kafka_fetched, "kafka/messages/sent"},
    {"messages_sent", kNone, kCounter, kAmqp, "", &LoopMetrics::amqp_delivered, "amqp/messages/sent"},
    {"messages_dropped", kNone, kCounter, "protocol=\"mqtt\",reason=\"queue_full\"",
     "Messages that somebody did not get. queue_full: the subscriber's queue had no room, or the broker could not take "
     "them, since they were too large or the disk full; expired; too_large: for the subscriber; unroutable: no queue "
     "was bound for them",
     &LoopMetrics::mqtt_dropped, "publish/messages/dropped", "publish/dropped"},
    {"messages_dropped", kNone, kCounter, "protocol=\"mqtt\",reason=\"expired\"", "", &LoopMetrics::mqtt_expired},
    {"messages_dropped", kNone, kCounter, "protocol=\"mqtt\",reason=\"too_large\"", "", &LoopMetrics::mqtt_too_large},
    {"messages_dropped", kNone, kCounter, "protocol=\"amqp\",reason=\"unroutable\"", "", &LoopMetrics::amqp_unroutable},
    {"messages_redelivered", kNone, kCounter, kMqtt,
     "Messages that were sent again because nobody had acknowledged them", &LoopMetrics::mqtt_redelivered},
    {"messages_redelivered", kNone, kCounter, kAmqp, "", &LoopMetrics::amqp_redelivered},
    {"messages_acknowledged", kNone, kCounter, kAmqp, "Messages that consumers of queues have acknowledged",
     &LoopMetrics::amqp_acknowledged},
    {"messages_redriven", kNone, kCounter, "", "Dead letters that an operator has sent back to a queue",
     &LoopMetrics::amqp_redriven},
    {"messages_dead_lettered", kNone, kCounter, "reason=\"rejected\"",
     "Messages that queues gave to their dead-letter exchanges, by why", &LoopMetrics::amqp_dead_rejected},
    {"messages_dead_lettered", kNone, kCounter, "reason=\"expired\"", "", &LoopMetrics::amqp_dead_expired},
    {"messages_dead_lettered", kNone, kCounter, "reason=\"maxlen\"", "", &LoopMetrics::amqp_dead_maxlen},
    {"messages_dead_lettered", kNone, kCounter, "reason=\"delivery_limit\"", "",
     &LoopMetrics::amqp_dead_delivery_limit},
    {"received", kBytes, kCounter, kMqtt, "What clients have sent, without the overhead of the transport",
     &LoopMetrics::mqtt_bytes_received, "bytes/received", "bytes/received"},
    {"received", kBytes, kCounter, kKafka, "", &LoopMetrics::kafka_bytes_received},
    {"received", kBytes, kCounter, kAmqp, "", &LoopMetrics::amqp_bytes_received},
    {"sent", kBytes, kCounter, kMqtt, "What clients were sent, without the overhead of the transport",
     &LoopMetrics::mqtt_bytes_sent, "bytes/sent", "bytes/sent"},
    {"sent", kBytes, kCounter, kKafka, "", &LoopMetrics::kafka_bytes_sent},
    {"sent", kBytes, kCounter, kAmqp, "", &LoopMetrics::amqp_bytes_sent},

    {"mqtt_packets_received", kNone, kCounter, "", "Control packets of MQTT", &LoopMetrics::mqtt_packets_received,
     "messages/received", "messages/received"},
    {"mqtt_packets_sent", kNone, kCounter, "", "Control packets of MQTT", &LoopMetrics::mqtt_packets_sent,
     "messages/sent", "messages/sent"},
    {"mqtt_sessions_away", kNone, kGauge, "", "Sessions of MQTT that are kept while their client is away",
     &LoopMetrics::mqtt_away, "clients/disconnected"},
    {"mqtt_sessions", kNone, kGauge, "", "Sessions of MQTT with an expiry, whether their client is connected or away",
     &LoopMetrics::mqtt_sessions},
    {"mqtt_sessions_dropped", kNone, kCounter, "",
     "Sessions of MQTT that ended before their expiry, because there was no room for them",
     &LoopMetrics::mqtt_sessions_ended},
    {"mqtt_sessions_expired", kNone, kCounter, "", "Sessions of MQTT whose client did not come back in time",
     &LoopMetrics::mqtt_sessions_expired},
    {"mqtt_takeovers", kNone, kCounter, "",
     "Connections that ended because another had their client identifier; it keeps growing while two devices share one",
     &LoopMetrics::mqtt_takeovers},
    {"mqtt_wills", kNone, kCounter, "", "Wills that were published", &LoopMetrics::mqtt_wills},
    {"mqtt_turned_away", kNone, kCounter, "reason=\"banned\"",
     "Clients that were refused or ended for `mqtt.bans`, `flapping`, `rates`, `redirect`, or for what `max_qos` and "
     "`retain_available` forbid",
     &LoopMetrics::mqtt_banned},
    {"mqtt_turned_away", kNone, kCounter, "reason=\"flapping\"", "", &LoopMetrics::mqtt_flapping},
    {"mqtt_turned_away", kNone, kCounter, "reason=\"rate\"", "", &LoopMetrics::mqtt_too_often},
    {"mqtt_turned_away", kNone, kCounter, "reason=\"redirected\"", "", &LoopMetrics::mqtt_redirected},
    {"mqtt_turned_away", kNone, kCounter, "reason=\"unsupported\"", "", &LoopMetrics::mqtt_unsupported},
    {"mqtt_rate_pauses", kNone, kCounter, "", "Times that a publisher had to wait for `mqtt.rates`",
     &LoopMetrics::mqtt_rate_pauses},
    {"mqtt_slow_findings", kNone, kCounter, "", "Times that a subscriber was found slower than `mqtt.slow_after`",
     &LoopMetrics::mqtt_slow},
    {"mqtt_rewrites", kNone, kCounter, "", "Names and filters that `mqtt.rewrites` has changed",
     &LoopMetrics::mqtt_rewritten},
    {"mqtt_auto_subscriptions", kNone, kCounter, "", "Subscriptions that were made for clients as they connected",
     &LoopMetrics::mqtt_auto_subscribed},
    {"mqtt_exclusive_refusals", kNone, kCounter, "", "Exclusive subscriptions that another session had already",
     &LoopMetrics::mqtt_exclusive_refused},
    {"mqtt_shared_messages", kNone, kCounter, "",
     "Messages that went to a member of a shared subscription, `$queue/` and `$exclusive/` included",
     &LoopMetrics::mqtt_shared_messages},
    {"mqtt_not_retained", kNone, kCounter, "reason=\"limit\"", "Retained messages that were not kept, or no longer",
     &LoopMetrics::mqtt_retained_refused},
    {"mqtt_not_retained", kNone, kCounter, "reason=\"expired\"", "", &LoopMetrics::mqtt_retained_expired},
    {"mqtt_events", kNone, kCounter, "outcome=\"published\"",
     "Under `$events/`. left_out: there were too many, or the disk had no room", &LoopMetrics::mqtt_events},
    {"mqtt_events", kNone, kCounter, "outcome=\"left_out\"", "", &LoopMetrics::mqtt_events_dropped},
    {"mqtt_filter_received", kNone, kCounter, kFilterLabel,
     "Messages that MQTT clients published under a filter of `mqtt.topic_metrics`",
     &write_of_filters<&FilterCounts::received>},
    {"mqtt_filter_received", kBytes, kCounter, kFilterLabel, "Their payloads",
     &write_of_filters<&FilterCounts::received_bytes>},
    {"mqtt_filter_sent", kNone, kCounter, kFilterLabel, "Messages that MQTT clients were sent under it",
     &write_of_filters<&FilterCounts::sent>},
    {"mqtt_filter_sent", kBytes, kCounter, kFilterLabel, "Their payloads",
     &write_of_filters<&FilterCounts::sent_bytes>},
    {"mqtt_filter_dropped", kNone, kCounter, kFilterLabel, "Messages under it that a connected client did not get",
     &write_of_filters<&FilterCounts::dropped>},
    {"mqtt_bridges_connected", kNone, kGauge, "", "Bridges of `mqtt.bridges` that reach their other broker",
     &LoopMetrics::bridges_connected},
    {"mqtt_bridge_failures", kNone, kCounter, "", "Times that one lost it, or did not reach it",
     &LoopMetrics::bridge_failures},
    {"mqtt_bridge_messages", kNone, kCounter, "outcome=\"out\"",
     "Messages that they sent on. dropped: the broker that one was for cannot take it, or has refused it",
     &LoopMetrics::bridge_out},
    {"mqtt_bridge_messages", kNone, kCounter, "outcome=\"in\"", "", &LoopMetrics::bridge_in},
    {"mqtt_bridge_messages", kNone, kCounter, "outcome=\"dropped\"", "", &LoopMetrics::bridge_dropped},
    {"delayed_messages", kNone, kCounter, "outcome=\"taken\"",
     "Of MQTT and Kafka. released: they have waited, and have gone on", &LoopMetrics::delayed_taken},
    {"delayed_messages", kNone, kCounter, "outcome=\"refused\"", "", &LoopMetrics::delayed_refused},
    {"delayed_messages", kNone, kCounter, "outcome=\"released\"", "", &LoopMetrics::delayed_released},
    {"schema_checks", kNone, kCounter, "outcome=\"passed\"",
     "Messages for topics that ask for schemas. dead_letter: those that have been written",
     &LoopMetrics::schema_passed},
    {"schema_checks", kNone, kCounter, "outcome=\"refused\"", "", &LoopMetrics::schema_refused},
    {"schema_checks", kNone, kCounter, "outcome=\"dropped\"", "", &LoopMetrics::schema_dropped},
    {"schema_checks", kNone, kCounter, "outcome=\"dead_letter\"", "", &LoopMetrics::schema_dead_letters},
    {"mqtt_subscriptions", kNone, kGauge, "", "Filters that MQTT clients are subscribed to",
     &LoopMetrics::mqtt_subscriptions, "subscriptions/count"},
    {"mqtt_retained_messages", kNone, kGauge, "", "Retained messages", &LoopMetrics::mqtt_retained,
     "retained messages/count"},
    {"mqtt_retained", kBytes, kGauge, "", "Retained messages", &LoopMetrics::mqtt_retained_bytes,
     "store/messages/bytes"},
    {"kafka_requests", kNone, kCounter, "", "Requests of Kafka clients", &LoopMetrics::kafka_requests,
     "kafka/requests"},
    {"kafka_open_transactions", kNone, kGauge, "",
     "Transactions that have begun, and whose markers are not all written", &LoopMetrics::kafka_open_transactions},
    {"kafka_transactions", kNone, kCounter, "outcome=\"committed\"", "Transactions that have ended",
     &LoopMetrics::kafka_commits},
    {"kafka_transactions", kNone, kCounter, "outcome=\"aborted\"", "", &LoopMetrics::kafka_aborts},
    {"kafka_transaction_timeouts", kNone, kCounter, "",
     "Transactions that the broker aborted because their time was up", &LoopMetrics::kafka_transactions_timed_out},
    {"kafka_client_value", kNone, kGauge, kPushedLabels,
     "What Kafka clients have pushed of their own metrics, where a subscription asks for it",
     write_pushed<&ClientSamples::gauges>},
    {"kafka_client_count", kNone, kCounter, kPushedLabels, "Those of them that count up from the client's start",
     write_pushed<&ClientSamples::counters>},
    {"kafka_client_samples_dropped", kNone, kCounter, "",
     "Samples that Kafka clients have pushed, and for which there was no room", write_not_kept},
    {"amqp_channels", kNone, kGauge, "", "Open channels of AMQP", &LoopMetrics::amqp_channels, "amqp/channels"},
    {"amqp_consumers", kNone, kGauge, "", "Consumers of queues and streams", &LoopMetrics::amqp_consumers},

    {"request", kSeconds, kHistogram, "protocol=\"mqtt\",operation=\"publish\"",
     "From a request to its answer; a fetch that had to wait for records counts from when there were some, and "
     "publishes of MQTT and AMQP that came together and were stored together count once",
     &LoopMetrics::mqtt_publish},
    {"request", kSeconds, kHistogram, "protocol=\"kafka\",operation=\"produce\"", "", &LoopMetrics::kafka_produce},
    {"request", kSeconds, kHistogram, "protocol=\"kafka\",operation=\"fetch\"", "", &LoopMetrics::kafka_fetch},
    {"request", kSeconds, kHistogram, "protocol=\"kafka\",operation=\"other\"", "", &LoopMetrics::kafka_other},
    {"request", kSeconds, kHistogram, "protocol=\"amqp\",operation=\"publish\"", "", &LoopMetrics::amqp_publish},
    {"request", kSeconds, kHistogram, "protocol=\"amqp\",operation=\"other\"", "", &LoopMetrics::amqp_other},
    {"append", kSeconds, kHistogram, "",
     "From a batch's arrival at its partition until it is as durable as its topic promises", &LoopMetrics::append},
    {"delivery", kSeconds, kHistogram, kMqtt,
     "From a message's arrival until it was sent: to subscribers of MQTT, from the partition of its topic; to a "
     "consumer of AMQP, with the time that it waited in its queue. Messages that go on together count once",
     &LoopMetrics::delivery},
    {"delivery", kSeconds, kHistogram, kAmqp, "", &LoopMetrics::amqp_delivery},

    {"topics", kNone, kGauge, "", "Topics that clients see", &NodeFigures::topics},
    {"queues", kNone, kGauge, "", "Queues of AMQP, of all virtual hosts", &NodeFigures::queues},
    {"exchanges", kNone, kGauge, "", "Exchanges beside those that every virtual host has", &NodeFigures::exchanges},
    {"records_appended", kNone, kCounter, "", "Records that topics have taken, by whatever protocol they came",
     &LoopMetrics::records_appended},
    {"appended", kBytes, kCounter, "", "Batches that topics have taken, as they are stored",
     &LoopMetrics::bytes_appended},
    {"records_superseded", kNone, kCounter, "", "Records that compaction has removed",
     &LoopMetrics::records_superseded},
    {"compacted", kBytes, kCounter, "", "Batches that compaction has gone through", &LoopMetrics::compacted_bytes},
    {"tier_objects", kNone, kGauge, kTieredLabel,
     "Objects that a topic has in object stores, or sections of shared ones",
     write_of_tiered<&TierFigures::Topic::objects>},
    {"tier_stored", kBytes, kGauge, kTieredLabel, "Their size", write_of_tiered<&TierFigures::Topic::stored_bytes>},
    {"tier_waiting", kBytes, kGauge, kTieredLabel, "Records that are not uploaded yet, or only written ahead",
     write_of_tiered<&TierFigures::Topic::waiting_bytes>},
    {"tier_puts", kNone, kCounter, kTieredLabel, "Requests that write an object; without a topic those that serve many",
     write_of_tiered<&TierFigures::Topic::puts>},
    {"tier_gets", kNone, kCounter, kTieredLabel, "Requests that read a part of one",
     write_of_tiered<&TierFigures::Topic::gets>},
    {"tier_deletes", kNone, kCounter, kTieredLabel, "Requests that delete one",
     write_of_tiered<&TierFigures::Topic::deletes>},
    {"tier_lists", kNone, kCounter, kTieredLabel, "Requests for a page of a list",
     write_of_tiered<&TierFigures::Topic::lists>},
    {"tier_put", kBytes, kCounter, kTieredLabel, "Written to object stores",
     write_of_tiered<&TierFigures::Topic::put_bytes>},
    {"tier_got", kBytes, kCounter, kTieredLabel, "Read from them", write_of_tiered<&TierFigures::Topic::got_bytes>},
    {"tier_monthly_writes", kNone, kGauge, kTieredLabel, "Puts and lists in 30 days, at the rate since this node leads",
     write_of_tiered<&TierFigures::Topic::monthly_writes>},
    {"tier_monthly_reads", kNone, kGauge, kTieredLabel, "Gets, likewise",
     write_of_tiered<&TierFigures::Topic::monthly_reads>},
    {"tier_monthly_put", kBytes, kGauge, kTieredLabel, "Written, likewise",
     write_of_tiered<&TierFigures::Topic::monthly_put_bytes>},
    {"tier_monthly_got", kBytes, kGauge, kTieredLabel, "Read, likewise",
     write_of_tiered<&TierFigures::Topic::monthly_got_bytes>},
    {"tier_failures", kNone, kCounter, kStoreLabel, "Requests to an object store that have failed",
     write_of_stores<&TierFigures::Store::failures>},
    {"tier_failing", kSeconds, kGauge, kStoreLabel, "For how long it has kept failing; 0 while it works",
     write_of_stores<&TierFigures::Store::failing_s>},
    {"tier_loose_objects", kNone, kGauge, "", "Objects that are on their way, or wait to be deleted",
     write_of_tier<&TierFigures::loose_objects>},
    {"tier_cache", kBytes, kGauge, "", "Blocks of objects on the disk", write_of_tier<&TierFigures::cache_bytes>},
    {"tier_cache_hits", kNone, kCounter, "", "Blocks that were not in memory, and came from there",
     write_of_tier<&TierFigures::cache_hits>},
    {"tier_cache_misses", kNone, kCounter, "", "Those that had to come from a store",
     write_of_tier<&TierFigures::cache_misses>},
    {"journal_writes", kNone, kCounter, "", "Writes to journals; each is for all that a turn of a loop brought",
     &Journal::Statistics::writes},
    {"journal_syncs", kNone, kCounter, "", "Times that journals had the disk make durable what was written",
     &Journal::Statistics::syncs},
    {"journal_failures", kNone, kCounter, "operation=\"write\"", "What the disk refused",
     &Journal::Statistics::failed_writes},
    {"journal_failures", kNone, kCounter, "operation=\"sync\"", "", &Journal::Statistics::failed_syncs},
    {"journal_failures", kNone, kCounter, "operation=\"read\"", "", &Journal::Statistics::failed_reads},
    {"journal_moved", kBytes, kCounter, "", "What was written once more so that files that were mostly dead could go",
     &Journal::Statistics::moved_bytes},
    {"journal_reads", kNone, kCounter, "from=\"memory\"", "Reads of journals, by where they found the records",
     &Journal::Statistics::tail_hits},
    {"journal_reads", kNone, kCounter, "from=\"disk\"", "", &Journal::Statistics::disk_reads},
    {"journal_files", kNone, kGauge, "", "Files of journals", &Journal::Statistics::files},
    {"journal", kBytes, kGauge, "", "What journals take on the disk", &Journal::Statistics::disk_bytes},
    {"journal_memory", kBytes, kGauge, "", "The latest records, which journals keep in memory",
     &Journal::Statistics::memory_bytes},
    {"relayed_connections", kNone, kGauge, "",
     "Connections of clients that it passes on to the node that leads the shards", &LoopMetrics::relayed_connections},
    {"shards_led", kNone, kGauge, "", "Shards that this node leads", &write_of_shards<&cluster::LaneFigures::led>},
    {"shards_followed", kNone, kGauge, "", "Shards of which it has a whole replica, and that it does not lead",
     &write_of_shards<&cluster::LaneFigures::followed>},
    {"shards_without_copy", kNone, kGauge, "", "Shards that it is getting a copy of, or does not keep",
     &write_of_shards<&cluster::LaneFigures::without_copy>},
    {"shards_leaderless", kNone, kGauge, "", "Shards that no node serves which this one reaches",
     &NodeFigures::leaderless_shards},
    {"shards_node_behind", kNone, kGauge, "node=\"2\"",
     "1 while that node is to keep shards, as a guest too, and is not in sync", &write_behind},
    {"shards_under_replicated", kNone, kGauge, "",
     "Of those that it leads: with fewer replicas in sync than they are to have",
     &write_of_shards<&cluster::LaneFigures::under_replicated>},
    {"shard_terms_won", kNone, kCounter, "", "Elections of shards that it has won",
     &write_of_shards<&cluster::LaneFigures::terms_won>},
    {"shard_tails", kBytes, kGauge, "", "Entries that it has and does not know to be committed",
     &write_of_shards<&cluster::LaneFigures::tail_bytes>},
    {"shard_copied", kBytes, kCounter, "", "Batches that it has fetched from a leader to catch up",
     &write_of_shards<&cluster::LaneFigures::copied_bytes>},
    {"disk_operation", kSeconds, kHistogram, "operation=\"write\"", "How long the disk took", &LoopTimes::writes},
    {"disk_operation", kSeconds, kHistogram, "operation=\"sync\"", "", &LoopTimes::syncs},
    {"disk_free", kBytes, kGauge, "",
     "What is left on the volume of the data directory; 0 while limits.disk_free_bytes is off",
     &NodeFigures::disk_free_bytes},
    {"memory_used", kBytes, kGauge, "", "What clients make the broker keep, and what is on its way",
     &NodeFigures::memory_used_bytes},
    {"memory_budget", kBytes, kGauge, "", "What that may be together", &NodeFigures::memory_budget_bytes},

    {"loop_busy", kSeconds, kCounter, "loop=\"0\"", "How long each event loop did not sleep", write_busy},
    {"loop_turn", kSeconds, kHistogram, "clock=\"wall\"", "How long turns of the event loops took",
     &LoopTimes::turns_wall},
    {"loop_turn", kSeconds, kHistogram, "clock=\"cpu\"", "", &LoopTimes::turns_cpu},
    {"loop_handler_longest", kSeconds, kGauge, "clock=\"cpu\",handler=\"Partition\"",
     "The longest time since the start that a handler had an event loop for itself; only those that took a millisecond",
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
