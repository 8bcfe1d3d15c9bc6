// Braid, Apache-2.0.
//
// A Streams group (KIP-1071) is a group of KIP-848 whose partitions are tasks (tasks.hpp). This is what lies between
// the two: tasks in, tasks out, and what all members are to hear of.
#pragma once

#include "actors/groups/consumer_group.hpp"
#include "actors/groups/streams/tasks.hpp"
#include "actors/groups/streams/topology.hpp"

namespace braid {

/// What a heartbeat has beside that of a consumer.
struct StreamsSaid {
  StreamsTopologyRef topology;  ///< of who joins
  std::optional<ProcessKey> process;
  Bytes about;  ///< with `process`: its id, endpoint and tags (encode_streams)
  std::optional<std::vector<StreamsWire::TaskIds>> active, standby;  ///< both or none
  std::int32_t endpoints_epoch = 0;
  bool shuts_down = false;
};
struct StreamsTold {
  StreamsTopologyRef topology;
  std::shared_ptr<const ResolvedTopology> resolved;  ///< null while it is worked out for the first time
  std::optional<StreamsTasks> tasks;                 ///< nothing: as before
  bool shuts_down = false;
  std::int32_t endpoints_epoch = 0;
  /// When the member does not know who has what.
  std::optional<std::vector<DescribedConsumer>> members;
};

class StreamsGroup {
 public:
  /// Each may have to be told of all others.
  static constexpr std::size_t kMostMembers = 1000;

  /// `chance`: for an epoch of the endpoints that no member has from before a restart.
  explicit StreamsGroup(std::uint64_t chance) : chance_(chance) {}
  ConsumerTold heartbeat(ConsumerGroup& group, ConsumerHeartbeat request, std::int64_t now_ms);

 private:
  const std::uint64_t chance_;
  bool shuts_down_ = false;  ///< until all have gone
};

}  // namespace braid
