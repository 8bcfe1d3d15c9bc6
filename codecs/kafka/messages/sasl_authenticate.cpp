// Braid, Apache-2.0.
#include "codecs/kafka/messages/sasl_authenticate.hpp"

#include "codecs/kafka/instantiate.hpp"

namespace braid::kafka {

BRAID_KAFKA_INSTANTIATE(SaslAuthenticateRequest);
BRAID_KAFKA_INSTANTIATE(SaslAuthenticateResponse);

}  // namespace braid::kafka
