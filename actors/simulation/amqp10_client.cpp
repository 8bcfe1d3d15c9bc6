// Braid, Apache-2.0.
//
// AMQP 1.0 with one link to a durable queue: a sender of durable messages, or a receiver that accepts each. The queue
// has a bare address, so the broker declares it.
#include "actors/simulation/client.hpp"
#include "actors/simulation/login.hpp"
#include "codecs/amqp10/frames.hpp"
#include "codecs/amqp10/message.hpp"

namespace braid::simulation {
namespace {

class Amqp10Client final : public Client {
 public:
  using Client::Client;

 private:
  using Descriptor = amqp10::Descriptor;
  static constexpr std::uint32_t kWindow = 1u << 30, kCredit = 16, kIdleMs = 4000, kFrameBytes = 1u << 20;
  static constexpr std::size_t kPayloadInFrame = 16u << 10;

  template <class Performative>
  void send(const Performative& performative, std::string_view payload = {}) {
    ByteWriter out;
    const std::size_t begun = amqp10::begin_frame(out, amqp10::FrameType::amqp, 0);
    amqp10::Writer to(out);
    amqp10::encode(to, performative);
    out.raw(payload);
    amqp10::end_frame(out, begun);
    write(out.finish());
  }

  void on_connected() override { stage_.scenario.has_login ? log_in() : open(); }
  void log_in() {
    link_.is_logging_in = true;
    ByteWriter out;
    out.raw(amqp10::sasl_header);
    const std::size_t begun = amqp10::begin_frame(out, amqp10::FrameType::sasl, 0);
    amqp10::Writer to(out);
    const auto fields = to.open_list(Descriptor::sasl_init);
    to.symbol("PLAIN").binary(plain_login(plan.name, password_of(plan))).close(fields);
    amqp10::end_frame(out, begun);
    write(out.finish());
  }
  void open() {
    link_ = {};
    write(Bytes::literal(amqp10::amqp_header));
    amqp10::Open open;
    open.container_id = plan.name;
    open.max_frame_bytes = kFrameBytes;
    open.idle_timeout_ms = kIdleMs;
    send(open);
  }
  void forget_connection() override { link_ = {}; }
  void keep_alive() override {
    if (link_.has_header && !link_.is_logging_in) write(Bytes::literal(std::string_view("\0\0\0\x08\x02\0\0\0", 8)));
  }

  bool take_frame(ReceiveBuffer& received) override {
    if (!link_.has_header) {
      if (received.size() < amqp10::amqp_header.size()) return false;
      link_.has_header = true;
      if (received.take(amqp10::amqp_header.size()).view() !=
          (link_.is_logging_in ? amqp10::sasl_header : amqp10::amqp_header))
        hang_up_on_nonsense("another protocol header");
      return true;
    }
    amqp10::Frame frame;
    const Bytes held = received.shared();
    const amqp10::FrameStep step = amqp10::decode_frame(held.view(), kFrameBytes, frame);
    if (step.status == amqp10::FrameStep::Status::need_more) return false;
    if (step.status == amqp10::FrameStep::Status::failed) return hang_up_on_nonsense(std::string(step.problem)), true;
    received.skip(step.bytes);
    if (!frame.performative.is_null() && !take(frame)) hang_up_on_nonsense("a malformed performative or message");
    return true;
  }

  /// Returns false if the frame is malformed.
  bool take(const amqp10::Frame& frame) {
    switch (frame.performative.descriptor()) {
      case Descriptor::open:
        record({.kind = Event::Kind::connected, .node = dialled()});
        return attach(), true;
      case Descriptor::sasl_outcome:  // After a refusal the broker ends the connection.
        return open(), true;
      case Descriptor::sasl_mechanisms:
      case Descriptor::begin:
        return true;
      case Descriptor::attach:
        return take_attach(frame.performative);
      case Descriptor::flow:
        return take_flow(frame.performative);
      case Descriptor::transfer:
        return take_transfer(frame);
      case Descriptor::disposition:
        return take_disposition(frame.performative);
      default:
        return lose_connection("the broker ends the link or the connection"), true;
    }
  }

