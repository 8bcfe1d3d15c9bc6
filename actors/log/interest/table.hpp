// Braid, Apache-2.0.
//
// A node's table of all owners' interest. One thread applies the changes, and publishes snapshots for all loops.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string_view>
#include <vector>

#include "actors/log/interest/owner_set.hpp"
#include "actors/log/interest/piece.hpp"
#include "actors/log/interest/summary.hpp"
#include "cluster/leases/incarnations.hpp"

namespace braid::interest {

/// Where an owner's messages go: to the node that has announced its interest.
struct Destination {
  NodeId node;
  LeaderEpoch epoch{0};  ///< For a shard, these two are as in ShardLoad. Otherwise they are 0.
  std::uint64_t life = 0;

  std::pair<LeaderEpoch, std::uint64_t> rank() const { return {epoch, life}; }
  friend bool operator==(const Destination&, const Destination&) = default;
};

/// Who has each shard, as the nodes themselves have announced it last.
struct ShardLeaders {
  std::vector<std::optional<Destination>> loaded, opened;  ///< By shard, as in Piece.
};

/// A shard announces this filter while it has members of shared subscriptions. No topic name matches it.
inline constexpr std::string_view kMembersFilter = "$share";

struct Interested {
  std::vector<Owner> owners;  ///< They ascend, without repetitions.
  bool must_wait = false;     ///< An owner whose table is missing may be interested too.
};

class Snapshot {
 public:
  Interested find(std::string_view name) const;
  /// Who may want any name with this first level. It spares a topic without subscribers the reading of its records.
  Interested find_first_level(std::string_view level) const;
  /// Who may want any name at all.
  Interested find_any() const;
  /// Which shards may have members of shared subscriptions.
  Interested find_members() const;
  Destination destination_of(Owner owner) const { return destinations_.at(owner); }
  /// Whether the owner still has any interest, and is still there.
  bool leads_to(Owner owner, const Destination& destination) const;
  /// It is the same object for as long as no leader changes.
  const std::shared_ptr<const ShardLeaders>& leaders() const { return leaders_; }

  std::size_t shape_count() const { return shapes_.size(); }
  std::size_t memory_bytes() const { return entries_.memory_bytes(); }

 private:
  friend class Table;

  Interested conclude(const std::vector<OwnerSlot>& slots, std::string_view first_level) const;

  std::uint64_t seed_ = 0;
  OwnerSet entries_;
  std::vector<Shape> shapes_;
  std::vector<Owner> owners_;                  ///< By slot.
  std::map<Owner, Destination> destinations_;  ///< Of the owners that have any interest.
  std::vector<Owner> incomplete_;              ///< Their tables are arriving, so they get everything.
  Summary missing_;                            ///< Of all owners whose tables have not begun to arrive.
  bool may_miss_members_ = false;
  std::shared_ptr<const ShardLeaders> leaders_;
};

class Table {
 public:
  static constexpr std::size_t kMostShapes = 32;

  /// `earlier` have joined before this node, so they may have confirmed subscriptions without waiting for it.
  /// The owners that are shards are the state shards, and the common shard after them (README.md).
  Table(std::uint64_t seed, std::set<leases::Incarnation> earlier, std::uint32_t state_shards);

  /// Returns whether the piece is applied, now or before, and is to be confirmed.
  [[nodiscard]] bool apply(NodeId from, const Piece& piece);
  /// Drops the interest of the incarnations that are over. The shards that they have served keep theirs.
  void follow(const leases::Incarnations& incarnations);
  void set_summaries(StoredSummaries summaries);

  bool has_changed() const { return has_changed_; }
  std::size_t filter_count() const { return filter_count_; }
  std::shared_ptr<const Snapshot> publish();

 private:
  struct Known {
    OwnerSlot slot = 0;
    std::optional<Destination> destination = {};
    bool is_complete = false;
    std::map<Shape, std::size_t> shapes = {};  ///< The number of its entries with each.
  };
  struct Stream {
    std::uint64_t incarnation = 0, stream = 0, next_number = 0;
  };

  Known& known(Owner owner);
  bool is_sound(const Piece& piece) const;
  /// Returns null if another node has announced this owner since.
  Known* find_announced(Owner owner, NodeId from);
  void take_shards(NodeId from, const Piece& piece, std::vector<Known*>& replaced);
  void add(Known& owner, const FilterKey& key);
  void remove(Known& owner, const FilterKey& key);
  void clear(const std::vector<Known*>& owners);
  void uncount(Known& owner, Shape shape, std::size_t entries);

  const std::uint64_t seed_;
  OwnerSet entries_;
  std::map<Shape, std::size_t> shapes_;
  std::size_t limited_shapes_ = 0, filter_count_ = 0;
  std::map<Owner, Known> owners_;
  std::map<NodeId, Stream> streams_;
  leases::Incarnations incarnations_;
  std::set<leases::Incarnation> awaited_;
  StoredSummaries summaries_;
  std::shared_ptr<const ShardLeaders> leaders_;
  bool has_changed_ = true;
};

}  // namespace braid::interest
