// Braid, Apache-2.0.
//
// A client of AMQP 0-9-1 in the simulated world, method by method.
#pragma once

#include <map>

#include "codecs/amqp/codec.hpp"
#include "codecs/amqp/decoder.hpp"
#include "codecs/amqp/encoder.hpp"
#include "model/receive_buffer.hpp"
#include "unit/actors/kafka_world.hpp"

namespace braid::test {

/// A connection with a channel; it counts the methods that it is sent.
class AmqpSim final : public StreamHandler {
 public:
  static constexpr std::uint16_t kChannels = 128;

  AmqpSim(SimWorld& world, Loop& loop, std::uint16_t heartbeat_s = 0, std::string_view vhost = "/")
      : world_(world), loop_(loop) {
    world_.on(loop_, [this] {
      loop_.network().connect("broker", 5672, 10000, [this](Result<std::unique_ptr<Stream>, std::string> made) {
        REQUIRE(made);
        stream_ = std::move(*made);
        stream_->start(*this);
        ByteWriter out;
        out.raw(amqp::protocol_header);
        stream_->write(out.finish());
      });
    });
    REQUIRE(hears("connection.start", 1));
    amqp::ConnectionStartOk start;
    start.response.text = std::string_view("\0guest\0guest", 12);
    say(start, 0);
    REQUIRE(hears("connection.tune", 1));
    say(amqp::ConnectionTuneOk{kChannels, 131072, heartbeat_s}, 0);
    say(amqp::ConnectionOpen{vhost, {}}, 0);
    open_channel();
    REQUIRE(hears("basic.qos-ok", 1));
  }
  ~AmqpSim() {
    world_.on(loop_, [this] { stream_.reset(); });
  }

  template <class M>
  void say(const M& method, amqp::ChannelNumber channel = 1) {
    ByteWriter out;
    amqp::encode_method(out, channel, method);
    world_.on(loop_, [&] { stream_->write(out.finish()); });
  }
  /// To the queues "q", "qq" and so on in turn.
  void publish(std::size_t messages, std::size_t queues = 1, const Bytes& body = Bytes::literal("x")) {
    amqp::BasicPublish method;
    method.mandatory = true;
    FrameWriter out(1024);
    for (std::size_t i = 0; i < messages; ++i) {
      const std::string queue(1 + i % queues, 'q');
      method.routing_key = queue;
      amqp::encode_content(out, 1, 131072, method, std::string_view("\0\0", 2), body);
    }
    world_.on(loop_, [&] { stream_->write(out.finish()); });
    world_.run_for(10);
  }
  void acknowledge_every_other(std::uint64_t from_tag, std::uint64_t behind_tag) {
    ByteWriter out;
    for (std::uint64_t tag = from_tag; tag < behind_tag; tag += 2) amqp::encode_method(out, 1, amqp::BasicAck{{tag}});
    world_.on(loop_, [&] { stream_->write(out.finish()); });
    world_.run_for(10);
  }
  /// How many of its messages are ready.
  std::size_t declare(const std::string& queue = "q") {
    amqp::QueueDeclare method;
    method.queue = queue;
    method.durable = true;
    const std::size_t answers = heard_["queue.declare-ok"];
    say(method);
    REQUIRE(hears("queue.declare-ok", answers + 1));
    return ready_;
  }
  void open_channel() {
    say(amqp::ChannelOpen{});
    say(amqp::BasicQos{.prefetch_count = 1});
  }
  /// The stream "s" from its beginning, with the tag "t".
  void consume() {
    amqp::TableWriter arguments;
    arguments.put("x-stream-offset", std::int64_t{0});
    amqp::BasicConsume request;
    request.queue = "s";
    request.consumer_tag = "t";
    request.arguments = arguments.table();
    say(request);
  }
  void cancel() {
    amqp::BasicCancel request;
    request.consumer_tag = "t";
    say(request);
  }
  /// So many deliveries of "q" of which no two are neighbours, and no consumer.
  void hold_separate(std::size_t deliveries) {
    declare();
    say(amqp::BasicQos{});
    amqp::BasicConsume request;
    request.queue = "q";
    request.consumer_tag = "t";
    say(request);
    publish(2 * deliveries);
    REQUIRE(hears("basic.deliver", 2 * deliveries));
    acknowledge_every_other(1, 2 * deliveries);
    cancel();
    REQUIRE(hears("basic.cancel-ok", 1));
  }
  bool hears(const std::string& method, std::size_t times) {
    return world_.run_until([&] { return heard_[method] >= times; }, 10000);
  }

 private:
  void on_read(ReceiveBuffer& buffer) override {
    for (amqp::Frame frame;;) {
      const auto step = decoder_.next(buffer.readable(), frame);
      if (step.status != amqp::Decoder::Status::frame) return;
      if (amqp::Method method;
          frame.type == amqp::FrameType::method && !amqp::decode_method(frame.payload, {}, method)) {
        ++heard_[std::string(amqp::info_of(method).name)];
        if (const auto* declared = std::get_if<amqp::QueueDeclareOk>(&method)) ready_ = declared->message_count;
      }
      buffer.skip(step.bytes);
    }
  }
  void on_drained() override {}
  void on_closed(CloseReason) override {}

  SimWorld& world_;
  Loop& loop_;
  amqp::Decoder decoder_{1 << 20, amqp::Decoder::Peer::server};
  std::unique_ptr<Stream> stream_;
  std::map<std::string, std::size_t> heard_;
  std::size_t ready_ = 0;
};

}  // namespace braid::test
