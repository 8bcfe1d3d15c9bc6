// Braid, Apache-2.0.
//
// The one way in which the broker reads the records of a partition for anybody but a Kafka consumer, who gets batches
// unopened. A reader keeps a position, asks from there, and gets either records or a gap, and the next position.
//
// The follower leaves out markers, aborted transactions and what the reader's grant does not allow. It inflates
// batches on another thread and within the topic's limit. The partition fetches records from an object store if it
// has to, and wakes a reader that waits at the end.
#pragma once

#include <functional>
#include <vector>

#include "actors/log/grant.hpp"
#include "actors/log/partition/interface.hpp"
#include "model/plain_batch.hpp"

namespace braid {

struct LogServices;
class PinnedBase;

struct FollowTerms {
  enum class Reach : std::uint8_t {
    leader,      ///< The read waits for the partition's leader, on any node.
    this_node,   ///< The reader runs at the leader, and fails when that moves.
    inspection,  ///< The read gives up soon if there is no leader, since a person waits for it.
  };

  Grant grant = {};
  Reach reach = Reach::leader;
  /// Gaps are logged and counted, unless the position is only a guess at where the log starts.
  bool reports_gaps = true;
  /// The reader stays before a batch that inflates beyond the topic's limit, so that is no gap.
  bool stops_at_oversize = false;
  /// Control batches without a producer are returned too. They hold the broker's own notes, as for streams.
  bool wants_notes = false;
};

struct PlainRead {
  /// These errors come with a gap: `offset_out_of_range` for retention, `damaged`, `corrupt_batch` and
  /// `batch_too_large`. After `offset_out_of_range` without a gap the position was beyond the end.
  Errc error = Errc::none;
  std::vector<PlainBatch> batches = {};  ///< None is empty, and no record is before the requested offset.
  Offset next{0};                        ///< The next read begins here.
  std::int64_t gap = 0;                  ///< The number of offsets before `next` that cannot be read.
  LeaderEpoch epoch{-1};                 ///< The epoch of the last batch before `next`, if this read has passed one.
  std::size_t bytes = 0;                 ///< The size of the records.
  Offset log_start{0}, last_stable{0}, high_watermark{0};
  bool is_at_end = false;  ///< There was nothing to read.
  bool is_parked = false;  ///< The request's `park` gets a Wake when there is.
};

/// Reads about a megabyte of records at most. `done` runs later, in the context of `self`.
void follow_partition(PinnedBase& self, LogServices& services, PartitionId partition, ReadBatches request,
                      FollowTerms terms, std::function<void(PlainRead)> done);

/// The part of `follow_partition` that any thread may run.
PlainRead open_batches(const BatchesRead& read, Offset from, const FollowTerms& terms, std::size_t max_inflated_bytes);

/// Returns the records as a batch of their own, without compression, for showing them to hooks.
Bytes to_batch(const PlainBatch& plain);

/// For example, "retention has deleted them".
std::string_view cause_of_gap(Errc error);

}  // namespace braid
