// Braid, Apache-2.0.
//
// Nobody reads a follower's logs, so damage would gather there until they are the last copy. This reads all logs of a
// journal now and then, slowly, and no more: the journal remembers the damage that a read meets, and the lane repairs
// that.
#pragma once

#include <functional>
#include <optional>
#include <vector>

#include "persistence/journal/journal.hpp"
#include "runtime/loop.hpp"

namespace braid::cluster {

/// Outlives its loop's timers, as a lane does.
class Scrubber {
 public:
  /// Asked before each read; 0: not now.
  using BytesPerSecond = std::function<std::uint64_t()>;
  /// Told of what the disk has refused to read, which the journal does not remember.
  using Refused = std::function<void(const DamagedRange&)>;

  /// A round begins every `interval_ms` by the wall clock, so that no start puts it off; when, the node's id says.
  Scrubber(Loop& loop, Journal& journal, NodeId own, std::int64_t interval_ms, BytesPerSecond pace, Refused refused);
  Scrubber(const Scrubber&) = delete;

  /// For a repair: a bad sector may hit many logs, and the journal lists only so many. A round begins soon, or follows
  /// the one that is under way.
  void add_round();

 private:
  void go_on_after(std::int64_t delay_ms);
  void wait_for_round();
  void go_on();
  void list_more();
  void read(std::uint64_t bytes_per_second);

  Loop& loop_;
  Journal& journal_;
  const std::int64_t interval_ms_, phase_ms_;
  const BytesPerSecond pace_;
  const Refused refused_;
  std::optional<TimerId> next_round_;  ///< between two rounds
  bool is_round_owed_ = false;
  std::uint32_t cursor_ = 0;
  bool has_listed_all_ = false;
  std::vector<ReadRequest> left_;  ///< of the logs that are listed, up to where each ended then
  std::uint64_t read_bytes_ = 0;   ///< in this round
};

}  // namespace braid::cluster
