// Braid, Apache-2.0.
//
// Names of the topics in which the broker keeps state of its own. Clients see `__consumer_offsets`, since their tools
// read it; the others are nobody's business: they are in no list, and a client that names one is told that there is no
// such topic (actors/log/client_topics.hpp). Nor can clients take these names before the broker does.
#pragma once

#include <algorithm>
#include <array>
#include <string_view>

namespace braid {

inline constexpr std::string_view kOffsetsTopic = "__consumer_offsets";
/// Made when the first transactional producer comes; clients see it too.
inline constexpr std::string_view kTransactionsTopic = "__transaction_state";
inline constexpr std::string_view kAuditTopic = "__audit";  ///< clients see it too; see actors/door/audit.hpp
/// Clients see it, and may make it before the broker does, to bring their schemas along (actors/registry/).
inline constexpr std::string_view kSchemasTopic = "_schemas";
inline constexpr std::string_view kRetainedTopic = "__retained";
inline constexpr std::string_view kSpillTopic = "__spill";  ///< lent to queues, see actors/log/spill/partition_pool.hpp
inline constexpr std::string_view kQueuesTopic = "__queues";      ///< one partition in each *state shard*
inline constexpr std::string_view kSessionsTopic = "__sessions";  ///< likewise, see actors/sessions/session_log.hpp
inline constexpr std::string_view kTierTopic = "__tier";          ///< one in each shard, from the first tiered topic on
/// Before the name of an extension: its state (actors/extensions/shard.hpp).
inline constexpr std::string_view kExtensionTopics = "__extension.";

inline constexpr std::array kHiddenTopics{kRetainedTopic, kSpillTopic, kQueuesTopic, kSessionsTopic, kTierTopic};

/// The names that nobody but the broker uses, whether or not it has made the topic yet.
constexpr bool is_hidden_topic_name(std::string_view name) {
  return std::find(kHiddenTopics.begin(), kHiddenTopics.end(), name) != kHiddenTopics.end() ||
         (name.starts_with(kSpillTopic) && name[kSpillTopic.size()] == '-') || name.starts_with(kExtensionTopics);
}

}  // namespace braid
