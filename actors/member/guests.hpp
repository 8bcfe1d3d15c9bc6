// Braid, Apache-2.0.
//
// Which node is the guest of which shard (cluster/shards/loans.hpp): how nodes beyond the keepers get their share of
// what is lent. To move a guest costs a copy, so these rules move as few as they can, and forgive a short absence.
#pragma once

#include "cluster/shards/loans.hpp"

namespace braid::member {

/// Fibonacci hashing. Any stretch of this order has its part of any neighbours, and so of each topic and each loop.
inline std::uint32_t place_in_line(ShardId shard) {
  return shard.value * 0x9E37'79B9u;
}

struct Welcome {
  std::size_t keepers = 0;
  std::set<NodeId> may_stay{};  ///< with the copies that they have
  std::set<NodeId> may_lead{};  ///< of these: they are fit now, and may be given more
  cluster::Guests in_sync{};
  /// Shards that are not the cluster's to share out: an operator has named their replicas, or they stay at home.
  std::map<ShardId, std::optional<NodeId>> fixed{};
};

/// Without `may_move` guests only go that may not stay.
cluster::Guests next_guests(const cluster::Loans& loans, const Welcome& welcome, bool may_move);

/// For a guest that goes of its own accord; the same while it has borrowed any.
cluster::Loans without_guest(cluster::Loans loans, NodeId guest);

/// As each shard's leader has said.
cluster::Guests guests_in_sync(const cluster::Loans& loans, const std::vector<cluster::Borrower>& borrowers,
                               NodeId data_node);

/// Remembers how guests have fared.
class GuestBook {
 public:
  /// A guest's copy that has been of no use for so long is not worth its upkeep.
  static constexpr std::int64_t kDismissedAfterMs = 3'600'000;

  /// `possible` may be guests by their roles and the operators' word; `fit` of these could borrow now.
  Welcome judge(const cluster::Loans& loans, cluster::Guests in_sync, const std::set<NodeId>& possible,
                const std::set<NodeId>& fit, std::int64_t now_ms);

 private:
  struct Page {
    std::int64_t fit_at_ms, trusted_from_ms = INT64_MIN;
  };
  struct Use {
    std::int64_t lent_at_ms;
    std::int64_t well_at_ms;  ///< when it last led the shard, or did not have to
  };
  std::map<NodeId, Page> pages_;
  std::map<ShardId, Use> uses_;
};

}  // namespace braid::member
