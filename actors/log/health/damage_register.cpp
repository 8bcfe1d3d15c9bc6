// Braid, Apache-2.0.
#include "actors/log/health/damage_register.hpp"

#include <utility>

namespace braid {

bool DamageRegister::report(const std::string& place, Damage damage) {
  const std::lock_guard lock(mutex_);
  if (damages_.contains(place)) return false;
  damage.accepted = accepted_.contains(place);
  if (damages_.size() < kMostKept)
    damages_.emplace(place, std::move(damage));
  else if (!damage.accepted)
    ++not_kept_;
  return true;
}

void DamageRegister::forget(const std::function<bool(ShardId, const DamagedRange&)>& has_left) {
  const std::lock_guard lock(mutex_);
  std::erase_if(damages_, [&](const auto& entry) {
    if (!entry.second.range || !has_left(entry.second.shard, *entry.second.range)) return false;
    accepted_.erase(entry.first);
    return true;
  });
}

DamageRegister::Accepted DamageRegister::accept() {
  const std::lock_guard lock(mutex_);
  Accepted accepted;
  accepted.damages = std::exchange(not_kept_, 0);
  for (auto& [place, damage] : damages_) {
    if (!std::exchange(damage.accepted, true)) ++accepted.damages;
    accepted_.insert(place);
  }
  accepted.places.assign(accepted_.begin(), accepted_.end());
  return accepted;
}

void DamageRegister::restore_accepted(std::vector<std::string> places) {
  const std::lock_guard lock(mutex_);
  for (std::string& place : places) accepted_.insert(std::move(place));
}

DamageRegister::Open DamageRegister::open(std::size_t limit) const {
  const std::lock_guard lock(mutex_);
  Open open;
  open.damages = not_kept_;
  for (const auto& [place, damage] : damages_) {
    if (damage.accepted) continue;
    ++open.damages;
    if (open.shown.size() < limit) open.shown.push_back(damage);
  }
  return open;
}

}  // namespace braid
