// Braid, Apache-2.0.
#include "actors/log/partition/client.hpp"

#include "model/portion.hpp"
#include "runtime/pinned.hpp"

namespace braid {

namespace {
constexpr std::size_t kWokenAtOnce = 250;
}

void PartitionClient::set_opener(Opener opener) {
  opener_ = std::move(opener);
  std::vector<PartitionId> early;
  for (const auto& [partition, slot] : slots_) early.push_back(partition);
  for (const auto partition : early) opener_(partition);
}

void PartitionClient::set_claimer(Loop& loop, std::function<bool(ShardId)> claim) {
  loop_ = &loop;
  claim_ = std::move(claim);
}

bool PartitionClient::claim_anew(ShardId shard) {
  constexpr std::int64_t kHoldsMs = 250;  // a quarter of the shortest cluster.spread_after
  if (!claim_(shard)) return false;
  uses_[shard.value].claimed_until_ms = loop_->now_ms() + kHoldsMs;
  return true;
}

void PartitionClient::claim_for_parked() {
  if (std::ranges::none_of(uses_, &Use::with_parked)) return;
  std::size_t woken = 0;
  for (auto& [partition, slot] : slots_) {
    if (!slot.has_parked || !slot.actor) continue;
    if (uses_[slot.shard.value].claimed_until_ms <= loop_->now_ms()) claim_anew(slot.shard);
    // Nobody says when a reader has been woken and has not come back. Those that still wait read again.
    if (++woken > portion(kWokenAtOnce)) continue;
    tell_from_outside(slot.actor, WakeParked{});
    note_parked(slot, false);
  }
}

void PartitionClient::note_parked(Slot& slot, bool has_parked) {
  if (std::exchange(slot.has_parked, has_parked) == has_parked) return;
  has_parked ? ++uses_[slot.shard.value].with_parked : --uses_[slot.shard.value].with_parked;
}

void PartitionClient::drop_handle(Slot& slot) {
  note_parked(slot, false);
  slot.actor = nullptr;
}

void PartitionClient::opened(PartitionId partition, const PartitionOpened& answer) {
  auto at = slots_.find(partition);
  if (at == slots_.end()) return;
  auto waiting = std::move(at->second.waiting);
  drop_handle(at->second);
  // A waiter may send further requests at once: they must find the handle, and come behind those that waited.
  if (answer.error == Errc::none) {
    at->second = {answer.actor, {}, answer.shard};
    if (answer.shard.value >= uses_.size()) uses_.resize(answer.shard.value + 1);
  } else {
    slots_.erase(at);
  }
  for (Waiting& each : waiting) each.resume(answer.error, answer.actor);
}

bool PartitionClient::settle(PartitionId partition, const std::vector<std::optional<Errc>>& outcomes) {
  std::vector<Waiting>& all = slots_.at(partition).waiting;
  std::vector<std::pair<Waiting, Errc>> settled;
  for (std::size_t i = 0; i < outcomes.size(); ++i)
    if (outcomes[i]) settled.emplace_back(std::exchange(all[i], {}), *outcomes[i]);
  std::erase_if(all, [](const Waiting& it) { return !it.resume; });
  const bool is_any_left = !all.empty();
  if (!is_any_left) slots_.erase(partition);
  for (const auto& [request, outcome] : settled) request.resume(outcome, {});
  return is_any_left;
}

void PartitionClient::forget(PartitionId partition) {
  auto at = slots_.find(partition);
  if (at == slots_.end() || !at->second.actor) return;
  drop_handle(at->second);
  slots_.erase(at);
}

}  // namespace braid
