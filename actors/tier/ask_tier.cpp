// Braid, Apache-2.0.
#include "actors/tier/ask_tier.hpp"

#include <condition_variable>

namespace braid::tier {

void ask_tier(Archive& archive, std::size_t loop, std::function<void(Tier&, Tier::Then)> work) {
  struct Waiting {
    std::mutex mutex;
    std::condition_variable changed;
    bool is_done = false;
  };
  const auto waiting = std::make_shared<Waiting>();
  const Tier::Then done = [waiting] {
    const std::lock_guard lock(waiting->mutex);
    waiting->is_done = true;
    waiting->changed.notify_one();
  };
  if (archive.stopping) throw StepFailed("the node is stopping");
  LogServices& services = *archive.loops[loop];
  services.loop.post([&services, &archive, work = std::move(work), done] {
    if (services.archive.get() != &archive) return;  // The shards have moved, and the archive is stopping.
    Tier& tier = static_cast<Tier&>(*services.cold);
    tier.enter([&] { tier.when_loaded([&tier, work, done] { work(tier, done); }); });
  });
  std::unique_lock lock(waiting->mutex);
  while (!waiting->changed.wait_for(lock, std::chrono::milliseconds(100), [&] { return waiting->is_done; }))
    if (archive.stopping) throw StepFailed("the node is stopping");
}

std::optional<std::vector<Extent>> fetch_pack_table(Archive& archive, const std::string& store,
                                                    const objects::PackName& name, std::uint64_t bytes) {
  if (bytes < name.table_bytes) return std::nullopt;
  auto table = archive.stores.get({store}, key_of(name), bytes - name.table_bytes, name.table_bytes);
  if (!table && table.error().is_lost) return std::nullopt;
  return read_pack_table(needed(std::move(table), store), name, store, bytes);
}

void set_hold(Archive& archive, Hold hold, bool is_on) {
  for (std::size_t loop = 0; loop < archive.loops.size(); ++loop)
    ask_tier(archive, loop, [=](Tier& tier, Tier::Then done) { tier.set_hold(hold, is_on, std::move(done)); });
}

std::optional<std::size_t> find_loop_of(Archive& archive, const objects::ObjectName& name) {
  return look_at_tier(archive, 0, [name](Tier& tier) -> std::optional<std::size_t> {
    const TopicRef topic = tier.services.directory.find(name.topic);
    const PartitionPlacement* partition = topic ? topic->partition(name.partition) : nullptr;
    return partition ? std::optional(tier.services.loop_of(partition->shard)) : std::nullopt;
  });
}

}  // namespace braid::tier
