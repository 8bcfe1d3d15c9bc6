// Braid, Apache-2.0.
//
// What object stores hold of the shards that this node leads, and the requests that it has made since its start.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

namespace braid {

struct TierFigures {
  struct Store {
    std::string name;
    std::uint64_t failures = 0;
    std::uint64_t failing_s = 0;  ///< 0: it works
    std::string problem = {};     ///< the last one, while it fails
  };
  /// Without a name: what serves many topics at once.
  struct Topic {
    std::string name = {};
    std::uint64_t objects = 0, stored_bytes = 0, waiting_bytes = 0;
    std::uint64_t puts = 0, gets = 0, deletes = 0, lists = 0, put_bytes = 0, got_bytes = 0;
    /// In 30 days, at the rate so far.
    std::uint64_t monthly_writes = 0, monthly_reads = 0, monthly_put_bytes = 0, monthly_got_bytes = 0;
  };
  std::vector<Store> stores;
  std::vector<Topic> topics;
  std::uint64_t cache_bytes = 0, cache_hits = 0, cache_misses = 0;  ///< of the disk; in blocks
  std::uint64_t loose_objects = 0;                                  ///< that wait to be deleted
};

}  // namespace braid
