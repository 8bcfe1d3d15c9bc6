// Braid, Apache-2.0.
//
// AMQP 0-9-1 on one channel: a durable queue, persistent messages with confirms, a consumer that acknowledges each,
// or rejects some if there are dead letters. An exchange and its bindings are made once, by the consumers.
//
// A subscriber with an exclusive or auto-delete queue declares a new one on each connection, and looks on a second
// channel whether the former ones have gone.
#include <numeric>

#include "actors/simulation/client.hpp"
#include "actors/simulation/login.hpp"
#include "codecs/amqp/codec.hpp"
#include "codecs/amqp/content.hpp"
#include "codecs/amqp/encoder.hpp"
#include "codecs/amqp/registry.hpp"

namespace braid::simulation {
namespace {

class AmqpClient final : public Client {
 public:
  using Client::Client;

 private:
  static constexpr amqp::ChannelNumber kChannel = 1, kLookChannel = 2;
  static constexpr std::uint16_t kHeartbeatS = 4;

  template <class Method>
  void send(amqp::ChannelNumber channel, const Method& method) {
    ByteWriter out;
    amqp::encode_method(out, channel, method);
    write(out.finish());
  }

  void on_connected() override {
    decoder_ = amqp::Decoder(1 << 27, amqp::Decoder::Peer::server);
    write(Bytes::literal(amqp::protocol_header));
  }
  void forget_connection() override {
    is_confirming_ = false;
    frame_max_ = 0;
    published_ = 0;
    sent_through_ = 0;
    unconfirmed_.clear();
    if (plan.has_transient_queue() && std::exchange(has_consumed_, false)) former_queues_.insert(queue_name());
    ++connections_;
    may_look_ = false;
  }
  bool has_leftovers() const override { return !former_queues_.empty(); }
  std::string queue_name() const {
    return plan.has_transient_queue() ? plan.address + '.' + std::to_string(connections_) : plan.address;
  }

  /// The channel is closed after each look, by one side or the other.
  void take_look(const amqp::Method& method) {
    if (std::holds_alternative<amqp::ChannelOpenOk>(method)) {
      amqp::QueueDeclare look;
      look.queue = *former_queues_.begin();
      look.passive = true;
      return send(kLookChannel, look);
    }
    if (std::holds_alternative<amqp::QueueDeclareOk>(method)) return send(kLookChannel, amqp::ChannelClose{});
    if (const auto* close = std::get_if<amqp::ChannelClose>(&method)) {
      send(kLookChannel, amqp::ChannelCloseOk{});
      if (close->reply_code == amqp::ReplyCode::not_found) former_queues_.erase(former_queues_.begin());
      if (close->reply_code == amqp::ReplyCode::not_found && has_leftovers())
        return send(kLookChannel, amqp::ChannelOpen{});
    }
    may_look_ = true;
  }
  void keep_alive() override {
    if (has_leftovers() && std::exchange(may_look_, false)) send(kLookChannel, amqp::ChannelOpen{});
    if (frame_max_ != 0) write(Bytes::literal(std::string_view("\x08\0\0\0\0\0\0\xce", 8)));
  }

  bool take_frame(ReceiveBuffer& received) override {
    amqp::Frame frame;
    const Bytes held = received.shared();
    const auto step = decoder_.next(held.view(), frame);
    if (step.status == amqp::Decoder::Status::need_more) return false;
    const bool is_frame = step.status == amqp::Decoder::Status::frame;
    if (is_frame) received.skip(step.bytes);
    if (const amqp::Check fault = is_frame ? take_whole(frame) : decoder_.error())
      hang_up_on_nonsense(amqp::describe(*fault));
    return true;
  }

