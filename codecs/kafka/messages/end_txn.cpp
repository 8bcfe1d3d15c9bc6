// Braid, Apache-2.0.
#include "codecs/kafka/messages/end_txn.hpp"

#include "codecs/kafka/instantiate.hpp"

namespace braid::kafka {

BRAID_KAFKA_INSTANTIATE(EndTxnRequest);
BRAID_KAFKA_INSTANTIATE(EndTxnResponse);

}  // namespace braid::kafka
