// Braid, Apache-2.0.
//
// What is known to be damaged in the logs, so that whoever looks after the broker can be told of it for as long as it
// is there. Bounded: when a whole disk goes, a thousand ranges say as much as a million.
#pragma once

#include <vector>

#include "persistence/journal/journal.hpp"
#include "persistence/journal/partition_table.hpp"

namespace braid::journal {

class DamageList {
 public:
  void add(const PartitionTable&, const DamagedRange&);
  /// What lies between the start and the end of its log.
  std::vector<DamagedRange> left(const PartitionTable&) const;
  /// What comes in the place of a log's end is not damaged.
  void forget(const LogCut&);
  void forget_within(const DamagedRange& patched);

 private:
  std::vector<DamagedRange> ranges_;
};

}  // namespace braid::journal
