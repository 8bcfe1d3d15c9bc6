// Braid, Apache-2.0.
//
// Who is fit to lead shards, as an input of the balancer (balancer.hpp). As with the appointment, no rule here is about
// keeping what was acknowledged: that is each shard's Raft's affair, whoever borrows it.
#pragma once

#include <map>

#include "actors/member/appointment.hpp"
#include "actors/member/replica_sets.hpp"
#include "cluster/shards/pinned_shards.hpp"

namespace braid::member {

/// Who is fit to borrow.
struct Fitness {
  std::set<NodeId> may_keep{};            ///< keepers: what they have
  std::set<NodeId> may_get{};             ///< of these: they are in sync in all shards, so a move takes milliseconds
  bool is_settled = false;                ///< shards may move for the sake of balance alone
  std::map<ShardId, NodeId> preferred{};  ///< as operators have wished
  std::set<NodeId> reached{};             ///< of all nodes, those that follow the catalog too
  SetOutlook sets{};
  std::set<NodeId> just_back{};  ///< clients may not dial them yet, so they get nothing for balance alone
  std::uint32_t state_shards = 0;
  std::set<NodeId> voters{};  ///< The usual leaders are chosen among these, whether they are fit or not.
  bool may_even_out = true;   ///< The last batch of moves has had its time.
};

/// Takes out the recalls of shards that the data node has to catch up with first: they would serve nobody meanwhile.
void hold_back_recalls(cluster::PinnedShards::Wanted& wanted, const cluster::Loans& loans,
                       const std::vector<cluster::Borrower>& borrowers, const Fitness& fitness, NodeId data_node);

/// Those that say so, and have the data node's extensions and the ports that Kafka's clients know of it.
std::set<NodeId> willing_borrowers(const std::vector<cluster::Borrower>& borrowers,
                                   const std::vector<cluster::KafkaEndpoints>& brokers,
                                   const cluster::KafkaEndpoints& of_data_node, const cluster::Setup& setup);

/// Of all shards that are lent and not apart, as their borrowers have said; nothing if none has.
std::optional<cluster::Followers> followers_of_loans(const cluster::Loans& loans,
                                                     const std::vector<cluster::Borrower>& borrowers);

/// Remembers how long things have been as they are, so that a node that falters moves no shard back and forth.
class Lender {
 public:
  /// A node that has refused them: librdkafka's `reconnect.backoff.max.ms`.
  static constexpr std::int64_t kClientsDialWithinMs = 10'000;

  Fitness judge(const Situation& now, const std::set<NodeId>& willing, const cluster::Loans& loans, std::int64_t now_ms,
                std::int64_t just_back_for_ms = kClientsDialWithinMs);

 private:
  /// Of a node that has fallen behind while it borrowed. If leading is what its links or its disk are too slow for, it
  /// catches up as soon as it has lost its shards, and would get them back only to fall behind again.
  struct Pause {
    std::int64_t length_ms = 0, until_ms = 0;
  };
  void note_fall(NodeId node, std::int64_t now_ms);

  std::map<NodeId, Pause> pauses_;
  std::map<NodeId, std::int64_t> behind_since_ms_, away_at_ms_;
  /// Of the catalog: what all should have by now, and what they should have from `next_due_ms_` on.
  std::uint64_t due_index_ = 0, next_due_index_ = 0;
  std::int64_t next_due_ms_ = 0;
  std::set<NodeId> keeping_, fit_;  ///< `may_keep` and `may_get`, as they were last
  std::int64_t fit_since_ms_ = 0;
};

}  // namespace braid::member
