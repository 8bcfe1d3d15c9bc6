// Braid, Apache-2.0.
#include "codecs/kafka/messages/update_features.hpp"

#include "codecs/kafka/instantiate.hpp"

namespace braid::kafka {

BRAID_KAFKA_INSTANTIATE(UpdateFeaturesRequest);
BRAID_KAFKA_INSTANTIATE(UpdateFeaturesResponse);

}  // namespace braid::kafka
