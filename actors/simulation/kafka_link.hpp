// Braid, Apache-2.0.
//
// A Kafka client's further connection: to a node that leads some of its partitions.
#pragma once

#include "actors/simulation/dialler.hpp"
#include "actors/simulation/kafka_login.hpp"
#include "model/byte_io.hpp"

namespace braid::simulation {

/// One frame of Kafka's without its length, if a whole one is there.
inline std::optional<Bytes> take_kafka_frame(ReceiveBuffer& received) {
  if (received.size() < 4) return std::nullopt;
  const std::size_t size = ByteReader(received.shared()).u32();
  if (received.size() < 4 + size) return std::nullopt;
  return received.take(4 + size).slice(4);
}

class KafkaLink final : Dialler {
 public:
  /// `failed`: the connection has ended with a request on it, or before. Its second argument says that the node has
  /// ended an open connection, or has fallen silent.
  KafkaLink(Stage& stage, const ClientPlan& plan, std::int32_t node, std::uint16_t port,
            std::function<void(Bytes)> answered, std::function<void(const std::string&, bool)> failed)
      : Dialler(stage),
        node_(node),
        port_(port),
        answered_(std::move(answered)),
        failed_(std::move(failed)),
        login_(stage.scenario, plan) {}

  /// One at a time. It dials if it has to.
  void ask(std::vector<Bytes> request) {
    is_asking_ = true;
    expect_answer();
    if (is_connected()) return write(std::move(request));
    unsent_ = std::move(request);
    if (!std::exchange(is_dialling_, true)) dial(node_, port_, kPatienceMs);
  }
  /// Nothing is heard any more of the request under way.
  void give_up() {
    unsent_.clear();
    if (std::exchange(is_asking_, false)) hang_up("given up");
  }

 private:
  static constexpr std::int64_t kPatienceMs = 5000;

  void on_connected() override {
    is_dialling_ = false;
    write(login_.begin());
    write(std::exchange(unsent_, {}));
  }
  bool take_frame(ReceiveBuffer& received) override {
    auto frame = take_kafka_frame(received);
    if (!frame || login_.takes_answer()) return frame.has_value();
    is_asking_ = false;
    answered_(std::move(*frame));
    return true;
  }
  void on_hung_up(const std::string& why, bool) override {
    is_dialling_ = false;
    if (std::exchange(is_asking_, false)) failed_("node " + std::to_string(node_) + ": " + why, was_lost());
  }

  const std::int32_t node_;
  const std::uint16_t port_;
  const std::function<void(Bytes)> answered_;
  const std::function<void(const std::string&, bool)> failed_;
  KafkaLogin login_;
  std::vector<Bytes> unsent_;
  bool is_dialling_ = false, is_asking_ = false;
};

}  // namespace braid::simulation
