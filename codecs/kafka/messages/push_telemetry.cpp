// Braid, Apache-2.0.
#include "codecs/kafka/messages/push_telemetry.hpp"

#include "codecs/kafka/instantiate.hpp"

namespace braid::kafka {

BRAID_KAFKA_INSTANTIATE(PushTelemetryRequest);
BRAID_KAFKA_INSTANTIATE(PushTelemetryResponse);

}  // namespace braid::kafka
