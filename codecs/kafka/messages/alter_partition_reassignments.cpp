// Braid, Apache-2.0.
#include "codecs/kafka/messages/alter_partition_reassignments.hpp"

#include "codecs/kafka/instantiate.hpp"

namespace braid::kafka {

BRAID_KAFKA_INSTANTIATE(AlterPartitionReassignmentsRequest);
BRAID_KAFKA_INSTANTIATE(AlterPartitionReassignmentsResponse);

}  // namespace braid::kafka
