// Braid, Apache-2.0.
#include "codecs/kafka/messages/list_transactions.hpp"

#include "codecs/kafka/instantiate.hpp"

namespace braid::kafka {

BRAID_KAFKA_INSTANTIATE(ListTransactionsRequest);
BRAID_KAFKA_INSTANTIATE(ListTransactionsResponse);

}  // namespace braid::kafka
