// Braid, Apache-2.0.
#include "clients/kafka_client.hpp"

#include "codecs/kafka/errors.hpp"
#include "codecs/kafka/messages/sasl_authenticate.hpp"
#include "codecs/kafka/messages/sasl_handshake.hpp"

namespace braid::clients {

KafkaLogin KafkaLogin::plain(const std::string& user, const std::string& password) {
  if (user.empty()) return {};
  return {"PLAIN", [message = '\0' + user + '\0' + password](const std::string&, const Exchange& exchange) {
            exchange(message);
          }};
}

Bytes KafkaConnection::exchange(const std::vector<Bytes>& frame) {
  constexpr std::size_t kLengthBytes = 4;
  for (const Bytes& part : frame) socket_.outbox().raw(part);
  while (socket_.received().size() < kLengthBytes) socket_.receive_more();
  const std::size_t size = ByteReader(Bytes::literal(socket_.received())).u32();
  if (size > socket_.endpoint().most_message_bytes)
    socket_.fail(socket_.endpoint().text() + " does not speak the Kafka protocol, needs TLS, or sends too much");
  while (socket_.received().size() < kLengthBytes + size) socket_.receive_more();
  Bytes answer = Bytes::copy(socket_.received().substr(kLengthBytes, size));
  socket_.take(kLengthBytes + size);
  used_ms_ = steady_ms();
  return answer;
}

void KafkaConnection::keep_logged_in(const KafkaLogin& login) {
  if (login.mechanism.empty() || steady_ms() < renew_login_ms_) return;
  const auto check = [&](kafka::ErrorCode code, const std::optional<kafka::Text>& message) {
    if (code == kafka::ErrorCode::none) return;
    socket_.fail("authentication: the login by " + login.mechanism +
                 " is refused: " + std::string(kafka::to_string(code)) + (message ? " (" + message->str() + ")" : ""));
  };
  check(ask<kafka::SaslHandshakeResponse>(kafka::SaslHandshakeRequest{login.mechanism}, 1).error_code, {});
  login.converse(socket_.endpoint().address.host, [&](const std::string& message) {
    const auto answer = ask<kafka::SaslAuthenticateResponse>(kafka::SaslAuthenticateRequest{Bytes::copy(message)}, 1);
    check(answer.error_code, answer.error_message);
    renew_login_ms_ = answer.session_lifetime_ms > 0 ? steady_ms() + answer.session_lifetime_ms / 3 * 2 : INT64_MAX;
    return std::string(answer.auth_bytes.view());
  });
}

KafkaClient::KafkaClient(Endpoint endpoint, std::vector<HostPort> seeds, KafkaLogin login, std::string client_id)
    : endpoint_(std::move(endpoint)),
      seeds_(std::move(seeds)),
      login_(std::move(login)),
      client_id_(std::move(client_id)),
      choice_(seeds_.size()) {}

void KafkaClient::use(std::unique_ptr<KafkaConnection>& connection, const HostPort& address, std::int64_t patience_ms,
                      const Use& work) {
  std::unique_ptr<KafkaConnection> taken = std::move(connection);
  if (!taken || !taken->is_good_for(patience_ms)) {
    Endpoint endpoint = endpoint_.at(address);
    endpoint.patience_ms = patience_ms;
    taken = std::make_unique<KafkaConnection>(std::move(endpoint), client_id_);
  }
  taken->keep_logged_in(login_);
  work(*taken);
  connection = std::move(taken);
}

void KafkaClient::use_any(const Use& work) {
  choice_.try_each(endpoint_.patience_ms, [&](std::size_t index, std::int64_t patience_ms) {
    use(of_seed_, seeds_[index], patience_ms, work);
  });
}

void KafkaClient::use(std::int32_t node, const Use& work) {
  const auto found = brokers_.find(node);
  if (found == brokers_.end()) return endpoint_.report(Trouble::away, "a partition has no leader");
  // The only broker is the one that was dialled, whatever it advertises.
  if (brokers_.size() == 1) return use(of_seed_, seeds_[choice_.index()], endpoint_.patience_ms, work);
  use(of_brokers_[node], found->second, endpoint_.patience_ms, work);
}

kafka::MetadataResponse KafkaClient::read_metadata(const kafka::MetadataRequest& request, std::int16_t version) {
  auto metadata = ask_any<kafka::MetadataResponse>(request, version);
  brokers_.clear();
  leaders_.clear();
  for (const auto& broker : metadata.brokers)
    brokers_[broker.node_id] = {broker.host.str(), static_cast<std::uint16_t>(broker.port)};
  std::erase_if(of_brokers_, [this](const auto& each) { return !brokers_.contains(each.first); });
  for (const auto& topic : metadata.topics)
    for (const auto& each : topic.partitions)
      leaders_[topic.name.value_or("").str()][each.partition_index] = {each.leader_id, each.leader_epoch};
  return metadata;
}

KafkaClient::Leader KafkaClient::leader_of(const std::string& topic, std::int32_t partition) const {
  const auto found = leaders_.find(topic);
  return found == leaders_.end() || !found->second.contains(partition) ? Leader() : found->second.at(partition);
}

}  // namespace braid::clients
