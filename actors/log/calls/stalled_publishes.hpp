// Braid, Apache-2.0.
//
// Decides which of the clients' publishes may go on waiting for a shard that takes nothing. They all wait until they
// use so much memory that other clients would have to wait too. Then the newest ones are refused.
#pragma once

#include <cstdint>
#include <map>
#include <set>

#include "model/ids.hpp"
#include "runtime/loop.hpp"
#include "runtime/memory_budget.hpp"

namespace braid::calls {

class StalledPublishes {
 public:
  /// What a publish takes while it waits, beside its batch.
  static constexpr std::uint64_t kBytesBesideBatch = 1024;

  StalledPublishes(Loop& loop, const MemoryBudget& budget, std::size_t loops)
      : loop_(loop), budget_(budget), spared_bytes_(budget.cache_bytes(loops)) {}

  /// Nothing is refused unless this is true.
  bool is_memory_short() const { return !budget_.has_room_for(budget_.largest_request_bytes()); }
  /// When the owner should look again, while any publish waits.
  std::int64_t look_again_ms() const { return is_memory_short() ? 100 : 500; }
  /// Whether what has waited since then has outlasted an ordinary failover.
  bool is_overdue(std::int64_t since_ms) const {
    return loop_.now_ms() - since_ms >= (budget_.exceeded() ? 3000 : 5000);
  }
  /// Whether so many waiting bytes are more than a loop keeps while memory is short.
  bool is_too_much(std::uint64_t bytes) const { return bytes > spared_bytes_ && is_memory_short(); }
  static void log_refusal();

  /// A pass visits the publishes whose shards do not answer, oldest first.
  void begin_pass();
  /// Returns whether the first publish that this pass has seen for the shard is overdue.
  bool is_stalled(ShardId shard, std::int64_t since_ms);
  /// Call it for each publish whose shards are all stalled. After a publisher's first refusal its later publishes are
  /// refused too, so that none is stored ahead of one that it has to send again.
  bool must_refuse(std::uint64_t publisher, std::uint64_t batch_bytes);

 private:
  Loop& loop_;
  const MemoryBudget& budget_;
  const std::uint64_t spared_bytes_;
  std::map<ShardId, bool> is_stalled_;
  std::set<std::uint64_t> refused_;
  std::uint64_t kept_bytes_ = 0;
};

}  // namespace braid::calls
