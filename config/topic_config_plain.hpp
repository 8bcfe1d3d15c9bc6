// Braid, Apache-2.0.
//
// Settings of a topic that Kafka has and that change nothing here, so that they have no place in TopicSettings: how it
// lays a partition out in files, tiers, replicas. Tools and frameworks set them on every topic (Kafka Streams its
// `segment.index.bytes`), and compare what is told with what they set. So each takes what Kafka takes, is kept and
// told; the reference says that nothing comes of it. Refused is only what would change what a topic's users see, as
// tiers do.
#pragma once

#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "config/topic_settings.hpp"

namespace braid {

struct PlainTopicConfig {
  TopicConfigInfo info;
  std::string_view value;    ///< Kafka's default
  std::string_view of_what;  ///< for the reference: of what that Kafka does and Braid does not
  /// The value in Kafka's own form ("TRUE" is `true`); nothing when it is no value for this name.
  std::optional<std::string> (*normalize)(std::string_view text);
};
/// By name.
std::span<const PlainTopicConfig> plain_topic_config_table();
/// nullptr when there is none.
const PlainTopicConfig* find_plain_topic_config(std::string_view name);

}  // namespace braid
