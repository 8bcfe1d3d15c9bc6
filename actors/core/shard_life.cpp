// Braid, Apache-2.0.
#include "actors/core/shard_life.hpp"

#include <algorithm>
#include <cassert>

#include "runtime/pinned.hpp"

namespace braid {
namespace {

PinnedBase& pinned(const caf::strong_actor_ptr& actor) {
  return dynamic_cast<PinnedBase&>(*actor->get());
}

}  // namespace

void ShardLife::enter(Phase phase) {
  if (std::exchange(phase_, phase) == phase) return;
  watchers_.tell();
  if (phase == Phase::serving) loaded_.open(loop_);
  if (phase != Phase::loading) not_loading_.open(loop_);
}

void ShardLife::begin_loading(const Leadership& leadership) {
  assert(phase_ == Phase::gone);
  set_leadership(leadership);
  refuses_requests_ = false;
  epoch_ = std::make_shared<char>();
  not_loading_.close();
  phase_ = Phase::loading;
  loop_.post([this] { watchers_.tell(); });
}

void ShardLife::begin_serving() {
  if (phase_ == Phase::loading) enter(Phase::serving);
}

void ShardLife::begin_draining() {
  if (phase_ == Phase::serving) enter(Phase::draining);
}

void ShardLife::refuse_requests() {
  if (is_draining() && !std::exchange(refuses_requests_, true)) watchers_.tell();
}

void ShardLife::end_epoch() {
  note_lost();
  // A service that begins here may start others, which are appended.
  for (std::size_t i = 0; i < services_.size(); ++i)
    if (const caf::strong_actor_ptr alive = services_[i].lock()) pinned(alive).suspend();
  epoch_.reset();
  loaded_.close();
  enter(Phase::gone);
}

void ShardLife::end_services() {
  // A service may start others until it is ended itself.
  while (!services_.empty())
    for (const caf::weak_actor_ptr& service : std::exchange(services_, {}))
      if (const caf::strong_actor_ptr alive = service.lock()) {
        pinned(alive).suspend();
        if (!alive->get()->getf(caf::abstract_actor::is_cleaned_up_flag)) pinned(alive).kill_pinned();
      }
}

void ShardLife::add(caf::weak_actor_ptr service) {
  constexpr std::size_t kLeastToPrune = 64;
  if (services_.size() >= prune_at_) {
    std::erase_if(services_, [](const caf::weak_actor_ptr& each) { return each->strong_refs == 0; });
    prune_at_ = 2 * services_.size() + kLeastToPrune;
  }
  services_.push_back(std::move(service));
}

void ShardLife::drop_waiting_work() {
  loaded_.clear();
  not_loading_.clear();
}

void ShardLife::wait_in_drain_for(std::function<bool()> is_idle, std::optional<Lifetime> lifetime) {
  drain_checks_.add([is_idle = std::move(is_idle)](bool& is_drained) { is_drained &= is_idle(); }, std::move(lifetime));
}

bool ShardLife::is_drained() {
  bool is_drained = true;
  drain_checks_.tell(is_drained);
  return is_drained;
}

void ShardLives::add(Loop& loop, const Leadership& leadership) {
  const ShardId shard = leadership.shard;
  by_shard_.resize(std::max<std::size_t>(by_shard_.size(), shard.value + 1));
  by_shard_[shard.value] = std::make_unique<ShardLife>(loop, leadership);
  by_shard_[shard.value]->watch([this, shard] { watchers_.tell(shard); });
  shards_.push_back(shard);
}

}  // namespace braid
