// Braid, Apache-2.0.
#include "actors/tier/inventory.hpp"

namespace braid::tier {

namespace {
/// So many are merged even if that makes no large one.
constexpr std::size_t kMostSmallObjects = 8, kMergedAtOnce = 256;

std::uint64_t section_bytes_of(const objects::PlaceInPack& pack) {
  return pack.bytes - pack.name.table_bytes;
}
}  // namespace

void Inventory::add_shard(const ShardEpochRef& epoch) {
  const std::lock_guard lock(mutex_);
  shards_[epoch->shard] = {epoch};
}

void Inventory::note_loaded(ShardId shard, unsigned holds) {
  const std::lock_guard lock(mutex_);
  shards_.at(shard).is_loaded = true;
  shards_.at(shard).holds = holds;
}

void Inventory::remove_shard(ShardId shard) {
  const std::lock_guard lock(mutex_);
  shards_.erase(shard);
}

std::optional<LeaderEpoch> Inventory::epoch_of(ShardId shard) const {
  const std::lock_guard lock(mutex_);
  const auto found = shards_.find(shard);
  if (found == shards_.end() || !found->second.is_loaded || found->second.epoch->is_over()) return std::nullopt;
  return found->second.epoch->epoch;
}

unsigned Inventory::holds() const {
  const std::lock_guard lock(mutex_);
  unsigned all = 0;
  for (const auto& [id, shard] : shards_) all |= shard.holds;
  return all;
}

Inventory::Object* Inventory::find(const objects::Extent& extent) {
  const auto at = objects_.find({extent.store, extent.object_key()});
  return at == objects_.end() ? nullptr : &at->second;
}

void Inventory::note(const objects::Extent& extent, ObjectState before, ObjectState now) {
  if (before == now || (!extent.pack && extent.bytes >= kSmallObjectBytes)) return;
  const std::lock_guard lock(mutex_);
  const auto at = objects_.try_emplace({extent.store, extent.object_key()}, Object{extent}).first;
  Object& object = at->second;
  if (before == ObjectState::live) --object.live, object.live_bytes -= extent.bytes;
  if (now == ObjectState::live) ++object.live, object.live_bytes += extent.bytes;
  object.live_bytes_in_cluster.reset();
  object.named += (before == ObjectState::gone) - (now == ObjectState::gone);
  if (object.named == 0) objects_.erase(at);
  has_changed_ = true;
}

void Inventory::note_writing(const objects::Extent& extent, bool is_writing) {
  const std::lock_guard lock(mutex_);
  if (is_writing)
    writing_.emplace(extent.store, extent.object_key());
  else
    writing_.erase({extent.store, extent.object_key()});
  has_changed_ = true;
}

void Inventory::leave_alone(const objects::Extent& extent, std::int64_t until_ms) {
  const std::lock_guard lock(mutex_);
  if (Object* object = find(extent)) object->alone_until_ms = until_ms;
}

void Inventory::note_deleted(const objects::Extent& extent) {
  const std::lock_guard lock(mutex_);
  if (Object* object = find(extent)) object->is_deleted = true;
}

bool Inventory::is_deleted(const objects::Extent& extent) const {
  const std::lock_guard lock(mutex_);
  const auto found = objects_.find({extent.store, extent.object_key()});
  return found != objects_.end() && found->second.is_deleted;
}

NodeUses Inventory::count_uses(const std::vector<AskedObject>& asked, std::int64_t now_ms) {
  NodeUses uses;
  const std::lock_guard lock(mutex_);
  for (const AskedObject& each : asked) {
    const Address address{each.store, each.key};
    ObjectUse& use = uses.objects.emplace_back(ObjectUse{.is_busy = writing_.contains(address)});
    const auto found = objects_.find(address);
    if (found == objects_.end()) continue;
    Object& object = found->second;
    use = {static_cast<std::uint64_t>(object.live), object.live_bytes, use.is_busy || object.alone_until_ms > now_ms};
    if (each.is_unwanted && object.live > 0 && !std::exchange(object.has_unwanted, true)) has_changed_ = true;
  }
  for (const auto& [id, shard] : shards_)
    uses.shards[id] = {shard.epoch->epoch, shard.is_loaded && !shard.epoch->is_over(), shard.holds};
  return uses;
}

std::vector<AskedObject> Inventory::list_uncounted(std::int64_t counted_before_ms, std::size_t most) const {
  std::vector<AskedObject> packs;
  const std::lock_guard lock(mutex_);
  for (const auto& [address, object] : objects_) {
    if (packs.size() == most) break;
    if (!object.any.pack || object.live == 0 || object.live_bytes == section_bytes_of(*object.any.pack)) continue;
    if (!object.live_bytes_in_cluster || object.counted_at_ms < counted_before_ms)
      packs.push_back({address.first, address.second});
  }
  return packs;
}

void Inventory::note_counted(const AskedObject& pack, std::uint64_t live_bytes, std::int64_t now_ms) {
  const std::lock_guard lock(mutex_);
  const auto found = objects_.find({pack.store, pack.key});
  if (found == objects_.end()) return;
  found->second.live_bytes_in_cluster = live_bytes;
  found->second.counted_at_ms = now_ms;
}

bool Inventory::is_wasteful(Object& object, const Wishes& wishes, std::int64_t now_ms) {
  if (!object.any.pack) return false;
  const std::uint64_t all_bytes = section_bytes_of(*object.any.pack);
  if (object.has_unwanted && object.live_bytes < all_bytes) return true;
  const std::uint64_t live_bytes = std::min(all_bytes, object.live_bytes_in_cluster.value_or(all_bytes));
  const std::uint64_t dead_bytes = all_bytes - live_bytes;
  if (dead_bytes == 0) return false;
  if (object.dead_since_ms < 0) object.dead_since_ms = now_ms;
  return dead_bytes > live_bytes || now_ms - object.dead_since_ms >= wishes.dead_for_ms;
}

std::vector<objects::Extent> Inventory::choose(const Wishes& wishes, std::int64_t now_ms) {
  struct OfStore {
    std::vector<const Object*> wasteful, small;
    std::uint64_t small_bytes = 0;
  };
  const std::uint64_t enough_bytes = std::min(kSmallObjectBytes, wishes.object_bytes);
  std::map<std::string_view, OfStore> stores;
  const std::lock_guard lock(mutex_);
  has_changed_ = false;
  for (auto& [address, object] : objects_) {
    if (object.live == 0 || object.alone_until_ms > now_ms || writing_.contains(address)) continue;
    OfStore& store = stores[address.first];
    if (is_wasteful(object, wishes, now_ms))
      store.wasteful.push_back(&object);
    else if (object.any.object_bytes() < enough_bytes)
      store.small.push_back(&object), store.small_bytes += object.any.object_bytes();
  }
  for (auto& [name, store] : stores) {
    if (store.wasteful.empty() && store.small.size() < kMostSmallObjects && store.small_bytes < enough_bytes) continue;
    store.wasteful.insert(store.wasteful.end(), store.small.begin(), store.small.end());
    std::vector<objects::Extent> chosen;
    std::uint64_t bytes = 0;
    for (const Object* object : store.wasteful) {
      const bool is_full = bytes >= wishes.object_bytes || bytes + object->live_bytes > kLargestObjectBytes;
      if (!chosen.empty() && (is_full || chosen.size() == kMergedAtOnce)) break;
      chosen.push_back(object->any);
      bytes += object->live_bytes;
    }
    return chosen;
  }
  return {};
}

bool Inventory::has_changed() const {
  const std::lock_guard lock(mutex_);
  return has_changed_;
}

}  // namespace braid::tier
