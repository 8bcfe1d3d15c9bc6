// Braid, Apache-2.0.
//
// Requests for one partition, and what is answered for it.
#pragma once

#include "unit/actors/kafka_world.hpp"

namespace braid::test {

using namespace kafka;

inline ProduceResponse::Partition produce(KafkaClient& client, const ProduceRequest& request,
                                          std::int16_t version = 9) {
  return client.call<ProduceResponse>(request, version).responses.at(0).partition_responses.at(0);
}
inline FetchResponse::Partition fetch(KafkaClient& client, const FetchRequest& request, std::int16_t version = 12) {
  const auto response = client.call<FetchResponse>(request, version);
  CHECK(response.error_code == ErrorCode::none);
  CHECK(response.session_id == 0);
  return response.responses.at(0).partitions.at(0);
}

}  // namespace braid::test
