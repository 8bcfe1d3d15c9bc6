// Braid, Apache-2.0.
//
// RocketMQ's topic names may have '%' but no '.', and Braid's are the other way round. So each stands for the other.
#pragma once

#include <algorithm>
#include <optional>
#include <string>

namespace braid::rocketmq {

/// Clients name a queue by these too, so they never change.
inline constexpr const char *kClusterName = "DefaultCluster", *kBrokerName = "braid";
/// A producer asks for this topic's route when its own topic does not exist yet.
inline constexpr std::string_view kTemplateTopic = "TBW102";
inline constexpr std::int32_t kTemplateQueues = 8;
inline constexpr std::size_t kMaxNameBytes = 255;

inline constexpr std::string_view kRetryPrefix = "%RETRY%", kDeadLetterPrefix = "%DLQ%";
inline constexpr std::pair<std::string_view, std::string_view> kTopicPrefixes[] = {{kRetryPrefix, "_retry_"},
                                                                                   {kDeadLetterPrefix, "_dlq_"}};

inline std::string braid_topic_of(std::string_view said) {
  std::string name(said);
  for (const auto& [theirs, ours] : kTopicPrefixes)
    if (name.starts_with(theirs)) name.replace(0, theirs.size(), ours);
  std::ranges::replace(name, '%', '.');
  return name;
}

inline std::string rocketmq_topic_of(std::string_view topic) {
  std::string name(topic);
  std::ranges::replace(name, '.', '%');
  for (const auto& [theirs, ours] : kTopicPrefixes)
    if (name.starts_with(ours)) name.replace(0, ours.size(), theirs);
  return name;
}

inline std::optional<std::string_view> group_of_retry_topic(std::string_view said) {
  return said.starts_with(kRetryPrefix) ? std::optional(said.substr(kRetryPrefix.size())) : std::nullopt;
}

/// A group's name has no '.', so that no two groups share a retry topic.
inline bool is_valid_group(std::string_view name) {
  const auto is_allowed = [](char c) {
    return (c >= '0' && c <= '9') || (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || c == '_' || c == '-' ||
           c == '%' || c == '|';
  };
  return !name.empty() && name.size() <= kMaxNameBytes && std::ranges::all_of(name, is_allowed);
}

}  // namespace braid::rocketmq
