// Braid, Apache-2.0.
//
// The locks with which orderly consumers keep a queue to one client of their group. A lock's holder is stored, and the
// time of its last renewal is not. So after a failover every lock lasts a whole minute again.
#pragma once

#include <map>

#include "actors/rocketmq_state/replies.hpp"

namespace braid::rocketmq {

class LockTable {
 public:
  LockTable(ext::Shard& shard, SharedCommits& commits);
  void take(const std::string& group, Lock request, const Respond& respond);

 private:
  std::int64_t now_ms() const { return shard_.now_us() / 1000; }
  bool is_expired(const std::string& key) const;
  std::vector<Queue> apply(ext::Transaction& transaction, const std::string& group, const Lock& request);
  void sweep_later();

  ext::Shard& shard_;
  SharedCommits& commits_;
  std::map<std::string, std::int64_t> renewed_ms_;  ///< By the lock's key. Every stored lock has an entry.
  bool is_sweeping_ = false;
};

}  // namespace braid::rocketmq
