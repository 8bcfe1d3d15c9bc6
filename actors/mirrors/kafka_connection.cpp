// Braid, Apache-2.0.
#include "actors/mirrors/kafka_connection.hpp"

#include <algorithm>
#include <cstddef>
#include <string_view>
#include <utility>

#include "actors/mirrors/source.hpp"
#include "codecs/kafka/messages/api_versions.hpp"
#include "codecs/kafka/messages/sasl_authenticate.hpp"
#include "codecs/kafka/messages/sasl_handshake.hpp"

namespace braid::mirrors {
namespace {

// NOLINTNEXTLINE(performance-unnecessary-value-param): the socket prescribes this signature.
[[noreturn]] void throw_failure(clients::Trouble, std::string sentence) {
  throw Failure(sentence);
}

}  // namespace

void expect_success(kafka::ErrorCode code, const std::string& what) {
  if (code != kafka::ErrorCode::none) throw Failure(what + ": " + std::string(kafka::to_string(code)));
}

KafkaConnection::KafkaConnection(const Definition& definition, KafkaLogin& login, HostPort address,
                                 const std::atomic<bool>& is_ending)
    : login_(login),
      socket_({.address = std::move(address),
               .report = throw_failure,
               .is_encrypted = definition.from.starts_with("kafkas:"),
               .ca = definition.ca,
               .certificate = definition.certificate,
               .key = definition.key,
               .patience_ms = kTimeoutMs,
               .is_ending = &is_ending}) {
  check_version();
  renew_login();
}

Bytes KafkaConnection::exchange(const std::vector<Bytes>& frame) {
  for (const Bytes& part : frame) socket_.outbox().raw(part);
  while (socket_.received().size() < 4) socket_.receive_more();
  const std::size_t size = ByteReader(Bytes::literal(socket_.received())).u32();
  if (size > kMaxAnswerBytes)
    throw Failure(socket_.endpoint().text() + " does not speak Kafka's protocol, needs TLS, or sends over 128 MiB");
  while (socket_.received().size() < 4 + size) socket_.receive_more();
  Bytes answer = Bytes::copy(socket_.received().substr(4, size));
  socket_.take(4 + size);
  return answer;
}

void KafkaConnection::check_version() {
  const auto versions = ask<kafka::ApiVersionsResponse>(kafka::ApiVersionsRequest{}, 0);
  if (std::ranges::none_of(versions.api_keys,
                           [](const auto& api) { return api.api_key == 1 && api.max_version >= kFetchVersion; }))
    throw Failure("the source needs at least Kafka 3.1");
}

void KafkaConnection::renew_login() {
  const std::string mechanism = login_.mechanism();
  if (mechanism.empty() || clients::steady_ms() < renew_login_ms_) return;
  expect_success(ask<kafka::SaslHandshakeResponse>(kafka::SaslHandshakeRequest{mechanism}, 1).error_code,
                 "the login by " + mechanism);
  login_.log_in(socket_.endpoint().address.host, [this](const std::string& message) {
    const auto answer = ask<kafka::SaslAuthenticateResponse>(kafka::SaslAuthenticateRequest{Bytes::copy(message)}, 1);
    const std::string reason = answer.error_message ? " (" + answer.error_message->str() + ")" : "";
    expect_success(answer.error_code, "the login at the source" + reason);
    renew_login_ms_ =
        answer.session_lifetime_ms > 0 ? clients::steady_ms() + answer.session_lifetime_ms / 3 * 2 : INT64_MAX;
    return std::string(answer.auth_bytes.view());
  });
}

}  // namespace braid::mirrors
