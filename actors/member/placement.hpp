// Braid, Apache-2.0.
//
// Runs the balancer (balancer.hpp). The catalog's leader proposes its results, so a shard gets a new leader whichever
// node has failed. Every node works out the plan that it shows to operators.
#pragma once

#include "actors/member/balancer.hpp"
#include "actors/member/placement_facts.hpp"
#include "actors/member/set_watch.hpp"
#include "cluster/leases/incarnations.hpp"
#include "config/settings.hpp"

namespace braid::member {

class Placement {
 public:
  /// All of these are parts of the member, as the placement is.
  struct Sources {
    const Settings& settings;
    const CatalogState& state;
    const PlacementFacts& facts;
    const leases::Incarnations& incarnations;
  };
  explicit Placement(Sources sources) : member_(sources) {}

  /// What else the member knows at one moment.
  struct Input {
    const Situation& situation;
    std::int64_t now_ms = 0;
    bool keeps_apart = false;  ///< See MemberStatus.
    bool is_stopping = false;  ///< This node is, which its report may not say yet.
  };

  /// Call it for each change of the catalog. The broker's own topics tell what kind each shard is of.
  void follow_topics(const CatalogChange& change);
  /// Call it after each change of the facts.
  void follow_facts(std::int64_t now_ms);
  /// Only the catalog's leader calls this. It returns nothing if the assignments are to stay as they are.
  std::optional<cluster::Loans> next_assignments(const Input& input);
  /// The node does not lead the catalog, so what it has observed will be out of date when it does.
  void forget_observations();

  Candidates find_candidates(const Input& input) const;

  struct Plans {
    cluster::MovePlan moves = cluster::make_move_plan(), moves_after_rebalance = moves;
  };
  bool is_plan_due(std::int64_t now_ms) const { return is_plan_stale_ && !is_planning_ && now_ms >= plan_at_ms_; }
  /// Returns work for another thread, because a plan takes tens of milliseconds and the member's loop renews leases.
  std::function<Plans()> begin_plans(const Input& input);
  void finish_plans(Plans plans, std::int64_t now_ms);
  void add_plan_to(cluster::MemberStatus& status) const;

 private:
  bool gathers(const std::set<NodeId>& voters) const;
  /// It takes every node that is willing for fit, and waits for nothing.
  std::function<cluster::MovePlan()> prepare_plan(const Input& input, const cluster::Wishes& wishes) const;

  const Sources member_;
  std::uint32_t state_shards_ = 0;
  std::set<ShardId> coordinators_;
  FitnessWatch fitness_watch_;
  SetWatch set_watch_;
  std::shared_ptr<const cluster::Loans> assignments_;
  std::int64_t assignments_changed_ms_ = INT64_MIN / 2;
  Plans plans_;
  bool is_plan_stale_ = false, is_planning_ = false;
  std::int64_t plan_at_ms_ = INT64_MIN;
};

}  // namespace braid::member
