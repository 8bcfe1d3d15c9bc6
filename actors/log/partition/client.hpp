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
  /// For Reach::home: `claim` is called for the shards that are in use, and is false when one is not at home.
  void set_claimer(Loop& loop, std::function<bool(ShardId)> claim);
  /// Readers that are parked use a shard without asking anything. They are woken, so that those who have gone claim no
  /// more.
  void claim_for_parked();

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
  struct Waiting {
    std::unique_ptr<const AppendBatch> append;  ///< if it is one, for Reach::home
    std::int64_t since_ms = 0;                  ///< likewise
    /// Without an actor that error is the reply, also `none`.
    std::function<void(Errc, const PartitionActor&)> resume{};
  };
  /// These two for an opener that has not answered yet.
  const std::vector<Waiting>& waiting(PartitionId partition) const { return slots_.at(partition).waiting; }
  /// Answers those of the first ones that have an outcome. False: they were all, and it is not to answer any more.
  bool settle(PartitionId partition, const std::vector<std::optional<Errc>>& outcomes);
  /// The actor is about to rest, or is gone: the next request opens the partition anew.
  void forget(PartitionId partition);

 private:
  template <class Request>
  void send(PinnedBase* self, PartitionId partition, const PartitionActor& actor, Request request,
            PartitionDone<Request> done);

  struct Slot {
    PartitionActor actor;  ///< null while the partition is being opened
    std::vector<Waiting> waiting;
    ShardId shard{0};
    bool has_parked = false;  ///< any reader of this loop may be, so one that leaves does not clear it
    std::size_t put_off = 0;  ///< of `waiting`, by the last `opened`
  };
  struct Use {
    std::int64_t claimed_until_ms = INT64_MIN;
    std::uint32_t with_parked = 0;  ///< partitions
  };
  bool renew_claim(ShardId shard) { return loop_->now_ms() < uses_[shard.value].claimed_until_ms || claim_anew(shard); }
  bool claim_anew(ShardId shard);
  void note_parked(Slot& slot, bool has_parked);
  void drop_handle(Slot& slot);

  std::unordered_map<PartitionId, Slot> slots_;
  Opener opener_;
  Loop* loop_ = nullptr;
  std::function<bool(ShardId)> claim_;
  std::vector<Use> uses_;  ///< by shard
};

}  // namespace braid
