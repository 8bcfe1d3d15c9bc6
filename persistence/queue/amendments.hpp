// Braid, Apache-2.0.
//
// What consumers have added to messages that they gave back: the annotations of AMQP 1.0's outcome `modified`. The log
// is not written twice for that. An amendment lies beside its message's state, and travels with it until that has left
// the queue.
//
// An amendment is names and values in turn, each behind its size as a varint. What values mean is the protocol's
// affair.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <set>

#include "model/bytes.hpp"
#include "model/ids.hpp"

namespace braid {

/// Of the messages of one priority.
class Amendments {
 public:
  /// Of one message's amendment; and of all of a queue, of which each takes `entry_bytes` beside its own.
  static constexpr std::size_t most_bytes_of_one = 4096, most_bytes_of_queue = 1u << 20, entry_bytes = 256;
  /// In the durable form one is a page of its own: this bit and its offset.
  static constexpr std::uint64_t page_bit = std::uint64_t{1} << 63;

  bool empty() const { return by_offset_.empty(); }
  std::uint64_t memory_bytes() const { return bytes_; }
  /// Empty when it has none.
  Bytes of(Offset offset) const;
  /// Behind the messages that can be in one run with this one.
  Offset run_end(Offset first) const;

  /// Values replace those of the same name. False, and nothing changes: it would be too large, or grow beyond `room`.
  bool merge(Offset offset, const Bytes& amendment, std::uint64_t room);
  void restore(Offset offset, Bytes amendment);
  void forget_if(const std::function<bool(Offset)>& has_left);
  /// Calls `each` for what has changed since the last call, or for `everything`; without a value for what has gone.
  void each_change(bool everything, const std::function<void(Offset, std::optional<Bytes>)>& each);

 private:
  std::map<Offset, Bytes> by_offset_;
  std::set<Offset> changed_;
  std::uint64_t bytes_ = 0;
};

}  // namespace braid
