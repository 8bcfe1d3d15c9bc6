// Braid, Apache-2.0.
//
// The rows of the table of settings below `mqtt`.
#include "config/table_lists.hpp"
#include "config/table_rows.hpp"

namespace braid::rows {

void add_mqtt(std::vector<Setting>& t) {
  t.push_back(
      size("mqtt.max_packet_bytes", BRAID_FIELD(mqtt_protocol.max_packet_bytes), 128, 256 * mib,
           "The largest packet that a client may send (MQTT's own limit is 256 MiB). A larger one ends an MQTT 5 "
           "connection; a publish of an older client is acknowledged and dropped."));
  t.push_back(integer("mqtt.receive_maximum", BRAID_FIELD(mqtt_protocol.receive_maximum), 1, 65535,
                      "QoS 1 publishes that a client may have unacknowledged."));
  t.push_back(integer("mqtt.max_inflight", BRAID_FIELD(mqtt_protocol.max_inflight), 1, 65535,
                      "QoS 1 publishes on their way to a client that names no receive maximum."));
  t.push_back(with_special(integer("mqtt.max_keep_alive_s", BRAID_FIELD(mqtt_protocol.max_keep_alive_s), 1, 65535,
                                   "The longest keep alive in seconds; a longer one is lowered, and MQTT 5 clients are "
                                   "told."),
                           "unlimited", 0));
  t.push_back(integer("mqtt.max_subscriptions", BRAID_FIELD(mqtt_protocol.max_subscriptions), 1, 100000000,
                      "Subscriptions of one session."));
  t.push_back(integer("mqtt.max_topic_levels", BRAID_FIELD(mqtt_protocol.max_topic_levels), 1, 65535,
                      "Levels of a topic name or filter."));
  t.push_back(integer("mqtt.max_user_properties", BRAID_FIELD(mqtt_protocol.max_user_properties), 0, 65535,
                      "User properties of one packet."));
  t.push_back(
      size("mqtt.max_queued_bytes", BRAID_FIELD(mqtt_protocol.max_queued_bytes), 64 * kib, tib,
           "What waits for one client at most, in memory and on the log; further messages are dropped for it."));
  t.push_back(integer("mqtt.max_queued_messages", BRAID_FIELD(mqtt_protocol.max_queued_messages), 1, 1000000000,
                      "The same as a number of messages."));
  t.push_back(size("mqtt.queue_memory_bytes", BRAID_FIELD(mqtt_protocol.queue_memory_bytes), 4 * kib, gib,
                   "How much of what waits for one connected client is kept in memory; the rest goes to the log."));
  t.push_back(boolean("mqtt.queue_qos0", BRAID_FIELD(mqtt_protocol.queue_qos0),
                      "Whether QoS 0 messages wait for a client that is away or does not keep up. Without it they are "
                      "dropped for it."));
  t.push_back(
      with_special(integer("mqtt.max_session_expiry_s", BRAID_FIELD(mqtt_protocol.max_session_expiry_s), 0, 4294967294,
                           "How long in seconds a session is kept without its client at most; a longer expiry "
                           "is lowered, and MQTT 5 clients are told. 0: sessions end with their connection."),
                   "unlimited", 4294967295));
  t.push_back(enumeration(
      "mqtt.session_durability", BRAID_FIELD(mqtt_protocol.session_durability), {"memory", "os", "sync"},
      "What holds of a message that sessions with an expiry get, before its publisher has PUBACK or PUBREC: `memory` "
      "nothing, it is written soon; `os` it is written, and survives the broker; `sync` it is synced, and survives the "
      "power. The same goes for what such sessions themselves have acknowledged at QoS 2."));
  t.push_back(integer("mqtt.max_offline_sessions", BRAID_FIELD(mqtt_protocol.max_offline_sessions), 0, 100000000,
                      "Sessions that are kept without their client; beyond it a session ends with its connection."));
  t.push_back(size("mqtt.max_retained_bytes", BRAID_FIELD(mqtt_protocol.max_retained_bytes), 0, tib,
                   "All retained messages together; beyond it a new one is refused."));
  t.push_back(integer("mqtt.topic_alias_maximum", BRAID_FIELD(mqtt_protocol.topic_alias_maximum), 0, 65535,
                      "Topic aliases on one connection, in each direction; 0: none are used."));
  t.push_back(with_default_text(
      row<std::string>(
          "mqtt.response_information", SettingKind::text, BRAID_FIELD(mqtt_protocol.response_information),
          "What an MQTT 5 client that asks for response information is told, as a rule the beginning of the "
          "topic names that it may have answers sent to."),
      "nothing is told"));
  t.push_back(with_default_text(
      row<std::string>(
          "mqtt.websocket_origins", SettingKind::text, BRAID_FIELD(mqtt_protocol.websocket_origins),
          "Origins of web pages that may connect over WebSocket, such as `https://panel.example`, with commas "
          "between them; `*` for all. Pages of the host that the broker is reached at always may."),
      "none"));
  t.push_back(with_special(duration("mqtt.sys_interval", BRAID_FIELD(mqtt_protocol.sys_interval_ms), 100, day,
                                    "How often the broker's own figures are published under `$SYS/broker`."),
                           "off", 0));
}

void add_mqtt_extensions(std::vector<Setting>& t) {
  t.push_back(integer("mqtt.max_qos", BRAID_FIELD(mqtt_protocol.max_qos), 0, 2,
                      "The highest quality of service that clients may publish at and are granted."));
  t.push_back(boolean("mqtt.retain_available", BRAID_FIELD(mqtt_protocol.retain_available),
                      "Whether clients may publish retained messages."));
  t.push_back(with_special(integer("mqtt.max_retained_messages", BRAID_FIELD(mqtt_protocol.max_retained_messages), 1,
                                   1000000000, "Names with a retained message; for further ones none is kept."),
                           "unlimited", 0));
  t.push_back(
      with_special(size("mqtt.max_retained_payload_bytes", BRAID_FIELD(mqtt_protocol.max_retained_payload_bytes), 1,
                        256 * mib, "The largest payload that is retained."),
                   "unlimited", 0));
  t.push_back(with_special(duration("mqtt.retained_expiry", BRAID_FIELD(mqtt_protocol.retained_expiry_ms), second,
                                    3650 * day, "How long a retained message is kept at most."),
                           "never", 0));
  t.push_back(boolean("mqtt.delayed_publishes", BRAID_FIELD(mqtt_protocol.delayed_publishes),
                      "What is published to `$delayed/SECONDS/NAME` comes to NAME so much later; else it is refused."));
  t.push_back(boolean("mqtt.queue_subscriptions", BRAID_FIELD(mqtt_protocol.queue_subscriptions),
                      "`$queue/FILTER` is a shared subscription without a group's name; else it is refused."));
  t.push_back(boolean("mqtt.exclusive_subscriptions", BRAID_FIELD(mqtt_protocol.exclusive_subscriptions),
                      "`$exclusive/FILTER` is a subscription that one session has at a time; else it is refused."));
  t.push_back(enumeration("mqtt.shared_strategy", BRAID_FIELD(mqtt_protocol.shared_strategy),
                          {kSharedStrategies.begin(), kSharedStrategies.end()},
                          "Which member of a shared subscription gets a message "
                          "([mqtt.md](mqtt.md#shared-subscriptions))."));
  t.push_back(boolean("mqtt.events.client", BRAID_FIELD(mqtt_protocol.client_events),
                      "Publishes under `$events/client/` who connects, disconnects, is refused or is slow."));
  t.push_back(boolean("mqtt.events.session", BRAID_FIELD(mqtt_protocol.session_events),
                      "Publishes under `$events/session/` which sessions begin and end, and what they subscribe to."));
  t.push_back(boolean("mqtt.events.message", BRAID_FIELD(mqtt_protocol.message_events),
                      "Publishes at `$events/message/dropped` what a subscriber does not get, and why."));
  t.push_back(with_special(duration("mqtt.slow_after", BRAID_FIELD(mqtt_protocol.slow_after_ms), 10, day,
                                    "A subscriber that has not taken a message so long after it was published is "
                                    "named as slow."),
                           "off", 0));
  t.push_back(with_special(integer("mqtt.flapping.connects", BRAID_FIELD(mqtt_protocol.flapping_connects), 1, 1000000,
                                   "A client that connects more often than this within the window is kept out."),
                           "off", 0));
  t.push_back(
      duration("mqtt.flapping.window", BRAID_FIELD(mqtt_protocol.flapping_window_ms), second, day, "That window."));
  t.push_back(duration("mqtt.flapping.ban", BRAID_FIELD(mqtt_protocol.flapping_ban_ms), second, 365 * day,
                       "For how long it is kept out."));
  t.push_back(with_default_text(
      row<std::string>("mqtt.redirect", SettingKind::text, BRAID_FIELD(mqtt_protocol.redirect),
                       "Where clients are to go, as `HOST:PORT`, or several with blanks between them. All are sent "
                       "there, those that are connected too."),
      "none"));
  t.push_back(boolean("mqtt.redirect_is_permanent", BRAID_FIELD(mqtt_protocol.redirect_is_permanent),
                      "They are told Server Moved, not Use Another Server."));
  for (Setting& list : mqtt_list_rows()) t.push_back(std::move(list));
}

}  // namespace braid::rows
