// Braid, Apache-2.0.
#include "codecs/kafka/messages/share_group_describe.hpp"

#include "codecs/kafka/instantiate.hpp"

namespace braid::kafka {

BRAID_KAFKA_INSTANTIATE(ShareGroupDescribeRequest);
BRAID_KAFKA_INSTANTIATE(ShareGroupDescribeResponse);

}  // namespace braid::kafka