  amqp::Check take_whole(const amqp::Frame& frame) {
    if (frame.type == amqp::FrameType::heartbeat) return {};
    if (frame.type == amqp::FrameType::method) {
      amqp::Method method;
      if (auto fault = amqp::decode_method(frame.payload, amqp::stored_limits, method)) return fault;
      if (frame.channel == kLookChannel) return take_look(method), amqp::Check();
      std::visit([this](const auto& each) { take(each); }, method);
      return {};
    }
    if (frame.type == amqp::FrameType::body) {
      body_ += frame.payload;
    } else {
      amqp::ContentHeader header;
      if (auto fault = amqp::decode_content_header(frame.payload, amqp::stored_limits, header)) return fault;
      body_.clear();
      body_bytes_ = header.body_bytes;
    }
    if (body_.size() < body_bytes_) return {};
    note_received({.kind = Event::Kind::received, .to = plan.address, .is_again = is_redelivered_}, body_);
    has_consumed_ = true;
    settle();
    return {};
  }

  /// The body decides, so that a rejection which has got lost is repeated by whoever gets the message next.
  void settle() {
    if (!rejecter_ || std::accumulate(body_.begin(), body_.end(), 0) % 3 != 0) return acknowledge();
    note_received({.kind = Event::Kind::rejected, .to = rejecter_->dead_letters}, body_);
    send(kChannel, amqp::BasicReject{delivery_, false});
  }

  void acknowledge() {
    if (plan.work_ms == 0) return send(kChannel, amqp::BasicAck{delivery_});
    const std::int64_t now_ms = stage_.loop.now_ms();
    busy_until_ms_ = std::max(busy_until_ms_, now_ms) + plan.work_ms;
    stage_.loop.after(busy_until_ms_ - now_ms, [this, tag = delivery_, connection = connections_] {
      if (connection == connections_ && is_connected()) send(kChannel, amqp::BasicAck{tag});
    });
  }

  // Each answer leads to the next request.
  void take(const auto&) {}
  void take(const amqp::ConnectionStart&) {
    amqp::TableWriter properties;
    properties.open_table("capabilities");
    properties.put("consumer_cancel_notify", true).close();
    const std::string login =
        stage_.scenario.has_login ? plain_login(plan.name, password_of(plan)) : plain_login("guest", "guest");
    send(0, amqp::ConnectionStartOk{properties.table(), "PLAIN", {login}});
  }
  void take(const amqp::ConnectionTune& tune) {
    frame_max_ = tune.frame_max;
    send(0, amqp::ConnectionTuneOk{kLookChannel, frame_max_, kHeartbeatS});
    send(0, amqp::ConnectionOpen{"/", {}});
  }
  void take(const amqp::ConnectionOpenOk&) {
    record({.kind = Event::Kind::connected, .node = dialled()});
    send(kChannel, amqp::ChannelOpen{});
  }
  void take(const amqp::ChannelOpenOk&) {
    if (plan.publishes && !plan.exchange.empty()) return send(kChannel, amqp::ConfirmSelect{});
    amqp::QueueDeclare declare;
    const std::string name = queue_name();
    declare.queue = name;
    declare.durable = !plan.has_transient_queue();
    declare.exclusive = plan.queue == QueueKind::exclusive;
    declare.auto_delete = plan.queue == QueueKind::auto_delete;
    amqp::TableWriter arguments;
    if (stage_.scenario.has_single_active_consumer(plan.address)) arguments.put("x-single-active-consumer", true);
    if (rejecter_) {
      arguments.put("x-dead-letter-exchange", "");
      arguments.put("x-dead-letter-routing-key", std::string_view(rejecter_->dead_letters));
      if (rejecter_->at_least_once) {
        arguments.put("x-queue-type", "quorum").put("x-overflow", "reject-publish");
        arguments.put("x-dead-letter-strategy", "at-least-once");
      }
    }
    declare.arguments = arguments.table();
    send(kChannel, declare);
  }
  void take(const amqp::QueueDeclareOk&) {
    if (plan.publishes) return send(kChannel, amqp::ConfirmSelect{});
    if (plan.exchange.empty() || (is_ready() && !plan.has_transient_queue()))
      return send(kChannel, amqp::BasicQos{0, plan.prefetch});
    if (plan.is_bound_to_topics()) return take(amqp::ExchangeDeclareOk{});
    amqp::ExchangeDeclare declare;
    declare.exchange = plan.exchange;
    declare.type = "fanout";
    declare.durable = true;
    send(kChannel, declare);
  }
  void take(const amqp::ExchangeDeclareOk&) {
    amqp::QueueBind bind;
    const std::string name = queue_name();
    bind.queue = name;
    bind.exchange = plan.exchange;
    if (plan.is_bound_to_topics()) bind.routing_key = "#";
    send(kChannel, bind);
  }
  void take(const amqp::QueueBindOk&) { send(kChannel, amqp::BasicQos{0, plan.prefetch}); }
  void take(const amqp::ConnectionClose& close) { lose_connection(std::string(close.reply_text)); }
  void take(const amqp::ChannelClose& close) { lose_connection(std::string(close.reply_text)); }

