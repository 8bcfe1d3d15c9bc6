// Braid, Apache-2.0.
//
// All that a member does so that its node may route messages: its lease, the exchange of interest, and the barrier for
// changes of the catalog.
#pragma once

#include <memory>
#include <optional>

#include "actors/member/change_barrier.hpp"
#include "actors/member/interest_exchange.hpp"

namespace braid::member {

class RoutingPart {
 public:
  struct Situation {
    std::shared_ptr<interest::RoutingLink> link;  ///< It is null unless the node runs.
    std::optional<NodeId> service_leader = {};
    bool is_stalled = false;
    bool gives_up_lease = false;
  };

  explicit RoutingPart(MemberParts member) : member_(std::move(member)) {}

  void follow_facts();
  /// Call it regularly, and after anything has changed.
  void look(const Situation& now);
  /// Returns whether `look` is due.
  bool hear(NodeId from, const Note& note);

  ChangeBarrier& changes() { return changes_; }
  const NodeLeases& leases() const { return leases_; }
  bool has_lost_subscribers() const { return interest_ && interest_->has_lost_subscribers(); }

 private:
  void complain();

  const MemberParts member_;
  NodeLeases leases_{member_};
  ChangeBarrier changes_{member_, leases_};
  std::optional<InterestExchange> interest_;
  std::int64_t complain_at_ms_ = 0;
};

}  // namespace braid::member
