// Braid, Apache-2.0.
//
// What the tier of one node asks the tiers of all nodes, including its own. Each request can be repeated.
#pragma once

#include <map>
#include <variant>
#include <vector>

#include "actors/log/calls/call.hpp"
#include "actors/tier/holds.hpp"
#include "actors/tier/inventory.hpp"
#include "objects/ahead_object.hpp"
#include "objects/description.hpp"

namespace braid::tier {

/// An extent, and the log that it belongs to.
struct Placed {
  PartitionId partition;
  ShardId shard;
  objects::Extent extent;
  ShardEpochRef epoch = {};  ///< The extent can become live only in this epoch. It does not travel.
};

struct Acknowledged {};

struct DescribedLog {
  PartitionId id;
  TopicId topic;
  PartitionIndex index;
  objects::Description::Partition partition;
  bool has_references = false;
};
struct LogsDescribed {
  std::vector<DescribedLog> logs;
  bool is_last = true;
};
/// Describes some of the shard's logs, from `first` on.
struct DescribeLogs {
  using Reply = LogsDescribed;
  PartitionId first;
};

struct AheadFlushed {
  bool is_flushed = false;
  std::vector<objects::SerialName> under_way = {};  ///< The flush does not cover these objects.
};
/// The first request with a new mark begins to upload all that was written ahead. Later ones ask how far that is.
struct FlushAhead {
  using Reply = AheadFlushed;
  std::uint64_t mark = 0;
};

struct NamedExtent {
  std::string record;
  objects::Extent extent;
  bool is_live = false;
};
struct NamedListed {
  std::vector<NamedExtent> extents;
};
/// Lists some records of the manifest whose keys sort after this one. The list is empty at the end.
struct ListNamed {
  using Reply = NamedListed;
  std::string after;
};

struct UnuploadedFound {
  std::vector<Placed> logs;  ///< Each extent is empty, and lies at the first offset that is not uploaded.
};
/// Finds some logs with references, from `first` on.
struct FindUnuploaded {
  using Reply = UnuploadedFound;
  PartitionId first;
};

struct ReferencesRead {
  std::vector<std::pair<Offset, objects::Reference>> references;  ///< Each has the end of its batch.
};
/// Reads some batches, up to the first that is not a reference.
struct ReadReferences {
  using Reply = ReferencesRead;
  PartitionId partition;
  Offset from;
};

/// Gives up the references before `end`.
struct PassReferences {
  using Reply = Acknowledged;
  PartitionId partition;
  Offset end;
};

struct Hole {
  Offset first, end;
};
struct HoleFound {
  std::optional<Hole> hole;
};
/// Finds the first offsets of an object that the log needs, and that neither its manifest nor the disks have.
struct FindHole {
  using Reply = HoleFound;
  objects::ObjectName name;
};

/// Puts an object into the manifest, or takes it out and leaves it in the store.
struct Relist {
  using Reply = Acknowledged;
  objects::Extent extent;
  bool is_listed = false;
};

/// `kDamaged` can only be lifted, in each shard. The other holds are in shard 0.
struct SetHold {
  using Reply = Acknowledged;
  Hold hold = kDamaged;
  bool is_on = false;
};

struct Inherited {
  bool is_taken = false;  ///< It is false if the partition has records of its own.
};
/// Makes the partition's log consist of objects, of which these are some.
struct Inherit {
  using Reply = Inherited;
  PartitionId partition;
  Offset start, end;
  std::vector<objects::Extent> extents;
};

/// The partition counts of the topics that are in the description of each store.
struct DescribedTopics {
  std::map<std::string, std::map<TopicId, std::int32_t>> by_store;
};
/// Only for shard 0, whose leader writes the descriptions.
struct FindDescribed {
  using Reply = DescribedTopics;
};

/// It goes to the leader of a shard.
struct TierRequest {
  std::variant<DescribeLogs, FlushAhead, ListNamed, FindUnuploaded, ReadReferences, PassReferences, FindHole, Relist,
               SetHold, Inherit, FindDescribed>
      request;
};
struct TierReply {
  std::variant<Acknowledged, LogsDescribed, AheadFlushed, NamedListed, UnuploadedFound, ReferencesRead, HoleFound,
               Inherited, DescribedTopics>
      reply;
};

/// It goes to a node, which answers for all shards that it leads.
struct CountObjectUses {
  std::vector<AskedObject> objects;
};

}  // namespace braid::tier

namespace braid::calls {

template <>
struct CallOf<tier::TierRequest> : CallTraits<Kind::tier_request, tier::TierReply> {};
template <>
struct CallOf<tier::CountObjectUses> : CallTraits<Kind::count_object_uses, tier::NodeUses> {};

}  // namespace braid::calls
