// Braid, Apache-2.0.
//
// To begin reading and to end again costs a client a few bytes, and the end is answered at once; what was asked of the
// disk meanwhile takes its time. So a connection may leave only so much unfinished before it begins more.
#pragma once

#include <cstddef>
#include <cstdint>

namespace braid::amqp {

/// Consumers of streams, and links that look through a queue, which have ended and whose reads have not.
inline constexpr std::size_t kMostAbandonedReaders = 4;

/// What the consumer of a stream takes for each partition, with a read that waits.
inline constexpr std::uint64_t kStreamPartitionBytes = 2048;

}  // namespace braid::amqp
