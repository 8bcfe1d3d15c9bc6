// Braid, Apache-2.0.
#include "codecs/kafka/messages/streams_group_heartbeat.hpp"

#include "codecs/kafka/instantiate.hpp"

namespace braid::kafka {

BRAID_KAFKA_INSTANTIATE(StreamsGroupHeartbeatRequest);
BRAID_KAFKA_INSTANTIATE(StreamsGroupHeartbeatResponse);

}  // namespace braid::kafka
