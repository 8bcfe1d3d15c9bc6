// Braid, Apache-2.0.
//
// What all of Kafka's clients do. Each has one request under way. Its own connection is to the coordinator if it needs
// one, else to any node; further ones are to the leaders of its partitions.
#pragma once

#include "actors/simulation/client.hpp"
#include "actors/simulation/kafka_link.hpp"
#include "codecs/kafka/header.hpp"
#include "codecs/kafka/messages/find_coordinator.hpp"
#include "codecs/kafka/messages/metadata.hpp"

namespace braid::simulation {

class KafkaClient : public Client {
 public:
  using Client::Client;

 protected:
  using ErrorCode = kafka::ErrorCode;

  /// The leaders are known, and no request is under way.
  virtual void ask_next() = 0;

  template <class Response, class Request, class Take>
  void ask(const Request& request, std::int16_t version, Take take) {
    ask_node<Response>(dialled(), request, version, take);
  }
  template <class Response, class Request, class Take>
  void ask_node(std::int32_t node, const Request& request, std::int16_t version, Take take) {
    auto encoded = *kafka::encode_request(request, version, 0, plan.name);
    node == dialled() ? write(std::move(encoded)) : link_to(node).ask(std::move(encoded));
    awaited_ = [this, version, take](Bytes frame) {
      const auto response = kafka::decode_response<Response>(std::move(frame), version);
      response ? take(response->body) : hang_up_on_nonsense(kafka::to_string(response.error()));
    };
  }
  /// Whatever the error is, the next connection finds the leader anew.
  bool has_failed(ErrorCode error) {
    if (error != ErrorCode::none) hang_up(std::string(kafka::to_string(error)));
    return error != ErrorCode::none;
  }
  std::int32_t partitions() const { return static_cast<std::int32_t>(stage_.scenario.topics.at(plan.address)); }
  bool is_in_memory() const { return stage_.scenario.in_memory.contains(plan.address); }

  std::uint64_t connections_ = 0;
  std::map<std::int32_t, std::int32_t> leaders_;  ///< by partition

 private:
  KafkaLink& link_to(std::int32_t node) {
    return links_
        .try_emplace(node, stage_, plan, node, port_, std::bind_front(&KafkaClient::take_answer, this),
                     [this, node](const std::string& why, bool is_by_node) {
                       if (is_by_node)
                         record({.kind = Event::Kind::disconnected, .text = why, .is_by_node = true, .node = node});
                       hang_up(why);
                     })
        .first->second;
  }
  void on_connected() override {
    ++connections_;
    write(login_.begin());
    ask_for_leaders();
  }
  void ask_for_leaders() {
    kafka::MetadataRequest request;
    request.topics->push_back({{}, plan.address});
    request.allow_auto_topic_creation = false;
    ask<kafka::MetadataResponse>(request, 9, [this](const kafka::MetadataResponse& answer) {
      if (has_failed(answer.topics.at(0).error_code)) return;

      for (const auto& partition : answer.topics[0].partitions) {
        if (has_failed(partition.error_code)) return;
        std::int32_t& newest = newest_epochs_[partition.partition_index];
        if (partition.leader_epoch < std::exchange(newest, std::max(newest, partition.leader_epoch)))
          return hang_up("it knows an older epoch");
        if (partition.leader_id <= 0) return hang_up("it knows no leader");
        leaders_[partition.partition_index] = partition.leader_id;
      }
      plan.transactions || !plan.group.empty() ? ask_for_coordinator() : note_connected();
    });
  }
  void ask_for_coordinator() {
    const kafka::FindCoordinatorRequest request{plan.transactions ? plan.name : plan.group, plan.transactions, {}};
    ask<kafka::FindCoordinatorResponse>(request, 2, [this](const kafka::FindCoordinatorResponse& answer) {
      if (has_failed(answer.error_code)) return;
      if (answer.node_id == dialled()) return note_connected();
      sent_to_node_ = answer.node_id;
      hang_up("the coordinator is node " + std::to_string(answer.node_id));
    });
  }
  void note_connected() {
    if (!std::exchange(knows_leaders_, true)) record({.kind = Event::Kind::connected, .node = dialled()});
  }
  void forget_connection() override {
    knows_leaders_ = false;
    awaited_ = nullptr;
    for (auto& [node, link] : links_) link.give_up();
  }
  void keep_alive() override {
    are_leaders_old_ = true;
    send_waiting();
  }
  void send_waiting() override {
    if (knows_leaders_ && !awaited_) std::exchange(are_leaders_old_, false) ? ask_for_leaders() : ask_next();
  }
  bool take_frame(ReceiveBuffer& received) override {
    auto frame = take_kafka_frame(received);
    if (frame && !login_.takes_answer()) take_answer(std::move(*frame));
    return frame.has_value();
  }
  void take_answer(Bytes frame) {
    if (!awaited_) return hang_up_on_nonsense("an answer to no request");
    std::exchange(awaited_, nullptr)(std::move(frame));
    send_waiting();
  }

  KafkaLogin login_{stage_.scenario, plan};
  std::function<void(Bytes)> awaited_;
  std::map<std::int32_t, KafkaLink> links_;  ///< by node
  bool knows_leaders_ = false, are_leaders_old_ = false;
  std::map<std::int32_t, std::int32_t> newest_epochs_;  ///< by partition
};

std::unique_ptr<Client> make_classic_member(Stage& stage, const ClientPlan& plan, std::uint16_t port);
std::unique_ptr<Client> make_share_member(Stage& stage, const ClientPlan& plan, std::uint16_t port);

}  // namespace braid::simulation
