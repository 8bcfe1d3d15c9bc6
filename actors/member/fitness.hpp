// Braid, Apache-2.0.
//
// Which nodes are fit to lead shards, as an input of the balancer (balancer.hpp). The catalog's leader judges that by
// its own connections and by the nodes' reports. No rule here is needed to keep what was acknowledged: each shard's
// Raft group does that, whoever is chosen.
#pragma once

#include <map>

#include "actors/member/default_set.hpp"
#include "actors/member/replica_sets.hpp"

namespace braid::member {

struct Fitness {
  std::set<NodeId> may_keep{};            ///< These voters keep the shards that they lead.
  std::set<NodeId> may_get{};             ///< Those of them that are in sync, so that a move takes milliseconds.
  bool is_settled = false;                ///< Shards may move for the sake of balance alone.
  std::map<ShardId, NodeId> preferred{};  ///< Operators have asked for these leaders.
  std::set<NodeId> reached{};             ///< All nodes that are reachable and follow the catalog.
  SetOutlook sets{};
  std::set<NodeId> just_back{};  ///< Clients may not dial them yet, so they get nothing for balance alone.
  std::uint32_t state_shards = 0;
  std::set<NodeId> voters{};  ///< The usual leaders are chosen among these, whether they are fit or not.
  bool may_even_out = true;   ///< The last batch of moves has had its time.
  bool gathers = false;       ///< All shards follow the leader of shard 0.
  /// That leader keeps shard 0, though it may lag for a moment. A restart of the cluster's services costs more.
  bool keeps_service_shard = false;
  std::optional<NodeId> only_voter{};  ///< It leads all shards of the default set, fit or not.
  /// The voters that can lead if none is fit, the best first. Each has its flaws as a number: higher is worse.
  std::vector<std::pair<NodeId, unsigned>> last_resorts{};
  std::map<NodeId, LeaderEpoch> first_epochs{};  ///< See cluster::LaneOrder::first_epoch.
};

/// What the nodes have reported of themselves, as far as they are not fenced.
struct Candidates {
  std::set<NodeId> able{};     ///< These could lead.
  std::set<NodeId> willing{};  ///< These could do so well.
  std::set<NodeId> suspect{};  ///< These would be willing if their disks had not failed lately.
};

/// Returns the nodes that report that they are willing, and have the extensions and Kafka listeners of `model`. If a
/// voter has more listeners than that node, it is the model for those.
std::set<NodeId> find_willing_leaders(const std::vector<cluster::Borrower>& reports,
                                      const std::vector<cluster::KafkaEndpoints>& brokers,
                                      const std::set<NodeId>& voters, NodeId model);

/// Remembers how long things have been as they are, so that a node that falters moves no shard back and forth.
class FitnessWatch {
 public:
  /// After a node has refused them. This is librdkafka's `reconnect.backoff.max.ms`.
  static constexpr std::int64_t kClientsDialWithinMs = 10'000;

  Fitness judge(const Situation& now, const std::vector<cluster::Borrower>& reports, const Candidates& candidates,
                const cluster::Loans& loans, std::int64_t now_ms);

 private:
  /// Of a node that has fallen behind while it led shards. If leading is what its links or its disk are too slow for,
  /// it catches up as soon as it has lost its shards, and would get them back only to fall behind again.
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
  std::optional<std::int64_t> most_are_unable_since_ms_;
};

}  // namespace braid::member
