// Braid, Apache-2.0.
//
// The client's side of the SASL mechanisms by which a mirror logs in to Kafka. One object serves all connections to a
// source, and keeps a token or temporary credentials for half of their lifetime.
#pragma once

#include <atomic>
#include <functional>
#include <optional>
#include <string>

#include "actors/mirrors/definition.hpp"
#include "objects/credentials.hpp"

namespace braid::mirrors {

class KafkaLogin {
 public:
  /// Sends one message to the broker, and returns its answer.
  using Exchange = std::function<std::string(const std::string&)>;

  /// Both arguments outlive it.
  KafkaLogin(const Definition& definition, const std::atomic<bool>& is_ending);

  /// It is empty if the mirror does not log in by SASL.
  std::string mechanism() const;
  /// `host` is the name by which the broker was reached. It blocks, and throws Failure.
  void log_in(const std::string& host, const Exchange& exchange);

 private:
  void log_in_by_scram(const Exchange& exchange) const;
  std::string bearer_token();
  std::string iam_request(const std::string& host);

  const Definition& definition_;
  const std::atomic<bool>& is_ending_;
  objects::Credentials aws_credentials_;
  std::string token_;
  std::int64_t renew_token_ms_ = 0;
};

}  // namespace braid::mirrors
