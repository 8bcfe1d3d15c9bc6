// Braid, Apache-2.0.
#include "actors/log/calls/multiplexer.hpp"

#include <caf/ref_counted.hpp>
#include <caf/resumable.hpp>
#include <cassert>

#include "actors/log/calls/fields.hpp"
#include "actors/log/calls/shard_calls.hpp"
#include "cluster/shards/lane.hpp"
#include "model/portion.hpp"

namespace braid::calls {

template <>
inline constexpr std::optional<Traffic> last_value<Traffic> = Traffic::share_events;
template <>
inline constexpr std::optional<Receipt::Verdict> last_value<Receipt::Verdict> = Receipt::Verdict::resend;

BRAID_FIELDS(ChannelName, &S::traffic, &S::shard, &S::sender_life, &S::receiver_life);
BRAID_FIELDS(Segment, &S::channel, &S::first, &S::attempt, &S::is_urgent, &S::frames);
BRAID_FIELDS(Receipt, &S::channel, &S::received, &S::attempt, &S::verdict);
BRAID_CALL_FIELDS(Bundle, &S::segments, &S::receipts);

namespace {

/// A channel has at most so much on its way.
constexpr std::size_t kWindowBytes = 1u << 20, kWindowFrames = 1024;
/// A receiver takes so many frames in one handler. A bundle is closed when it has so many, or a window's bytes.
constexpr std::size_t kFramesAtOnce = 256;
constexpr std::size_t kKeptFrameBytes = 128;
/// Frames are resent after this time, and after what a link of this speed needs for them.
constexpr std::int64_t kResendAfterMs = 500, kSlowestBytesPerMs = 1000, kLookForLateMs = 100;
constexpr std::int64_t kReceiptDelayMs = 100;
/// A sender that is still there has tried again by then.
constexpr std::int64_t kForgetRefusalMs = 2 * kResendAfterMs;

ChannelName name_of_sender(const ChannelAddress& it) {
  return {it.traffic, it.ends.shard, it.ends.own_life, it.ends.peer_life};
}

/// Of a channel within this node.
ChannelAddress receiving_end(const ChannelAddress& it) {
  return {it.traffic, {it.ends.peer, it.ends.shard, it.ends.peer_life, it.ends.own_life}};
}

}  // namespace

void ChannelState::close() {
  is_closed = true;
  structs.clear();
  frames.clear();
  memory.set(0);
}

/// It runs among the loop's actors, so that a frame for this node costs neither a message nor another turn.
class Multiplexer::HandOver final : public caf::ref_counted, public caf::resumable {
 public:
  explicit HandOver(Multiplexer& its_owner) : owner(&its_owner) {}

  resume_result resume(caf::execution_unit*, std::size_t) override {
    if (owner) owner->hand_over();
    return done;
  }
  void intrusive_ptr_add_ref_impl() override { ref(); }
  void intrusive_ptr_release_impl() override { deref(); }

