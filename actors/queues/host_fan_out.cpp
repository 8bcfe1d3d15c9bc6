// Braid, Apache-2.0.
//
// In a cluster a message for many queues is an entry in each of their shards: two megabytes may be all that a lane
// takes. Refused in the middle, it would come again to the first queues and never reach the last. So it goes to a few
// shards at a time, at the pace of their commits. Other requests wait behind it, which keeps the order; deliveries go
// on.
#include <algorithm>

#include "actors/queues/host.hpp"
#include "model/portion.hpp"

namespace braid {

namespace {
constexpr std::uint64_t kCopiedAtOnceBytes = 2u << 20;
/// Of all loops. A link drops what is beyond twice as much.
constexpr std::uint64_t kMostCopiedBytes = 16u << 20;

std::uint64_t most_copied_bytes(const LogServices& services) {
  const std::uint64_t share = std::min(kMostCopiedBytes, services.budget.cache_bytes()) / services.loops;
  return portion(std::max(share, kCopiedAtOnceBytes), 1024);
}
}  // namespace

void QueueHostActor::go_on_appending(std::function<bool()> work) {
  is_fanning_out_ = services_.is_replicated();
  gate_.go_on(this, [this, work = std::move(work)] {
    if (!work()) return false;
    is_fanning_out_ = false;
    return true;
  });
}

std::size_t QueueHostActor::shards_at_once(const Bytes& batch) {
  return std::max<std::size_t>(kCopiedAtOnceBytes / batch.size(), 1);
}

bool QueueHostActor::waits_for_copies() {
  if (copied_bytes_ < most_copied_bytes(services_)) return false;
  gate_.hold();
  return true;
}

Errc QueueHostActor::append_copies(Journal& journal, const SharedAppendRequest& request, bool is_paced,
                                   AppendDone done) {
  if (!is_paced || request.durability == Durability::memory)
    return services_.append_shared(journal, request, std::move(done));
  std::uint64_t bytes = 0;
  std::optional<ShardId> last;
  for (const auto& target : request.targets)
    if (const ShardId shard = shard_of(queue_of(target.partition)); std::exchange(last, shard) != shard)
      bytes += request.batch.size();
  auto committed = guard([this, bytes] {
    copied_bytes_ -= bytes;
    if (copied_bytes_ < most_copied_bytes(services_)) gate_.release(this);
  });
  const Errc taken = services_.append_shared(journal, request, [committed, done = std::move(done)](Errc error) mutable {
    done(error);
    committed();
  });
  if (taken != Errc::none) return taken;
  copied_bytes_ += bytes;
  gate_.spend(bytes * RequestGate::steps_per_turn / kCopiedAtOnceBytes);
  return taken;
}

}  // namespace braid
