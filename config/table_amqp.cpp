// Braid, Apache-2.0.
//
// The rows of the table of settings below `amqp`.
#include "config/table_rows.hpp"

namespace braid::rows {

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

}  // namespace braid::rows
