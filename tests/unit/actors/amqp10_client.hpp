// Braid, Apache-2.0.
//
// A client of AMQP 1.0 in the simulated world, frame by frame.
#pragma once

#include <map>

#include "codecs/amqp10/frames.hpp"
#include "model/receive_buffer.hpp"
#include "unit/actors/kafka_world.hpp"

namespace braid::test {

/// A connection with a session; it notes which performatives it is sent.
class ResumingClient final : public StreamHandler {
 public:
  ResumingClient(SimWorld& world, Loop& loop) : world_(world), loop_(loop) {
    world_.on(loop_, [this] {
      loop_.network().connect("broker", 5672, 10000, [this](Result<std::unique_ptr<Stream>, std::string> made) {
        REQUIRE(made);
        stream_ = std::move(*made);
        stream_->start(*this);
        stream_->write(Bytes::copy(amqp10::amqp_header));
      });
    });
    REQUIRE(world_.run_until([this] { return stream_ != nullptr; }, 30000));
    amqp10::Open opening;
    opening.container_id = "resuming";
    say(opening);
    say(amqp10::Begin{});
    REQUIRE(hears(amqp10::Descriptor::begin));
  }
  ~ResumingClient() {
    world_.on(loop_, [this] { stream_.reset(); });
  }

  template <class Performative>
  void say(const Performative& performative, std::string_view payload = {}) {
    ByteWriter out;
    add_frame(out, performative, payload);
    world_.on(loop_, [&] { stream_->write(out.finish()); });
  }
  /// To the queue "q".
  void attach(bool is_receiver, amqp10::Value unsettled = {}, std::uint32_t handle = 0) {
    amqp10::Terminus terminus;
    terminus.address = "q";
    attach_to(terminus, is_receiver, unsettled, handle);
  }
  void attach_to(const amqp10::Terminus& terminus, bool is_receiver, amqp10::Value unsettled = {},
                 std::uint32_t handle = 0) {
    ByteWriter bytes;
    amqp10::Writer to(bytes);
    amqp10::encode(to, is_receiver ? amqp10::Descriptor::source : amqp10::Descriptor::target, terminus);
    amqp10::Attach request;
    request.name = "link";
    request.handle = handle;
    request.is_receiver = is_receiver;
    (is_receiver ? request.source : request.target) = amqp10::Value::of(bytes.view());
    request.unsettled = unsettled;
    say(request);
  }
  /// Behind one link: the broker numbers the session, the links and the transaction in one row.
  static constexpr std::string_view kTransaction = "4";
  void declare() {
    amqp10::Attach request;
    request.name = "coordinator";
    request.handle = 1;
    request.target = amqp10::Value::of(std::string_view("\0\x53\x30\x45", 4));
    heard_.clear();
    say(request);
    REQUIRE(hears(amqp10::Descriptor::flow));
    ask_coordinator(0, {kDeclare});
    REQUIRE(hears(amqp10::Descriptor::disposition));
  }
  /// `declares`: so many next ones, in the same write.
  void discharge(bool fails, std::size_t declares = 0) {
    const std::string request =
        std::string("\0\x53\x77\0\x53\x32\xc0\5\2\xa0\1", 11) + std::string(kTransaction) + (fails ? '\x41' : '\x42');
    std::vector<std::string_view> requests(1 + declares, kDeclare);
    requests.front() = request;
    heard_.clear();
    ask_coordinator(1, requests);
  }
  std::size_t times_heard(amqp10::Descriptor kind) const { return heard_.contains(kind) ? heard_.at(kind) : 0; }
  bool hears(amqp10::Descriptor kind) {
    return world_.run_until([&] { return heard_.contains(kind); }, 5000);
  }
  /// The one reason for a close upon which Proton connects again.
  bool is_told_to_come_back() {
    return hears(amqp10::Descriptor::close) && last_heard_.find("amqp:connection:forced") != std::string::npos;
  }

 private:
  static constexpr std::string_view kDeclare{"\0\x53\x77\0\x53\x31\x45", 7};

  template <class Performative>
  static void add_frame(ByteWriter& out, const Performative& performative, std::string_view payload) {
    const std::size_t begun = amqp10::begin_frame(out, amqp10::FrameType::amqp, 0);
    amqp10::Writer to(out);
    amqp10::encode(to, performative);
    if (!payload.empty()) out.raw(payload);
    amqp10::end_frame(out, begun);
  }
  void ask_coordinator(std::uint32_t id, const std::vector<std::string_view>& requests) {
    ByteWriter out;
    amqp10::Transfer transfer;
    transfer.handle = 1;
    for (const std::string_view request : requests) {
      transfer.delivery_id = id++;
      add_frame(out, transfer, request);
    }
    world_.on(loop_, [&] { stream_->write(out.finish()); });
  }
  void on_read(ReceiveBuffer& buffer) override {
    if (!has_header_ && buffer.size() < amqp10::amqp_header.size()) return;
    if (!std::exchange(has_header_, true)) buffer.skip(amqp10::amqp_header.size());
    for (amqp10::Frame frame;;) {
      const amqp10::FrameStep step = amqp10::decode_frame(buffer.readable(), 1u << 20, frame);
      if (step.status != amqp10::FrameStep::Status::frame) return;
      ++heard_[frame.performative.descriptor()];
      last_heard_ = frame.performative.encoded();
      buffer.skip(step.bytes);
    }
  }
  void on_drained() override {}
  void on_closed(CloseReason) override {}

  SimWorld& world_;
  Loop& loop_;
  std::unique_ptr<Stream> stream_;
  std::map<amqp10::Descriptor, std::size_t> heard_;  ///< counts: a handler would pay for freeing a node of each
  std::string last_heard_;
  bool has_header_ = false;
};

}  // namespace braid::test
