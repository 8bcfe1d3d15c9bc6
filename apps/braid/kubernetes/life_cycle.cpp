// Braid, Apache-2.0.
#include "apps/braid/kubernetes/life_cycle.hpp"

#include <algorithm>
#include <optional>

namespace braid::cli::kubernetes {
namespace {

using Action = Step::Action;

/// The smallest number of replicas that `cluster.replicas` allows.
constexpr int kFewestReplicas = 3;

bool is_running(const PodState& pod) {
  return pod.exists && !pod.is_terminating;
}

/// The pod's own answer counts, because the others notice a restart only after a second or two.
bool is_in_sync(const NodeState& node) {
  return is_running(node.pod) && node.pod.is_ready && node.pod.is_in_sync && node.member.is_up &&
         node.member.shards != "behind" && node.member.shards != "unknown";
}

class Decision {
 public:
  explicit Decision(const ClusterState& state) : state_(state), size_(required_size(state)) {}

  Step take() const {
    for (const auto rule :
         {&Decision::recreate, &Decision::restart_dead_pod, &Decision::finish_removal, &Decision::replace_lost_volume,
          &Decision::restart_unhealthy_pod, &Decision::await_sync, &Decision::scale_down, &Decision::roll})
      if (auto step = (this->*rule)()) return std::move(*step);
    return {Action::none, 0, "", ""};
  }

 private:
  const NodeState& node(int id) const { return state_.nodes.at(static_cast<std::size_t>(id)); }

  /// Returns the highest id below `end` whose node satisfies the condition.
  template <class Condition>
  std::optional<int> find(int end, Condition condition) const {
    for (int id = end - 1; id >= 0; --id)
      if (condition(node(id))) return id;
    return std::nullopt;
  }

  static Step step(Action action, int id, const char* reason, const std::string& what) {
    return {action, id, reason, "node " + std::to_string(id) + ' ' + what};
  }

  std::optional<Step> recreate() const {
    const auto is_old = [](const NodeState& each) { return is_running(each.pod) && each.pod.has_old_image; };
    if (!state_.recreates || !find(size_, is_old)) return std::nullopt;
    return Step{Action::delete_pods_of_old_image, 0, "Rolling", "all nodes are stopped for the new image"};
  }

  /// A pod that does not run may be waiting for this very change, and restarting it takes nothing from the cluster.
  std::optional<Step> restart_dead_pod() const {
    const auto id = find(size_, [](const NodeState& each) {
      return is_running(each.pod) && each.pod.is_outdated && !each.pod.is_ready && !each.pod.answers &&
             !each.claim.is_leaving;
    });
    if (!id) return std::nullopt;
    return step(Action::delete_pod, *id, "Rolling", "is down, and is restarted first");
  }

  /// The spec may have grown again while a node was leaving. A node that was removed can return only empty.
  std::optional<Step> finish_removal() const {
    const auto id = find(state_.replicas,
                         [](const NodeState& each) { return each.claim.is_leaving && !each.claim.is_terminating; });
    if (!id || !state_.has_majority) return std::nullopt;
    if (node(*id).member.exists) return step(Action::cancel_leaving, *id, "ScalingUp", "stays in the cluster");
    return step(Action::delete_claim, *id, "ScalingUp", "was removed, and joins again with an empty volume");
  }

  std::optional<Step> replace_lost_volume() const {
    for (int id = 0; id < state_.replicas; ++id) {
      const auto& [pod, claim, member] = node(id);
      const bool holds_deleted_claim = claim.is_terminating && is_running(pod) && pod.is_scheduled;
      if (!holds_deleted_claim && !(claim.is_lost && !claim.is_terminating)) continue;
      if (!can_do_without(id))
        return step(Action::none, id, "VolumeLost", "has lost its volume, but the other nodes are not in sync");
      return step(claim.is_terminating ? Action::delete_pod : Action::delete_claim, id, "VolumeLost",
                  "has lost its volume, and is replaced");
    }
    return std::nullopt;
  }

