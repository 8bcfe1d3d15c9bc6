// Braid, Apache-2.0.
//
// Finds where a sender continues in its log, given what the receiver has.
//
// Usually that is the receiver's position. But the log may have lost its end and grown again, after a restore or a
// power cut, so that the same offsets hold other records. The search compares the position's marks with the log, from
// the newest to the oldest. The two agree until the leader epoch of the first matching mark ends in the log, because
// the run that wrote the other records had a later epoch.
#pragma once

#include <functional>

#include "actors/access/kafka_access.hpp"
#include "codecs/link/frames.hpp"

namespace braid::links {

struct ResumePoint {
  Errc error = Errc::none;
  std::int64_t offset = 0;    ///< It is before the log's start if retention has deleted records that were not sent.
  bool has_diverged = false;  ///< The receiver has records that the log no longer has.
  std::int64_t history_end = 0;
  std::vector<Mark> marks = {};  ///< If the history is passed over, this has its last record.
  bool is_copy = false;          ///< The log has records of `Beginning::of_original`, as a mirror's has.
};

/// For a partition that is new to the receiver, or to the link's definition.
struct Beginning {
  std::int64_t since_ms = 0;  ///< Earlier records are history. With 0, none are.
  bool skips_history = false;
  Position of_original = {};  ///< The receiver's position in an earlier topic of this name.
};

/// `done` runs in the context of `self`.
void find_resume_point(PinnedBase& self, const kafka::OpenPartition& partition, std::size_t max_inflated_bytes,
                       Position position, Beginning beginning, std::function<void(const ResumePoint&)> done);

}  // namespace braid::links
