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

/// Callbacks run on the member's loop.
struct MemberOptions {
  cluster::ReplicaOptions place;
  /// Of the node that runs now: it waits, or it has been alone.
  cluster::Duty duty;
  std::shared_ptr<cluster::MemberLink> link;
  std::optional<Administrator> reset;  ///< whom `braid user reset` has asked for

  /// The data node is to drain the shards for a planned move, and then to call `name_successor`.
  std::function<void()> drain;
  /// The node at that link is to end its shard services. It keeps its connections, and follows the next leader.
  std::function<void(std::shared_ptr<cluster::MemberLink>)> step_down;
  /// The node that runs is to end, and one to start from this.
  std::function<void(Handover)> hand_over;
  /// The node at that link leads the shards that are at home, and is to be the data node. Its directories have
  /// `contents` already.
  std::function<void(Handover)> promote;
  std::function<void(const Administrator&)> made_administrator;
  /// It is no member and will be none: removed, refused, or broken.
  std::function<void(const std::string& why)> ended;
  /// It was to be promoted, and goes on as it is.
  std::function<void()> passed_over = [] {};

  cluster::Setup setup{};
};

/// `settings` and `network` outlive the loop's turning.
void spawn_member(Loop& loop, const Settings& settings, MemberNetwork& network, MemberOptions options);

}  // namespace braid::member
