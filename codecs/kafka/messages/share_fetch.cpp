// Braid, Apache-2.0.
#include "codecs/kafka/messages/share_fetch.hpp"

#include "codecs/kafka/instantiate.hpp"

namespace braid::kafka {

BRAID_KAFKA_INSTANTIATE(ShareFetchRequest);
BRAID_KAFKA_INSTANTIATE(ShareFetchResponse);

}  // namespace braid::kafka
