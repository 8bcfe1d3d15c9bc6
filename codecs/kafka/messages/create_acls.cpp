// Braid, Apache-2.0.
#include "codecs/kafka/messages/create_acls.hpp"

#include "codecs/kafka/instantiate.hpp"

namespace braid::kafka {

BRAID_KAFKA_INSTANTIATE(CreateAclsRequest);
BRAID_KAFKA_INSTANTIATE(CreateAclsResponse);

}  // namespace braid::kafka
