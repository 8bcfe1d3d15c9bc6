// Braid, Apache-2.0.
//
// The queue host's state of one PublishToQueues, and of each append that it becomes.
#pragma once

#include "actors/queues/host.hpp"

namespace braid {

struct QueueHostActor::PublishJob {
  Promise<Published> promise;
  Published reply;
  std::size_t left = 1;
  std::size_t next = 0;  ///< of its queues
  std::weak_ptr<const void> retention;
  std::vector<std::uint64_t> names;  ///< as in PublishToQueues
  std::vector<QueueId> by_shard;     ///< the same, if it fans out

  bool skips_lost_shards = false;

  bool is_paced() const { return !by_shard.empty(); }
  void note_lost_shard() {
    if (!skips_lost_shards) reply.error = QueueErrc::unknown_outcome;
  }
  void finish_one() {
    if (--left == 0) promise.deliver(std::move(reply));
  }
};

struct QueueHostActor::Appending {
  std::vector<PublishPart> parts;
  // These are for the parts that await the commit.
  std::vector<SharedAppendRequest::Target> targets = {};
  Bytes batch = {};
  std::uint32_t count = 0;
  std::uint64_t bytes = 0;
  std::vector<ShardEpochRef> epochs = {};
};

}  // namespace braid
