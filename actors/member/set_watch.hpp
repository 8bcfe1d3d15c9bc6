// Braid, Apache-2.0.
//
// Remembers how long nodes and shards have been as they are, for the rules of replica_sets.hpp.
#pragma once

#include "actors/member/default_set.hpp"
#include "actors/member/replica_sets.hpp"

namespace braid::member {

class SetWatch {
 public:
  struct Seen {
    const Situation& situation;
    const cluster::Loans& loans;
    const std::vector<cluster::Borrower>& borrowers;
    const std::set<NodeId>& reached;  ///< and they follow the catalog
    const std::set<NodeId>& willing;
    bool are_keepers_settled = false;
    bool keeps_apart = false;
    std::uint32_t state_shards = 0;
  };
  SetOutlook judge(const Seen& seen, std::int64_t now_ms);

 private:
  void judge_shards(const Seen& seen, SetOutlook& outlook, std::int64_t now_ms);
  void judge_nodes(const Seen& seen, SetOutlook& outlook, std::int64_t now_ms);

  struct NodeTimes {
    std::int64_t fit_at_ms, unfit_at_ms;
  };
  struct ShardTimes {
    std::int64_t well_at_ms;  ///< when its borrower last had a majority, or got this loan
    LeaderEpoch loan{0};
  };
  std::map<NodeId, NodeTimes> nodes_;
  std::map<NodeId, std::int64_t> distrusted_until_ms_;
  std::vector<ShardTimes> shards_;
};

}  // namespace braid::member
