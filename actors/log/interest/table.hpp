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
  LeaderEpoch epoch{0};  ///< For a shard, the epoch in which the node has to serve it. Otherwise it is 0.
  friend bool operator==(const Destination&, const Destination&) = default;
};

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
  Destination destination_of(Owner owner) const { return destinations_.at(owner); }
  /// Whether an owner that has any interest is still there.
  bool leads_to(Destination destination) const;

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
};

class Table {
 public:
  static constexpr std::size_t kMostShapes = 32;

  /// `earlier` have joined before this node, so they may have confirmed subscriptions without waiting for it.
  Table(std::uint64_t seed, std::set<leases::Incarnation> earlier) : seed_(seed), awaited_(std::move(earlier)) {}

  /// Returns whether the piece is applied, now or before, and is to be confirmed.
  [[nodiscard]] bool apply(NodeId from, const Piece& piece);
  /// Drops the interest of the incarnations that are over. The shards that they have served keep theirs.
  void follow(const leases::Incarnations& incarnations);
  /// As the catalog has them. Without any, every shard whose table is missing may be interested in everything.
  void set_summaries(std::optional<StoredSummaries> summaries);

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
    bool is_complete = false;
  };

  Known& known(Owner owner);
  /// Returns null if another node has announced this owner in a later epoch.
  Known* find_announced(Owner owner, NodeId from, OwnedShards shards);
  void begin(NodeId from, OwnedShards shards);
  void complete(NodeId from, OwnedShards shards);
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
  std::optional<StoredSummaries> summaries_;
  bool has_changed_ = true;
};

}  // namespace braid::interest
