// Braid, Apache-2.0.
#include "actors/log/interest/cluster_interest.hpp"

#include "actors/log/interest/table.hpp"
#include "actors/log/services.hpp"
#include "cluster/member_link.hpp"
#include "model/portion.hpp"

namespace braid::interest {

void ClusterInterest::open(std::shared_ptr<RoutingLink> link, bool starts_alone) {
  link_ = std::move(link);
  starts_alone_ = starts_alone;
  // The loop begins to turn after the journals are read, which may take long.
  services_.loop.post([this] { opened_at_ms_ = services_.loop.now_ms(); });
}

void ClusterInterest::begin() {
  has_begun_ = true;
  opened_at_ms_ = services_.loop.now_ms();
  seed_ = seed_of_cluster(services_.cluster_id);
  // The routers of all loops have filters of the common shard.
  services_.shard_life.watch([this] {
    if (!services_.shard_life.is_here()) give_up(services_.common_shard());
  });
  if (changes_.loaded.empty() && changes_.opened.empty()) return;
  tell_watchers();
  flush_soon();
}

void ClusterInterest::note_loaded(const ShardLoad& load) {
  changes_.loaded.push_back(load);
  flush_soon();
}

void ClusterInterest::open_shard(const ShardLoad& load) {
  changes_.opened.push_back(load);
  flush_soon();
}

void ClusterInterest::give_up(ShardId shard) {
  changes_.given_up = shard;
  flush();
}

void ClusterInterest::announce(Owner owner, std::string_view filter, bool is_added) {
  (is_added ? changes_.added : changes_.removed).push_back({owner, key_of_filter(filter, seed_)});
  flush_soon();
}

void ClusterInterest::when_in_force(std::function<void()> done) {
  if (!has_begun_) return done();
  waiting_.push_back(std::move(done));
  ++unsent_;
  flush_soon();
}

void ClusterInterest::flush_soon() {
  if (!std::exchange(is_flush_due_, true)) services_.loop.at_turn_end([this] { flush(); });
}

void ClusterInterest::flush() {
  is_flush_due_ = false;
  if (!has_begun_) return;
  cluster::MemberLink& member = *services_.member;
  RoutingLink::Changes changes = std::exchange(changes_, {});
  if (const std::size_t count = std::exchange(unsent_, 0); count != 0) {
    const auto back = member.back_to(services_.loop, [this, count](const cluster::MemberAnswer&) {
      if ((due_ += count) == count) run_due();
    });
    changes.in_force = [back] { back({}); };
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

const std::shared_ptr<const ShardLeaders>& ClusterInterest::leaders() {
  static const std::shared_ptr<const ShardLeaders> none;
  if (link_) refresh();
  return snapshot_ ? snapshot_->leaders() : none;
}

const std::shared_ptr<const Membership>& ClusterInterest::membership() {
  if (link_) refresh();
  return membership_;
}

const Membership* ClusterInterest::lives() {
  if (!starts_alone_ || (link_ && link_->has_joined())) return membership().get();
  if (!alone_.own) {
    const NodeId node{services_.settings.node_id};
    alone_ = {leases::Incarnation{node, 1}, leases::Incarnations({{node, {.number = 1}}})};
  }
  return &alone_;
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
