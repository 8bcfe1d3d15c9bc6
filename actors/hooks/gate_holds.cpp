// Braid, Apache-2.0.
//
// Answers that hooks hold back (ext::Message::hold). They are released in any order, and told in theirs, all of a turn
// together.
#include "actors/hooks/gate.hpp"

namespace braid {
namespace {

constexpr std::int64_t kHoldMs = 30'000;
/// What a hold stands for beside its message's bytes: what the extension has made of it is on its way somewhere.
constexpr std::size_t kHoldBytes = 512;

}  // namespace

ext::Done Gate::hold(std::size_t message_bytes) {
  holds_.push_back({hooks_.loop().now_ms() + kHoldMs, kHoldBytes + message_bytes});
  held_bytes_ += holds_.back().bytes;
  hooks_.held_bytes_ += holds_.back().bytes;
  has_new_holds_ = true;
  if (holds_.size() == 1) {
    hooks_.busy_.insert(shared_from_this());
    watch_holds();
  }
  return [gate = weak_from_this(), number = first_hold_ + holds_.size() - 1](const ext::Status& status) {
    if (const auto self = gate.lock()) self->release(number, status);
  };
}

std::shared_ptr<HeldAnswer> Gate::close_holds() {
  has_new_holds_ = false;
  auto answer = std::make_shared<HeldAnswer>();
  if (holds_.empty())
    answer->status_ = std::exchange(failure_, {});
  else
    holds_.push_back({.status = ext::Status{}, .closes = answer});
  return answer;
}

/// An instance may have `limits.max_inflight_bytes` on their way, for all clients of its loop.
bool Gate::holds_too_much() const {
  const std::uint64_t most = hooks_.services_.settings.limits.max_inflight_bytes;
  return held_bytes_ > most / 16 || hooks_.held_bytes_ > most / 4 || hooks_.services_.budget.exceeded();
}

void Gate::release(std::uint64_t number, const ext::Status& status) {
  if (number < first_hold_ || holds_[number - first_hold_].status) return;
  holds_[number - first_hold_].status = {status.code, status ? "" : sendable_reason(status.text)};
  if (number == first_hold_) be_due();
}

void Gate::tell_released() {
  while (!holds_.empty() && holds_.front().status) {
    Hold first = holds_.pop_front();
    ++first_hold_;
    held_bytes_ -= first.bytes;
    hooks_.held_bytes_ -= first.bytes;
    if (holds_.empty()) hooks_.loop().cancel(std::exchange(holds_deadline_, {}));
    if (failure_) failure_ = *std::move(first.status);
    if (!first.closes) continue;
    first.closes->status_ = std::exchange(failure_, {});
    if (first.closes->released_) std::exchange(first.closes->released_, nullptr)(*first.closes->status_);
  }
}

void Gate::watch_holds() {
  const std::int64_t now_ms = hooks_.loop().now_ms();
  std::size_t at = 0;
  for (; at < holds_.size() && holds_[at].until_ms <= now_ms; ++at)
    release(first_hold_ + at, {ext::Status::Code::unknown, "an extension has not finished with the message in time"});
  const std::int64_t delay_ms = at < holds_.size() ? holds_[at].until_ms - now_ms : kHoldMs;
  holds_deadline_ = hooks_.loop().after(delay_ms, [gate = weak_from_this()] {
    if (const auto self = gate.lock()) self->watch_holds();
  });
}

void Gate::forget_holds() {
  hooks_.loop().cancel(std::exchange(holds_deadline_, {}));
  hooks_.held_bytes_ -= std::exchange(held_bytes_, 0);
  first_hold_ += holds_.size();
  for (Hold& each : std::exchange(holds_, {}))
    if (each.closes) each.closes->released_ = nullptr;
}

}  // namespace braid
