// Braid, Apache-2.0.
#include "cluster/catalog_space.hpp"

#include <fmt/core.h>

#include "cluster/wire/records.hpp"
#include "persistence/catalog/room.hpp"

namespace braid {
namespace {

constexpr std::uint64_t kCatalogForTopicsBytes = 608 << 20, kCatalogForRightsBytes = 672 << 20;
static_assert(kCatalogForRightsBytes + room_in_catalog(UINT64_MAX) < cluster::max_image_bytes / 16 * 15);

/// `name_bytes`: of their owner's name, if that stands in each row.
std::uint64_t bytes_added_to(const auto& config, const std::vector<ConfigEdit>& edits, std::size_t name_bytes) {
  constexpr std::size_t longest_number = 20;
  std::uint64_t bytes = 0;
  for (const auto& [key, value] : edits) {
    const auto former = config.find(key);
    if (value && (former == config.end() || value->size() > std::max(former->second.size(), longest_number)))
      bytes += bytes_in_catalog(name_bytes + key.size() + value->size());
  }
  return bytes;
}

}  // namespace

CatalogGrowth growth_by(const CreateTopics& command, const Directory& known) {
  CatalogGrowth growth{CatalogGrowth::Of::topics};
  for (const NewTopic& topic : command.topics) {
    if (topic.internal || known.find(topic.name)) continue;
    growth.bytes += 3 * bytes_in_catalog(topic.name.size());  // as it is, folded, and in the index of that
    for (const auto& [key, value] : topic.config) growth.bytes += bytes_in_catalog(key.size() + value.size());
    if (!topic.config.empty()) growth.of = CatalogGrowth::Of::settings;
  }
  return growth;
}

CatalogGrowth growth_by(const AlterTopicConfig& command, const Directory& known) {
  CatalogGrowth growth;
  for (const TopicConfigChange& change : command.topics)
    if (const TopicRef topic = known.find(change.name)) growth.bytes += bytes_added_to(topic->config, change.edits, 0);
  return growth;
}

CatalogGrowth growth_by(const AlterResourceConfigs& command, const Directory& known) {
  CatalogGrowth growth;
  for (const ResourceConfigChange& change : command.changes)
    growth.bytes += bytes_added_to(known.resources()->find(change.kind, change.name), change.edits, change.name.size());
  return growth;
}

CatalogGrowth growth_by(const AlterClientQuotas& command, const Directory& known) {
  constexpr std::size_t escaped = 3;
  CatalogGrowth growth{CatalogGrowth::Of::rights};
  for (const QuotaChange& change : command.changes) {
    const auto former = known.quotas()->find(change.entity);
    std::size_t entity_bytes = 0;
    for (const auto& [type, name] : change.entity) entity_bytes += type.size() + (name ? escaped * name->size() : 0);
    for (const QuotaEdit& edit : change.edits)
      if (edit.value && (former == known.quotas()->end() || !former->second.contains(edit.key)))
        growth.bytes += bytes_in_catalog(entity_bytes + edit.key.size());
  }
  return growth;
}

CatalogGrowth growth_by(const AlterDefinitions& command, const Directory&) {
  constexpr std::size_t longest_note = 48;  // a deletion writes a revision, and may note that a user was there
  CatalogGrowth growth{CatalogGrowth::Of::rights};
  for (const auto& [kind, key, value] : command.edits)
    if (kind == DefinitionKind::account && value && value->size() > longest_note)
      growth.bytes += bytes_in_catalog(2 * key.size() + value->size());
  return growth;
}

void CatalogSpace::follow(const CatalogUpdate& update) {
  if (update.used_bytes == 0) return;
  used_bytes_ = update.used_bytes;
  is_replicated_ = update.is_replicated;
}

std::string CatalogSpace::refusal_of(const CatalogGrowth& growth) const {
  const auto beyond = [&](std::uint64_t most, const char* what) {
    if (growth.bytes == 0 || used_bytes_ + queued_bytes_ + in_flight_bytes_ + growth.bytes <= most)
      return std::string();
    return fmt::format("the catalog has {} MiB, and may not grow past {} by {}", used_bytes_ >> 20, most >> 20, what);
  };
  // These are in memory too, where nothing else counts them.
  if (growth.of == CatalogGrowth::Of::settings)
    return beyond(2 * room_in_catalog(memory_budget_bytes_),
                  "settings: a quarter of limits.memory_budget_bytes, and 512 MiB at most");
  if (!is_replicated_) return {};
  return growth.of == CatalogGrowth::Of::topics ? beyond(kCatalogForTopicsBytes, "topics")
                                                : beyond(kCatalogForRightsBytes, "users, ACLs and quotas");
}

}  // namespace braid
