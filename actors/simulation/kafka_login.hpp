// Braid, Apache-2.0.
//
// SASL's PLAIN on one of a Kafka client's connections. Both requests go ahead of the first real one.
#pragma once

#include "actors/simulation/login.hpp"
#include "codecs/kafka/header.hpp"
#include "codecs/kafka/messages/sasl_authenticate.hpp"
#include "codecs/kafka/messages/sasl_handshake.hpp"

namespace braid::simulation {

class KafkaLogin {
 public:
  KafkaLogin(const Scenario& scenario, const ClientPlan& plan) : is_needed_(scenario.has_login), plan_(plan) {}

  /// Returns what a new connection sends first.
  std::vector<Bytes> begin() {
    if (!is_needed_) return {};
    missing_answers_ = 2;
    auto chunks = *kafka::encode_request(kafka::SaslHandshakeRequest{"PLAIN"}, 1, 0, plan_.name);
    const kafka::SaslAuthenticateRequest proof{Bytes::copy(plain_login(plan_.name, password_of(plan_)))};
    std::ranges::move(*kafka::encode_request(proof, 1, 0, plan_.name), std::back_inserter(chunks));
    return chunks;
  }
  /// Returns whether the frame that has arrived belongs to the login. After a refusal the broker ends the connection.
  bool takes_answer() { return missing_answers_ > 0 && missing_answers_-- > 0; }

 private:
  const bool is_needed_;
  const ClientPlan& plan_;
  int missing_answers_ = 0;
};

}  // namespace braid::simulation
