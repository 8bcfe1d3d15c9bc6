// Braid, Apache-2.0.
#include "codecs/kafka/messages/alter_share_group_offsets.hpp"

#include "codecs/kafka/instantiate.hpp"

namespace braid::kafka {

BRAID_KAFKA_INSTANTIATE(AlterShareGroupOffsetsRequest);
BRAID_KAFKA_INSTANTIATE(AlterShareGroupOffsetsResponse);

}  // namespace braid::kafka
