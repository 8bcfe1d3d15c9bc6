// Braid, Apache-2.0.
#include "actors/tier/inventory.hpp"

namespace braid::tier {

namespace {
/// So many are merged even if that makes no large one.
constexpr std::size_t kMostSmallObjects = 8, kMergedAtOnce = 256;
}  // namespace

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
  object.named += (before == ObjectState::gone) - (now == ObjectState::gone);
  if (object.named == 0) objects_.erase(at);
  has_changed_ = true;
}

void Inventory::note_writing(const objects::Extent& extent, bool is_writing) {
  const std::lock_guard lock(mutex_);
  if (Object* object = find(extent)) object->is_writing = is_writing;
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

Inventory::Fate Inventory::judge_loose(const objects::Extent& extent, bool is_unwanted, std::int64_t now_ms) {
  const std::lock_guard lock(mutex_);
  Object* object = find(extent);
  if (!object) return Fate::delete_object;
  if (object->is_writing || object->alone_until_ms > now_ms) return Fate::wait;
  if (object->live == 0) return object->is_deleted ? Fate::forget : Fate::delete_object;
  // Who is live becomes loose before he is forgotten, so the last one still names the object.
  if (!is_unwanted) return Fate::forget;
  object->has_unwanted = has_changed_ = true;
  return Fate::wait;
}

bool Inventory::is_wasteful(Object& object, const Wishes& wishes, std::int64_t now_ms) {
  if (!object.any.pack) return false;
  const std::uint64_t dead_bytes = object.any.pack->bytes - object.any.pack->name.table_bytes - object.live_bytes;
  if (dead_bytes == 0) return false;
  if (object.dead_since_ms < 0) object.dead_since_ms = now_ms;
  return object.has_unwanted || dead_bytes > object.live_bytes || now_ms - object.dead_since_ms >= wishes.dead_for_ms;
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
    if (object.live == 0 || object.is_writing || object.alone_until_ms > now_ms) continue;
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
