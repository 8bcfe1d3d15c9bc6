// Braid, Apache-2.0.
#include "codecs/kafka/messages/consumer_group_heartbeat.hpp"

#include "codecs/kafka/instantiate.hpp"

namespace braid::kafka {

BRAID_KAFKA_INSTANTIATE(ConsumerGroupHeartbeatRequest);
BRAID_KAFKA_INSTANTIATE(ConsumerGroupHeartbeatResponse);

}  // namespace braid::kafka
