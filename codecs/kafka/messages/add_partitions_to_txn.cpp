// Braid, Apache-2.0.
#include "codecs/kafka/messages/add_partitions_to_txn.hpp"

#include "codecs/kafka/instantiate.hpp"

namespace braid::kafka {

BRAID_KAFKA_INSTANTIATE(AddPartitionsToTxnRequest);
BRAID_KAFKA_INSTANTIATE(AddPartitionsToTxnResponse);

}  // namespace braid::kafka
