// Braid, Apache-2.0.
//
// The thread of one mirror.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>

#include "actors/mirrors/topic_keeper.hpp"

namespace braid::mirrors {

/// Its times count from 1970, and are 0 before the first such event.
struct Progress {
  struct Topic {
    Offsets ends = {}, source_ends = {};
    std::int64_t newest_ms = -1;
    std::string error = {};
    std::int64_t fetched_ms = 0;  ///< The ends of all partitions are known as of this time.
  };
  std::map<std::string, Topic> topics;
  std::string error;
  std::set<std::string> problems;  ///< Each names something that is not copied, and that holds up nothing else.
  bool has_schema_conflict = false;
  std::int64_t contact_ms = 0;
  std::int64_t synced_ms = 0;  ///< The settings, schemas, ACLs and group offsets of this moment are all here.
  std::int64_t groups = 0;
};

struct Assignment {
  Definition definition;
  TopicRecords records;
  Json added_acls, groups, promotion;
  bool splits_transactions = false;
  std::function<void(const Progress&)> report;  ///< It is called on the loop.
};

/// Returns when `local` is closed.
void run_mirror(const Assignment& assignment, LocalCluster& local);

}  // namespace braid::mirrors
