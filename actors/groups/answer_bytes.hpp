// Braid, Apache-2.0.
//
// What an answer of a group keeps while it waits for the disk. An assignment counts though its member may have it too:
// that may have another by now.
#pragma once

#include <cstddef>
#include <cstdint>

#include "actors/groups/interface.hpp"
#include "actors/groups/streams/streams_group.hpp"

namespace braid {

/// `by_topic`: a map to numbers of partitions.
template <class Map>
std::size_t bytes_of_assigned(const Map& by_topic) {
  constexpr std::size_t entry_bytes = 96;
  std::size_t bytes = 0;
  for (const auto& entry : by_topic) bytes += entry_bytes + entry.second.size() * sizeof(std::int32_t);
  return bytes;
}

inline std::size_t bytes_of_answer(const GroupError& answer) {
  return sizeof answer;
}

inline std::size_t bytes_of_answer(const LeftGroup& left) {
  return sizeof left + left.member_errors.size() * sizeof(kafka::ErrorCode);
}

inline std::size_t bytes_of_answer(const SyncedGroup& synced) {
  return sizeof synced + synced.protocol.value_or("").size() + synced.assignment.size();
}

inline std::size_t bytes_of_answer(const JoinedGroup& joined) {
  std::size_t bytes = sizeof joined + joined.protocol.value_or("").size() + joined.member.size();
  for (const GroupMember& each : joined.members) bytes += sizeof each + each.member.size() + each.metadata.size();
  return bytes;
}

inline std::size_t bytes_of_answer(const ConsumerTold& told) {
  std::size_t bytes = sizeof told + told.member.size();
  if (told.assignment) bytes += bytes_of_assigned(*told.assignment);
  if (!told.streams) return bytes;
  if (const auto& tasks = told.streams->tasks)
    bytes += bytes_of_assigned(tasks->active) + bytes_of_assigned(tasks->standby);
  if (const auto& members = told.streams->members)
    for (const DescribedConsumer& each : *members) bytes += sizeof each + each.member.size() + each.client_id.size();
  return bytes;
}

}  // namespace braid
