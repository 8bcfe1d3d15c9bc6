// Braid, Apache-2.0.
#include "codecs/kafka/messages/sasl_handshake.hpp"

#include "codecs/kafka/instantiate.hpp"

namespace braid::kafka {

BRAID_KAFKA_INSTANTIATE(SaslHandshakeRequest);
BRAID_KAFKA_INSTANTIATE(SaslHandshakeResponse);

}  // namespace braid::kafka
