// Braid, Apache-2.0.
#include "actors/log/calls/remote_partitions.hpp"

#include <cassert>

#include "actors/log/calls/remote_partition.hpp"
#include "actors/log/spill/partition_pool.hpp"
#include "model/internal_topics.hpp"
#include "model/portion.hpp"

namespace braid::calls {

bool RemotePartitions::is_direct(const PartitionPlace& place) const {
  return !services_.is_replicated() && (!encodes_local_calls() || is_spill_topic(*place.topic));
}

PartitionActor RemotePartitions::open(PartitionId partition) {
  Entry& entry = actors_[partition];
  if (!entry.actor) entry.actor = spawn_on<RemotePartition>(services_.loop, services_, shared_from_this(), partition);
  entry.was_opened = true;
  return entry.actor;
}

std::optional<ProducerIdentity> RemotePartitions::next_identity() {
  if (!last_identity_.is_set() || last_identity_.epoch.value == INT16_MAX - 1) return std::nullopt;
  ++last_identity_.epoch.value;
  return last_identity_;
}

std::uint64_t RemotePartitions::most_bytes_of_shard() const {
  return portion(std::min<std::uint64_t>(4u << 20, services_.budget.cache_bytes(services_.loops) / 4), 4096);
}

bool RemotePartitions::admit(ShardId shard, std::size_t bytes, const PublishingActor& source) {
  constexpr std::int64_t kStalledAfterMs = 2000;
  const std::int64_t now_ms = services_.loop.now_ms();
  Backlog& backlog = backlogs_[shard];
  if (backlog.bytes == 0) backlog.moved_at_ms = now_ms;
  const bool is_full = backlog.bytes >= most_bytes_of_shard();
  if (is_full && now_ms - backlog.moved_at_ms >= kStalledAfterMs &&
      backlog_bytes_ >= 2 * services_.budget.cache_bytes(services_.loops))
    return false;
  backlog.bytes += bytes;
  backlog_bytes_ += bytes;
  if (is_full && source && backlog.paused.emplace(source.id(), source).second)
    tell_from_outside(source, RoutingDelayed{false, true});
  return true;
}

bool RemotePartitions::must_refuse_waiting(ShardId shard) const {
  const auto own = backlogs_.find(shard);
  if (own == backlogs_.end() || !stalls_.is_overdue(own->second.moved_at_ms)) return false;
  std::uint64_t stalled_bytes = 0;
  for (const auto& [id, backlog] : backlogs_)
    if (backlog.bytes != 0 && stalls_.is_overdue(backlog.moved_at_ms)) stalled_bytes += backlog.bytes;
  return stalls_.is_too_much(stalled_bytes);
}

void RemotePartitions::release(ShardId shard, std::size_t bytes, bool is_progress) {
  Backlog& backlog = backlogs_[shard];
  assert(bytes <= backlog.bytes && "an append is released from its own shard's account");
  backlog.bytes -= bytes;
  backlog_bytes_ -= bytes;
  if (is_progress) backlog.moved_at_ms = services_.loop.now_ms();
  if (backlog.bytes > most_bytes_of_shard() / 2) return;
  for (const auto& [id, source] : std::exchange(backlog.paused, {}))
    tell_from_outside(source, RoutingDelayed{true, true});
}

}  // namespace braid::calls
