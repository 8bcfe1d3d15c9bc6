// Braid, Apache-2.0.
#include "cluster/shards/claims.hpp"

#include <utility>

namespace braid::cluster {

ShardClaims::Claim& ShardClaims::of(ShardId shard) {
  if (shard.value >= claims_.size()) claims_.resize(shard.value + 1);
  return claims_[shard.value];
}

ShardClaims::Answer ShardClaims::claim(ShardId shard, std::int64_t until_ms) {
  const std::lock_guard lock(mutex_);
  Claim& it = of(shard);
  it.until_ms = std::max(it.until_ms, until_ms);
  if (it.place == Place::spare) it.place = Place::home;
  if (it.place == Place::home) return Answer::at_home;
  return std::exchange(it.is_awaited, true) ? Answer::awaited : Answer::newly_awaited;
}

void ShardClaims::came_home(ShardId shard, LeaderEpoch epoch, std::int64_t stays_until_ms) {
  const std::lock_guard lock(mutex_);
  Claim& it = of(shard);
  if (it.place != Place::away && it.epoch == epoch) return;
  it = {.place = Place::home, .epoch = epoch, .until_ms = std::max(it.until_ms, stays_until_ms)};
}

void ShardClaims::left_home(ShardId shard) {
  const std::lock_guard lock(mutex_);
  of(shard).place = Place::away;
}

bool ShardClaims::is_idle(ShardId shard, std::int64_t now_ms) const {
  const std::lock_guard lock(mutex_);
  return shard.value < claims_.size() && claims_[shard.value].place == Place::home &&
         claims_[shard.value].until_ms <= now_ms;
}

void ShardClaims::offer(ShardId shard, std::int64_t now_ms) {
  const std::lock_guard lock(mutex_);
  if (Claim& it = of(shard); it.place == Place::home && it.until_ms <= now_ms) it.place = Place::spare;
}

void ShardClaims::withhold(ShardId shard) {
  const std::lock_guard lock(mutex_);
  Claim& it = of(shard);
  it.is_withheld |= it.place == Place::away || it.place == Place::released;
}

void ShardClaims::vet(PartitionId before) {
  const std::lock_guard lock(mutex_);
  vetted_ = std::max(vetted_, before);
}

void ShardClaims::take_apart(ShardId shard, const ReplicaSet& set, std::int64_t now_ms, Asked& asked) {
  constexpr std::int64_t kLapsesAfterMs = 10'000;  // however short claims are, clients pause between their tries
  Claim& it = of(shard);
  if (set.is_recalled) it.seen_recalled_at_ms = now_ms;
  if (it.until_ms + kLapsesAfterMs < now_ms) it.is_awaited = false;
  if (it.is_awaited) {
    asked.gathered.push_back(shard);
    if (it.is_withheld) asked.withheld.push_back(shard);
    it.is_withheld &= !(set.withheld_from && set.is_recalled);  // from then on the catalog remembers
    return;
  }
  const bool is_over = set.is_recalled || (set.withheld_from && it.seen_recalled_at_ms + kLapsesAfterMs < now_ms);
  if (is_over && vetted_.value != 0) asked.lapsed.push_back(shard);
}

ShardClaims::Asked ShardClaims::take(const Loans& loans, bool lends, std::int64_t now_ms) {
  const std::lock_guard lock(mutex_);
  Asked asked{.vetted = vetted_};
  for (ShardId shard{0}; shard.value < claims_.size(); ++shard.value) {
    Claim& it = claims_[shard.value];
    const Loan loan = loans.of(shard);
    if (loan.borrower) {
      if (const ReplicaSet* set = loans.set_of(shard))
        take_apart(shard, *set, now_ms, asked);
      else if (it.is_awaited)
        asked.recalled.push_back(shard);
      continue;
    }
    if (it.place == Place::away || it.epoch != loan.epoch) {  // on its way home; who still waits claims again
      it.is_awaited = false;
      continue;
    }
    if (it.place == Place::released && it.released_at_change != loans.changes)
      it = {.place = it.is_awaited ? Place::home : Place::spare, .epoch = it.epoch, .until_ms = it.until_ms};
    if (it.place == Place::spare && lends) {
      it.place = Place::released;
      it.released_at_change = loans.changes;
    }
    if (it.place != Place::released) continue;
    if (it.is_awaited)
      asked.needs_change = true;
    else if (lends)
      asked.released.push_back(shard);
  }
  return asked;
}

}  // namespace braid::cluster
