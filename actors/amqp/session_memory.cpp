// Braid, Apache-2.0.
//
// What a client makes us keep until it goes on: messages that it has begun, frames behind a method that waits,
// deliveries that it does not settle, transactions, consumers. A connection may have 2,047 channels, and each of them
// some of everything, so the sum is what counts. It is told once a turn, for the channels that something happened to;
// when the node is short of memory the connection that keeps most ends (runtime/memory_budget.hpp).
#include "actors/amqp/session.hpp"

namespace braid::amqp {

namespace {
/// A consumer here and at its queue's host, with its names; a channel; the name of an exclusive queue.
constexpr std::uint64_t kConsumerBytes = 1024, kChannelBytes = sizeof(Channel) + 64, kNameBytes = 320;
/// A frame that waits, beside its bytes.
constexpr std::uint64_t kFrameOverheadBytes = 64;
}  // namespace

std::shared_ptr<const Bytes> Session::pin(const Bytes& read) {
  const std::uint64_t bytes = read.pinned();
  pinned_bytes_ += bytes;
  return {new Bytes(read), [this, bytes](const Bytes* kept) {
            pinned_bytes_ -= bytes;
            delete kept;
          }};
}

std::uint64_t Session::memory_of(const Bytes& frame) {
  return frame.pinned() + kFrameOverheadBytes;
}

void Session::count_kept() {
  for (const ChannelNumber number : touched_) {
    Channel* channel = find(number);
    if (!channel) continue;
    channel->touched = false;
    const std::uint64_t bytes = kChannelBytes + channel->content.memory_bytes() +
                                channel->unacknowledged.memory_bytes() + channel->stream_bytes + channel->parked_bytes +
                                (channel->gates ? gated_bytes(*channel) : 0) +
                                (channel->transaction ? channel->transaction->memory_bytes() : 0);
    kept_bytes_ += bytes - std::exchange(channel->kept_bytes, bytes);
  }
  touched_.clear();
  const std::uint64_t named_bytes = consumers_.size() * kConsumerBytes + exclusive_queues_.size() * kNameBytes;
  std::uint64_t all_bytes = kept_bytes_ + pinned_bytes_ + backlog_bytes_ + named_bytes;
  for (const Returning& held : returning_) all_bytes += held.memory_bytes();
  kept_.set(this, all_bytes, [this] {
    turn([this] {
      fail_connection(ReplyCode::resource_error, "memory budget exceeded: this connection uses the most memory");
    });
  });
}

}  // namespace braid::amqp
