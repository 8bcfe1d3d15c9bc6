// Braid, Apache-2.0.
#include "actors/log/delivery/subscriber_shards.hpp"

namespace braid::delivery {

Admission::~Admission() {
  for (const auto& each : shards_) --each->admissions;
}

bool Admission::shares(const Admission& other, ShardId shard) const {
  const auto own = std::ranges::find(shards_, shard, [](const auto& each) { return each->address.shard; });
  return own != shards_.end() && std::ranges::count(other.shards_, *own) != 0;
}

void Admission::note_moved() const {
  for (const auto& each : shards_) {
    if (!each->epoch->is_over()) continue;
    const std::lock_guard lock(mutex_);
    moved_.insert(each->address.shard);
  }
}

bool Admission::has_moved() const {
  const std::lock_guard lock(mutex_);
  return !moved_.empty();
}

bool Admission::is_over() const {
  return std::ranges::all_of(shards_, [](const auto& each) { return each->epoch->is_over(); });
}

std::vector<ShardId> Admission::served() const {
  const std::lock_guard lock(mutex_);
  std::vector<ShardId> served;
  for (const auto& each : shards_)
    if (!moved_.contains(each->address.shard)) served.push_back(each->address.shard);
  std::ranges::sort(served);
  return served;
}

std::shared_ptr<SubscriberShard> SubscriberShards::open(AddressedShard address, ShardEpochRef epoch) {
  const std::lock_guard lock(mutex_);
  by_shard_.resize(std::max<std::size_t>(by_shard_.size(), address.shard.value + 1));
  return by_shard_[address.shard.value] = std::make_shared<SubscriberShard>(address, std::move(epoch));
}

bool SubscriberShards::is_open(ShardId shard) const {
  const std::lock_guard lock(mutex_);
  return shard.value < by_shard_.size() && by_shard_[shard.value] && !by_shard_[shard.value]->epoch->is_over();
}

AdmissionRef SubscriberShards::admit(std::span<const AddressedShard> wanted, bool is_of_own_service) const {
  using Intake = SubscriberShard::Intake;
  const auto admission = std::make_shared<Admission>();
  const std::lock_guard lock(mutex_);
  for (const AddressedShard& each : wanted) {
    if (each.shard.value >= by_shard_.size() || admission->set_.contains(each.shard)) continue;
    const std::shared_ptr<SubscriberShard>& shard = by_shard_[each.shard.value];
    if (!shard || shard->address != each || shard->epoch->is_over()) continue;
    // It is counted first, so a drain that has closed the intake either sees it or has refused it.
    ++shard->admissions;
    if (shard->intake > (is_of_own_service ? Intake::of_own_services : Intake::all)) {
      --shard->admissions;
      continue;
    }
    admission->shards_.push_back(shard);
    admission->set_.insert(each.shard);
  }
  return admission;
}

}  // namespace braid::delivery
