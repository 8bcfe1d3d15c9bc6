// Braid, Apache-2.0.
#include "codecs/kafka/messages/write_txn_markers.hpp"

#include "codecs/kafka/instantiate.hpp"

namespace braid::kafka {

BRAID_KAFKA_INSTANTIATE(WriteTxnMarkersRequest);
BRAID_KAFKA_INSTANTIATE(WriteTxnMarkersResponse);

}  // namespace braid::kafka
