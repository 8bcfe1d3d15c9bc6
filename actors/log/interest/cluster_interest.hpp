// Braid, Apache-2.0.
//
// One loop's end of the routing link. Its router announces subscriptions here, and its partitions find the snapshot.
#pragma once

#include <deque>
#include <functional>
#include <memory>
#include <string_view>

#include "actors/log/interest/routing_link.hpp"
#include "runtime/listeners.hpp"

namespace braid {
struct LogServices;
}

namespace braid::interest {

struct ShardLeaders;

class ClusterInterest {
 public:
  explicit ClusterInterest(LogServices& services) : services_(services) {}
  ClusterInterest(const ClusterInterest&) = delete;
  ClusterInterest& operator=(const ClusterInterest&) = delete;

  /// Before the loop turns.
  void open(std::shared_ptr<RoutingLink> link, bool starts_alone);
  /// The node is part of a cluster from now on. No filter is announced before, and loaded shards are announced now.
  void begin();
  bool has_begun() const { return has_begun_; }

  /// Returns a new ShardLoad::life. The node must have an incarnation.
  std::uint64_t draw_life() { return own_life() << 32 | ++last_life_; }
  /// These three are as in OwnInterest. A shard is given up before any of its filters is withdrawn for that reason.
  void note_loaded(const ShardLoad& load);
  void open_shard(const ShardLoad& load);
  void give_up(ShardId shard);
  /// Hands the changes to the member now, and not at the end of the turn.
  void flush();

  /// The filter is valid, and has no prefix of a shared subscription.
  void announce(Owner owner, std::string_view filter, bool is_added);
  /// Runs `done` on this loop when every unfenced node knows of all that was announced here so far.
  void when_in_force(std::function<void()> done);

  /// Returns null unless the node holds a lease.
  const std::shared_ptr<const Snapshot>& leased_snapshot();
  /// It needs no lease. It is null until the node has a table.
  const std::shared_ptr<const ShardLeaders>& leaders();
  std::uint64_t memory_bytes() const { return link_ ? link_->memory_bytes() : 0; }

  /// It is null until the node's member has begun. It is never older than a snapshot that was read before.
  const std::shared_ptr<const Membership>& membership();
  /// It is 0 while the node is fenced, or has not joined.
  std::uint64_t own_incarnation() { return membership() && membership_->own ? membership_->own->number : 0; }
  /// These two are for channels. A node that has started alone counts as its first incarnation until it has one, so its
  /// channels outlast the founding of a cluster.
  const Membership* lives();
  std::uint64_t own_life() { return lives() && lives()->own ? lives()->own->number : 0; }
  /// Whether the node has started alone, and has never had a lease.
  bool awaits_first_lease() const { return starts_alone_ && (!link_ || link_->last_lease_until_ms() == INT64_MIN); }
  /// For how long the node has had no lease. It is negative while it has one.
  std::int64_t without_lease_ms() const;
  /// Whether the lease has been missing for longer than a short disturbance explains.
  bool is_cut_off() const { return without_lease_ms() >= kCutOffAfterMs; }
  /// If nothing arrives from that node, the catalog's leader is asked to fence one of the two.
  void note_unanswered(NodeId node, std::int64_t since_ms) {
    if (link_) link_->note_unanswered(node, since_ms);
  }

  /// `changed` runs on this loop after the membership or a leader has changed, and sometimes without a reason.
  void watch(std::function<void()> changed, std::optional<Lifetime> lifetime = std::nullopt) {
    watchers_.add(std::move(changed), std::move(lifetime));
  }
  void tell_watchers() { watchers_.tell(); }

 private:
  static constexpr std::int64_t kCutOffAfterMs = 1000;

  void refresh();
  void flush_soon();
  void run_due();

  LogServices& services_;
  std::shared_ptr<RoutingLink> link_;
  bool starts_alone_ = true, has_begun_ = false;
  Membership alone_;
  std::uint32_t last_life_ = 0;
  std::uint64_t seed_ = 0;
  RoutingLink::Changes changes_;
  /// They stay on this loop, because they hold promises. The first `due_` are applied, and the last `unsent_` are new.
  std::deque<std::function<void()>> waiting_;
  std::size_t due_ = 0, unsent_ = 0;
  bool is_flush_due_ = false;
  std::shared_ptr<const Snapshot> snapshot_;
  std::shared_ptr<const Membership> membership_;
  std::uint64_t snapshot_version_ = 0;
  std::int64_t opened_at_ms_ = 0;
  Listeners<> watchers_;
};

}  // namespace braid::interest
