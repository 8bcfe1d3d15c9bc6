// Braid, Apache-2.0.
//
// A commit of offsets on its way: checked by the group, then written, then visible. A request that removes offsets may
// overtake it in between: what was asked for first is then written first and taken back first, so the table ends as the
// log does.
#pragma once

#include <algorithm>
#include <vector>

#include "actors/groups/coordinator.hpp"
#include "actors/groups/offsets_records.hpp"

namespace braid {

/// Errors of the log as Kafka's clients know them from a coordinator: "look for it, and try again". Never a time-out,
/// after which they would try the same node.
inline kafka::ErrorCode coordinator_error(Errc error) {
  if (error == Errc::none) return kafka::ErrorCode::none;
  return error == Errc::unknown_outcome || error == Errc::not_leader ? kafka::ErrorCode::not_coordinator
                                                                     : kafka::ErrorCode::coordinator_not_available;
}

struct GroupCoordinatorActor::Commit {
  CommitOffsets request;
  std::vector<kafka::ErrorCode> errors;
  std::vector<bool> taken_back;            ///< not for the table: removed since it was written, or pending, or aborted
  std::vector<PendingOffsets::Key> ended;  ///< pending no longer once this is written
  std::uint64_t ended_before = 0;          ///< by their numbers
  Promise<OffsetsCommitted> promise;

  void add_tombstones_of_ended(const PendingOffsets& pending, std::vector<StateChange>& changes) {
    ended_before = pending.next_number();
    for (const PendingOffsets::Key& key : ended) changes.push_back(pending_record(key, nullptr));
  }
  void erase_ended(PendingOffsets& pending) const {
    for (const PendingOffsets::Key& key : ended) pending.erase(key, ended_before);
  }

  void fail(kafka::ErrorCode error) {
    std::fill(errors.begin(), errors.end(), error);
    promise.deliver(OffsetsCommitted{errors});
  }
};

}  // namespace braid
