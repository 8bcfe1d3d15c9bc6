// Braid, Apache-2.0.
#include "cluster/topic_usage.hpp"

#include <algorithm>

namespace braid {

using usage::Resource;

TopicUsage::TopicUsage(usage::Ledger& ledger, const Directory& topics, std::uint64_t topic_bytes,
                       std::uint64_t partition_bytes)
    : ledger_(ledger),
      topics_(topics),
      topic_bytes_(static_cast<std::int64_t>(topic_bytes)),
      partition_bytes_(static_cast<std::int64_t>(partition_bytes)) {
  set_limits(*topics.quotas());
  set_pool(*topics.settings());
  recount_for_new_tenants();
}

void TopicUsage::set_limits(const ClientQuotas& quotas) {
  usage::LimitsByName of_tenants, of_users;
  for (const auto& [entity, values] : quotas)
    for (const auto& [key, value] : values)
      if (const auto resource = usage::resource_of_quota(key)) {
        const auto& [type, name] = *entity.begin();
        (type == kQuotaUser ? of_users : of_tenants)[name.value_or("")][*resource] =
            value < 0 ? usage::kUnlimited : static_cast<std::int64_t>(value);
      }
  ledger_.set_limits(std::move(of_tenants), std::move(of_users));
}

void TopicUsage::set_pool(const ClusterSettings& settings) {
  ledger_.set_pool(Resource::partitions, std::min(settings.max_partitions, settings.max_topics));
}

std::int64_t TopicUsage::bytes_of(const TopicConfig& config, std::int64_t partitions) const {
  std::size_t text_bytes = 0;
  for (const auto& [key, value] : config) text_bytes += key.size() + value.size();
  return topic_bytes_ + static_cast<std::int64_t>(text_bytes) + partitions * partition_bytes_;
}

void TopicUsage::count(const Topic& topic) {
  const usage::OwnerRef owner = topic.internal ? nullptr : ledger_.owner_of(topic.owner, topic.name);
  if (!owner) return;
  const auto partitions = std::ssize(topic.partitions);
  charges_[topic.id] = {{owner, Resource::partitions, partitions},
                        {owner, Resource::metadata_bytes, bytes_of(topic.config, partitions)}};
}

void TopicUsage::follow(const CatalogChange& change) {
  if (change.quotas) set_limits(*change.quotas);
  if (change.settings) set_pool(*change.settings);
  for (const auto& removed : change.removed) charges_.erase(removed.id);
  for (const TopicRef& topic : change.upserts) count(*topic);
}

void TopicUsage::recount_for_new_tenants() {
  if (const std::size_t now = ledger_.tenant_count(); std::exchange(known_tenants_, now) == now) return;
  topics_.for_each([this](const TopicRef& topic) {
    const auto known = charges_.find(topic->id);
    if (known == charges_.end() || !known->second.partitions.owner()->tenant) count(*topic);
  });
}

std::optional<usage::Excess> TopicUsage::add(Reservation& to, const usage::OwnerRef& owner, std::int64_t partitions,
                                             std::int64_t bytes) const {
  // The catalog has a better answer to a number that can never be granted.
  if (!owner || partitions <= 0 || partitions > topics_.settings()->max_partitions_per_topic) return std::nullopt;
  if (auto excess = owner->check(Resource::partitions, partitions)) return excess;
  if (auto excess = owner->check(Resource::metadata_bytes, bytes)) return excess;
  to.emplace_back(owner, Resource::partitions, partitions);
  to.emplace_back(owner, Resource::metadata_bytes, bytes);
  return std::nullopt;
}

Result<TopicUsage::Reservation, usage::Excess> TopicUsage::reserve(const CreateTopics& request) {
  Reservation reserved;
  for (const NewTopic& topic : request.topics) {
    if (topic.internal || topics_.find(topic.name)) continue;
    if (auto excess = add(reserved, ledger_.owner_of(topic.owner, topic.name), topic.partitions,
                          bytes_of(topic.config, topic.partitions)))
      return Unexpected{std::move(*excess)};
  }
  return reserved;
}

Result<TopicUsage::Reservation, usage::Excess> TopicUsage::reserve(const CreatePartitions& request) {
  Reservation reserved;
  for (const MorePartitions& wanted : request.topics) {
    const TopicRef topic = topics_.find(wanted.name);
    if (!topic || topic->internal) continue;
    const std::int64_t more = wanted.partitions - std::ssize(topic->partitions);
    if (auto excess = add(reserved, ledger_.owner_of(topic->owner, topic->name), more, more * partition_bytes_))
      return Unexpected{std::move(*excess)};
  }
  return reserved;
}

}  // namespace braid
