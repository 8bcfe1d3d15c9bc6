// Braid, Apache-2.0.
#include "actors/log/calls/stream.hpp"

#include <cassert>

#include "actors/log/calls/fields.hpp"
#include "model/portion.hpp"

namespace braid::calls {

BRAID_CALL_FIELDS(PushFrames, &S::from_life, &S::to_life, &S::first, &S::frames);

namespace {

constexpr std::size_t kPushedBytes = 1u << 20, kPushedFrames = 256, kKeptFrameBytes = 128;
constexpr std::size_t kSmallPushBytes = 16u << 10;
constexpr std::int64_t kShortestPushMs = 500, kPushAgainMs = 10;
/// A push gets time for a link of this speed.
constexpr std::size_t kPushedBytesPerMs = 1000;

struct StreamPosition {
  std::pair<std::uint64_t, std::uint64_t> lives;
  std::uint64_t received = 0;
};

}  // namespace

std::optional<ShardId> find_own_shard(const LogServices& services) {
  for (ShardId shard{0}; shard.value < services.shard_logs.size(); ++shard.value)
    if (services.has(shard)) return shard;
  return std::nullopt;
}

std::optional<StreamEnds> find_ends_to_services(LogServices& services, ShardId shard) {
  const std::uint64_t own = services.cluster_interest.own_incarnation();
  const cluster::ServiceHost& host = services.service_host;
  if (own == 0 || host.epoch.value <= 0) return std::nullopt;
  return StreamEnds{host.node, shard, own, static_cast<std::uint64_t>(host.epoch.value)};
}

void StreamSender::send(cluster::CallBody frame) {
  memory_.set(memory_.bytes() + frame.bytes() + kKeptFrameBytes);
  unconfirmed_.push_back(std::move(frame));
  if (unconfirmed_.size() == 1) moved_at_ms_ = services_.loop.now_ms();
  if (awaited_ > confirmed_ || std::exchange(is_push_due_, true)) return;
  services_.loop.at_turn_end(push_later());
}

std::function<void()> StreamSender::push_later() {
  return owner_.guard([weak = std::weak_ptr(self_)] {
    const auto self = weak.lock();
    if (!self) return;
    (*self)->is_push_due_ = false;
    (*self)->push(true);
  });
}

void StreamSender::push(bool may_have_been_idle) {
  if (pushed_ == sent() || awaited_ > confirmed_) return;
  PushFrames request{ends_.own_life, ends_.peer_life, pushed_, {}};
  std::size_t bytes = 0;
  for (; pushed_ < sent(); ++pushed_) {
    if (bytes >= portion(kPushedBytes, 1024) || request.frames.size() == portion(kPushedFrames)) break;
    bytes += request.frames.emplace_back(unconfirmed_[pushed_ - confirmed_]).bytes();
  }
  Patience once{kShortestPushMs + static_cast<std::int64_t>(bytes / kPushedBytesPerMs), 0};
  once.reply_may_wait =
      may_have_been_idle && request.first == confirmed_ && pushed_ == sent() && bytes <= kSmallPushBytes;
  if (!once.reply_may_wait) awaited_ = pushed_;
  assert(once.reply_may_wait == (awaited_ <= confirmed_) && "no frame waits for a reply that may be delayed");
  send_call(&owner_, services_, {{ends_.shard, std::nullopt, ends_.peer}, kind_, encode(request), once},
            [weak = std::weak_ptr(self_), attempt = attempt_, pushed = pushed_](const ShardAnswered& answer) {
              if (const auto self = weak.lock(); self && (*self)->attempt_ == attempt)
                (*self)->take_answer(pushed, answer.error);
              return true;
            });
}

/// The peer takes frames only in their order, so an answer confirms the earlier push too.
void StreamSender::take_answer(std::uint64_t pushed, Errc error) {
  if (pushed <= confirmed_) return;
  if (error != Errc::none) {
    ++attempt_;
    pushed_ = awaited_ = confirmed_;
    is_push_due_ = true;
    services_.cluster_interest.note_unanswered(ends_.peer, moved_at_ms_);
    services_.loop.after(kPushAgainMs, push_later());
    return;
  }
  moved_at_ms_ = services_.loop.now_ms();
  std::uint64_t bytes = 0;
  for (; confirmed_ < pushed; ++confirmed_, unconfirmed_.pop_front())
    bytes += unconfirmed_.front().bytes() + kKeptFrameBytes;
  memory_.set(memory_.bytes() - bytes);
  push(false);
}

void receive_streams(PinnedBase& owner, LogServices& services, Kind kind, StreamReceiver receiver) {
  using Positions = std::map<std::pair<NodeId, ShardId>, StreamPosition>;
  const auto take = [receiver = std::move(receiver), positions = std::make_shared<Positions>()](
                        const Caller& caller, const PushFrames& push, const Respond& respond, bool& is_sound) {
    const StreamEnds ends{caller.node, caller.shard, push.to_life, push.from_life};
    if (!receiver.accepts(ends)) return respond(Errc::overloaded, {});
    StreamPosition& position = (*positions)[{caller.node, caller.shard}];
    const std::pair lives{ends.own_life, ends.peer_life};
    if (position.lives < lives) position = {lives};
    if (position.lives != lives || push.first > position.received) return respond(Errc::not_leader, {});
    for (; is_sound && position.received - push.first < push.frames.size(); position.received += is_sound)
      is_sound = receiver.take(ends, push.frames[position.received - push.first]);
    assert((is_sound || position.received < push.first + push.frames.size()) &&
           "a malformed frame does not count as received");
    if (is_sound) respond(Errc::none, {});
  };
  services.call_handlers[static_cast<std::size_t>(kind)] =
      [take = owner.guard(take)](const Caller& caller, const cluster::CallBody& body, const Respond& respond) mutable {
        const auto push = decode<PushFrames>(body);
        bool is_sound = push.has_value();
        if (push) take(caller, *push, respond, is_sound);
        return is_sound;
      };
}

}  // namespace braid::calls
