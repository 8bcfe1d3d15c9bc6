// Braid, Apache-2.0.
//
// RocketMQ's remoting protocol, with one request under way: a producer of plain messages, and a pull consumer of all
// queues, which commits its offsets.
#include "actors/simulation/client.hpp"
#include "actors/simulation/login.hpp"
#include "codecs/rocketmq/codes.hpp"
#include "codecs/rocketmq/frame.hpp"
#include "codecs/rocketmq/message.hpp"
#include "security/crypto.hpp"

namespace braid::simulation {
namespace {

using rocketmq::Command;
using rocketmq::RequestCode;
using rocketmq::ResponseCode;

ResponseCode code_of(const Command& answer) {
  return static_cast<ResponseCode>(answer.code);
}

class RocketmqClient : public Client {
 public:
  using Client::Client;

 protected:
  virtual void ask_next() = 0;

  void ask(RequestCode code, rocketmq::Fields fields, std::function<void(const Command&)> take, Bytes body = {}) {
    Command request{.code = static_cast<std::int32_t>(code), .fields = std::move(fields), .body = std::move(body)};
    if (stage_.scenario.has_login) {
      request.fields.emplace_back("AccessKey", plan.name);
      request.fields.emplace_back("Signature", security::to_base64(security::hmac_sha1_of(
                                                   password_of(plan), request.signed_fields(), request.body.view())));
    }
    expect_answer();
    write(rocketmq::encode_head(request));
    if (!request.body.empty()) write(request.body);
    awaited_ = std::move(take);
  }
  bool has_failed(const Command& answer) {
    if (code_of(answer) != ResponseCode::success) hang_up(answer.remark);
    return code_of(answer) != ResponseCode::success;
  }
  std::int32_t queues() const { return static_cast<std::int32_t>(stage_.scenario.topics.at(plan.address)); }

  void on_connected() override {
    record({.kind = Event::Kind::connected, .node = dialled()});
    send_waiting();
  }

 private:
  void forget_connection() override { awaited_ = nullptr; }
  void keep_alive() override {
    if (!awaited_) expect_answer();
  }
  void send_waiting() override {
    if (is_connected() && !awaited_) ask_next();
  }
  bool take_frame(ReceiveBuffer& received) override {
    const rocketmq::Decoded decoded = rocketmq::decode(received.shared(), rocketmq::kMaxFrameBytes);
    if (!decoded.error.empty()) return hang_up_on_nonsense(decoded.error), false;
    if (!decoded.command) return false;
    received.skip(decoded.bytes);
    if (!awaited_) return hang_up_on_nonsense("an answer to no request"), false;
    std::exchange(awaited_, nullptr)(*decoded.command);
    send_waiting();
    return true;
  }

  std::function<void(const Command&)> awaited_;
};

class Producer final : public RocketmqClient {
 public:
  using RocketmqClient::RocketmqClient;

 private:
  void ask_next() override {
    if (unanswered_.empty()) return;
    const std::int64_t number = unanswered_.begin()->first;
    const auto queue = static_cast<std::int32_t>(number % queues());
    std::string properties;
    rocketmq::append_property(properties, rocketmq::property::keys, plan.mqtt_name());
    ask(
        RequestCode::send, {{"topic", plan.address}, {"queueId", std::to_string(queue)}, {"properties", properties}},
        [=, this](const Command& answer) {
          if (!has_failed(answer))
            note_answer(number, {Event::Kind::acknowledged, {}, {}, queue, answer.number("queueOffset").value_or(-1)});
        },
        Bytes::copy(note_sent(unanswered_.begin()->second, queue)));
  }
};

class Consumer final : public RocketmqClient {
 public:
  using RocketmqClient::RocketmqClient;

  void rewind() override {
    hang_up("to read everything again");
    record({Event::Kind::rewound});
    next_.clear();
  }

 private:
  void on_connected() override {
    queried_ = 0;
    RocketmqClient::on_connected();
  }

  void ask_next() override {
    if (queried_ < queues()) return query_offset(queried_++);
    if (!is_ready()) record({.kind = Event::Kind::subscribed, .to = plan.address});
    note_subscribed();
    if (next_[queue_] > committed_[queue_]) return commit();
    queue_ = (queue_ + 1) % queues();
    pull();
  }

  rocketmq::Fields name_queue(std::int32_t queue, rocketmq::Fields more = {}) const {
    more.insert(more.end(),
                {{"consumerGroup", plan.group}, {"topic", plan.address}, {"queueId", std::to_string(queue)}});
    return more;
  }

  /// This only shows that the offset is kept. The consumer goes on from where it is.
  void query_offset(std::int32_t queue) {
    ask(RequestCode::query_offset, name_queue(queue), [=, this](const Command& answer) {
      if (code_of(answer) == ResponseCode::not_found || !has_failed(answer))
        record({Event::Kind::resumed, plan.address, {}, queue, answer.number("offset").value_or(-1)});
    });
  }

  void commit() {
    ask(RequestCode::update_offset, name_queue(queue_, {{"commitOffset", std::to_string(next_[queue_])}}),
        [this](const Command& answer) {
          if (has_failed(answer)) return;
          committed_[queue_] = next_[queue_];
          record({Event::Kind::committed, plan.address, {}, queue_, next_[queue_]});
        });
  }

  void pull() {
    const rocketmq::Fields fields{{"queueOffset", std::to_string(next_[queue_])},
                                  {"sysFlag", "6"},  // The pull waits, and has its subscription.
                                  {"suspendTimeoutMillis", std::to_string(500 / queues() + 1)},
                                  {"expressionType", "TAG"},
                                  {"subscription", "*"}};
    ask(RequestCode::pull, name_queue(queue_, fields), [this](const Command& answer) {
      const ResponseCode code = code_of(answer);
      if (code == ResponseCode::offset_moved)
        stage_.checker.violate("lost", fmt::format("{} is told that queue {} has no offset {}: it has moved to {}",
                                                   plan.name, queue_, next_[queue_], answer.text("nextBeginOffset")));
      if (code != ResponseCode::nothing_new && code != ResponseCode::pull_again && has_failed(answer)) return;
      take_messages(answer.body);
      next_[queue_] = answer.number("nextBeginOffset").value_or(0);
    });
  }

  void take_messages(Bytes messages) {
    constexpr std::size_t kBytesBeforeOffset = 16;
    while (!messages.empty()) {
      ByteReader head(messages);
      const std::size_t bytes = head.u32();
      head.skip(kBytesBeforeOffset);
      note_received({Event::Kind::received, plan.address, {}, queue_, head.i64()},
                    rocketmq::decode_stored(messages).body.view());
      messages = messages.slice(bytes);
    }
  }

  std::map<std::int32_t, std::int64_t> next_, committed_;  ///< The offsets, by queue.
  std::int32_t queue_ = 0, queried_ = 0;
};

}  // namespace

std::unique_ptr<Client> make_rocketmq_client(Stage& stage, const ClientPlan& plan, std::uint16_t port) {
  if (plan.publishes) return std::make_unique<Producer>(stage, plan, port);
  return std::make_unique<Consumer>(stage, plan, port);
}

}  // namespace braid::simulation
