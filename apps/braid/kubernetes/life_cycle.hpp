// Braid, Apache-2.0.
//
// The operator's decisions about a cluster, as pure functions of what it observes. It takes one step in each pass, and
// remembers nothing between passes, so it can be killed at any moment. The one intention that must outlive it, that a
// node is leaving, is written to the node's volume claim before the node is touched.
#pragma once

#include <string>
#include <vector>

namespace braid::cli::kubernetes {

struct PodState {
  bool exists = false, is_terminating = false, is_scheduled = false;
  bool is_ready = false;    ///< The kubelet's verdict, which is some seconds old.
  bool is_settled = false;  ///< That verdict has not changed for `minReadySeconds`.
  bool answers = false;     ///< Its admin port has just answered, with any status.
  bool is_in_sync = false;  ///< Its `/readyz?in_sync` has just succeeded.
  bool is_outdated = false, has_old_image = false;
};

struct ClaimState {
  bool exists = false, is_terminating = false;
  bool is_lost = false;     ///< Its volume no longer exists.
  bool is_leaving = false;  ///< The operator has begun to remove the node.
};

/// A node as the cluster's status shows it.
struct MemberState {
  bool exists = false, is_up = false;
  std::string drain = "no";     ///< no, under way or done
  std::string shards = "none";  ///< leader, in sync, behind, share, none or unknown
};

struct NodeState {
  PodState pod;
  ClaimState claim;
  MemberState member;
};

struct ClusterState {
  int replicas = 0;              ///< As the spec wants it.
  int current_size = 0;          ///< As the StatefulSet has it.
  bool recreates = false;        ///< A new image stops all pods at once.
  bool has_majority = false;     ///< Without a majority, nothing is known about the members.
  std::vector<NodeState> nodes;  ///< By ordinal, which is the node's id. There are at least `replicas`.
};

struct Step {
  enum class Action {
    none,
    mark_leaving,
    cancel_leaving,
    drain,
    remove_node,
    delete_claim,
    delete_pod,
    evict_pod,
    delete_pods_of_old_image
  };

  Action action;
  int node;
  std::string reason, message;  ///< For the `Ready` condition. The reason is empty if all is as wanted.
};

/// Returns the number of pods that must exist. A node keeps its pod for as long as it is a member or has a volume.
int required_size(const ClusterState& state);
Step next_step(const ClusterState& state);

}  // namespace braid::cli::kubernetes
