// Braid, Apache-2.0.
#include "codecs/kafka/messages/alter_user_scram_credentials.hpp"

#include "codecs/kafka/instantiate.hpp"

namespace braid::kafka {

BRAID_KAFKA_INSTANTIATE(AlterUserScramCredentialsRequest);
BRAID_KAFKA_INSTANTIATE(AlterUserScramCredentialsResponse);

}  // namespace braid::kafka
