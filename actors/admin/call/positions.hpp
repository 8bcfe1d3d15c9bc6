// Braid, Apache-2.0.
//
// Places in the partitions of a topic, as people say them: "start", "end", "123", "-50", "+50", "@1700000000000".
#pragma once

#include "actors/admin/call/call.hpp"

namespace braid {

struct LogPosition {
  enum class Is : std::uint8_t { start, end, offset, back, forward, time, listed };
  Is is = Is::start;
  std::int64_t value = 0;

  /// Of the call's parameter or field. Nothing: it is none, and that is answered.
  static std::optional<LogPosition> of(AdminCall& call, std::string_view name, std::string_view otherwise);
  /// Likewise, or `listed` if the call has "offsets" instead: then each place brings its own.
  static std::optional<LogPosition> of_move(AdminCall& call, std::string_view name);
};

struct TopicPlace {
  TopicRef topic;
  std::int32_t partition = 0;
  /// What "-50" and "+50" count from; without it from the end, and from the start.
  std::optional<Offset> base = {};
  Offset start{0}, end{0};
  Offset at{0};  ///< from start to end

  PartitionId id() const { return topic->partitions[static_cast<std::size_t>(partition)].id; }
};

/// The topic of that name, as who asks says it. Null: there is none, and that is answered.
TopicRef find_topic(AdminCall& call, const std::string& name);
/// Those that the call names by "partition" or "partitions", or all. Nothing: one is not there, or they are more than
/// `most`, and that is answered.
std::optional<std::vector<TopicPlace>> places_of(AdminCall& call, const TopicRef& topic, std::size_t most);
/// The place of one item of "offsets", as a dry run has returned it. Nothing: the topic has been recreated or lacks
/// the partition, and that is answered.
std::optional<TopicPlace> listed_place(AdminCall& call, const TopicRef& topic, const Json& item);
/// Fills in where each log begins and ends, and where the position is in it. The call keeps `places`.
void locate(AdminCall& call, std::vector<TopicPlace>& places, LogPosition position, AdminAgent::Then then);

}  // namespace braid
