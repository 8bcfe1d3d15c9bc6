// Braid, Apache-2.0.
//
// A message for many queues is written once for each 256 of them. That may be more than a lane takes. Refused in the
// middle, it would come again to the first queues and never reach the last. So it goes at the pace of the commits.
// Other requests wait behind it, which keeps the order; deliveries go on.
#include <algorithm>

#include "actors/queues/host.hpp"
#include "model/portion.hpp"

namespace braid {

namespace {
constexpr std::uint64_t kCopiedAtOnceBytes = 2u << 20;
/// What an entry counts for beside its batch, by the time that it takes.
constexpr std::uint64_t kEntryBytes = 512;
/// Of all loops. A link drops what is beyond twice as much.
constexpr std::uint64_t kMostCopiedBytes = 16u << 20;

std::uint64_t most_copied_bytes(const LogServices& services) {
  const std::uint64_t share = std::min(kMostCopiedBytes, services.budget.cache_bytes()) / services.loops;
  return portion(std::max(share, kCopiedAtOnceBytes), 1024);
}
}  // namespace

void QueueHostActor::go_on_appending(std::function<bool()> work) {
  is_fanning_out_ = is_replicated();
  gate_.go_on(this, [this, work = std::move(work)] {
    if (!work()) return false;
    is_fanning_out_ = false;
    return true;
  });
}

bool QueueHostActor::waits_for_copies() {
  if (copied_bytes_ < most_copied_bytes(services_)) return false;
  gate_.hold();
  return true;
}

Errc QueueHostActor::append_copies(Journal& journal, const SharedAppendRequest& request, bool is_paced,
                                   std::size_t names, AppendDone appended) {
  if (local_) return journal.append_shared(request, std::move(appended));
  if (!is_paced || request.durability == Durability::memory)
    return services_.append_shared(journal, request, std::move(appended));
  std::uint64_t shards = 0;
  std::optional<ShardId> last;
  for (const auto& target : request.targets)
    if (const ShardId shard = shard_of(queue_of(target.partition)); std::exchange(last, shard) != shard) ++shards;
  const std::uint64_t note_bytes = names == 0 ? 0 : kEntryBytes + names * sizeof(std::uint64_t);
  const std::uint64_t bytes = shards * (kEntryBytes + note_bytes) + request.batch.size();
  auto committed = guard([this, bytes] {
    copied_bytes_ -= bytes;
    if (copied_bytes_ < most_copied_bytes(services_)) gate_.release(this);
  });
  const Errc taken =
      services_.append_shared(journal, request, [committed, then = std::move(appended)](Errc error) mutable {
        then(error);
        committed();
      });
  if (taken != Errc::none) return taken;
  copied_bytes_ += bytes;
  gate_.spend(bytes * RequestGate::steps_per_turn / kCopiedAtOnceBytes);
  return taken;
}

}  // namespace braid
