// Braid, Apache-2.0.
//
// What a loop counts. Counting is an addition to a plain integer of the loop's own; whoever wants to know asks every
// loop for a copy (metrics/gather.hpp). What each is called outside, in /metrics, in $SYS and in docs/metrics.md, says
// the table in metrics/table.cpp: a new one is a field here and a row there.
#pragma once

#include <cstdint>
#include <string>

#include "model/duration_histogram.hpp"

namespace braid {

/// Of one filter of `mqtt.topic_metrics`: what clients published, and what they were sent.
struct FilterCounts {
  std::string filter;
  std::uint64_t received = 0, received_bytes = 0, sent = 0, sent_bytes = 0, dropped = 0;
};

struct LoopMetrics {
  std::uint64_t connections = 0;
  std::uint64_t connections_accepted = 0;
  std::uint64_t connections_refused = 0, connections_kicked = 0;
  std::uint64_t protocol_errors = 0;
  std::uint64_t quota_pauses = 0;

  std::uint64_t mqtt_connections = 0;  ///< that have had their CONNACK and live
  std::uint64_t mqtt_packets_received = 0;
  std::uint64_t mqtt_packets_sent = 0;
  std::uint64_t mqtt_bytes_received = 0;
  std::uint64_t mqtt_bytes_sent = 0;
  std::uint64_t mqtt_subscriptions = 0;
  std::uint64_t mqtt_sessions = 0;  ///< that outlive their connection, with their client or without
  std::uint64_t mqtt_retained = 0;  ///< messages kept; on the loop of their keeper
  std::uint64_t mqtt_retained_bytes = 0;
  std::uint64_t mqtt_retained_own = 0;  ///< These are the retained messages under $SYS.
  std::uint64_t mqtt_published = 0;
  std::uint64_t mqtt_delivered = 0;
  std::uint64_t mqtt_dropped = 0;  ///< a session's queue was full, or could not be kept
  std::uint64_t mqtt_expired = 0;
  std::uint64_t mqtt_too_large = 0;  ///< for the client
  std::uint64_t mqtt_redelivered = 0;
  std::uint64_t mqtt_away = 0;            ///< sessions that are kept without their client
  std::uint64_t mqtt_sessions_ended = 0;  ///< of these, because there was no room for them
  std::uint64_t mqtt_sessions_expired = 0, mqtt_takeovers = 0, mqtt_wills = 0;
  DurationHistogram mqtt_publish;  ///< from a read with publishes until they can be acknowledged

  std::uint64_t mqtt_banned = 0, mqtt_flapping = 0, mqtt_too_often = 0, mqtt_redirected = 0;  ///< clients turned away
  std::uint64_t mqtt_unsupported = 0;  ///< likewise, for mqtt.max_qos or mqtt.retain_available
  std::uint64_t mqtt_rate_pauses = 0, mqtt_slow = 0;
  std::uint64_t mqtt_rewritten = 0, mqtt_auto_subscribed = 0, mqtt_exclusive_refused = 0, mqtt_shared_messages = 0;
  std::uint64_t mqtt_retained_refused = 0, mqtt_retained_expired = 0;
  std::uint64_t mqtt_events = 0, mqtt_events_dropped = 0;
  std::uint64_t bridges_connected = 0, bridge_failures = 0, bridge_in = 0, bridge_out = 0, bridge_dropped = 0;
  std::uint64_t delayed_taken = 0, delayed_refused = 0, delayed_released = 0;  ///< of MQTT and Kafka
  std::uint64_t schema_passed = 0, schema_refused = 0, schema_dropped = 0, schema_dead_letters = 0;
  std::uint64_t proxy_headers = 0, proxy_headers_refused = 0;

  std::uint64_t rocketmq_connections = 0, rocketmq_bytes_received = 0, rocketmq_bytes_sent = 0;
  std::uint64_t rocketmq_produced = 0, rocketmq_pulled = 0, rocketmq_retried = 0, rocketmq_dead_letters = 0;
  std::uint64_t rocketmq_unsupported = 0;
  DurationHistogram rocketmq_send;  ///< It is the time from a request to its answer.

  std::uint64_t stream_appended = 0, stream_delivered = 0;  ///< These count messages.
  std::uint64_t streams_indexed = 0, stream_index_bytes = 0;
  std::uint64_t reader_gap_records = 0, dead_letters = 0, dead_letters_lost = 0;
  std::uint64_t state_shards = 0, shard_state_bytes = 0;  ///< These are the shards of extensions.
  std::uint64_t mqtt_replays = 0, mcp_tool_calls = 0;

  std::uint64_t kafka_connections = 0;
  std::uint64_t kafka_requests = 0;
  std::uint64_t kafka_bytes_received = 0;
  std::uint64_t kafka_bytes_sent = 0;
  std::uint64_t kafka_produced = 0;  ///< records
  std::uint64_t kafka_fetched = 0;
  std::uint64_t kafka_open_transactions = 0;
  std::uint64_t kafka_commits = 0, kafka_aborts = 0, kafka_transactions_timed_out = 0;
  DurationHistogram kafka_produce, kafka_fetch, kafka_other;  ///< from a request to its answer

  std::uint64_t amqp_connections = 0;  ///< that are open (connection.open-ok)
  std::uint64_t amqp_channels = 0, amqp_consumers = 0;
  std::uint64_t amqp_bytes_received = 0;
  std::uint64_t amqp_bytes_sent = 0;
  std::uint64_t amqp_published = 0;
  std::uint64_t amqp_delivered = 0;
  std::uint64_t amqp_redelivered = 0;
  std::uint64_t amqp_acknowledged = 0, amqp_redriven = 0;
  std::uint64_t amqp_unroutable = 0;           ///< dropped, since nobody wanted to have them back
  DurationHistogram amqp_publish, amqp_other;  ///< until a publish can be confirmed; from a method to its answer
  DurationHistogram amqp_delivery;             ///< from a message's arrival until its first delivery
  std::uint64_t amqp_dead_rejected = 0, amqp_dead_expired = 0, amqp_dead_maxlen = 0, amqp_dead_delivery_limit = 0;

  std::uint64_t records_appended = 0;  ///< to topics, by all protocols
  std::uint64_t bytes_appended = 0;
  std::uint64_t records_superseded = 0;  ///< removed by compaction
  std::uint64_t compacted_bytes = 0;     ///< that it has looked through
  DurationHistogram append;    ///< from a batch's arrival at its partition until it is as durable as the topic promises
  DurationHistogram delivery;  ///< from there until subscribers of MQTT are sent it

  std::uint64_t http_done = 0, http_refused = 0, http_failed = 0;  ///< answers: 2xx, 4xx, 5xx
  std::uint64_t http_streams = 0;

  std::uint64_t logins_accepted = 0, logins_refused = 0, logins_unavailable = 0;
  std::uint64_t access_denied = 0;
  std::uint64_t audit_left_out = 0;
  std::uint64_t spans_exported = 0, spans_dropped = 0;

  std::uint64_t relayed_connections = 0;  ///< Admin requests that are being forwarded.

  std::uint64_t tls_connections = 0;  ///< behind their handshake
  std::uint64_t tls_handshaking = 0;
  std::uint64_t tls_handshakes_done = 0, tls_handshakes_failed = 0, tls_handshakes_late = 0;
  std::uint64_t tls_reloads_done = 0, tls_reloads_failed = 0;  ///< these three on the first loop
  std::uint64_t tls_expiry_s = 0;

  LoopMetrics& operator+=(const LoopMetrics& other);
};

}  // namespace braid
