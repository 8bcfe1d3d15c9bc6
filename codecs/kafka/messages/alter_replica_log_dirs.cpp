// Braid, Apache-2.0.
#include "codecs/kafka/messages/alter_replica_log_dirs.hpp"

#include "codecs/kafka/instantiate.hpp"

namespace braid::kafka {

BRAID_KAFKA_INSTANTIATE(AlterReplicaLogDirsRequest);
BRAID_KAFKA_INSTANTIATE(AlterReplicaLogDirsResponse);

}  // namespace braid::kafka
