// Braid, Apache-2.0.
#include "codecs/kafka/messages/streams_group_describe.hpp"

#include "codecs/kafka/instantiate.hpp"

namespace braid::kafka {

BRAID_KAFKA_INSTANTIATE(StreamsGroupDescribeRequest);
BRAID_KAFKA_INSTANTIATE(StreamsGroupDescribeResponse);

}  // namespace braid::kafka
