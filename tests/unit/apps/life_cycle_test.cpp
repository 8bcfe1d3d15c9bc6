// Braid, Apache-2.0.
#include "apps/braid/kubernetes/life_cycle.hpp"

#include <catch2/catch.hpp>

namespace braid::cli::kubernetes {
namespace {

using Action = Step::Action;

/// Node 2 is the data node, and nodes beyond the third have no replica.
ClusterState healthy_cluster(int size) {
  ClusterState state{size, size, false, true, {}};
  for (int id = 0; id < size; ++id) {
    NodeState& node = state.nodes.emplace_back();
    node.pod = {true, false, true, true, true, true, true};
    node.claim.exists = true;
    node.member = {true, true, "no", id == 2 ? "leader" : id < 2 ? "in sync" : "none"};
  }
  return state;
}

ClusterState outdated_cluster() {
  ClusterState state = healthy_cluster(3);
  for (NodeState& node : state.nodes) node.pod.is_outdated = true;
  return state;
}

void crash(NodeState& node) {
  node.pod.is_ready = node.pod.answers = node.pod.is_in_sync = node.member.is_up = false;
}

bool takes(const ClusterState& state, Action action, int node) {
  const Step step = next_step(state);
  return step.action == action && step.node == node;
}

bool waits(const ClusterState& state) {
  const Step step = next_step(state);
  return step.action == Action::none && !step.reason.empty();
}

TEST_CASE("The operator leaves a healthy cluster alone") {
  CHECK(next_step(healthy_cluster(5)).action == Action::none);
  CHECK(next_step(healthy_cluster(5)).reason.empty());
}

TEST_CASE("The operator restarts the leader of shard 0 last") {
  ClusterState state = outdated_cluster();
  for (const int id : {1, 0, 2}) {
    CHECK(takes(state, Action::evict_pod, id));
    state.nodes[static_cast<std::size_t>(id)].pod.is_outdated = false;
  }
}

TEST_CASE("The operator restarts no healthy pod unless all are in sync") {
  ClusterState state = outdated_cluster();
  NodeState& restarted = state.nodes[1];
  restarted.pod.is_outdated = false;
  SECTION("the pod itself denies it") {
    restarted.pod.is_in_sync = false;
  }
  SECTION("the cluster denies it") {
    restarted.member.shards = "behind";
  }
  SECTION("a pod is stopping") {
    restarted.pod.is_terminating = true;
  }
  SECTION("a pod has only just become ready") {
    restarted.pod.is_settled = false;
  }
  SECTION("there is no majority") {
    state.has_majority = false;
  }
  CHECK(waits(state));
}

TEST_CASE("The operator restarts an unhealthy pod first, even without a majority") {
  ClusterState state = outdated_cluster();
  crash(state.nodes[0]);
  state.has_majority = false;
  CHECK(takes(state, Action::delete_pod, 0));
  state.nodes[0].pod.answers = true;
  CHECK(takes(state, Action::delete_pod, 0));
  // The new template does not start, so it must not reach a pod that still runs.
  crash(state.nodes[1]);
  state.nodes[1].pod.is_outdated = false;
  CHECK(waits(state));
}

TEST_CASE("The operator keeps a node's pod until the node is drained and removed") {
  ClusterState state = healthy_cluster(4);
  state.replicas = 3;
  NodeState& last = state.nodes[3];
  CHECK(takes(state, Action::mark_leaving, 3));
  last.claim.is_leaving = true;
  CHECK(takes(state, Action::drain, 3));
  last.member.drain = "under way";
  CHECK(waits(state));
  last.member.drain = "done";
  CHECK(takes(state, Action::remove_node, 3));
  last.member = {};
  CHECK(required_size(state) == 4);
  CHECK(takes(state, Action::delete_claim, 3));
  last.claim.is_terminating = true;
  CHECK(required_size(state) == 3);
}

TEST_CASE("The operator does not take a node for removed while the members are unknown") {
  ClusterState state = healthy_cluster(4);
  state.replicas = 3;
  state.has_majority = false;
  for (NodeState& node : state.nodes) node.member = {};
  state.nodes[3].claim.is_leaving = true;
  CHECK(waits(state));
  state.replicas = 4;
  CHECK(waits(state));
}

TEST_CASE("The operator undoes or completes a removal when the spec grows again") {
  ClusterState state = healthy_cluster(4);
  state.nodes[3].claim.is_leaving = true;
  CHECK(takes(state, Action::cancel_leaving, 3));
  crash(state.nodes[3]);
  state.nodes[3].member = {};
  CHECK(takes(state, Action::delete_claim, 3));
  state.nodes[3].claim.is_terminating = true;
  CHECK(takes(state, Action::delete_pod, 3));
}

TEST_CASE("The operator gives up a lost volume only while the other nodes have the data") {
  ClusterState state = healthy_cluster(3);
  crash(state.nodes[0]);
  state.nodes[0].claim.is_lost = true;
  CHECK(takes(state, Action::delete_claim, 0));
  state.nodes[1].member.shards = "behind";
  CHECK(waits(state));
}

}  // namespace
}  // namespace braid::cli::kubernetes
