// Braid, Apache-2.0.
//
// What is known to be damaged in the logs, so that whoever looks after the broker can be told of it for as long as it
// is there. A thousand ranges are told at a time, and readers add to no more: when a whole disk goes, those say as much
// as a million. What a start has found waits its turn, since nobody may come across it again.
#pragma once

#include <set>
#include <tuple>
#include <vector>

#include "persistence/journal/journal.hpp"
#include "persistence/journal/partition_table.hpp"

namespace braid::journal {

class DamageList {
 public:
  void add(const PartitionTable&, const DamagedRange&);
  /// However many: they are no more than the tables have.
  void add_from_start(const std::vector<DamagedRange>& ranges) { ranges_.insert(ranges.begin(), ranges.end()); }
  /// What lies between the start and the end of its log, by partition and offset.
  std::vector<DamagedRange> left(const PartitionTable&, std::size_t most) const;
  /// What comes in the place of a log's end is not damaged.
  void forget(const LogCut&);
  void forget_within(const DamagedRange& patched);

 private:
  struct ByPlace {
    bool operator()(const DamagedRange& a, const DamagedRange& b) const {
      return std::tie(a.partition, a.first, a.last) < std::tie(b.partition, b.first, b.last);
    }
  };
  mutable std::set<DamagedRange, ByPlace> ranges_;  ///< `left` lets go of what is in the way of others
};

}  // namespace braid::journal
