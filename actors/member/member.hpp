// Braid, Apache-2.0.
//
// A node as one of a cluster: the actor that hosts its replica of the catalog, puts there what the node owes it, and
// says what the node is to do. It lives on a loop without clients, from before the node's start to after its end.
#pragma once

#include "actors/member/first_commands.hpp"
#include "actors/member/node_network.hpp"
#include "cluster/member_link.hpp"

namespace braid::member {

/// What a node is started from; `link` has every change behind `contents`.
struct Handover {
  cluster::Duty duty = cluster::Duty::waiting;
  std::shared_ptr<cluster::MemberLink> link{};
  CatalogContents contents{};
};

/// What the cluster's services are started from. The directories of the node at `link` have `contents` already.
struct ServiceStart {
  std::shared_ptr<cluster::MemberLink> link{};
  CatalogContents contents{};
  cluster::Tenure tenure{};  ///< They start only if this tenure of shard 0 goes on, and end with it.
  std::optional<NodeId> former_host{};
};

/// Callbacks run on the member's loop.
struct MemberOptions {
  cluster::ReplicaOptions place;
  /// Of the node that runs now: it waits, or it has been alone.
  cluster::Duty duty;
  std::shared_ptr<cluster::MemberLink> link;
  std::optional<Administrator> reset;  ///< whom `braid user reset` has asked for

  /// The node that runs is to end, and one to start from this.
  std::function<void(Handover)> hand_over;
  std::function<void(ServiceStart)> start_services;
  std::function<void(const Administrator&)> made_administrator;
  /// It is no member and will be none: removed, refused, or broken.
  std::function<void(const std::string& why)> ended;
  /// `MemberStatus::awaited` has become empty.
  std::function<void()> waits_no_more = [] {};
  LeaderEpoch alone_epoch{0};  ///< A node that has been alone leads all shards in this epoch.

  cluster::Setup setup{};
};

/// `settings` and `network` outlive the loop's turning.
void spawn_member(Loop& loop, const Settings& settings, MemberNetwork& network, MemberOptions options);

}  // namespace braid::member