  void take(const amqp::BasicQosOk&) {
    amqp::BasicConsume consume;
    const std::string name = queue_name();
    consume.queue = name;
    send(kChannel, consume);
  }
  void take(const amqp::BasicConsumeOk&) {
    record({.kind = Event::Kind::subscribed, .to = plan.address});
    note_subscribed();
    may_look_ = true;
  }
  void take(const amqp::BasicCancel&) { lose_connection("the consumer is cancelled"); }
  void take(const amqp::BasicDeliver& deliver) {
    delivery_ = deliver.delivery_tag;
    is_redelivered_ = deliver.redelivered;
  }

  void take(const amqp::ConfirmSelectOk&) {
    is_confirming_ = true;
    send_waiting();
  }
  void send_waiting() override {
    if (!is_confirming_) return;
    amqp::BasicProperties properties;
    properties.delivery_mode = amqp::persistent_delivery;
    properties.set(amqp::PropertyFlag::delivery_mode);
    ByteWriter encoded;
    amqp::encode_properties(encoded, properties);
    for (auto next = unanswered_.upper_bound(sent_through_); next != unanswered_.end(); ++next) {
      FrameWriter out;
      amqp::encode_content(out, kChannel, frame_max_, amqp::BasicPublish{0, plan.exchange, plan.address},
                           encoded.view(), Bytes::copy(note_sent(next->second)));
      write(out.finish());
      unconfirmed_[++published_] = sent_through_ = next->first;
    }
  }
  void take_confirm(std::uint64_t tag, bool is_multiple, Event::Kind kind) {
    const auto end = unconfirmed_.upper_bound(tag);
    for (auto each = is_multiple ? unconfirmed_.begin() : unconfirmed_.lower_bound(tag); each != end;
         each = unconfirmed_.erase(each))
      note_answer(each->second, {kind});
  }
  void take(const amqp::BasicAck& ack) {
    take_confirm(ack.delivery_tag.value, ack.multiple, Event::Kind::acknowledged);
  }
  void take(const amqp::BasicNack& nack) { take_confirm(nack.delivery_tag.value, nack.multiple, Event::Kind::refused); }

  const ClientPlan* const rejecter_ = stage_.scenario.rejecter_of(plan.address);
  amqp::Decoder decoder_{0};
  std::uint32_t frame_max_ = 0;
  bool is_confirming_ = false, is_redelivered_ = false;
  std::uint64_t published_ = 0, body_bytes_ = 0;
  std::int64_t sent_through_ = 0, busy_until_ms_ = 0;
  std::map<std::uint64_t, std::int64_t> unconfirmed_;  ///< numbers, by tag
  amqp::DeliveryTag delivery_;
  std::string body_;
  std::uint64_t connections_ = 0;
  bool has_consumed_ = false, may_look_ = false;
  std::set<std::string> former_queues_;
};

}  // namespace

std::unique_ptr<Client> make_amqp_client(Stage& stage, const ClientPlan& plan, std::uint16_t port) {
  return std::make_unique<AmqpClient>(stage, plan, port);
}

}  // namespace braid::simulation
