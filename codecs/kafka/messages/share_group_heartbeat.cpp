// Braid, Apache-2.0.
#include "codecs/kafka/messages/share_group_heartbeat.hpp"

#include "codecs/kafka/instantiate.hpp"

namespace braid::kafka {

BRAID_KAFKA_INSTANTIATE(ShareGroupHeartbeatRequest);
BRAID_KAFKA_INSTANTIATE(ShareGroupHeartbeatResponse);

}  // namespace braid::kafka
