// Braid, Apache-2.0.
//
// A blocking connection to one Kafka broker. It logs in, and makes one request at a time.
#pragma once

#include <atomic>
#include <cstdint>
#include <string>
#include <vector>

#include "actors/mirrors/definition.hpp"
#include "actors/mirrors/kafka_login.hpp"
#include "clients/socket.hpp"
#include "codecs/kafka/errors.hpp"
#include "codecs/kafka/header.hpp"

namespace braid::mirrors {

/// The first version that names topics by their id, so that a recreated topic is never read by mistake.
inline constexpr std::int16_t kFetchVersion = 13;

/// Throws Failure unless the code is `none`.
void expect_success(kafka::ErrorCode code, const std::string& what);

class KafkaConnection {
 public:
  KafkaConnection(const Definition& definition, KafkaLogin& login, HostPort address,
                  const std::atomic<bool>& is_ending);

  /// Logs in again if the broker would soon end the session (KIP-368).
  void renew_login();

  template <class Response, class Request>
  Response ask(const Request& request, std::int16_t version) {
    const auto frame = kafka::encode_request(request, version, 0, "braid-mirror");
    if (!frame) throw Failure(kafka::to_string(frame.error()));
    auto response = kafka::decode_response<Response>(exchange(*frame), version);
    if (!response) throw Failure("the source's response is malformed: " + kafka::to_string(response.error()));
    return std::move(response->body);
  }

 private:
  Bytes exchange(const std::vector<Bytes>& frame);
  void check_version();

  KafkaLogin& login_;
  std::int64_t renew_login_ms_ = INT64_MIN;
  clients::Socket socket_;
};

}  // namespace braid::mirrors
