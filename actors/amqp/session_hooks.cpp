// Braid, Apache-2.0.
//
// Publishes and deliveries as the gates of a channel (actors/hooks/gate.hpp) are shown them, and their fates.
#include "actors/access/hooked_forms.hpp"
#include "actors/amqp/session.hpp"
#include "actors/door/caller_view.hpp"
#include "actors/hooks/gate.hpp"

namespace braid::amqp {
namespace {

/// Puts the message into the channel as if the client had sent it so. What that shows is in the result.
Result<Bytes, DecodeError> assemble_anew(Channel& channel, const HookedMessage& message, const ContentLimits& limits) {
  const Bytes properties = message.amqp_properties();
  ByteWriter all(properties.size() + message.value().size() + 600);
  all.raw(message.exchange());
  all.raw(message.topic());
  const std::size_t header_at = all.size();
  all.u16(BasicPublish::info.id.class_id);
  all.u16(0);
  all.u64(message.value().size());
  all.raw(properties);
  const std::size_t body_at = all.size(), key_at = message.exchange().size();
  all.raw(message.value());
  const Bytes whole = all.finish();
  channel.publish.exchange = whole.view().substr(0, key_at);
  channel.publish.routing_key = whole.view().substr(key_at, header_at - key_at);
  channel.content.reset();
  channel.content.begin(BasicPublish::info.id);
  const Frame frames[] = {{FrameType::header, channel.number, whole.view().substr(header_at, body_at - header_at)},
                          {FrameType::body, channel.number, whole.view().substr(body_at)}};
  for (const Frame& frame : frames)
    if (const auto error = channel.content.active() ? channel.content.take(frame, limits) : Check())
      return Unexpected{*error};
  return whole;
}

}  // namespace

Gate& Session::gate(Channel& channel, bool is_inbound) {
  if (!channel.gates) channel.gates = std::make_unique<Gates>();
  std::shared_ptr<Gate>& it = is_inbound ? channel.gates->in : channel.gates->out;
  if (it) return *it;
  const auto enter = [this, is_inbound, number = channel.number, serial = channel.serial](const Gate::Work& work) {
    if (phase_ == Phase::ended) return;
    turn([&] {
      work();
      Channel* still = find(number, serial);
      if (!still || still->closing || !is_open()) return;
      touch(*still);
      if (!is_inbound) deliver_parked(*still);
    });
  };
  return *(it = std::make_shared<Gate>(services_, is_inbound ? Gate::Way::in : Gate::Way::out, guard(enter)));
}

std::size_t Session::gated_bytes(const Channel& channel) {
  return channel.gates->out ? channel.gates->out->bytes() : 0;
}

// -- in ---------------------------------------------------------------------------------------------------------------

void Session::publish_hooked(Channel& channel, const Bytes& read) {
  const BasicPublish& method = channel.publish;
  const ContentHeader& header = channel.content.header();
  if (!access_.allow_exchange(method.exchange, method.routing_key, header.properties))
    return fail(channel, access_.refusal(), BasicPublish::info.id);
  const auto pieces = channel.content.body();
  std::string joined;
  if (pieces.size() > 1)
    for (const std::string_view piece : pieces) joined += piece;
  const CallerView client(access_);
  HookedMessage message(
      client, hooked_amqp(vhost_->name(), method.exchange, method.routing_key, header.properties, header.encoded,
                          pieces.size() == 1 ? pieces.front() : joined, channel.confirming || channel.transaction));
  Gate& in = gate(channel, true);
  if (in.ask(message) != Fate::open) return publish_judged(channel, read, message);
  channel.content.keep(pin(read));
  channel.busy = true;
  in.when_free([this, number = channel.number, serial = channel.serial] {
    answered(number, serial, [this](Channel& there) { publish_hooked(there, {}); });
  });
}

void Session::publish_judged(Channel& channel, const Bytes& read, const HookedMessage& message) {
  if (const auto held = channel.gates->in->take_holds()) hold_answer(channel, *held);
  if (message.fate() == Fate::passed && message.topic().size() <= max_short_string_bytes) {
    if (!message.is_changed()) return publish_message(channel, read, Reach::unknown);
    const auto whole = assemble_anew(channel, message, content_limits_);
    if (whole) return publish_message(channel, *whole, Reach::unknown);
  }
  channel.content.reset();
  if (message.fate() == Fate::dropped) return confirm_at_once(channel);
  if (!channel.confirming) return fail(channel, ReplyCode::access_refused, message.reason(), BasicPublish::info.id);
  channel.confirms.finish(channel.confirms.open(), false);
  note_confirms(channel);
}

/// It is on its way as a batch is, so a commit and the end of the channel wait for it too.
void Session::hold_answer(Channel& channel, HeldAnswer& held) {
  if (!channel.confirming && !channel.transaction) return;
  const auto is_good = std::make_shared<std::optional<bool>>();
  if (channel.confirming) channel.gates->held.push_back({channel.confirms.next(), is_good});
  held.then([this, is_good, flight = flights_.open(), number = channel.number,
             serial = channel.serial](const ext::Status& status) {
    *is_good = static_cast<bool>(status);
    if (Channel* still = find(number, serial)) {
      note_confirms(*still);
      if (!status && still->transaction) still->commit_failed = still->transaction->is_doomed = true;
    }
    flights_.finish(flight);
    flights_.take_finished([](std::uint64_t, std::uint32_t, bool) {});
    if (!waiting_for_publishes_.empty() || phase_ == Phase::leaving || draining_) publishes_arrived();
  });
}

std::uint64_t Session::first_held(Channel& channel) {
  auto& held = channel.gates->held;
  while (!held.empty() && held.front().is_good->has_value() && held.front().number < channel.confirms.next())
    if (const auto [number, is_good] = held.pop_front(); !**is_good) channel.confirms.spoil(number);
  return held.empty() ? UINT64_MAX : held.front().number;
}

// -- out --------------------------------------------------------------------------------------------------------------

Fate Session::hook_delivery(Channel& channel, const Consumer& consumer, const MessageRun& run, const RecordView& record,
                            MessageRecord& stored) {
  const CallerView client(access_);
  HookedMessage message(client, hooked_amqp(stored, consumer.queue_name, record.timestamp, !consumer.no_ack));
  const Fate fate = gate(channel, false).ask(message, {consumer.number << 8 | run.priority, record.offset.value});
  if (fate == Fate::passed) revise(stored, message, revised_properties_, revised_body_);
  return fate;
}

void Session::hook_got(Channel& channel, const std::string& name, const QueuePlace& place, bool no_ack, bool is_held,
                       const MessageGot& reply) {
  const MessageRun& run = reply.runs.front();
  RecordView record;
  if (!RunWalker(run).next(record)) return write(channel.number, BasicGetEmpty{});
  MessageRecord stored;
  record_reader_.read(record, run.amendment, stored);
  const CallerView client(access_);
  HookedMessage message(client, hooked_amqp(stored, name, record.timestamp, !no_ack));
  const Held held{0, 1, run.priority, place.loop, false, run.first, place.queue, channel.getter, 0};
  const auto answer = [=, this, number = channel.number, serial = channel.serial](const HookedMessage& judged) {
    Channel* still = find(number, serial);
    const Fate fate = still && !still->closing && is_open() ? judged.fate() : Fate::kept;
    if (is_held && (no_ack || fate != Fate::passed))
      settlements_.add(held, fate == Fate::kept ? Settlement::requeue_uncounted : Settlement::acknowledge);
    const auto say = [&](Channel& there) {
      fate == Fate::passed ? write_got(there, place, no_ack, reply, &judged) : write(number, BasicGetEmpty{});
    };
    judged.is_copy() ? answered(number, serial, say) : say(*still);
  };
  Gate& outbound = gate(channel, false);
  outbound.pass(message, answer);
  channel.busy = outbound.is_waiting();
}

void Session::hook_reply(Channel& channel, const DirectReply& reply) {
  Gate& outbound = gate(channel, false);
  if (outbound.bytes() > services_.settings.limits.max_send_buffer_bytes) return;  // nobody keeps replies
  touch(channel);
  const CallerView client(access_);
  MessageRecord stored;
  stored.routing_key = reply.routing_key.view();
  stored.properties = reply.properties.view();
  stored.body = reply.body.view();
  HookedMessage message(client, hooked_amqp(stored, reply_queue, Timestamp(-1), false));
  outbound.pass(message, [this, reply, number = channel.number](const HookedMessage& judged) {
    Channel* still = find(number, reply.to.channel);
    if (judged.fate() != Fate::passed || !still || still->closing || !still->takes_replies || !is_open()) return;
    DirectReply shown = reply;
    if (judged.has_other_headers()) shown.properties = judged.amqp_properties();
    if (judged.has_other_value()) shown.body = Bytes::copy(judged.value());
    write_reply(*still, shown);
  });
}

}  // namespace braid::amqp
