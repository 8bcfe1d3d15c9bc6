// Braid, Apache-2.0.
//
// RocketMQ's groups, locks and transactional messages are in the shards of a built-in extension. That gives each of
// them one owner in a cluster, and transactions.
#pragma once

namespace braid::rocketmq {

/// Call it once, before any node starts.
void compile_in_state_extension();

}  // namespace braid::rocketmq
