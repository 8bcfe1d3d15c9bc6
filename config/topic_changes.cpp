// Braid, Apache-2.0.
#include "config/topic_changes.hpp"

namespace braid {
namespace {

/// Returns the limit that retention enforces. No limit is the largest number.
std::int64_t enforced_retention(const TopicSettings& settings, std::int64_t TopicSettings::*limit) {
  return settings.deletes_old() && settings.*limit >= 0 ? settings.*limit : std::numeric_limits<std::int64_t>::max();
}

}  // namespace

std::string_view deletion_by_change(const TopicSettings& before, const TopicSettings& after) {
  const auto lowers = [&](std::int64_t TopicSettings::*limit) {
    return enforced_retention(after, limit) < enforced_retention(before, limit);
  };
  if (lowers(&TopicSettings::retention_ms)) return "retention deletes records sooner";
  if (lowers(&TopicSettings::retention_bytes)) return "retention keeps fewer bytes";
  if (after.compacts() && !before.compacts()) return "compaction keeps only the newest record of each key";
  if (after.compacts() && after.min_compaction_lag_ms < before.min_compaction_lag_ms)
    return "compaction removes records sooner";
  if (after.compacts() && after.tombstones_stay_ms < before.tombstones_stay_ms)
    return "compaction removes tombstones sooner";
  if (before.is_tiered() && !after.is_tiered()) return "the records in the object store are deleted";
  if (after.durability == Durability::memory && before.durability != Durability::memory)
    return "new records are lost at a restart";
  return {};
}

}  // namespace braid
