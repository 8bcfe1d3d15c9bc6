// Braid, Apache-2.0.
#include "codecs/kafka/messages/txn_offset_commit.hpp"

#include "codecs/kafka/instantiate.hpp"

namespace braid::kafka {

BRAID_KAFKA_INSTANTIATE(TxnOffsetCommitRequest);
BRAID_KAFKA_INSTANTIATE(TxnOffsetCommitResponse);

}  // namespace braid::kafka
