// Braid, Apache-2.0.
//
// Which shards a node needs at home (loans.hpp). Its loops claim them, and its member lends those that nobody has
// claimed; the two meet here, so that no shard is promised to a resident and to a borrower at once.
//
//   away --came_home--> home --offer--> spare --take--> released --left_home--> away
//                         ^---- claim ----'                 |
//                         '-- the catalog went on without --'
//
// Any thread may call. A loop claims a shard some times a second at most, never for a message.
#pragma once

#include <mutex>

#include "cluster/shards/loans.hpp"

namespace braid::cluster {

class ShardClaims {
 public:
  enum class Answer : std::uint8_t {
    at_home,  ///< and it stays until then
    awaited,
    newly_awaited,  ///< the member has to be told
  };
  /// Times are of the loops' clock.
  Answer claim(ShardId shard, std::int64_t until_ms);

  // For the shard's own loop, on the data node.

  /// Its residents have it, by the loan of that epoch.
  void came_home(ShardId shard, LeaderEpoch epoch, std::int64_t stays_until_ms);
  void left_home(ShardId shard);
  /// At home, and neither claimed nor offered.
  bool is_idle(ShardId shard, std::int64_t now_ms) const;
  /// If it is idle, it may be lent.
  void offer(ShardId shard, std::int64_t now_ms);

  /// Before its claim, if that is for a partition which is not vetted yet.
  void withhold(ShardId shard);
  /// The shards of all partitions with lower ids are claimed, if they have to be.
  void vet(PartitionId before);

  // For the member.

  struct Asked {
    std::vector<ShardId> recalled{};  ///< lent, and awaited
    std::vector<ShardId> released{};  ///< at home, and free to go
    /// One that was released is awaited. A loan of it may be on its way, which any other change of the loans voids.
    bool needs_change = false;
    PartitionId vetted{0};
    // Of shards that are kept apart, which are not among `recalled`.
    std::vector<ShardId> gathered{};  ///< awaited, and claimed lately
    std::vector<ShardId> withheld{};  ///< of these: not to be vetted further
    /// Not claimed for long. First the recall is to end, and a while later the withholding: a subscriber who has just
    /// counted on both has claimed the shard again by then.
    std::vector<ShardId> lapsed{};
  };
  /// What the next change of these loans is to do. With `lends` it releases what is spare.
  Asked take(const Loans& loans, bool lends, std::int64_t now_ms = INT64_MIN);

 private:
  enum class Place : std::uint8_t { away, home, spare, released };
  struct Claim {
    Place place = Place::away;
    bool is_awaited = false, is_withheld = false;
    LeaderEpoch epoch{0};
    std::uint64_t released_at_change = 0;
    std::int64_t until_ms = INT64_MIN, seen_recalled_at_ms = INT64_MIN;
  };
  Claim& of(ShardId shard);
  void take_apart(ShardId shard, const ReplicaSet& set, std::int64_t now_ms, Asked& asked);

  mutable std::mutex mutex_;
  std::vector<Claim> claims_;  ///< by shard
  PartitionId vetted_{0};
};

}  // namespace braid::cluster
