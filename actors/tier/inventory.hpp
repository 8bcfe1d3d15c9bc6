// Braid, Apache-2.0.
//
// The shared and the small objects that the manifests of this node's shards name, with how much of each is live there.
// Other nodes can have more sections of a pack, so only a census (census.hpp) shows that it is dead. Any thread may
// call.
#pragma once

#include <map>
#include <mutex>
#include <set>
#include <vector>

#include "actors/core/shard_epoch.hpp"
#include "actors/tier/records.hpp"

namespace braid::tier {

inline constexpr std::uint64_t kSmallObjectBytes = 16u << 20, kLargestObjectBytes = 128u << 20;

struct AskedObject {
  std::string store, key;
  /// It has bytes that must not stay in the store, so its live sections have to be rewritten.
  bool is_unwanted = false;
};

struct ObjectUse {
  std::uint64_t live_sections = 0, live_bytes = 0;
  bool is_busy = false;  ///< It is being written, or may still be read.
};

struct ShardClaim {
  LeaderEpoch epoch{0};
  bool is_current = false;  ///< The whole manifest is counted, and the epoch has not ended.
  unsigned holds = 0;
};

/// One state of a node's inventory.
struct NodeUses {
  std::map<ShardId, ShardClaim> shards;  ///< All shards of which anything is counted.
  std::vector<ObjectUse> objects;        ///< In the order in which they were asked for.
};

class Inventory {
 public:
  /// A shard is added before its first extent is noted, and removed after its last one is gone.
  void add_shard(const ShardEpochRef& epoch);
  void note_loaded(ShardId shard, unsigned holds);
  void remove_shard(ShardId shard);
  /// Returns the epoch in which this node has loaded the shard's manifest, unless that is over.
  std::optional<LeaderEpoch> epoch_of(ShardId shard) const;
  /// Of this node's shards.
  unsigned holds() const;

  /// A manifest has changed.
  void note(const objects::Extent& extent, ObjectState before, ObjectState now);
  /// From before its first section is named until no more can become live.
  void note_writing(const objects::Extent& extent, bool is_writing);
  /// Until then it is neither deleted nor chosen.
  void leave_alone(const objects::Extent& extent, std::int64_t until_ms);
  void note_deleted(const objects::Extent& extent);
  bool is_deleted(const objects::Extent& extent) const;

  NodeUses count_uses(const std::vector<AskedObject>& asked, std::int64_t now_ms);

  /// Returns some packs that are only partly live here, and whose live bytes in the cluster are unknown or were
  /// counted before `counted_before_ms`.
  std::vector<AskedObject> list_uncounted(std::int64_t counted_before_ms, std::size_t most) const;
  void note_counted(const AskedObject& pack, std::uint64_t live_bytes, std::int64_t now_ms);

  struct Wishes {
    std::uint64_t object_bytes;
    std::int64_t dead_for_ms;  ///< the longest that a pack keeps dead sections
  };
  /// Objects of one store that are worth being written anew as one; an extent of each.
  std::vector<objects::Extent> choose(const Wishes& wishes, std::int64_t now_ms);
  /// Since the last choice.
  bool has_changed() const;

 private:
  using Address = std::pair<std::string, std::string>;  ///< The store and the key.
  struct Object {
    objects::Extent any;
    std::int64_t named = 0, live = 0;  ///< extents
    std::uint64_t live_bytes = 0;
    std::optional<std::uint64_t> live_bytes_in_cluster = {};
    std::int64_t counted_at_ms = 0, dead_since_ms = -1, alone_until_ms = 0;
    bool has_unwanted = false, is_deleted = false;
  };
  struct Shard {
    ShardEpochRef epoch;
    bool is_loaded = false;
    unsigned holds = 0;
  };
  Object* find(const objects::Extent& extent);
  static bool is_wasteful(Object& object, const Wishes& wishes, std::int64_t now_ms);

  mutable std::mutex mutex_;
  std::map<ShardId, Shard> shards_;
  std::map<Address, Object> objects_;
  std::set<Address> writing_;
  bool has_changed_ = false;
};

}  // namespace braid::tier
