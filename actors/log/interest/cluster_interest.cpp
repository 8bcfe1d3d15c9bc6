// Braid, Apache-2.0.
#include "actors/log/interest/cluster_interest.hpp"

#include "actors/log/services.hpp"
#include "cluster/member_link.hpp"
#include "model/portion.hpp"

namespace braid::interest {

void ClusterInterest::open(std::shared_ptr<RoutingLink> link) {
  link_ = std::move(link);
  // The loop begins to turn after the journals are read, which may take long.
  services_.loop.post([this] { opened_at_ms_ = services_.loop.now_ms(); });
}

void ClusterInterest::begin(Mode mode) {
  mode_ = mode;
  opened_at_ms_ = services_.loop.now_ms();
  seed_ = seed_of_cluster(services_.cluster_id);
  services_.shard_life.watch([this] { follow_shards(); });
  if (services_.shard_life.has_loaded()) follow_shards();
}

void ClusterInterest::follow_shards() {
  const ShardLife& life = services_.shard_life;
  if (life.has_loaded() && !std::exchange(has_announced_shards_, true)) {
    changes_.restored = {static_cast<std::uint32_t>(services_.shard_homes.size()), services_.start_epoch};
    flush_soon();
  } else if (!life.is_here()) {
    has_announced_shards_ = false;
    changes_.gives_up_shards = true;
    flush();  // The member has to know of this before any router withdraws a filter of these shards.
  }
}

void ClusterInterest::announce(Owner owner, std::string_view filter, bool is_added) {
  (is_added ? changes_.added : changes_.removed).push_back({owner, key_of_filter(filter, seed_)});
  flush_soon();
}

void ClusterInterest::when_in_force(std::function<void()> done) {
  waiting_.push_back(std::move(done));
  ++unsent_;
  flush_soon();
}

void ClusterInterest::flush_soon() {
  if (!std::exchange(is_flush_due_, true)) services_.loop.at_turn_end([this] { flush(); });
}

void ClusterInterest::flush() {
  is_flush_due_ = false;
  cluster::MemberLink& member = *services_.lending.member();
  RoutingLink::Changes changes = std::exchange(changes_, {});
  if (const std::size_t count = std::exchange(unsent_, 0); count != 0) {
    const auto back = member.back_to(services_.loop, [this, count](const cluster::MemberAnswer&) {
      if ((due_ += count) == count) run_due();
    });
    changes.in_force = [back] { back({}); };
    changes.needs_shards = services_.shard_life.is_here();
  }
  if (link_->hand_in(std::move(changes))) member.visit([](cluster::MemberRequests& it) { it.look_at_routing(); });
}

/// One confirmation may release a whole storm of subscriptions.
void ClusterInterest::run_due() {
  constexpr std::size_t kAtOnce = 2000;
  for (std::size_t left = portion(kAtOnce); left > 0 && due_ > 0; --left, --due_) {
    const std::function<void()> done = std::move(waiting_.front());
    waiting_.pop_front();
    done();
  }
  if (due_ > 0) services_.loop.post([this] { run_due(); });
}

const std::shared_ptr<const Snapshot>& ClusterInterest::leased_snapshot() {
  static const std::shared_ptr<const Snapshot> none;
  if (!link_ || !link_->has_lease(services_.loop.now_ms())) return none;
  refresh();
  return snapshot_;
}

const std::shared_ptr<const Membership>& ClusterInterest::membership() {
  if (link_) refresh();
  return membership_;
}

void ClusterInterest::refresh() {
  if (const std::uint64_t version = link_->version(); std::exchange(snapshot_version_, version) == version) return;
  snapshot_ = link_->snapshot();
  membership_ = link_->membership();
}

std::int64_t ClusterInterest::without_lease_ms() const {
  if (!link_ || !services_.is_replicated()) return -1;
  // A node needs a moment to join, and to get its first lease.
  return services_.loop.now_ms() - std::max(link_->last_lease_until_ms(), opened_at_ms_ + leases::kLeaseMs);
}

}  // namespace braid::interest
