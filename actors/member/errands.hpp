// Braid, Apache-2.0.
//
// What an operator asks of a member: to remove a node, to direct the shards, for a join token. Each is judged behind a
// read index and noted by compare and set; if another node was quicker, it begins again.
#pragma once

#include "actors/member/member.hpp"
#include "cluster/replica/catalog_replica.hpp"
#include "runtime/pinned.hpp"

namespace braid::member {

class Errands {
 public:
  using Done = cluster::MemberRequests::Done;

  /// It is a part of `member`, and so is all that it refers to.
  Errands(Pinned<caf::event_based_actor>& member, const MemberOptions& options,
          const std::shared_ptr<cluster::CatalogReplica>& replica, const cluster::ReplicaStatus& status,
          const CatalogState& state, const cluster::Facts& facts, std::function<cluster::MemberStatus()> own_status,
          std::function<bool(NodeId)> can_lead)
      : member_(member),
        options_(options),
        replica_(replica),
        status_(status),
        state_(state),
        facts_(facts),
        own_status_(std::move(own_status)),
        can_lead_(std::move(can_lead)) {}

  void follow_facts();

  /// Before each of these three. False if too many are under way, and `reply` was told so; else it counts from now on.
  bool admit(Done& reply);
  void remove_node(NodeId node, bool by_force, Done reply);
  void direct(cluster::Direction direction, Done reply, int waits = 0);
  void make_join_token(std::int64_t lifetime_ms, Done reply);

 private:
  using FactChanged = std::function<void(const ApplyResult&)>;

  bool is_another_departing(NodeId node) const;
  bool may_lose_messages_with(NodeId node) const;
  bool would_halt_shards(NodeId node) const;
  bool can_do_without(NodeId node) const;
  void propose_removal(NodeId node, const Done& reply);
  void await_leaving(NodeId node, int rounds, const Done& reply);
  /// `again` if another node has changed the fact first.
  FactChanged unless_overtaken(std::function<void()> again, Done reply);
  void change_fact(Bytes command, FactChanged answer);

  Pinned<caf::event_based_actor>& member_;
  const MemberOptions& options_;
  const std::shared_ptr<cluster::CatalogReplica>& replica_;
  const cluster::ReplicaStatus& status_;
  const CatalogState& state_;
  const cluster::Facts& facts_;
  std::function<cluster::MemberStatus()> own_status_;
  std::function<bool(NodeId)> can_lead_;  ///< Whether the balancer would leave shard 0 with that node.
  std::size_t under_way_ = 0;
  std::optional<cluster::NodeDeparture> departure_;
  std::int64_t departure_given_up_at_ms_ = 0;  ///< who has noted it may have died
};

}  // namespace braid::member
