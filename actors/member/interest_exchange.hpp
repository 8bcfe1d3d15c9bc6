// Braid, Apache-2.0.
//
// The member's end of the routing link, for one run of the node. It tells all nodes of the interest that this one owns,
// keeps the table of everybody's, and confirms subscriptions when they have passed the barrier.
#pragma once

#include <deque>
#include <memory>
#include <optional>

#include "actors/log/interest/routing_link.hpp"
#include "actors/log/interest/table.hpp"
#include "actors/member/summary_writer.hpp"
#include "cluster/leases/barrier.hpp"

namespace braid::member {

class InterestExchange {
 public:
  InterestExchange(const MemberParts& member, const NodeLeases& leases, std::shared_ptr<interest::RoutingLink> link);
  InterestExchange(const InterestExchange&) = delete;
  InterestExchange& operator=(const InterestExchange&) = delete;
  ~InterestExchange() {
    link_->set_lease(INT64_MIN);
    link_->set_membership({std::nullopt, incarnations_});
  }

  const std::shared_ptr<interest::RoutingLink>& link() const { return link_; }
  void follow_facts(bool have_incarnations_changed);
  /// Call it after NodeLeases::look.
  void look();
  void hear(NodeId from, const Note& note);
  void show_lease() { link_->set_lease(leases_.own() == incarnation_ ? leases_.lease_until_ms() : INT64_MIN); }
  std::vector<leases::NoProgress> complaints();

  /// The node was fenced while it had clean sessions, which may have missed messages since.
  bool has_lost_subscribers() const { return has_lost_subscribers_; }

 private:
  struct Waiting {
    std::uint64_t version = 0;
    std::function<void()> done;
  };

  void follow_incarnations();
  void follow_incarnation();
  void take_changes();
  void send_pieces();
  void confirm_subscriptions();
  void publish_table();

  const MemberParts& member_;
  const NodeLeases& leases_;
  const std::shared_ptr<interest::RoutingLink> link_;
  /// Those of this node's catalog, and newer ones from which a piece has come. So a node whose catalog has stalled
  /// still sends its interest to one that joins, which would otherwise wait until it is fenced.
  leases::Incarnations incarnations_ = leases_.incarnations();
  std::map<NodeId, std::uint64_t> newer_;
  std::optional<leases::Incarnation> incarnation_;
  std::optional<interest::Table> table_;  ///< Each incarnation begins with an empty one.
  interest::OwnInterest own_;
  SummaryWriter summaries_{member_, own_};
  std::shared_ptr<const interest::ShardLeaders> published_leaders_;
  leases::Barrier barrier_;
  std::deque<Waiting> waiting_;  ///< They go to the barrier when the summaries cover them.
  std::uint64_t awaited_version_ = 0;
  bool has_lost_subscribers_ = false;
};

}  // namespace braid::member
