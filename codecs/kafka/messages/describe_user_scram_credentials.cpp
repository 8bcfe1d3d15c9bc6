// Braid, Apache-2.0.
#include "codecs/kafka/messages/describe_user_scram_credentials.hpp"

#include "codecs/kafka/instantiate.hpp"

namespace braid::kafka {

BRAID_KAFKA_INSTANTIATE(DescribeUserScramCredentialsRequest);
BRAID_KAFKA_INSTANTIATE(DescribeUserScramCredentialsResponse);

}  // namespace braid::kafka
