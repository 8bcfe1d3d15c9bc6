// Braid, Apache-2.0.
//
// How an actor reaches partitions. A partition's actor exists only while it is used, and may live on another loop; the
// client keeps the handles that its loop has seen, has the owner start an actor where there is none, and forgets a
// handle before the actor behind it goes to rest. One per loop, used by the actors of that loop only.
#pragma once

#include <functional>
#include <type_traits>
#include <unordered_map>
#include <utility>
#include <vector>

#include "actors/log/partition/interface.hpp"
#include "runtime/loop.hpp"

namespace braid {

class PinnedBase;

template <class Request>
using PartitionDone = std::function<void(const PartitionReply<Request>&)>;

class PartitionClient {
 public:
  /// Has the owner open a partition and reports to `opened`; set once, by the loop's partition host. Requests that come
  /// before it wait.
  using Opener = std::function<void(PartitionId)>;
  void set_opener(Opener opener);
  /// `keeps` is asked four times a second about each handle that is in use. If it returns false, the partition is
  /// opened again.
  using Keeps = std::function<bool(PartitionId, ShardId)>;
  void set_keeper(Loop& loop, Keeps keeps);

  /// Sends `request` to the partition and calls `done` with the reply, in the context of `self` (a Pinned actor).
  /// Requests of one actor to one partition arrive in the order of these calls. The reply's error is
  /// unknown_partition when there is no such partition, and unknown_outcome when it failed while it had the request.
  /// A batch to append arrives even when `self` has ended before the partition was open: its sender may be one that
  /// waits for no answer (Produce with acks=0).
  template <class Request>
  void request(PinnedBase* self, PartitionId partition, Request request, PartitionDone<Request> done);

  /// For messages without a reply; dropped when no actor is known, since there is nothing to tell one that rests.
  template <class Self, class Message>
  void tell(Self* self, PartitionId partition, Message message) {
    const auto at = slots_.find(partition);
    if (at == slots_.end() || !at->second.actor) return;
    self->send(at->second.actor, std::move(message));
  }

  /// The opener's answer. It is asked again while very many requests wait.
  void opened(PartitionId partition, const PartitionOpened& answer);
  /// The actor is about to rest, or is gone: the next request opens the partition anew.
  void forget(PartitionId partition);

 private:
  template <class Request>
  void send(PinnedBase* self, PartitionId partition, const PartitionActor& actor, Request request,
            PartitionDone<Request> done);

  /// Without an actor the error is the reply.
  using Waiting = std::function<void(Errc, const PartitionActor&)>;
  struct Slot {
    PartitionActor actor;  ///< null while the partition is being opened
    std::vector<Waiting> waiting;
    ShardId shard{0};
    std::size_t put_off = 0;  ///< of `waiting`, by the last `opened`
    std::int64_t kept_until_ms = INT64_MIN;
  };
  bool ask_keeper(PartitionId partition, Slot& slot);

  std::unordered_map<PartitionId, Slot> slots_;
  Opener opener_;
  Loop* loop_ = nullptr;
  Keeps keeps_;
};

}  // namespace braid
