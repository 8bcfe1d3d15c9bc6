// Braid, Apache-2.0.
#include "codecs/kafka/messages/add_offsets_to_txn.hpp"

#include "codecs/kafka/instantiate.hpp"

namespace braid::kafka {

BRAID_KAFKA_INSTANTIATE(AddOffsetsToTxnRequest);
BRAID_KAFKA_INSTANTIATE(AddOffsetsToTxnResponse);

}  // namespace braid::kafka
