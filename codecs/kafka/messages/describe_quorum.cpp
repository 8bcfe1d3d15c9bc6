// Braid, Apache-2.0.
#include "codecs/kafka/messages/describe_quorum.hpp"

#include "codecs/kafka/instantiate.hpp"

namespace braid::kafka {

BRAID_KAFKA_INSTANTIATE(DescribeQuorumRequest);
BRAID_KAFKA_INSTANTIATE(DescribeQuorumResponse);

}  // namespace braid::kafka
