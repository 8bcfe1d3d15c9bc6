// Braid, Apache-2.0.
//
// The connections to a Kafka cluster. It logs in, finds the brokers and the leaders, and makes one request at a time.
// After trouble it is still of use, since it connects again.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "clients/address_choice.hpp"
#include "clients/socket.hpp"
#include "codecs/kafka/header.hpp"
#include "codecs/kafka/messages/metadata.hpp"

namespace braid::clients {

struct KafkaLogin {
  /// Sends one message to the broker, and returns its answer.
  using Exchange = std::function<std::string(const std::string&)>;

  /// It does not log in if the user is empty.
  static KafkaLogin plain(const std::string& user, const std::string& password);

  std::string mechanism = {};  ///< It is empty without SASL.
  /// `host` is the name by which the broker was reached.
  std::function<void(const std::string& host, const Exchange&)> converse = {};
};

class KafkaConnection {
 public:
  KafkaConnection(Endpoint endpoint, std::string client_id)
      : socket_(std::move(endpoint)), client_id_(std::move(client_id)) {}

  /// Logs in for the first time, or again if the broker would soon end the session (KIP-368).
  void keep_logged_in(const KafkaLogin& login);
  /// A broker or a load balancer closes a connection that has been idle.
  bool is_good_for(std::int64_t patience_ms) const {
    constexpr std::int64_t kMaxIdleMs = 50'000;
    return socket_.endpoint().patience_ms >= patience_ms && steady_ms() - used_ms_ < kMaxIdleMs;
  }

  template <class Response, class Request>
  Response ask(const Request& request, std::int16_t version) {
    const auto frame = kafka::encode_request(request, version, 0, client_id_);
    if (!frame) socket_.fail(kafka::to_string(frame.error()));
    auto response = kafka::decode_response<Response>(exchange(*frame), version);
    if (!response) socket_.fail("the broker's response is malformed: " + kafka::to_string(response.error()));
    return std::move(response->body);
  }

 private:
  Bytes exchange(const std::vector<Bytes>& frame);

  Socket socket_;
  const std::string client_id_;
  std::int64_t renew_login_ms_ = INT64_MIN, used_ms_ = steady_ms();
};

class KafkaClient {
 public:
  struct Leader {
    std::int32_t node = -1, epoch = -1;
  };

  /// The seeds take the place of the endpoint's address.
  KafkaClient(Endpoint endpoint, std::vector<HostPort> seeds, KafkaLogin login, std::string client_id);

  /// Asks the seed that has answered last, and else the others. So the request must be safe to repeat.
  template <class Response, class Request>
  Response ask_any(const Request& request, std::int16_t version) {
    Response response;
    use_any([&](KafkaConnection& connection) { response = connection.ask<Response>(request, version); });
    return response;
  }
  /// Asks once. The node is one of the last `read_metadata`.
  template <class Response, class Request>
  Response ask(std::int32_t node, const Request& request, std::int16_t version) {
    Response response;
    use(node, [&](KafkaConnection& connection) { response = connection.ask<Response>(request, version); });
    return response;
  }

  /// Its answer replaces the known brokers and leaders.
  kafka::MetadataResponse read_metadata(const kafka::MetadataRequest& request, std::int16_t version);
  const std::map<std::int32_t, HostPort>& brokers() const { return brokers_; }
  Leader leader_of(const std::string& topic, std::int32_t partition) const;

 private:
  using Use = std::function<void(KafkaConnection&)>;
  void use_any(const Use& work);
  void use(std::int32_t node, const Use& work);
  /// Connects unless there is a connection with that much patience, and closes it after any trouble.
  void use(std::unique_ptr<KafkaConnection>& connection, const HostPort& address, std::int64_t patience_ms,
           const Use& work);

  const Endpoint endpoint_;
  const std::vector<HostPort> seeds_;
  const KafkaLogin login_;
  const std::string client_id_;
  AddressChoice choice_;
  std::unique_ptr<KafkaConnection> of_seed_;
  std::map<std::int32_t, HostPort> brokers_;
  std::map<std::int32_t, std::unique_ptr<KafkaConnection>> of_brokers_;
  std::map<std::string, std::map<std::int32_t, Leader>> leaders_;
};

}  // namespace braid::clients
