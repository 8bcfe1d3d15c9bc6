// Braid, Apache-2.0.
//
// A shard whose queues this node serves, in one leader epoch. The shard's own loop changes it, and then tells the queue
// servers of all loops.
#pragma once

#include <atomic>
#include <memory>

#include "actors/core/shard_epoch.hpp"
#include "actors/log/calls/reattachment.hpp"
#include "runtime/spelling.hpp"

namespace braid::amqp {

struct OpenShard {
  OpenShard(ShardEpochRef its_epoch, std::uint64_t number)
      : epoch(std::move(its_epoch)), opening(number), reattachment(epoch->former_leader) {}

  const ShardEpochRef epoch;
  const std::uint64_t opening;
  calls::Reattachment reattachment;
  /// Every node has resumed its consumers, or is fenced. Until then other requests wait.
  std::atomic<bool> is_ready = false;
  std::atomic<bool> takes_requests = true;
  /// When it takes none any more: the servers that still have answers on their way.
  std::atomic<std::size_t> busy_servers = 0;
};

struct ShardChanged {
  std::shared_ptr<OpenShard> shard;
};
using QueueServer = Interface<Takes<ShardChanged>>;

}  // namespace braid::amqp

BRAID_MESSAGE(braid::amqp::ShardChanged)
