// Braid, Apache-2.0.
#include "codecs/kafka/messages/unregister_broker.hpp"

#include "codecs/kafka/instantiate.hpp"

namespace braid::kafka {

BRAID_KAFKA_INSTANTIATE(UnregisterBrokerRequest);
BRAID_KAFKA_INSTANTIATE(UnregisterBrokerResponse);

}  // namespace braid::kafka
