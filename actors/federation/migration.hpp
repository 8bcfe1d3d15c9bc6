// Braid, Apache-2.0.
//
// Version 0.1.0 stored all links at shard 0, and its mirrors in a log of their own. This moves each of them to its own
// shard. A job is first copied and then removed, and no request is served in between, so any step can be repeated.
#pragma once

#include <functional>
#include <map>
#include <string>

#include "actors/federation/job_table.hpp"
#include "actors/log/partition/follower.hpp"

namespace braid::federation {

/// Returns null unless the cluster has had mirrors in version 0.1.0.
TopicRef find_former_mirror_log(const Directory& directory);

/// It runs at shard 0.
class Migration {
 public:
  /// `done` runs once, possibly before this returns.
  Migration(const JobTable& table, std::function<void()> done);

 private:
  void move_next_link();
  void read_mirrors(Offset from);
  void take_read(const PlainRead& read);
  void move_next_mirror();
  void finish();
  /// `then` runs when the job's shard has it.
  void hand_over(const JobRequest& request, const std::function<void()>& then);
  void commit(const std::function<void(ext::Transaction&)>& fill, const std::function<void()>& then);

  const JobTable& table_;
  const JobHost& host_;
  const std::function<void()> done_;
  const TopicRef mirror_log_;
  std::map<std::string, std::map<std::string, std::string>> mirrors_;  ///< Each has its new keys and their values.
  Offset mirror_log_end_{0};
  Timer retry_;
};

}  // namespace braid::federation
