// Braid, Apache-2.0.
#include "persistence/journal/shard_log.hpp"

#include <algorithm>
#include <utility>

namespace braid {

std::optional<LogCut> ShardLog::find_records_in_memory(PartitionId partition) const {
  if (!journal_.knows(partition)) return std::nullopt;
  const LogState log = journal_.state(partition);
  const Offset first = std::max(log.disk_end, log.log_start);
  return first < log.end ? std::optional(LogCut{partition, first}) : std::nullopt;
}

bool ShardLog::has_records_in_memory() const {
  return std::ranges::any_of(written_to_memory_,
                             [this](PartitionId partition) { return find_records_in_memory(partition).has_value(); });
}

std::vector<LogCut> ShardLog::give_up_records_in_memory() {
  std::vector<LogCut> cuts;
  for (const PartitionId partition : std::exchange(written_to_memory_, {}))
    if (const auto cut = find_records_in_memory(partition)) cuts.push_back(*cut);
  return cuts;
}

}  // namespace braid
