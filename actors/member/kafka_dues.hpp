// Braid, Apache-2.0.
//
// What a member owes the catalog so that Kafka's clients find their leaders: where its node listens, the loans, and its
// word as a borrower. Each is a command that is worked out from the facts as they are; or empty.
#pragma once

#include "actors/member/balancer.hpp"
#include "actors/member/member.hpp"
#include "actors/member/set_watch.hpp"
#include "cluster/leases/incarnations.hpp"

namespace braid::member {

class KafkaDues {
 public:
  /// It is a part of the member, and so is all that it refers to.
  struct Sources {
    Loop& loop;
    const MemberOptions& options;
    const Settings& in_force;
    const cluster::ReplicaStatus& status;
    const CatalogState& state;
    const cluster::Facts& facts;
    const std::optional<cluster::DataNode>& noted;
    const leases::Incarnations& incarnations;
    std::function<bool()> is_interest_in_force;
    std::function<std::optional<cluster::LaneStatus>()> lanes;
    std::function<Situation()> situation;
  };
  explicit KafkaDues(Sources sources) : member_(std::move(sources)) {}

  /// As the facts have them, which each round would parse.
  struct Known {
    std::vector<cluster::KafkaEndpoints> brokers;
    std::optional<cluster::KafkaEndpoints> served;
    std::shared_ptr<const cluster::Loans> loans = std::make_shared<const cluster::Loans>();
    std::vector<cluster::Borrower> borrowers;
    std::optional<cluster::Followers> of_loans;
    std::set<NodeId> with_copies;
    bool has_loans = false;
  };
  const Known& known() const { return known_; }
  void follow_facts();

  /// Nothing: the node that listened there ends.
  void note_endpoints(std::optional<cluster::KafkaEndpoints> endpoints);
  /// The node has given up the shards, which the others are to know.
  void note_stepped_down();
  void note_failed_disk();
  void note_stopping() { is_stopping_ = true; }
  /// Whenever the member looks, also while it can propose nothing.
  void look();

  /// Tells the loops which pinned shards are sure to stay at home.
  void confirm_pins();
  /// Adds where Kafka's clients find the nodes, and where the shards are.
  void complete(cluster::MemberStatus& status) const;
  /// Adds what the nodes have said.
  void complete(Situation& now) const;
  Bytes owed_endpoints() const;
  Bytes owed_for_loans();

 private:
  NodeId own_node() const { return member_.options.place.node; }
  bool is_noted_for_data() const { return member_.noted && member_.noted->replica == member_.status.replica; }
  bool serves() const { return endpoints_ && endpoints_->epoch.value != 0; }
  Bytes owed_loans();
  /// It takes every node that is willing for fit, and waits for nothing.
  cluster::MovePlan plan(const cluster::Wishes& wishes) const;
  std::set<NodeId> find_willing() const;
  /// Whether a change of the loans that lends a shard may still be committed.
  bool is_lending() const { return lent_at_ == std::pair(known_.loans->generation, known_.loans->changes); }
  /// As the catalog says of the data node.
  bool is_served() const;
  bool is_cut_off_from_keepers() const;
  Bytes owed_word_as_borrower() const;

  const Sources member_;
  Known known_;
  std::optional<cluster::KafkaEndpoints> endpoints_;
  Lender lender_;
  SetWatch set_watch_;
  /// The generation and the changes of the loans to which that was proposed last.
  std::optional<std::pair<std::uint64_t, std::uint64_t>> lent_at_;
  std::int64_t loans_changed_ms_ = INT64_MIN / 2;
  cluster::MovePlan moves_ = cluster::make_move_plan(), moves_after_rebalance_ = moves_;
  bool are_plans_stale_ = false;
  std::int64_t plan_at_ms_ = INT64_MIN;
  bool is_stopping_ = false;
  std::int64_t disk_trusted_from_ms_ = INT64_MIN;
};

}  // namespace braid::member
