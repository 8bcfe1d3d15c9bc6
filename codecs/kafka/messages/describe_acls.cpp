// Braid, Apache-2.0.
#include "codecs/kafka/messages/describe_acls.hpp"

#include "codecs/kafka/instantiate.hpp"

namespace braid::kafka {

BRAID_KAFKA_INSTANTIATE(DescribeAclsRequest);
BRAID_KAFKA_INSTANTIATE(DescribeAclsResponse);

}  // namespace braid::kafka
