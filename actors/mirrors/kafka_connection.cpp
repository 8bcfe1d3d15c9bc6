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
#include "config/units.hpp"
#include "security/crypto.hpp"

namespace braid::mirrors {
namespace {

// NOLINTNEXTLINE(performance-unnecessary-value-param): the socket prescribes this signature.
[[noreturn]] void throw_failure(clients::Trouble, std::string sentence) {
  throw Failure(sentence);
}

/// Returns the value of an attribute of a SCRAM message, such as "r=".
std::string attribute_of(const std::string& message, std::string_view name) {
  const std::string padded = ',' + message + ',';
  const std::size_t at = padded.find(',' + std::string(name));
  if (at == std::string::npos) throw Failure("the source's SCRAM message is malformed");
  const std::size_t begin = at + 1 + name.size();
  return padded.substr(begin, padded.find(',', begin) - begin);
}

std::string scram_name(const std::string& user) {
  std::string name;
  for (const char each : user) name += each == '=' ? "=3D" : each == ',' ? "=2C" : std::string(1, each);
  return name;
}

}  // namespace

void expect_success(kafka::ErrorCode code, const std::string& what) {
  if (code != kafka::ErrorCode::none) throw Failure(what + ": " + std::string(kafka::to_string(code)));
}

KafkaConnection::KafkaConnection(const Definition& definition, HostPort address, const std::atomic<bool>& is_ending)
    : socket_({.address = std::move(address),
               .report = throw_failure,
               .is_encrypted = definition.from.starts_with("kafkas:"),
               .ca = definition.ca,
               .certificate = definition.certificate,
               .key = definition.key,
               .patience_ms = kTimeoutMs,
               .is_ending = &is_ending}) {
  check_version();
  if (!definition.user.empty()) log_in(definition);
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

std::string KafkaConnection::authenticate(const std::string& message) {
  const auto answer = ask<kafka::SaslAuthenticateResponse>(kafka::SaslAuthenticateRequest{Bytes::copy(message)}, 1);
  expect_success(answer.error_code, "the login at the source");
  return std::string(answer.auth_bytes.view());
}

/// SCRAM follows RFC 5802.
void KafkaConnection::log_in(const Definition& definition) {
  using security::hmac_of;
  const std::string mechanism = definition.mechanism.empty() ? "PLAIN" : definition.mechanism;
  expect_success(ask<kafka::SaslHandshakeResponse>(kafka::SaslHandshakeRequest{mechanism}, 1).error_code,
                 "the login by " + mechanism);
  if (mechanism == "PLAIN") return void(authenticate('\0' + definition.user + '\0' + definition.password));

  const security::Hash hash = mechanism == "SCRAM-SHA-256" ? security::Hash::sha256 : security::Hash::sha512;
  const std::string nonce = security::random_word(), first = "n=" + scram_name(definition.user) + ",r=" + nonce;
  const std::string challenge = authenticate("n,," + first), nonces = attribute_of(challenge, "r=");
  const auto salt = security::from_base64(attribute_of(challenge, "s="));
  const std::int64_t iterations = parse_integer(attribute_of(challenge, "i=")).value_or(0);
  if (!nonces.starts_with(nonce) || !salt || iterations < 1 || iterations > 1'000'000)
    throw Failure("the source's SCRAM message is malformed");
  const std::string salted =
      security::stretch(hash, definition.password, *salt, static_cast<std::uint32_t>(iterations));
  const std::string last = "c=biws,r=" + nonces, signed_text = first + ',' + challenge + ',' + last;
  std::string proof = hmac_of(hash, salted, "Client Key");
  const std::string signature = hmac_of(hash, security::digest(hash, proof), signed_text);
  for (std::size_t i = 0; i < proof.size(); ++i) proof[i] = static_cast<char>(proof[i] ^ signature[i]);
  const std::string verifier = attribute_of(authenticate(last + ",p=" + security::to_base64(proof)), "v=");
  if (verifier != security::to_base64(hmac_of(hash, hmac_of(hash, salted, "Server Key"), signed_text)))
    throw Failure("the source has not proved that it knows the password");
}

}  // namespace braid::mirrors
