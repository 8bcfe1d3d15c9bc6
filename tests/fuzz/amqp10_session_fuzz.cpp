// Braid, Apache-2.0.
//
// Two clients of AMQP 1.0 say anything to a whole node in the simulated world, which is new for each input, so that the
// input is all there is to a run. Sessions and links wait for queues on other loops and for the disk; the first byte
// seeds who comes first. Behind it:
//
//     how (Step) | size (varint) | the body of a frame         ... and so on
//
// Whatever they say, the broker answers in well-formed frames of the size that was agreed, says nothing behind its
// close, and keeps nothing of a client that has gone.
#include <cstdio>
#include <cstdlib>

#include "actors/node/node.hpp"
#include "codecs/amqp10/frames.hpp"
#include "model/receive_buffer.hpp"
#include "runtime/log.hpp"
#include "runtime/simulation/sim_world.hpp"

namespace {

using namespace braid;
using amqp10::Descriptor;

/// Bits of what a client does with a frame.
enum Step : std::uint8_t {
  by_second_client = 1,
  on_second_channel = 2,
  after_a_while = 4,        ///< what came before has been worked on
  on_new_connection = 8,    ///< the one before is cut
  with_small_frames = 16,   ///< of a connection that begins here
  without_frame_head = 32,  ///< the bytes are sent as they are
};
constexpr std::size_t kLoops = 2, kMostSteps = 200;
constexpr std::int64_t kWhileMs = 30, kPatienceMs = 60'000;

void require(bool holds, const char* what) {
  if (holds) return;
  std::fprintf(stderr, "does not hold: %s\n", what);
  std::abort();
}

template <class Performative>
bool decodes(const amqp10::Value& value) {
  Performative performative;
  return decode(value, performative);
}

bool is_sound(const amqp10::Value& performative) {
  switch (performative.descriptor()) {
    case Descriptor::open:
      return decodes<amqp10::Open>(performative);
    case Descriptor::begin:
      return decodes<amqp10::Begin>(performative);
    case Descriptor::attach:
      return decodes<amqp10::Attach>(performative);
    case Descriptor::flow:
      return decodes<amqp10::Flow>(performative);
    case Descriptor::transfer:
      return decodes<amqp10::Transfer>(performative);
    case Descriptor::detach:
      return decodes<amqp10::Detach>(performative);
    case Descriptor::disposition:
    case Descriptor::end:
    case Descriptor::close:
      return performative.is_well_formed();
    default:
      return performative.is_null();
  }
}

/// A connection on which `open` is said; all behind that is the input's.
class Client final : public StreamHandler {
 public:
  Client(SimWorld& world, Loop& loop, std::uint32_t max_frame_bytes)
      : world_(world), loop_(loop), max_frame_bytes_(max_frame_bytes) {
    world.on(loop, [this] {
      loop_.network().connect("broker", 5672, kPatienceMs, [this](Result<std::unique_ptr<Stream>, std::string> made) {
        require(bool(made), "the broker takes connections");
        stream_ = std::move(*made);
        stream_->start(*this);
      });
    });
    require(world.run_until([this] { return stream_ != nullptr; }, kPatienceMs), "a connection is made");
    amqp10::Open open;
    open.container_id = "fuzz";
    open.max_frame_bytes = max_frame_bytes;
    ByteWriter body;
    amqp10::Writer to(body);
    encode(to, open);
    send(amqp10::amqp_header);
    send_frame(0, body.view());
    require(world.run_until([this] { return has_header_; }, kPatienceMs), "a session of AMQP 1.0 has the connection");
  }
  ~Client() {
    world_.on(loop_, [this] { stream_.reset(); });
  }

  void send(std::string_view bytes) {
    world_.on(loop_, [&] { stream_->write(Bytes::copy(bytes)); });
  }
  void send_frame(std::uint16_t channel, std::string_view body) {
    ByteWriter out;
    const std::size_t begun = begin_frame(out, amqp10::FrameType::amqp, channel);
    out.raw(body);
    amqp10::end_frame(out, begun);
    send(out.view());
  }

