// Braid, Apache-2.0.
//
// Shard 0 takes all requests about jobs, and passes each on to the job's shard. Requests that may add a job go one at a
// time and with all definitions of their kind, so that limits and conflicts are checked against the whole table.
#pragma once

#include <deque>
#include <utility>

#include "actors/federation/migration.hpp"

namespace braid::federation {

class Dispatcher {
 public:
  explicit Dispatcher(const JobTable& table);

  void take(JobRequest request, const Respond& respond);

 private:
  void add_next();
  void pass_on(const JobRequest& request, const Respond& respond);
  /// The answer has the items in the order of their names.
  void list(JobKind kind, const char* action, const Respond& respond);

  const JobHost& host_;
  bool is_migrated_ = false;
  std::deque<std::pair<JobRequest, Respond>> held_, adding_;  ///< The first of `adding_` is under way.
  Migration migration_;
};

}  // namespace braid::federation
