// Braid, Apache-2.0.
#include "cluster/shards/pinned_shards.hpp"

#include <algorithm>

namespace braid::cluster {

bool PinnedShards::pin(ShardId shard, std::int64_t until_ms) {
  const std::lock_guard lock(mutex_);
  Pin& pin = pins_[shard];
  pin.state = Pin::State::pinned;
  pin.until_ms = std::max(pin.until_ms, until_ms);
  return pin.led && pin.led == pin.confirmed;
}

bool PinnedShards::release(ShardId shard, std::int64_t now_ms) {
  const std::lock_guard lock(mutex_);
  Pin& pin = pins_[shard];
  if (pin.state == Pin::State::released || now_ms < pin.until_ms) return false;
  pin.state = Pin::State::released;
  pin.was_released = true;
  pin.confirmed.reset();
  return true;
}

bool PinnedShards::may_be_released(ShardId shard, std::int64_t now_ms) const {
  const std::lock_guard lock(mutex_);
  const auto found = pins_.find(shard);
  return found == pins_.end() || (found->second.state != Pin::State::released && now_ms >= found->second.until_ms);
}

void PinnedShards::note_led(ShardId shard, std::optional<LeaderEpoch> epoch) {
  const std::lock_guard lock(mutex_);
  Pin& pin = pins_[shard];
  pin.led = epoch;
  // No assignment can be on its way, so a pin needs no confirmation.
  if (shard.value < state_shards_ && !pin.was_released) pin.confirmed = epoch;
}

void PinnedShards::clear() {
  const std::lock_guard lock(mutex_);
  pins_.clear();
}

Pins PinnedShards::wanted() const {
  const std::lock_guard lock(mutex_);
  Pins wanted;
  for (const auto& [shard, pin] : pins_)
    if (pin.state != Pin::State::unknown)
      (pin.state == Pin::State::pinned ? wanted.pinned : wanted.released).insert(shard);
  return wanted;
}

void PinnedShards::confirm(const Pins& noted, const Loans& loans) {
  const std::lock_guard lock(mutex_);
  for (auto& [shard, pin] : pins_)
    if (const Loan loan = loans.of(shard); pin.state == Pin::State::pinned)
      pin.confirmed = loan.borrower || noted.released.contains(shard) ? std::nullopt : std::optional(loan.epoch);
}

}  // namespace braid::cluster
