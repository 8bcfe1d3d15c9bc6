// Braid, Apache-2.0.
#include "codecs/kafka/messages/delete_share_group_offsets.hpp"

#include "codecs/kafka/instantiate.hpp"

namespace braid::kafka {

BRAID_KAFKA_INSTANTIATE(DeleteShareGroupOffsetsRequest);
BRAID_KAFKA_INSTANTIATE(DeleteShareGroupOffsetsResponse);

}  // namespace braid::kafka
