// Braid, Apache-2.0.
//
// The rows of the table of settings below `mqtt`.
#include "config/table_lists.hpp"
#include "config/table_rows.hpp"

namespace braid::rows {

void add_mqtt(std::vector<Setting>& t) {
  t.push_back(size("mqtt.max_packet_bytes", BRAID_FIELD(mqtt_protocol.max_packet_bytes), 128, 256 * mib,
                   "The maximum size of a packet from a client (MQTT's own limit is 256 MiB). A larger packet closes "
                   "the connection. Before MQTT 5, a larger publish of QoS 0 is dropped instead."));
  t.push_back(integer("mqtt.receive_maximum", BRAID_FIELD(mqtt_protocol.receive_maximum), 1, 65535,
                      "The maximum number of unacknowledged QoS 1 publishes from a client."));
  t.push_back(integer("mqtt.max_inflight", BRAID_FIELD(mqtt_protocol.max_inflight), 1, 65535,
                      "The maximum number of QoS 1 messages in flight to a client that sets no Receive Maximum."));
  t.push_back(
      with_special(integer("mqtt.max_keep_alive_s", BRAID_FIELD(mqtt_protocol.max_keep_alive_s), 1, 65535,
                           "The maximum keep alive in seconds. A longer one is lowered, and MQTT 5 clients are told."),
                   "unlimited", 0));
  t.push_back(integer("mqtt.max_subscriptions", BRAID_FIELD(mqtt_protocol.max_subscriptions), 1, 100000000,
                      "The maximum number of subscriptions per session."));
  t.push_back(integer("mqtt.max_topic_levels", BRAID_FIELD(mqtt_protocol.max_topic_levels), 1, 65535,
                      "The maximum number of levels in an MQTT topic or filter."));
  t.push_back(integer("mqtt.max_user_properties", BRAID_FIELD(mqtt_protocol.max_user_properties), 0, 65535,
                      "The maximum number of user properties per packet."));
  t.push_back(size("mqtt.max_queued_bytes", BRAID_FIELD(mqtt_protocol.max_queued_bytes), 64 * kib, tib,
                   "The maximum size of the messages queued for one client, in memory and on disk. Further messages "
                   "for it are dropped."));
  t.push_back(integer("mqtt.max_queued_messages", BRAID_FIELD(mqtt_protocol.max_queued_messages), 1, 1000000000,
                      "The maximum number of messages queued for one client. Further messages for it are dropped."));
  t.push_back(size("mqtt.queue_memory_bytes", BRAID_FIELD(mqtt_protocol.queue_memory_bytes), 4 * kib, gib,
                   "How much of a connected client's queue is kept in memory. The rest is written to the journal."));
  t.push_back(boolean("mqtt.queue_qos0", BRAID_FIELD(mqtt_protocol.queue_qos0),
                      "Whether QoS 0 messages are queued for a client that is offline or slow. If off, they are "
                      "dropped for that client."));
  t.push_back(
      with_special(integer("mqtt.max_session_expiry_s", BRAID_FIELD(mqtt_protocol.max_session_expiry_s), 0, 4294967294,
                           "The maximum session expiry in seconds. A longer one is lowered, and MQTT 5 clients are "
                           "told. With 0, sessions end with their connection."),
                   "unlimited", 4294967295));
  t.push_back(enumeration(
      "mqtt.session_durability", BRAID_FIELD(mqtt_protocol.session_durability), {"memory", "os", "sync"},
      "The durability of a message for persistent sessions when its publisher receives PUBACK or PUBREC. With "
      "`memory`, it is written soon afterwards. With `os`, it is written and survives a broker crash. With `sync`, it "
      "is synced and survives a power failure. The same applies to the QoS 2 acknowledgements of these sessions."));
  t.push_back(integer("mqtt.max_offline_sessions", BRAID_FIELD(mqtt_protocol.max_offline_sessions), 0, 100000000,
                      "The maximum number of offline sessions. Above it, a session ends with its connection."));
  t.push_back(enumeration(
      "mqtt.session_ownership", BRAID_FIELD(mqtt_protocol.session_ownership), {"auto", "on", "off"},
      "Whether only the user who created a session may resume it, replace it or take over its connection. `auto`: on "
      "wherever clients must authenticate."));
  t.push_back(size("mqtt.max_retained_bytes", BRAID_FIELD(mqtt_protocol.max_retained_bytes), 0, tib,
                   "The maximum size of all retained messages together. Above it, new ones are rejected."));
  t.push_back(integer("mqtt.topic_alias_maximum", BRAID_FIELD(mqtt_protocol.topic_alias_maximum), 0, 65535,
                      "The maximum number of topic aliases per connection and direction. 0 disables them."));
  t.push_back(with_default_text(
      row<std::string>(
          "mqtt.response_information", SettingKind::text, BRAID_FIELD(mqtt_protocol.response_information),
          "The Response Information for MQTT 5 clients that request it, usually the prefix of their response topics."),
      "none is sent"));
  t.push_back(with_default_text(
      row<std::string>("mqtt.websocket_origins", SettingKind::text, BRAID_FIELD(mqtt_protocol.websocket_origins),
                       "Comma-separated origins of web pages that may connect over WebSocket, such as "
                       "`https://panel.example`, or `*` for all. Pages from the broker's own host may always connect."),
      "none"));
  t.push_back(with_special(duration("mqtt.sys_interval", BRAID_FIELD(mqtt_protocol.sys_interval_ms), 100, day,
                                    "How often the broker's statistics are published under `$SYS/broker`."),
                           "off", 0));
}

void add_mqtt_extensions(std::vector<Setting>& t) {
  t.push_back(integer("mqtt.max_qos", BRAID_FIELD(mqtt_protocol.max_qos), 0, 2,
                      "The maximum QoS for publishes and subscriptions."));
  t.push_back(boolean("mqtt.sparkplug_aware", BRAID_FIELD(mqtt_protocol.sparkplug_aware),
                      "Whether Sparkplug births are retained under `$sparkplug/certificates/`."));
  t.push_back(boolean("mqtt.retain_available", BRAID_FIELD(mqtt_protocol.retain_available),
                      "Whether clients may publish retained messages."));
  t.push_back(with_special(
      integer("mqtt.max_retained_messages", BRAID_FIELD(mqtt_protocol.max_retained_messages), 1, 1000000000,
              "The maximum number of retained messages. Above it, messages for new MQTT topics are not retained."),
      "unlimited", 0));
  t.push_back(
      with_special(size("mqtt.max_retained_payload_bytes", BRAID_FIELD(mqtt_protocol.max_retained_payload_bytes), 1,
                        256 * mib, "The maximum payload size of a retained message."),
                   "unlimited", 0));
  t.push_back(with_special(duration("mqtt.retained_expiry", BRAID_FIELD(mqtt_protocol.retained_expiry_ms), second,
                                    3650 * day, "The maximum time that a retained message is kept."),
                           "never", 0));
  t.push_back(boolean("mqtt.delayed_publishes", BRAID_FIELD(mqtt_protocol.delayed_publishes),
                      "Enables delayed messages: a message for `$delayed/SECONDS/TOPIC` is published to TOPIC after "
                      "that delay. If off, it is rejected."));
  t.push_back(boolean("mqtt.queue_subscriptions", BRAID_FIELD(mqtt_protocol.queue_subscriptions),
                      "Enables `$queue/FILTER`, a shared subscription without a group name. If off, it is rejected."));
  t.push_back(boolean(
      "mqtt.exclusive_subscriptions", BRAID_FIELD(mqtt_protocol.exclusive_subscriptions),
      "Enables `$exclusive/FILTER`, a subscription that only one session can have at a time. If off, it is rejected."));
  t.push_back(enumeration("mqtt.shared_strategy", BRAID_FIELD(mqtt_protocol.shared_strategy),
                          {kSharedStrategies.begin(), kSharedStrategies.end()},
                          "How the member of a shared subscription that receives a message is chosen "
                          "([mqtt.md](mqtt.md#shared-subscriptions))."));
  t.push_back(boolean(
      "mqtt.events.client", BRAID_FIELD(mqtt_protocol.client_events),
      "Publishes an event under `$events/client/` when a client connects, disconnects, is rejected or is slow."));
  t.push_back(
      boolean("mqtt.events.session", BRAID_FIELD(mqtt_protocol.session_events),
              "Publishes an event under `$events/session/` when a session starts, ends or changes its subscriptions."));
  t.push_back(boolean(
      "mqtt.events.message", BRAID_FIELD(mqtt_protocol.message_events),
      "Publishes an event to `$events/message/dropped`, with the reason, when a message is dropped for a subscriber."));
  t.push_back(with_special(
      duration("mqtt.slow_after", BRAID_FIELD(mqtt_protocol.slow_after_ms), 10, day,
               "A subscriber is reported as slow if it has not received a message this long after it was published."),
      "off", 0));
  t.push_back(with_special(
      integer("mqtt.flapping.connects", BRAID_FIELD(mqtt_protocol.flapping_connects), 1, 1000000,
              "A client that connects more often than this within the flapping window is banned temporarily."),
      "off", 0));
  t.push_back(duration("mqtt.flapping.window", BRAID_FIELD(mqtt_protocol.flapping_window_ms), second, day,
                       "The window in which the connections of a flapping client are counted."));
  t.push_back(duration("mqtt.flapping.ban", BRAID_FIELD(mqtt_protocol.flapping_ban_ms), second, 365 * day,
                       "How long a flapping client is banned."));
  t.push_back(with_default_text(
      row<std::string>(
          "mqtt.redirect", SettingKind::text, BRAID_FIELD(mqtt_protocol.redirect),
          "Redirects all clients, including connected ones, to `HOST:PORT`. Separate several addresses with spaces."),
      "none"));
  t.push_back(boolean("mqtt.redirect_is_permanent", BRAID_FIELD(mqtt_protocol.redirect_is_permanent),
                      "Redirects with the reason Server Moved instead of Use Another Server."));
  for (Setting& list : mqtt_list_rows()) t.push_back(std::move(list));
}

}  // namespace braid::rows