  Multiplexer* owner;
};

Multiplexer::Multiplexer(LogServices& services)
    : transmit(std::bind_front(&Multiplexer::transmit_by_lane, this)),
      services_(services),
      hand_over_job_(new HandOver(*this)) {
  services_.call_handlers[static_cast<std::size_t>(Kind::channel_frames)] = [this](const Caller& caller,
                                                                                   const cluster::CallBody& body,
                                                                                   const Respond&) {
    auto bundle = decode<Bundle>(body);
    const auto has_shard = [this](const auto& each) { return each.channel.shard.value < services_.shard_homes.size(); };
    if (!bundle || !std::ranges::all_of(bundle->segments, has_shard) ||
        !std::ranges::all_of(bundle->receipts, has_shard))
      return false;
    return hear(caller.node, *std::move(bundle)), true;
  };
}

Multiplexer::~Multiplexer() {
  hand_over_job_->owner = nullptr;
  hand_over_job_->deref();
}

void Multiplexer::set_receiver(Traffic traffic, UntypedReceiver receiver, Enter enter) {
  receivers_.at(static_cast<std::size_t>(traffic)) = {std::move(receiver), std::move(enter)};
}

bool Multiplexer::accepts(const ChannelAddress& receiving) {
  const Receiver& receiver = receivers_[static_cast<std::size_t>(receiving.traffic)];
  struct {
    const Accepts& accepts;
    const ChannelEnds& ends;
    bool answer = false;
  } question{receiver.functions.accepts, receiving.ends};
  if (receiver.enter) receiver.enter([&question] { question.answer = question.accepts(question.ends); });
  return question.answer;
}

// -- within this node -------------------------------------------------------------------------------------------------

void Multiplexer::send(const ChannelRef& channel, LocalFrame frame) {
  channel->structs.push_back(std::move(frame));
  if (!channel->is_refused) hand_over_soon(channel);
}

void Multiplexer::hand_over_soon(const ChannelRef& channel) {
  if (!std::exchange(channel->is_due, true)) local_due_.push_back(channel);
  if (std::exchange(is_hand_over_due_, true)) return;
  hand_over_job_->ref();
  services_.loop.exec_later(hand_over_job_);
}

void Multiplexer::hand_over() {
  is_hand_over_due_ = false;
  const std::size_t count = local_due_.size();
  for (std::size_t i = 0; i < count; ++i) hand_over(ChannelRef(std::move(local_due_[i])));
  local_due_.erase(local_due_.begin(), local_due_.begin() + static_cast<std::ptrdiff_t>(count));
}

void Multiplexer::hand_over(const ChannelRef& channel) {
  struct {
    ChannelState& channel;
    const ChannelAddress address;
    const Receiver& receiver;
    bool is_accepted = false;
  } it{*channel, receiving_end(channel->address), receivers_[static_cast<std::size_t>(channel->address.traffic)]};
  if (it.receiver.enter && !channel->structs.empty())
    it.receiver.enter([&it] {
      it.is_accepted = it.receiver.functions.accepts(it.address.ends);
      for (auto left = portion(kFramesAtOnce); it.is_accepted && left > 0 && !it.channel.structs.empty(); --left) {
        const LocalFrame frame = std::move(it.channel.structs.front());
        it.channel.structs.pop_front();
        ++it.channel.confirmed;
        [[maybe_unused]] const bool is_sound = it.receiver.functions.take_struct(it.address.ends, frame.get());
        assert(is_sound && "this node sends itself no malformed frame");
      }
    });
  channel->is_due = false;
  if (channel->structs.empty()) return;
  if (it.is_accepted) return hand_over_soon(channel);
  channel->is_refused = true;
  services_.loop.when([this, channel] { return channel->is_closed || accepts(receiving_end(channel->address)); },
                      [this, channel] {
                        channel->is_refused = false;
                        hand_over_soon(channel);
                      });
}

// -- as a sender to other nodes ---------------------------------------------------------------------------------------

void Multiplexer::add(const ChannelRef& channel) {
  std::erase_if(senders_, [](const auto& each) { return each.second->is_closed; });
  [[maybe_unused]] const bool is_new = senders_.emplace(channel->address, channel).second;
  assert(is_new && "two lives have one channel of each kind");
}

void Multiplexer::send(const ChannelRef& channel, cluster::CallBody frame) {
  channel->memory.set(channel->memory.bytes() + frame.bytes() + kKeptFrameBytes);
  if (channel->frames.empty()) channel->moved_at_ms = services_.loop.now_ms();
  channel->frames.push_back(std::move(frame));
  push_soon(channel);
}

void Multiplexer::hurry(const ChannelRef& channel, std::uint64_t frames) {
  if (channel->urgent_until >= frames) return;
  channel->urgent_until = frames;
  push_soon(channel);
}

void Multiplexer::push_soon(const ChannelRef& channel) {
  if (channel->is_refused || std::exchange(channel->is_due, true)) return;
  remote_due_.push_back(channel);
  flush_soon();
}

void Multiplexer::flush_soon() {
  if (!std::exchange(is_flush_due_, true)) services_.loop.at_turn_end([this] { flush(); });
}

void Multiplexer::flush() {
  is_flush_due_ = false;
  std::map<NodeId, Bundle> bundles;
  for (const ChannelRef& channel : std::exchange(remote_due_, {})) {
    channel->is_due = false;
    if (!channel->frames.empty() && !channel->is_refused) push(*channel, bundles[channel->address.ends.peer]);
  }
  for (auto owed = owed_.begin(); owed != owed_.end();) {
    const auto bundle = bundles.find(owed->first);
    if (!owed->second.is_urgent && (bundle == bundles.end() || bundle->second.segments.empty())) {
      ++owed;
      continue;
    }
    for (const auto& [address, receipt] : owed->second.receipts) bundles[owed->first].receipts.push_back(receipt);
    owed = owed_.erase(owed);
  }
  for (auto& [node, whole] : bundles) {
    Bundle part{{}, std::move(whole.receipts)};
    std::size_t frames = 0, bytes = 0;
    for (Segment& segment : whole.segments) {
      if (frames >= portion(kFramesAtOnce) || bytes >= kWindowBytes) {
        transmit(node, std::exchange(part, {}), true);
        frames = bytes = 0;
      }
      frames += segment.frames.size();
      for (const cluster::CallBody& frame : segment.frames) bytes += frame.bytes();
      part.segments.push_back(std::move(segment));
    }
    if (!part.segments.empty() || !part.receipts.empty()) transmit(node, part, true);
  }
}

void Multiplexer::push(ChannelState& channel, Bundle& bundle) {
  const std::size_t window_bytes = portion(kWindowBytes, 1024), window_frames = portion(kWindowFrames, 4);
  const auto is_past = [&](std::size_t divisor) {
    return channel.pushed_bytes >= window_bytes / divisor ||
           channel.pushed - channel.confirmed >= window_frames / divisor;
  };
  const bool was_idle = channel.pushed == channel.confirmed;
  const std::uint64_t bytes_before = channel.pushed_bytes;
  do {
    Segment segment{name_of_sender(channel.address), channel.pushed, channel.attempt};
    for (; channel.pushed < channel.sent() && !is_past(1) && segment.frames.size() < portion(kFramesAtOnce);
         ++channel.pushed)
      channel.pushed_bytes += segment.frames.emplace_back(channel.frames[channel.pushed - channel.confirmed]).bytes();
    segment.is_urgent = channel.urgent_until > channel.confirmed || is_past(4);
    // One without frames asks for a receipt, which a full window has done already.
    if (segment.frames.empty() && (is_past(1) || channel.urgent_until <= channel.confirmed)) break;
    assert((channel.pushed == channel.sent() || !is_past(1) || segment.is_urgent) &&
           "no frame waits for a receipt that may be delayed");
    bundle.segments.push_back(std::move(segment));
  } while (channel.pushed < channel.sent() && !is_past(1));
  if (was_idle) channel.resend_at_ms = services_.loop.now_ms() + kResendAfterMs;
  channel.resend_at_ms += static_cast<std::int64_t>(channel.pushed_bytes - bytes_before) / kSlowestBytesPerMs;
  if (!std::exchange(is_resend_due_, true)) services_.loop.after(kLookForLateMs, [this] { resend_late_frames(); });
}

void Multiplexer::take_receipt(NodeId from, const Receipt& receipt) {
  const auto& [traffic, shard, own_life, peer_life] = receipt.channel;
  const auto found = senders_.find({traffic, {from, shard, own_life, peer_life}});
  if (found == senders_.end() || found->second->is_closed) return;
  ChannelState& channel = *found->second;
  const std::int64_t now_ms = services_.loop.now_ms();
  channel.moved_at_ms = now_ms;
  const bool has_moved = receipt.received > channel.confirmed;
  for (; channel.confirmed < receipt.received && !channel.frames.empty(); channel.frames.pop_front()) {
    const std::size_t bytes = channel.frames.front().bytes();
    if (channel.confirmed++ < channel.pushed) channel.pushed_bytes -= bytes;
    channel.memory.set(channel.memory.bytes() - bytes - kKeptFrameBytes);
  }
  channel.pushed = std::max(channel.pushed, channel.confirmed);
  if (has_moved)
    channel.resend_at_ms =
        now_ms + kResendAfterMs + static_cast<std::int64_t>(channel.pushed_bytes) / kSlowestBytesPerMs;
  if (receipt.attempt == channel.attempt && receipt.verdict == Receipt::Verdict::wait) channel.is_refused = true;
  if (receipt.attempt == channel.attempt && receipt.verdict == Receipt::Verdict::resend) go_back(channel);
  if (channel.pushed < channel.sent()) push_soon(found->second);
}

void Multiplexer::go_back(ChannelState& channel) {
  ++channel.attempt;
  channel.pushed = channel.confirmed;
  channel.pushed_bytes = 0;
  channel.is_refused = false;
}

void Multiplexer::resend_late_frames() {
  is_resend_due_ = false;
  for (const auto& [address, channel] : senders_) {
    if (channel->frames.empty()) continue;
    is_resend_due_ = true;
    if (services_.loop.now_ms() < channel->resend_at_ms) continue;
    if (!channel->is_refused) services_.cluster_interest.note_unanswered(address.ends.peer, channel->moved_at_ms);
    go_back(*channel);
    push_soon(channel);
  }
  if (is_resend_due_) services_.loop.after(kLookForLateMs, [this] { resend_late_frames(); });
}

/// The shard only has to be the same each time, so that bundles stay in their order.
void Multiplexer::transmit_by_lane(NodeId to, const Bundle& bundle, bool is_urgent) {
  cluster::Call call{.kind = static_cast<std::uint8_t>(Kind::channel_frames), .body = encode(bundle)};
  if (to.value == services_.settings.node_id)
    return services_.loop.post([this, to, body = std::move(call.body)] { hear(to, decode<Bundle>(body).value()); });
  if (!services_.lane) return;
  cluster::ShardMessage message{*find_own_shard(services_), 0, 0, std::move(call)};
  is_urgent ? services_.lane->send_remote(to, std::move(message))
            : services_.lane->send_remote_later(to, std::move(message));
}

// -- as a receiver from other nodes -----------------------------------------------------------------------------------

void Multiplexer::hear(NodeId from, Bundle bundle) {
  // The peer may have its shards on other loops than this node.
  std::map<std::size_t, Bundle> elsewhere;
  for (const Receipt& receipt : bundle.receipts)
    services_.has(receipt.channel.shard)
        ? take_receipt(from, receipt)
        : elsewhere[services_.loop_of(receipt.channel.shard)].receipts.push_back(receipt);
  for (Segment& segment : bundle.segments)
    services_.has(segment.channel.shard)
        ? take_segment(from, segment)
        : elsewhere[services_.loop_of(segment.channel.shard)].segments.push_back(std::move(segment));
  for (auto& [loop, part] : elsewhere) {
    Multiplexer& other = *services_.multiplexers.at(loop);
    other.services_.loop.post([&other, from, its = std::move(part)]() mutable { other.hear(from, std::move(its)); });
  }
}

void Multiplexer::take_segment(NodeId from, const Segment& segment) {
  const auto& [traffic, shard, peer_life, own_life] = segment.channel;
  const ChannelAddress address{traffic, {from, shard, own_life, peer_life}};
  Position& position = positions_.try_emplace({traffic, from, shard}, Position{{from, shard}}).first->second;
  Receipt receipt{segment.channel, position.ends == address.ends ? position.received : 0, segment.attempt};
  if (address.ends < position.ends || !accepts(address)) {
    receipt.verdict = Receipt::Verdict::wait;
    refusals_.insert_or_assign(address, Refusal{receipt, services_.loop.now_ms()});
    await_acceptance();
    return owe(address, receipt, true);
  }
  if (position.ends != address.ends) position = {address.ends};
  if (segment.first > position.received) {
    receipt.verdict = Receipt::Verdict::resend;
    return owe(address, receipt, true);
  }
  const Receiver& receiver = receivers_[static_cast<std::size_t>(traffic)];
  bool is_sound = true;
  receiver.enter([&] {
    for (; is_sound && position.received - segment.first < segment.frames.size(); position.received += is_sound)
      is_sound = receiver.functions.take_encoded(address.ends, segment.frames[position.received - segment.first]);
  });
  assert((is_sound || position.received < segment.first + segment.frames.size()) &&
         "a malformed frame does not count as received");
  if (!is_sound) return disconnect_for_malformed_call(services_, from);
  receipt.received = position.received;
  owe(address, receipt, segment.is_urgent);
}

void Multiplexer::owe(const ChannelAddress& receiving, const Receipt& receipt, bool is_urgent) {
  Owed& owed = owed_[receiving.ends.peer];
  owed.receipts.insert_or_assign(receiving, receipt);
  owed.is_urgent |= is_urgent;
  if (is_urgent) return flush_soon();
  if (!std::exchange(are_receipts_due_, true))
    services_.loop.after(kReceiptDelayMs, [this] { send_waiting_receipts(); });
}

void Multiplexer::send_waiting_receipts() {
  are_receipts_due_ = false;
  for (const auto& [node, owed] : std::exchange(owed_, {})) {
    Bundle bundle;
    for (const auto& [address, receipt] : owed.receipts) bundle.receipts.push_back(receipt);
    transmit(node, bundle, owed.is_urgent);
  }
}

void Multiplexer::await_acceptance() {
  if (refusals_.empty() || std::exchange(awaits_acceptance_, true)) return;
  const auto is_welcome = [this](const auto& refusal) {
    const auto& [traffic, ends] = refusal.first;
    return ends >= positions_.at({traffic, ends.peer, ends.shard}).ends && accepts(refusal.first);
  };
  const auto tell_senders = [this, is_welcome] {
    awaits_acceptance_ = false;
    std::erase_if(refusals_, [&](const auto& refusal) {
      if (!is_welcome(refusal)) return services_.loop.now_ms() - refusal.second.at_ms >= kForgetRefusalMs;
      Receipt receipt = refusal.second.receipt;
      receipt.verdict = Receipt::Verdict::resend;
      return owe(refusal.first, receipt, true), true;
    });
    await_acceptance();
  };
  services_.loop.when([this, is_welcome] { return std::ranges::any_of(refusals_, is_welcome); }, tell_senders,
                      kForgetRefusalMs);
}

}  // namespace braid::calls
