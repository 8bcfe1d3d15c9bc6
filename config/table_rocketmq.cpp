// Braid, Apache-2.0.
//
// The rows of the table of settings below `rocketmq`.
#include "config/table_rows.hpp"

namespace braid::rows {

void add_rocketmq(std::vector<Setting>& t) {
  t.push_back(with_default_text(
      row<std::string>("rocketmq.advertised", SettingKind::text, BRAID_FIELD(rocketmq_protocol.advertised),
                       "The `HOST:PORT` that this node gives to RocketMQ clients as their broker. Set it behind NAT, a "
                       "published container port or a load balancer."),
      "the address at which the client has reached this node"));
  t.push_back(with_default_text(
      row<std::string>("rocketmq.advertised_tls", SettingKind::text, BRAID_FIELD(rocketmq_protocol.advertised_tls),
                       "The same for clients that use TLS."),
      "the address at which the client has reached this node"));
  t.push_back(boolean("rocketmq.auto_create_topics", BRAID_FIELD(rocketmq_protocol.auto_create_topics),
                      "Whether a producer's first message creates its topic, if the ACLs allow that."));
  t.push_back(row<std::string>("rocketmq.delay_levels", SettingKind::text, BRAID_FIELD(rocketmq_protocol.delay_levels),
                               "The delay of each delay level, beginning with level 1. Retries begin at level 3."));
  t.push_back(duration("rocketmq.transaction_timeout", BRAID_FIELD(rocketmq_protocol.transaction_timeout_ms), 100, day,
                       "How long a transactional message waits for its outcome before the broker asks a producer."));
  t.push_back(duration("rocketmq.transaction_check_interval",
                       BRAID_FIELD(rocketmq_protocol.transaction_check_interval_ms), 100, day,
                       "The time between such checks."));
  t.push_back(integer("rocketmq.transaction_max_checks", BRAID_FIELD(rocketmq_protocol.transaction_max_checks), 1,
                      1000000, "After this many checks without an outcome, the message is rolled back."));
}

}  // namespace braid::rows