  void attach() {
    send(amqp10::Begin{std::nullopt, 0, kWindow, kWindow, 0});
    amqp10::Terminus queue;
    queue.address = plan.address;
    ByteWriter terminus;
    amqp10::Writer to(terminus);
    amqp10::encode(to, plan.publishes ? Descriptor::target : Descriptor::source, queue);
    amqp10::Attach attach;
    attach.name = plan.name;
    attach.is_receiver = !plan.publishes;
    attach.sender_settles = amqp10::SenderSettles::unsettled;
    (plan.publishes ? attach.target : attach.source) = amqp10::Value::of(terminus.view());
    send(attach);
  }

  bool take_attach(const amqp10::Value& said) {
    amqp10::Attach attach;
    if (!decode(said, attach)) return false;
    if (plan.publishes || attach.source.is_null()) return true;
    record({.kind = Event::Kind::subscribed, .to = plan.address});
    note_subscribed();
    return grant_credit(), true;
  }

  // -- receiving ------------------------------------------------------------------------------------------------------

  void grant_credit() {
    send(amqp10::Flow{link_.frames, kWindow, 0, kWindow, 0, link_.deliveries, kCredit, false, false, {}});
  }

  bool take_transfer(const amqp10::Frame& frame) {
    amqp10::Transfer transfer;
    if (!decode(frame.performative, transfer)) return false;
    ++link_.frames;
    link_.delivery = transfer.delivery_id.value_or(link_.delivery);
    link_.message += frame.payload;
    if (transfer.more) return true;
    const std::string whole = std::exchange(link_.message, {});
    amqp10::Message message;
    if (amqp10::decode_message(whole, message)) return false;
    note_received({.kind = Event::Kind::received, .to = plan.address, .is_again = !message.header.first_acquirer},
                  message.payload);
    send(amqp10::Disposition{true, link_.delivery, link_.delivery, true, {Descriptor::accepted}});
    if (++link_.deliveries % (kCredit / 2) == 0) grant_credit();
    return true;
  }

  // -- sending --------------------------------------------------------------------------------------------------------

  bool take_flow(const amqp10::Value& said) {
    amqp10::Flow flow;
    if (!decode(said, flow)) return false;
    if (flow.link_credit) link_.limit = flow.delivery_count.value_or(0) + *flow.link_credit;
    return send_waiting(), true;
  }

  void send_waiting() override {
    for (auto next = unanswered_.upper_bound(link_.sent_through);
         next != unanswered_.end() && link_.deliveries < link_.limit; ++next) {
      ByteWriter message;
      amqp10::Writer to(message);
      const auto header = to.open_list(Descriptor::header);
      to.boolean(true).close(header);
      to.descriptor(Descriptor::data).binary(note_sent(next->second));
      const std::string tag = std::to_string(next->first);
      amqp10::Transfer transfer;
      transfer.delivery_id = link_.deliveries;
      transfer.tag = tag;
      for (std::string_view rest = message.view(); !rest.empty();
           rest.remove_prefix(std::min(rest.size(), kPayloadInFrame))) {
        transfer.more = rest.size() > kPayloadInFrame;
        send(transfer, rest.substr(0, kPayloadInFrame));
      }
      link_.unsettled[link_.deliveries++] = link_.sent_through = next->first;
    }
  }

  bool take_disposition(const amqp10::Value& said) {
    amqp10::Disposition disposition;
    if (!decode(said, disposition)) return false;
    const auto kind =
        disposition.state.outcome == Descriptor::accepted ? Event::Kind::acknowledged : Event::Kind::refused;
    auto& unsettled = link_.unsettled;
    for (auto each = unsettled.lower_bound(disposition.first);
         each != unsettled.end() && each->first <= disposition.last; each = unsettled.erase(each))
      note_answer(each->second, {kind});
    return true;
  }

  struct Link {
    bool has_header = false, is_logging_in = false;
    std::uint32_t deliveries = 0, limit = 0;  ///< So many have been made, and may be.
    std::uint32_t frames = 0, delivery = 0;   ///< Transfers received, and the id of the last.
    std::string message;
    std::int64_t sent_through = 0;
    std::map<std::uint32_t, std::int64_t> unsettled;  ///< The numbers of messages, by delivery id.
  } link_;
};

}  // namespace

std::unique_ptr<Client> make_amqp10_client(Stage& stage, const ClientPlan& plan, std::uint16_t port) {
  return std::make_unique<Amqp10Client>(stage, plan, port);
}

}  // namespace braid::simulation
