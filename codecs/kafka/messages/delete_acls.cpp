// Braid, Apache-2.0.
#include "codecs/kafka/messages/delete_acls.hpp"

#include "codecs/kafka/instantiate.hpp"

namespace braid::kafka {

BRAID_KAFKA_INSTANTIATE(DeleteAclsRequest);
BRAID_KAFKA_INSTANTIATE(DeleteAclsResponse);

}  // namespace braid::kafka
