// Braid, Apache-2.0.
//
// A node's table of all owners' interest. One thread applies the changes, and publishes snapshots for all loops.
#pragma once

#include <map>

#include "actors/log/interest/filter_key.hpp"
#include "actors/log/interest/owner_set.hpp"
#include "actors/log/interest/summary.hpp"
#include "model/ids.hpp"

namespace braid::interest {

struct Owner {
  enum class Kind : std::uint8_t { shard, node };
  Kind kind = Kind::shard;
  std::uint32_t id = 0;
  friend auto operator<=>(const Owner&, const Owner&) = default;  // NOLINT(modernize-use-nullptr)
};

struct Version {
  std::uint64_t epoch = 0;  ///< A shard's leader epoch, or the number of a node's incarnation.
  std::uint64_t number = 0;
  friend auto operator<=>(const Version&, const Version&) = default;  // NOLINT(modernize-use-nullptr)
};

/// An owner's announcement.
struct Change {
  Owner owner;
  Version version;
  bool is_whole = false;  ///< It replaces all that the owner has announced.
  std::vector<FilterKey> added = {}, removed = {};
};

struct Interested {
  std::vector<Owner> owners;  ///< They ascend, without repetitions.
  bool must_wait = false;     ///< A shard whose table is missing may be interested too.
};

class Snapshot {
 public:
  Interested find(std::string_view name) const;
  /// Who may want any name with this first level. It spares a topic without subscribers the reading of its records.
  Interested find_first_level(std::string_view level) const;
  std::size_t shape_count() const { return shapes_.size(); }
  std::size_t memory_bytes() const { return entries_.memory_bytes(); }

 private:
  friend class Table;
  Interested conclude(const std::vector<OwnerSlot>& slots, std::string_view first_level) const;

  std::uint64_t seed_ = 0;
  OwnerSet entries_;
  std::vector<Shape> shapes_;
  std::vector<Owner> owners_;  ///< By slot.
  std::vector<std::shared_ptr<const Summary>> missing_;
};

class Table {
 public:
  static constexpr std::size_t kMostShapes = 32;
  enum class Outcome : std::uint8_t { applied, out_of_date, needs_whole };

  explicit Table(std::uint64_t seed) : seed_(seed) {}

  [[nodiscard]] Outcome apply(const Change& change);
  /// Drops the interest of a node's incarnations up to this one, which is fenced.
  void fence(NodeId node, std::uint64_t incarnation);
  /// As the catalog has it.
  void set_summary(ShardId shard, Summary summary);
  std::shared_ptr<const Snapshot> publish();

 private:
  struct Known {
    OwnerSlot slot = 0;
    std::optional<Version> version = {};
    std::map<Shape, std::size_t> shapes = {};  ///< The number of its entries with each.
    std::shared_ptr<const Summary> summary = {};
  };
  Known& known(Owner owner);
  void add(Known& owner, const FilterKey& key);
  void remove(Known& owner, const FilterKey& key);
  void clear(Known& owner);
  void uncount(Known& owner, Shape shape, std::size_t entries);

  const std::uint64_t seed_;
  OwnerSet entries_;
  std::map<Shape, std::size_t> shapes_;
  std::size_t limited_shapes_ = 0;
  std::map<Owner, Known> owners_;
};

}  // namespace braid::interest
