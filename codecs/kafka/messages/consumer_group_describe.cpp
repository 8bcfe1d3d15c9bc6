// Braid, Apache-2.0.
#include "codecs/kafka/messages/consumer_group_describe.hpp"

#include "codecs/kafka/instantiate.hpp"

namespace braid::kafka {

BRAID_KAFKA_INSTANTIATE(ConsumerGroupDescribeRequest);
BRAID_KAFKA_INSTANTIATE(ConsumerGroupDescribeResponse);

}  // namespace braid::kafka
