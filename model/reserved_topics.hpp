// Braid, Apache-2.0.
//
// Topics whose names mean something to the broker. Each tenant has its own of each.
#pragma once

#include <optional>
#include <string_view>

namespace braid {

/// What `braid apply` has created. Only the admin API writes it, and only an ACL that names it allows that.
inline constexpr std::string_view kInventoryTopic = "_braid_apply";
/// Refused records whose senders could not be told. The header `kDeadLetterSource` names the topic of each.
inline constexpr std::string_view kDeadLetterTopic = "_dead_letters", kDeadLetterSource = "dead-letter-topic";
/// The records of NAME that fail their schema can go to NAME-dlq.
inline constexpr std::string_view kDeadLetterSuffix = "-dlq";

/// A topic with this setting is written by that mirror alone, and only the runner of mirrors changes the setting.
inline constexpr const char* kMirrorSetting = "mirror.name";
/// The service of actors/federation/. Its state log has this name, so it cannot change.
inline constexpr std::string_view kFederationService = "links";

/// The name may begin with a tenant.
constexpr bool is_reserved_as(std::string_view reserved, std::string_view topic) {
  return topic.ends_with(reserved) &&
         (topic.size() == reserved.size() || topic.find('.') == topic.size() - reserved.size() - 1);
}

constexpr bool is_inventory_topic(std::string_view topic) {
  return is_reserved_as(kInventoryTopic, topic);
}

constexpr std::optional<std::string_view> source_of_dead_letters(std::string_view topic) {
  if (!topic.ends_with(kDeadLetterSuffix)) return std::nullopt;
  return topic.substr(0, topic.size() - kDeadLetterSuffix.size());
}

}  // namespace braid
