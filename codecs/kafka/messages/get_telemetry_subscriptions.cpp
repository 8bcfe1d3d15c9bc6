// Braid, Apache-2.0.
#include "codecs/kafka/messages/get_telemetry_subscriptions.hpp"

#include "codecs/kafka/instantiate.hpp"

namespace braid::kafka {

BRAID_KAFKA_INSTANTIATE(GetTelemetrySubscriptionsRequest);
BRAID_KAFKA_INSTANTIATE(GetTelemetrySubscriptionsResponse);

}  // namespace braid::kafka
