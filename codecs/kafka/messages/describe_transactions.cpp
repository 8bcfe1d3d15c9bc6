// Braid, Apache-2.0.
#include "codecs/kafka/messages/describe_transactions.hpp"

#include "codecs/kafka/instantiate.hpp"

namespace braid::kafka {

BRAID_KAFKA_INSTANTIATE(DescribeTransactionsRequest);
BRAID_KAFKA_INSTANTIATE(DescribeTransactionsResponse);

}  // namespace braid::kafka
