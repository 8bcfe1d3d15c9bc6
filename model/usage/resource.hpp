// Braid, Apache-2.0.
//
// What is counted for each tenant and user, and can be limited.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string_view>

namespace braid::usage {

enum class Resource : std::uint8_t {
  connections,
  channels,
  partitions,
  queues,
  disk_bytes,
  retained_messages,
  retained_bytes,
  sessions,
  subscriptions,
  session_bytes,
  metadata_bytes,
  stream_index_bytes,
  rocketmq_member_bytes,
  rocketmq_transaction_bytes,
};

struct ResourceInfo {
  Resource resource;
  std::string_view quota;           ///< The key of its limit among the quotas.
  bool is_of_tenants_only = false;  ///< It is not counted for users.
  constexpr std::string_view name() const { return quota.substr(std::string_view("max_").size()); }
};

/// In the order of the enumeration.
inline constexpr std::array kResources{
    ResourceInfo{Resource::connections, "max_connections"},
    ResourceInfo{Resource::channels, "max_channels"},
    ResourceInfo{Resource::partitions, "max_partitions"},
    ResourceInfo{Resource::queues, "max_queues"},
    ResourceInfo{Resource::disk_bytes, "max_disk_bytes"},
    ResourceInfo{Resource::retained_messages, "max_retained_messages"},
    ResourceInfo{Resource::retained_bytes, "max_retained_bytes"},
    ResourceInfo{Resource::sessions, "max_sessions"},
    ResourceInfo{Resource::subscriptions, "max_subscriptions"},
    ResourceInfo{Resource::session_bytes, "max_session_bytes"},
    ResourceInfo{Resource::metadata_bytes, "max_metadata_bytes"},
    ResourceInfo{Resource::stream_index_bytes, "max_stream_index_bytes", true},
    ResourceInfo{Resource::rocketmq_member_bytes, "max_rocketmq_member_bytes", true},
    ResourceInfo{Resource::rocketmq_transaction_bytes, "max_rocketmq_transaction_bytes", true},
};

constexpr std::size_t index_of(Resource resource) {
  return static_cast<std::size_t>(resource);
}
constexpr const ResourceInfo& info_of(Resource resource) {
  return kResources[index_of(resource)];
}
constexpr std::optional<Resource> resource_of_quota(std::string_view key) {
  for (const ResourceInfo& each : kResources)
    if (each.quota == key) return each.resource;
  return std::nullopt;
}

inline constexpr std::int64_t kUnlimited = INT64_MAX;

}  // namespace braid::usage