  /// A node that still answers may have the last copy of something, so it goes only if all others are in sync.
  bool can_do_without(int id) const {
    const NodeState& lost = node(id);
    return state_.has_majority && !find(state_.replicas, [&](const NodeState& each) {
             const bool has_lost_volume = each.claim.is_lost || each.claim.is_terminating;
             const bool is_down = !each.pod.answers && !lost.pod.answers;
             return &each != &lost && !is_in_sync(each) && !(has_lost_volume && is_down);
           });
  }

  /// Such a pod may still vote, so it is restarted only while all the others run.
  std::optional<Step> restart_unhealthy_pod() const {
    const auto id = find(size_, [](const NodeState& each) {
      return each.pod.is_outdated && !each.pod.is_ready && each.pod.is_settled && !each.pod.is_in_sync &&
             !each.claim.is_leaving;
    });
    const auto is_down = [](const NodeState& each) {
      return !each.claim.is_leaving && !(is_running(each.pod) && each.pod.answers);
    };
    if (!id || find(size_, is_down)) return std::nullopt;
    return step(Action::delete_pod, *id, "Rolling", "is unhealthy, and is restarted first");
  }

  std::optional<Step> await_sync() const {
    if (!state_.has_majority) return Step{Action::none, 0, "NoQuorum", "no node reports a majority"};
    const auto id = find(state_.replicas, [](const NodeState& each) { return !is_in_sync(each); });
    if (!id) return std::nullopt;
    if (!node(*id).member.exists) return step(Action::none, *id, "ScalingUp", "has not joined yet");
    const bool is_rolling = find(size_, [](const NodeState& each) { return each.pod.is_outdated; }).has_value();
    return step(Action::none, *id, is_rolling ? "Rolling" : "NotInSync", "is not in sync");
  }

  std::optional<Step> scale_down() const {
    if (size_ == state_.replicas) return std::nullopt;
    const int id = size_ - 1;
    const auto& [pod, claim, member] = node(id);
    if (claim.exists && !claim.is_leaving) return step(Action::mark_leaving, id, "ScalingDown", "is leaving");
    if (!member.exists) return step(Action::delete_claim, id, "ScalingDown", "has left, and its volume is deleted");
    if (member.drain == "no") return step(Action::drain, id, "ScalingDown", "is being drained");
    // A node that is down cannot finish its drain. It may go once the others have all replicas.
    const auto copies = std::ranges::count_if(state_.nodes, [](const NodeState& each) {
      return each.member.is_up && (each.member.shards == "leader" || each.member.shards == "in sync");
    });
    if (member.drain == "done" || (!member.is_up && !pod.answers && copies >= kFewestReplicas))
      return step(Action::remove_node, id, "ScalingDown", "is being removed");
    return step(Action::none, id, "ScalingDown", "is being drained");
  }

  /// The leader of shard 0 goes last, so that the cluster's services move only once.
  std::optional<Step> roll() const {
    auto id = find(size_, [](const NodeState& each) { return each.pod.is_outdated && each.member.shards != "leader"; });
    if (!id) id = find(size_, [](const NodeState& each) { return each.pod.is_outdated; });
    if (!id) return std::nullopt;
    if (const auto recent = find(size_, [](const NodeState& each) { return !each.pod.is_settled; }))
      return step(Action::none, *recent, "Rolling", "has not been ready for minReadySeconds yet");
    return step(Action::evict_pod, *id, "Rolling", "is being restarted");
  }

  const ClusterState& state_;
  const int size_;
};

}  // namespace

int required_size(const ClusterState& state) {
  int size = state.has_majority ? state.replicas : std::max(state.replicas, state.current_size);
  for (std::size_t id = 0; id < state.nodes.size(); ++id)
    if (const NodeState& node = state.nodes[id];
        node.member.exists || (node.claim.exists && !node.claim.is_terminating))
      size = std::max(size, static_cast<int>(id) + 1);
  return size;
}

Step next_step(const ClusterState& state) {
  return Decision(state).take();
}

}  // namespace braid::cli::kubernetes
