// Braid, Apache-2.0.
//
// The interest that one node owns, and how far each node has heard of it (piece.hpp). All changes that come while a
// piece is on its way share the next one, so the number of messages does not grow with the number of subscriptions.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <vector>

#include "actors/log/interest/piece.hpp"
#include "actors/log/interest/summary.hpp"
#include "cluster/leases/incarnations.hpp"

namespace braid::interest {

class OwnInterest {
 public:
  static constexpr std::size_t kFiltersOfPiece = 4096;
  static constexpr std::int64_t kResendMs = 200;

  /// These count subscriptions. Only the first and the last one of a filter change anything.
  void add(const OwnedFilter& filter);
  void remove(const OwnedFilter& filter);
  void note_loaded(const ShardLoad& load);
  /// All subscriptions of this shard's sessions have been added. Until then no other node is told of any.
  void open(const ShardLoad& load);
  /// The other nodes keep the shard's interest until its next leader replaces it.
  void give_up(ShardId shard);
  /// The node has a new incarnation, so all streams restart.
  void restart_streams();

  /// It grows with every change that others have to know of before a subscription is confirmed.
  std::uint64_t version() const { return version_; }
  const std::map<ShardId, ShardLoad>& open_shards() const { return open_; }
  bool has_clean_sessions() const {
    return !filters_.empty() && filters_.rbegin()->first.owner.kind == Owner::Kind::node;
  }
  std::size_t filter_count() const { return filters_.size(); }
  Summary summary_of(ShardId shard) const;

  /// Returns the pieces that are due: new ones, and those that have not been confirmed in time.
  std::vector<std::pair<NodeId, Piece>> take_due(leases::Incarnation own, const std::vector<leases::Incarnation>& all,
                                                 std::int64_t now_ms);
  /// Returns the version that the node has now, if that is news.
  std::optional<std::uint64_t> confirm(NodeId from, const PieceId& id);

 private:
  struct Stream {
    PieceId next;
    std::set<ShardId> unsent_loads = {}, unsent_openings = {};
    /// The owners whose whole interest has not been sent yet, each with the last filter that was.
    std::map<Owner, std::optional<FilterKey>> unfinished = {};
    std::map<OwnedFilter, bool> unsent = {};  ///< True adds the filter, and false removes it.
    std::optional<Piece> unconfirmed = {};
    std::uint64_t sent_version = 0;
    std::int64_t resend_at_ms = 0;
    unsigned resends = 0;
  };

  void begin(Stream& stream, NodeId own);
  static void forget_unsent(Stream& stream, ShardId shard);
  void note_change(const OwnedFilter& filter, bool is_added);
  Piece make_piece(Stream& stream);

  std::map<OwnedFilter, std::uint32_t> filters_;
  std::map<ShardId, std::map<std::uint64_t, std::uint32_t>> first_levels_;
  std::map<ShardId, ShardLoad> loaded_, open_;
  std::uint64_t version_ = 1, last_stream_ = 0;
  std::map<leases::Incarnation, Stream> streams_;
};

}  // namespace braid::interest
