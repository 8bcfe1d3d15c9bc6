// Braid, Apache-2.0.
#include "actors/log/calls/stalled_publishes.hpp"

#include <cassert>

#include "runtime/log.hpp"

namespace braid::calls {

void StalledPublishes::log_refusal() {
  BRAID_LOG_LIMITED(warning, "cluster", {},
                    "publishes are refused, because a shard has no majority and too many wait for it");
}

void StalledPublishes::begin_pass() {
  is_stalled_.clear();
  refused_.clear();
  kept_bytes_ = 0;
}

bool StalledPublishes::is_stalled(ShardId shard, std::int64_t since_ms) {
  const auto [known, is_first] = is_stalled_.try_emplace(shard);
  if (is_first) known->second = is_overdue(since_ms);
  return known->second;
}

bool StalledPublishes::must_refuse(std::uint64_t publisher, std::uint64_t batch_bytes) {
  assert(publisher != 0 && "the broker's own publishes are not refused");
  const std::uint64_t with_it = kept_bytes_ + batch_bytes + kBytesBesideBatch;
  if (!refused_.contains(publisher) && !is_too_much(with_it)) {
    kept_bytes_ = with_it;
    return false;
  }
  if (refused_.empty()) log_refusal();
  refused_.insert(publisher);
  return true;
}

}  // namespace braid::calls
