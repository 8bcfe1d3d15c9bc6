// Braid, Apache-2.0.
//
// The rows of the table of settings below `amqp`.
#include "config/table_rows.hpp"

namespace braid::rows {

void add_amqp(std::vector<Setting>& t) {
  t.push_back(
      row<std::string>("amqp.product", SettingKind::text, BRAID_FIELD(amqp_protocol.product),
                       "The server property `product` that clients see. Some clients enable more features for "
                       "`RabbitMQ`. With that name, `version` is the RabbitMQ version that Braid is compatible with."));
  t.push_back(with_special(
      integer("amqp.max_channels", BRAID_FIELD(amqp_protocol.max_channels), 1, 65535,
              "The maximum number of channels or sessions per connection (channel-max). A client may negotiate fewer."),
      "unlimited", 0));
  t.push_back(size("amqp.max_frame_bytes", BRAID_FIELD(amqp_protocol.max_frame_bytes), 8 * kib, 64 * mib,
                   "The maximum frame size (frame-max). A client may negotiate a smaller one, down to 8 KiB."));
  t.push_back(with_special(integer("amqp.heartbeat_s", BRAID_FIELD(amqp_protocol.heartbeat_s), 1, 65535,
                                   "The heartbeat interval in seconds that the broker proposes. The client's choice "
                                   "applies. A client that is silent for two intervals is disconnected."),
                           "off", 0));
  t.push_back(size("amqp.max_message_bytes", BRAID_FIELD(amqp_protocol.max_message_bytes), kib, 128 * mib,
                   "The maximum size of a message body. A larger message closes its channel."));
  t.push_back(integer("amqp.max_consumers", BRAID_FIELD(amqp_protocol.max_consumers), 1, 1000000,
                      "The maximum number of consumers per channel, or links per session."));
  t.push_back(integer("amqp.max_unacknowledged", BRAID_FIELD(amqp_protocol.max_unacknowledged), 1, 100000000,
                      "The maximum number of unsettled deliveries per channel, regardless of prefetch. Further "
                      "messages wait in their queues."));
  t.push_back(integer("amqp.max_exchanges", BRAID_FIELD(amqp_protocol.max_exchanges), 0, 10000000,
                      "The maximum number of exchanges that clients may declare per virtual host."));
  t.push_back(integer("amqp.max_queues", BRAID_FIELD(amqp_protocol.max_queues), 0, 100000000,
                      "The maximum number of queues per virtual host."));
  t.push_back(integer("amqp.max_bindings", BRAID_FIELD(amqp_protocol.max_bindings), 0, 100000000,
                      "The maximum number of bindings per virtual host, excluding those of the default exchange."));
  t.push_back(
      boolean("amqp.bare_addresses", BRAID_FIELD(amqp_protocol.bare_addresses),
              "Allows bare names as AMQP 1.0 addresses, as JMS and Azure clients use them. A bare name is a queue, "
              "which is declared if it is missing, or with the capability `topic` a routing key of `amq.topic`."));
  t.push_back(size("amqp.delivery_window_bytes", BRAID_FIELD(amqp_protocol.delivery_window_bytes), 16 * kib, gib,
                   "The limit on data that is dispatched to one consumer but not yet written to its socket."));
  t.push_back(
      with_special(duration("amqp.consumer_timeout", BRAID_FIELD(amqp_protocol.consumer_timeout_ms), second, 365 * day,
                            "How long a client may leave a delivery unsettled. See `amqp.consumer_timeout_action`."),
                   "off", 0));
  t.push_back(
      enumeration("amqp.consumer_timeout_action", BRAID_FIELD(amqp_protocol.timeout_cancels_consumer),
                  {"close_channel", "cancel_consumer"},
                  "What a consumer timeout does to an AMQP 0-9-1 client. With `cancel_consumer`, as in RabbitMQ "
                  "4.3, the channel and its other consumers go on. Either way the messages return to the queue."));
}

}  // namespace braid::rows
