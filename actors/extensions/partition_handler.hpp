// Braid, Apache-2.0.
//
// What a shard does with the records of one partition that it follows.
#pragma once

#include <braid/extension.hpp>
#include <cstddef>
#include <cstdint>
#include <span>

namespace braid {

class PartitionHandler {
 public:
  /// A transaction takes at most this much of the loop's time, and this many messages.
  static constexpr std::int64_t kFillUs = 3000;
  static constexpr std::size_t kMostMessages = 5000;

  virtual ~PartitionHandler() = default;
  /// Returns how many of the records it has handled, which may be none. They stay valid until `conclude`.
  virtual std::size_t handle(std::span<const ext::Record> records, ext::Transaction& transaction) = 0;
  /// It gets the result of the commit, and returns the delay in milliseconds before the next transaction.
  virtual std::int64_t conclude(const ext::Status& status) = 0;
};

}  // namespace braid
