// Braid, Apache-2.0.
//
// What a user says about a mirror, and what is stored about each of its topics.
#pragma once

#include <cstdint>
#include <optional>
#include <stdexcept>
#include <string>
#include <string_view>
#include <vector>

#include "actors/federation/json_fields.hpp"
#include "config/json.hpp"
#include "config/name_pattern.hpp"
#include "config/settings.hpp"
#include "config/topic_settings.hpp"
#include "model/reserved_topics.hpp"

namespace braid::mirrors {

/// Something has failed for now, and the mirror tries again.
struct Failure : std::runtime_error {
  using std::runtime_error::runtime_error;
};

inline constexpr std::string_view kBearerMechanism = "OAUTHBEARER", kIamMechanism = "AWS_MSK_IAM";

struct Definition {
  std::string name;
  NamePattern topics, groups;
  std::string from = {};
  std::string user = {}, password = {}, mechanism = {};
  std::string token_url = {}, scope = {}, token_file = {};  ///< These are for OAUTHBEARER.
  StoreSetting aws = {};                            ///< It has the region and the source of credentials for IAM.
  std::string ca = {}, certificate = {}, key = {};  ///< These are files on each node.
  std::string registry = {}, registry_user = {}, registry_password = {};
  bool copies_acls = true, copies_schemas = true;
  /// The copy loses what the source deletes. A mirror of version 0.1.0 lacks the field, and may be an archive.
  bool follows_deletions = false;
  bool is_promoted = false;  ///< The whole mirror is promoted, so it takes on no new topics.
  std::int64_t interval_ms = 5000, max_lag_ms = 300'000;

  bool has_registry() const { return copies_schemas && (!is_of_kafka() || !registry.empty()); }
  bool is_of_kafka() const { return from.starts_with("kafka"); }
};

/// The error is a sentence that begins with the field's name.
Result<Definition, std::string> read_definition(const Json& json);

/// It counts from 1970.
std::int64_t time_of_day_ms();

using federation::integer_of;
using federation::with_member;

enum class TopicState : std::uint8_t {
  following,
  stopped,       ///< It would diverge. Only a failover or the deletion of the copy ends this.
  reversing,     ///< The topic was the source, and is about to follow.
  promoting,     ///< It follows until nothing is left.
  failing_over,  ///< It is about to be opened for writing as it is.
  opening,       ///< Its last offsets are stored, and clients may already write.
  promoted
};
std::string_view to_string(TopicState state);

using Offsets = std::vector<std::int64_t>;  ///< There is one for each partition.

struct TopicRecord {
  std::string source_id;
  TopicState state = TopicState::following;
  std::string error = {};
  /// From `opening` on, the copy equals its source up to here. In `reversing`, the user has agreed to these ends.
  Offsets ends = {};
  Offsets source_ends = {};  ///< These were last known at a failover, and -1 where they were not.
  std::int64_t aborted_transactions = 0;
  bool is_copied_again = false;  ///< In `reversing`, the topic is deleted first.
  /// The settings for retention as the mirror has last set them. A value that differs here was set by a user.
  std::optional<TopicConfig> copied_retention = {};
  std::int64_t caught_up_ms = 0;  ///< A compacted topic had all of its source's records at this time.
  bool has_missed_tombstones = false;

  bool is_copying() const { return state == TopicState::following || state == TopicState::promoting; }
  Json json() const;
  static TopicRecord from_json(const Json& json);
};

Offsets offsets_of(const Json& object, std::string_view name);
/// Returns nothing unless the member is an object.
std::optional<TopicConfig> texts_of(const Json& object, std::string_view name);

}  // namespace braid::mirrors