 private:
  void on_read(ReceiveBuffer& buffer) override {
    if (!has_header_ && buffer.size() < amqp10::amqp_header.size()) return;
    if (!std::exchange(has_header_, true))
      require(buffer.take(amqp10::amqp_header.size()).view() == amqp10::amqp_header, "the header is answered");
    for (amqp10::Frame frame;;) {
      const amqp10::FrameStep step = decode_frame(buffer.readable(), max_frame_bytes_, frame);
      if (step.status == amqp10::FrameStep::Status::need_more) return buffer.want(step.bytes);
      require(step.status == amqp10::FrameStep::Status::frame && is_sound(frame.performative), "frames are sound");
      require(!std::exchange(has_close_, frame.performative.descriptor() == Descriptor::close), "close is the last");
      buffer.skip(step.bytes);
    }
  }
  void on_drained() override {}
  void on_closed(CloseReason) override {}

  SimWorld& world_;
  Loop& loop_;
  const std::uint32_t max_frame_bytes_;
  std::unique_ptr<Stream> stream_;
  bool has_header_ = false, has_close_ = false;
};

std::unique_ptr<Node> start_node(SimWorld& world, SimNode& machine, const Settings& settings) {
  auto catalog = CatalogStore::open({.path = ":memory:", .defaults = settings.topic_defaults});
  require(bool(catalog), "the catalog opens");
  std::vector<Loop*> loops;
  for (std::size_t i = 0; i < kLoops; ++i) loops.push_back(&machine.loop(i));
  auto node = std::make_unique<Node>(settings, loops, std::move(*catalog));
  node->on_broken([](const std::string& why) { require(false, why.c_str()); });
  require(bool(node->open()), "the node opens");
  const auto run_on = [&](std::size_t loop, const std::function<void()>& work) { world.on(machine.loop(loop), work); };
  require(bool(node->listen(run_on)), "the node listens");
  return node;
}

void converse(SimWorld& world, Loop& loop, ByteReader& input) {
  std::unique_ptr<Client> clients[2];
  for (std::size_t steps = 0; steps < kMostSteps && input.remaining() > 0; ++steps) {
    const std::uint8_t how = input.u8();
    const std::string_view body = input.take_sized();
    if (input.failed()) break;
    if (how & after_a_while) world.run_for(kWhileMs);
    std::unique_ptr<Client>& client = clients[how & by_second_client];
    if (!client || how & on_new_connection)
      client = std::make_unique<Client>(world, loop, how & with_small_frames ? amqp10::least_max_frame_bytes : 65536);
    if (how & without_frame_head)
      client->send(body);
    else
      client->send_frame(how & on_second_channel ? 1 : 0, body);
  }
  world.run_for(4 * kWhileMs);
}

bool has_nothing_of_clients(Node& node) {
  for (std::size_t loop = 0; loop < kLoops; ++loop) {
    const LoopMetrics& metrics = node.services(loop).metrics;
    if (metrics.connections + metrics.amqp_connections > 0 || metrics.amqp_channels > 0 || metrics.amqp_consumers > 0)
      return false;
  }
  return node.services(0).budget.kept_bytes() == 0;
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  ByteReader input(Bytes::copy(std::span(data, size)));
  log::configure(log::Level::error, log::Format::text);
  Settings settings;
  settings.storage.path = "data";
  settings.storage.file_bytes = 1 << 20;
  settings.kafka_protocol.offsets_partitions = 1;
  settings.amqp_protocol.bare_addresses = true;

  SimWorld world({.seed = input.u8()});
  SimNode& machine = world.add_node("broker", kLoops);
  const std::unique_ptr<Node> node = start_node(world, machine, settings);
  converse(world, world.add_node("clients").loop(), input);
  require(world.run_until([&] { return has_nothing_of_clients(*node); }, kPatienceMs), "clients leave nothing behind");
  machine.crash();
  return 0;
}
