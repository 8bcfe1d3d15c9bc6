// Braid, Apache-2.0.
//
// Ends a transaction in one partition, or among the pending offsets of groups, wherever that is led.
#pragma once

#include <functional>
#include <memory>
#include <vector>

#include "actors/log/services.hpp"
#include "actors/transactions/interface.hpp"
#include "runtime/pinned.hpp"

namespace braid {

/// A marker on its way, which may take several tries.
struct DueMarker : WriteMarker {
  bool is_decided = false;  ///< A coordinator has decided it, and not an operator.
  Offset unpublished{0};    ///< Subscribers have the transaction up to here. With -1 they have all of it.
  /// All markers of a transaction get one time, by which a mirror knows that they belong together.
  std::optional<Timestamp> time = {};
};
using MarkerRef = std::shared_ptr<DueMarker>;

/// Its callbacks run in the context of `owner`.
class MarkerWriter {
 public:
  /// With an `epoch`, nothing is written once the coordinator has been replaced.
  MarkerWriter(PinnedBase& owner, LogServices& services, const std::vector<GroupCoordinator>& groups,
               ShardEpochRef epoch)
      : owner_(owner), services_(services), groups_(groups), epoch_(std::move(epoch)) {}

  void write(const MarkerRef& marker, const std::function<void(Errc)>& marked);
  /// Adds offsets to a transaction, on the same way as its marker. `done` gets null if the outcome is unknown.
  void commit_pending(CommitOffsets request, const std::function<void(OffsetsCommitted*)>& done);

  /// Of the coordinators' state.
  Durability durability() const;
  /// Of what a transaction writes to the topic. Without a value, the topic's own applies.
  std::optional<Durability> durability_in(const Topic& topic) const;

 private:
  template <class Reply, class Request>
  void ask_group(ShardId shard, Request request, const std::function<void(Reply*)>& done);
  void publish_committed(const MarkerRef& marker, PartitionId partition, const std::function<void(Errc)>& published);

  PinnedBase& owner_;
  LogServices& services_;
  const std::vector<GroupCoordinator>& groups_;
  const ShardEpochRef epoch_;
};

}  // namespace braid
