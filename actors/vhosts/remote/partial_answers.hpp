// Braid, Apache-2.0.
//
// Makes one answer of the parts that several nodes or shards give.
#pragma once

#include <algorithm>
#include <functional>
#include <map>
#include <vector>

#include "actors/queues/interface.hpp"

namespace braid::amqp {

template <class Reply>
struct Gathering {
  std::function<void(Reply*)> then;  ///< It gets null if a part has failed.
  std::size_t missing = 1;
  Reply whole = {};
  bool has_failed = false;

  void finish_part() {
    if (--missing == 0) then(has_failed ? nullptr : &whole);
  }
};

/// Removes what the answer says about queues of other shards than these, which ascend.
inline void keep_only(Published& part, const std::vector<ShardId>& shards) {
  const auto is_other = [&](QueueId queue) { return !std::ranges::binary_search(shards, shard_of(queue)); };
  std::erase_if(part.unknown, is_other);
  std::erase_if(part.refused, [&](const Published::Refusal& each) { return is_other(each.queue); });
}

/// Returns what one host with all the queues of `wanted` would answer.
inline QueuesDescribed in_order_of(const DescribeQueues& wanted, const QueuesDescribed& found) {
  std::map<QueueId, const QueueDescription*> by_id;
  for (const QueueDescription& each : found.queues) by_id.emplace(each.queue, &each);
  QueuesDescribed reply;
  for (const QueueId queue : wanted.queues) {
    const QueueDescription* const its = by_id[queue];
    if (wanted.only_depths)
      reply.depths.push_back(its ? its->ready + its->unacknowledged : 0);
    else if (its)
      reply.queues.push_back(*its);
  }
  return reply;
}

}  // namespace braid::amqp
