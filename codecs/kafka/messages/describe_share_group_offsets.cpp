// Braid, Apache-2.0.
#include "codecs/kafka/messages/describe_share_group_offsets.hpp"

#include "codecs/kafka/instantiate.hpp"

namespace braid::kafka {

BRAID_KAFKA_INSTANTIATE(DescribeShareGroupOffsetsRequest);
BRAID_KAFKA_INSTANTIATE(DescribeShareGroupOffsetsResponse);

}  // namespace braid::kafka
