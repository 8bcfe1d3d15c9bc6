// Braid, Apache-2.0.
#include "codecs/kafka/messages/share_acknowledge.hpp"

#include "codecs/kafka/instantiate.hpp"

namespace braid::kafka {

BRAID_KAFKA_INSTANTIATE(ShareAcknowledgeRequest);
BRAID_KAFKA_INSTANTIATE(ShareAcknowledgeResponse);

}  // namespace braid::kafka
