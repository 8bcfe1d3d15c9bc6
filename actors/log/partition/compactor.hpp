// Braid, Apache-2.0.
//
// Chooses which of a loop's logs is compacted next: the one of which most is new, or whose records have waited for too
// long. One at a time, so there is one map of keys for each loop.
//
// What lies in the journal's open file cannot be written anew. Where a log waits for nothing else, that file ends
// early.
//
// How far a log is compacted is known to the process only: after a restart the first run goes over all of it again.
// So it does behind a copy from another node, which may have brought back what was compacted away here.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <unordered_map>
#include <vector>

#include "actors/log/partition/log_compaction.hpp"

namespace braid {

class Compactor {
 public:
  Compactor(LogCompaction::Host& host, LogServices& services) : host_(host), services_(services) {}

  /// Looks at a log whose topic is compacted. Called for each of them in each sweep of the host.
  void consider(const Topic& topic, const PartitionPlacement& partition, Timestamp now);
  /// The same for a log of any topic that has many aborted transactions: they are erased, and nothing else is.
  void consider_aborted(const PartitionPlacement& partition, Timestamp now);
  /// The sweep is over: begins with the best that was found.
  void begin();
  void forget(PartitionId partition) { logs_.erase(partition); }

 private:
  /// What earlier runs have left.
  struct Log {
    Offset compacted_to{0};
    std::uint64_t compacted_bytes = 0;           ///< of what lies before that
    Offset tried_to{0};                          ///< by runs that failed
    Timestamp not_before{0};                     ///< after a run that failed
    std::optional<Timestamp> young_since = {};   ///< of the batch that was too young; not later than when it was met
    Offset seen_to{0};                           ///< if that is dated ahead: all before this was there by then
    std::optional<Timestamp> oldest_dirty = {};  ///< time of the first batch behind it, where somebody had to know
  };
  /// The newest records, which a run leaves as they are, as Kafka leaves its active segment.
  struct Spared {
    Offset from{INT64_MAX};
    std::int64_t age_ms = 0;  ///< Younger ones are spared too.
  };
  struct Candidate {
    PartitionId partition;
    double urgency = 0;  ///< the part of it that is new; 2 when it has waited for too long
    bool by_key = true;
    Spared spared = {};
  };
  /// What was taken from a topic since the last report.
  struct Taken {
    std::uint64_t partitions = 0, records = 0, without_key = 0, unreadable = 0, bytes_before = 0, bytes_after = 0;
  };

  Log known(PartitionId partition) const;
  /// Since `logs_` began: then it may be wrong, and so may the keys that a run has gathered.
  bool has_copied() const;
  bool has_waited(std::int64_t time_ms, const PartitionPlacement& partition, Offset dirty_from, Timestamp now);
  void next_log();
  /// False when there is nothing to do.
  bool start(const Topic& topic, const PartitionPlacement& partition, const Candidate& candidate);
  void finished(PartitionId partition, const LogCompaction::Result& result, bool by_key, Offset limit);
  void report();

  LogCompaction::Host& host_;
  LogServices& services_;
  std::unordered_map<PartitionId, Log> logs_;
  std::vector<Candidate> candidates_;  ///< while working the most urgent is last
  std::unique_ptr<LogCompaction> work_;
  std::map<std::string, Taken> taken_;
  std::uint32_t sweeps_ = 0;
  std::uint64_t copied_bytes_ = 0;
};

}  // namespace braid
